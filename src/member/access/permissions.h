// Parses a file of permission rules, and decides whether they allow a client's operation
// (docs/operate/security.md, ACL rules). This code reads no file and no clock.
#ifndef TENURE_MEMBER_ACCESS_PERMISSIONS_H_
#define TENURE_MEMBER_ACCESS_PERMISSIONS_H_

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "machine/fields.h"
#include "machine/machine.h"
#include "tenure/command.h"
#include "tenure/transport.h"

namespace tenure::member {

// A client's name for messages: the first name in its certificate, or the start of its token's
// digest.
std::string NameOf(const ClientIdentity& who);
// Describes an operation for messages, such as "AcquireLock of 'orders/42'".
std::string Describe(const Operation& operation);
// The names of the locks, elections or idempotency keys that the operation concerns. The empty name
// stands for all names.
std::vector<std::string> NamesOf(const Operation& operation);
machine::Role RoleFor(const Operation& operation);

class Permissions {
 public:
  class Parser;
  // Parses the content of a rule file. An error is kInvalidArgument, with line number and cause.
  static absl::StatusOr<Permissions> Parse(absl::string_view file);

  // OK if the rules allow `who` the operation. Otherwise kPermissionDenied, with a message that
  // names the client, the command, and the missing role.
  absl::Status Check(const ClientIdentity& who, const Operation& operation) const;
  // Like Check(), for a wait that has already begun.
  absl::Status CheckWait(const ClientIdentity& who,
                         const machine::Machine::WaitPage::Name& wait) const;

  // Whether a rule names the token with this digest.
  bool KnowsToken(absl::string_view digest) const;

  // A digest of the rules, which members compare. It does not depend on the order of the lines, and
  // earlier releases compute the same value. Never 0.
  std::uint64_t digest() const { return digest_; }

  // Warnings about ambiguous lines, which were read literally. Each gives the line number and the
  // cause. Only the first 20 are kept, but warning_count() counts all.
  const std::vector<std::string>& warnings() const { return warnings_; }
  std::size_t warning_count() const { return warning_count_; }

 private:
  struct Grant {
    machine::Role role = machine::Role::kObserve;
    std::string prefix;
  };

  bool Allows(const ClientIdentity& who, machine::Role role, const std::string* name) const;
  // A stored outcome is a service's data, so the role `observe` alone does not show it.
  absl::Status CheckReadsOutcome(const ClientIdentity& who, absl::string_view what,
                                 const std::string& name) const;

  // Keyed by the words that name a client: "certificate NAME" or "token DIGEST".
  absl::flat_hash_map<std::string, std::vector<Grant>> clients_;
  std::uint64_t digest_ = 0;
  std::vector<std::string> warnings_;
  std::size_t warning_count_ = 0;
};

// Does the work of Permissions::Parse() in several calls, so that a long file does not block the
// Loop.
class Permissions::Parser {
 public:
  explicit Parser(absl::string_view file);

  // Continues until about `rules` more rules are parsed. A blank line counts as one rule. Returns
  // true if Step() must be called again.
  bool Step(std::size_t rules);
  // Call after Step() has returned false.
  absl::StatusOr<Permissions> Finish() &&;

 private:
  std::string text_;
  std::size_t at_ = 0;      // the offset in text_ of the next line to parse
  std::size_t number_ = 0;  // the number of the last parsed line
  std::set<std::string> lines_;
  Permissions permissions_;
  absl::Status status_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACCESS_PERMISSIONS_H_
