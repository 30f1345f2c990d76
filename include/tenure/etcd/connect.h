// SPDX-License-Identifier: Apache-2.0
// A coordinator on an etcd that already runs (docs/use/etcd.md). Part of tenure::etcd.
#ifndef TENURE_ETCD_CONNECT_H_
#define TENURE_ETCD_CONNECT_H_

#include "tenure/internal/toolchain.h"

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tenure/arguments.h"
#include "tenure/coordinator.h"
#include "tenure/toggle.h"

namespace tenure::etcd {

struct ConnectOptions {
  CoordinatorOptions coordinator = {};
  // All keys begin with this. A missing slash at its end is added. With "app", Tenure's lock "a" is
  // the lock "app/a" of etcd's other clients. Empty: the names are the same. At most 256 bytes.
  std::string prefix = {};

  // Paths of PEM files, which are read again for each connection. `tls_ca` turns TLS on. The
  // members' certificates must name their endpoints. With `tls_cert` and `tls_key`, and without
  // `user`, etcd takes the certificate's common name as the user.
  std::string tls_cert = {};
  std::string tls_key = {};
  std::string tls_ca = {};
  // Makes Connect fail without `tls_ca`. If it is not set, it is on if a password would go to an
  // endpoint beyond loopback.
  Toggle require_tls = {};

  // An etcd user, and the path of a file with its password. The file is read again for each login.
  // Its line end and blank last lines are not part of the password.
  std::string user = {};
  std::string password_file = {};

  // Makes the tokens etcd's own revisions, as those of its Go client are. By default they begin at
  // the wall clock, above those of any earlier Tenure cluster. The first session under a prefix
  // decides this for all.
  bool etcd_tokens = false;
};

// Connects to the members at `endpoints`, each host:port. They must all be of one etcd cluster, of
// version 3.4.23 or later. Returns at once, and starts one thread and those of gRPC's library. It
// does not fail if no member answers; the coordinator's calls do.
//   kInvalidArgument     There is no endpoint, one is not host:port, the prefix is too long, an
//                        option lacks its partner, or a file cannot be used
//   kResourceExhausted   The process is at its limit of threads or of open files
//   kFailedPrecondition  This is a child of fork() whose parent has used gRPC's library
absl::StatusOr<Coordinator> Connect(std::vector<std::string> endpoints,
                                    ConnectOptions options = {});

// Connects by a URI, as tenure::Open does: "etcd://h1:2379,h2:2379/PREFIX?user=U&password_file=F".
// It takes tls_cert, tls_key, tls_ca, require_tls, user, password_file, and tokens=etcd. They
// override those of `defaults`. A setting without a value is an error. The errors are those of
// Connect.
absl::StatusOr<Coordinator> Open(TextArg uri, ConnectOptions defaults = {});

}  // namespace tenure::etcd

#endif  // TENURE_ETCD_CONNECT_H_
