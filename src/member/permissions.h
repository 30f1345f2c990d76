// The rules of who may do what (docs/permissions.md, Rules). They read no file and no clock.
#ifndef TENURE_MEMBER_PERMISSIONS_H_
#define TENURE_MEMBER_PERMISSIONS_H_

#include <cstdint>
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

// A client, for people: the first name in its certificate, or the beginning of its token's digest.
std::string NameOf(const ClientIdentity& who);
// What a command asks for, for people: "AcquireLock of 'orders/42'".
std::string Describe(const Operation& operation);
// The names that the operation concerns. The empty name stands for all names.
std::vector<std::string> NamesOf(const Operation& operation);
machine::Role RoleFor(const Operation& operation);

class Permissions {
 public:
  // Reads the bytes of a rule file. kInvalidArgument names the line and the cause.
  static absl::StatusOr<Permissions> Parse(absl::string_view file);

  // kPermissionDenied names the client, the command, and the role that no rule gives.
  absl::Status Check(const ClientIdentity& who, const Operation& operation) const;

  // Whether a rule is for the token with that digest.
  bool KnowsToken(absl::string_view digest) const;

  // Equal for the same rules in any order. Never 0.
  std::uint64_t digest() const { return digest_; }

 private:
  struct Grant {
    machine::Role role = machine::Role::kObserve;
    std::string prefix;
  };

  // Adds the rule in `line`, which has no comment. An error says what is wrong with the rule.
  absl::Status Add(absl::string_view line);
  bool Allows(const ClientIdentity& who, machine::Role role, const std::string* name) const;

  // By the words that name a client: "certificate NAME" or "token DIGEST".
  absl::flat_hash_map<std::string, std::vector<Grant>> clients_;
  std::uint64_t digest_ = 0;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_PERMISSIONS_H_
