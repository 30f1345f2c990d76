// Parses one line of a rule file. Accepts the variants that people tend to type, such as quotes and
// lists (docs/operate/security.md, ACL rules).
#ifndef TENURE_MEMBER_ACCESS_RULE_H_
#define TENURE_MEMBER_ACCESS_RULE_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "machine/fields.h"

namespace tenure::member {

absl::string_view NameOf(machine::Role role);
// What a rule looks like, for error messages.
absl::string_view FormOfRules();

// Gives one client one role for the names that begin with a prefix.
struct Rule {
  bool token = false;
  std::string client;  // a token's digest, or the machine::CanonicalName() of a certificate's name
  machine::Role role = machine::Role::kObserve;
  std::string prefix;  // empty: all names

  friend bool operator==(const Rule&, const Rule&) = default;
};

// A line has four words, such as `certificate NAME ROLE PREFIX`. It is read literally, byte for
// byte, and also leniently: with quotes, lists, a final `*` and invisible characters. The rules of
// both readings count. If the lenient reading is ambiguous, only the literal one counts.
struct RuleLine {
  // The rules of the literal and the lenient reading together. Empty for a blank or comment line.
  std::vector<Rule> rules;
  // Empty unless the line is ambiguous. Then says why it was read only literally, and what to write
  // instead. Never quotes the line.
  std::string warning;
  // The line's words as typed, joined by single spaces, without its comment. The digest by which
  // members of all releases compare their rules is made from this text, so its form must not
  // change.
  std::string text;
};

// Reads a line without its line end. kInvalidArgument says why neither reading is a rule.
absl::StatusOr<RuleLine> ReadRuleLine(absl::string_view line);

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACCESS_RULE_H_
