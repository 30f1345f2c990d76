// Keeps other users of this machine from a port on loopback that has no TLS
// (docs/operate/security.md, Loopback).
#ifndef TENURE_TRANSPORT_NET_LOCAL_USERS_H_
#define TENURE_TRANSPORT_NET_LOCAL_USERS_H_

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/descriptor.h"
#include "tenure/log_record.h"

namespace tenure::net {

// Each of `users` is a name or a number. kInvalidArgument names one that this machine lacks. It may
// wait for a directory service.
absl::StatusOr<std::vector<uid_t>> IdsOfUsers(const std::vector<std::string>& users);

// Not thread-safe.
class LocalUsers {
 public:
  // Admits this process's user, root, and `further`. Null if the kernel does not tell who owns
  // `listening`, which is a socket of this process, or shows other users under the same number.
  static std::unique_ptr<LocalUsers> Open(int listening, std::vector<uid_t> further);
  // The warning for a null result of Open.
  static LogRecord Unchecked(const std::string& address);

  // kPermissionDenied, with advice, unless an admitted user has the other end of the `accepted`
  // socket open. Takes about 0.1 ms, and does not block.
  absl::Status Check(int accepted) const;

 private:
  LocalUsers(Descriptor netlink, std::vector<uid_t> further, std::optional<uid_t> outsiders)
      : netlink_(std::move(netlink)), further_(std::move(further)), outsiders_(outsiders) {}

  const Descriptor netlink_;
  const std::vector<uid_t> further_;
  const std::optional<uid_t> outsiders_;  // stands for each user outside the user namespace
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_NET_LOCAL_USERS_H_
