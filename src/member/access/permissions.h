// The permission rules (docs/permissions.md, Rules). This code reads no file and no clock.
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
#include "tenure/command.h"
#include "tenure/transport.h"

namespace tenure::member {

// A client's name for messages: the first name in its certificate, or the start of its token's
// digest.
std::string NameOf(const ClientIdentity& who);
// Describes an operation for messages, such as "AcquireLock of 'orders/42'".
std::string Describe(const Operation& operation);
// The names that the operation concerns. The empty name stands for all names.
std::vector<std::string> NamesOf(const Operation& operation);
machine::Role RoleFor(const Operation& operation);

class Permissions {
 public:
  class Parser;
  // Reads the bytes of a rule file. kInvalidArgument names the line and the cause.
  static absl::StatusOr<Permissions> Parse(absl::string_view file);

  // kPermissionDenied names the client, the command, and the missing role.
  absl::Status Check(const ClientIdentity& who, const Operation& operation) const;
  // Like Check(), for a wait or a watch that has already begun.
  absl::Status CheckWait(const ClientIdentity& who, const std::string& name, bool observes) const;

  // Whether a rule names the token with this digest.
  bool KnowsToken(absl::string_view digest) const;

  // The same lines in any order give the same digest, also in earlier releases. Never 0.
  std::uint64_t digest() const { return digest_; }

  // Warnings about the first lines that may not do what their author wants, each with its line
  // number and the cause. warning_count() counts all such lines.
  const std::vector<std::string>& warnings() const { return warnings_; }
  std::size_t warning_count() const { return warning_count_; }

 private:
  struct Grant {
    machine::Role role = machine::Role::kObserve;
    std::string prefix;
  };

  bool Allows(const ClientIdentity& who, machine::Role role, const std::string* name) const;

  // Keyed by the words that name a client: "certificate NAME" or "token DIGEST".
  absl::flat_hash_map<std::string, std::vector<Grant>> clients_;
  std::uint64_t digest_ = 0;
  std::vector<std::string> warnings_;
  std::size_t warning_count_ = 0;
};

// Permissions::Parse() in steps.
class Permissions::Parser {
 public:
  explicit Parser(absl::string_view file);

  // Parses about `rules` rules or blank lines. Returns true if more are left.
  bool Step(std::size_t rules);
  // Call after Step() has returned false.
  absl::StatusOr<Permissions> Finish() &&;

 private:
  std::string text_;
  std::size_t at_ = 0;      // where the next line begins
  std::size_t number_ = 0;  // the number of the last parsed line
  std::set<std::string> lines_;
  Permissions permissions_;
  absl::Status status_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACCESS_PERMISSIONS_H_
