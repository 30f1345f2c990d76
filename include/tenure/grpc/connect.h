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
  // How long to poll before sleeping, as in TransportOptions::spin (grpc/transport.h).
  absl::Duration spin = absl::Microseconds(300);

  // Paths of the files for mutual TLS, as in MemberOptions (member_options.h). The client reads
  // them again for each connection.
  std::string tls_cert = {};
  std::string tls_key = {};
  std::string tls_ca = {};
  // Makes Connect fail if the TLS files are not set.
  bool require_tls = false;
  // The path of a file with a secret that identifies this client to the cluster's rules
  // (docs/permissions.md, Bearer tokens). Such a client needs no certificate, only `tls_ca`. The
  // file is read again for each connection.
  std::string bearer_token_file = {};
  // The path of a file with certificate revocation lists. The client rejects a member whose
  // certificate is revoked, and closes an open connection to it.
  std::string tls_crl = {};

  // Pins the cluster. The id has 32 hexadecimal digits, as `tenure status` shows it. The client
  // then uses only that cluster, and clusters that are recovered from it. Calls fail with
  // kPermissionDenied if the endpoints lead to another cluster. Empty: the client keeps to the
  // first cluster that answers (docs/clients.md).
  std::string cluster_id = {};
};

// Connects to a cluster, as Open("tenure://h1:p1,h2:p2,...") does. The client finds the leader
// through `endpoints`, follows each change of leader, and uses one stream for all sessions. Returns
// at once. Starts one thread, besides gRPC's own.
//   kInvalidArgument    `endpoints` is empty, an endpoint is not host:port, `cluster_id` is
//                       malformed, or a TLS or token file cannot be used
//   kResourceExhausted  The process is at its limit of threads
//
// gRPC does not work in a child of fork() whose parent has used it. In such a child, the client
// uses nghttp2 instead, and starts two threads.
absl::StatusOr<Coordinator> Connect(std::vector<std::string> endpoints,
                                    ConnectOptions options = {});

}  // namespace tenure::over_grpc

#endif  // TENURE_GRPC_CONNECT_H_
