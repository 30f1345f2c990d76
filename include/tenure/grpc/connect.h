// A client of a remote cluster, over gRPC. Target tenure::grpc.
#ifndef TENURE_GRPC_CONNECT_H_
#define TENURE_GRPC_CONNECT_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/coordinator.h"
#include "tenure/grpc/namespace.h"

namespace tenure::over_grpc {

struct ConnectOptions {
  CoordinatorOptions coordinator = {};
  // The longest time to poll before sleeping, after operations that follow each other closely.
  // After other operations it is 50 us. An idle connection does not poll. Polling saves the time to
  // wake a processor, but costs CPU time. Zero turns it off. 10 ms at most.
  absl::Duration spin = absl::Microseconds(300);

  // Files for mutual TLS (docs/security.md): this process's certificate, with those between
  // it and its authority, its key, and the authorities that it trusts. They are read again when
  // they change. All empty: plain text.
  std::string tls_cert = {};
  std::string tls_key = {};
  std::string tls_ca = {};
  // Refuses to connect without them.
  bool require_tls = false;
  // A file with a secret by which the cluster's rules know this process (docs/permissions.md). Such
  // a client needs no certificate, only `tls_ca`. Read again for each connection.
  std::string bearer_token_file = {};
  // A file with revocation lists. A member whose certificate is in one of them is refused, and the
  // connection to it ends.
  std::string tls_crl = {};

  // The cluster's id, as `tenure status` shows it: 32 hexadecimal digits. The client then uses only
  // that cluster and those that are recovered from it. Calls fail with kPermissionDenied if the
  // endpoints lead to another one. Empty: the first cluster that answers is the client's own
  // (docs/clients.md).
  std::string cluster_id = {};
};

// What "tenure://h1:p1,h2:p2,..." opens. Finds the leader through `endpoints`, follows each change
// of leader, and uses one stream for all sessions. Returns at once. Starts one thread.
// kInvalidArgument: no endpoint, one that is not host:port, a malformed `cluster_id`, or files for
// TLS or a token that cannot be used.
//
// gRPC does not work in a child of fork() whose parent had used it. There the coordinator does the
// same without gRPC, and starts two threads.
absl::StatusOr<Coordinator> Connect(std::vector<std::string> endpoints,
                                    ConnectOptions options = {});

}  // namespace tenure::over_grpc

#endif  // TENURE_GRPC_CONNECT_H_
