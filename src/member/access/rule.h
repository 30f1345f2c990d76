// One line of a rule file, as people type it (docs/permissions.md, Rules).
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

// A line is parsed in two ways. The literal reading takes four words byte for byte. The lenient
// reading understands quotes, lists, a final `*` and invisible characters. The lenient reading
// applies only if it is unambiguous.
struct RuleLine {
  std::vector<Rule> rules;  // of both readings; none for a blank line
  // Why only the literal reading applies, and what to write instead. Never quotes the line.
  std::string warning;
  // The words without a comment, with one space between them. Members of all releases compare
  // their rules by this text, so it must stay as it is.
  std::string text;
};

// Reads a line without its line end. kInvalidArgument says why neither reading is a rule.
absl::StatusOr<RuleLine> ReadRuleLine(absl::string_view line);

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACCESS_RULE_H_
