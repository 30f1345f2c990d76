// SPDX-License-Identifier: Apache-2.0
// A client of a remote cluster, over either transport (docs/operate/clients.md). Part of
// tenure::grpc.
#ifndef TENURE_GRPC_CONNECT_H_
#define TENURE_GRPC_CONNECT_H_

#include "tenure/internal/toolchain.h"

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/coordinator.h"
#include "tenure/grpc/namespace.h"
#include "tenure/network_options.h"

namespace tenure::over_grpc {

// Connects to a cluster, as Open("tenure://h1:p1,h2:p2,...") does. The client finds the leader
// through `endpoints`, follows each change of leader, and uses one stream for all sessions. Returns
// at once, and starts one thread.
//
// Where tenure::http2 is built, this is http2::Connect, unless `options.transport` is kGrpc.
// Otherwise the client uses gRPC's library, which starts threads of its own.
//   kInvalidArgument     `endpoints` is empty, an endpoint is not host:port, `cluster_id` is
//                        malformed, or a TLS or token file cannot be used
//   kResourceExhausted   The process is at its limit of threads or of open files
//   kFailedPrecondition  gRPC's library is needed in a child of fork() whose parent has used it
//   kUnimplemented       `options.transport` is kHttp2, and tenure::http2 is not built
absl::StatusOr<Coordinator> Connect(std::vector<std::string> endpoints,
                                    ConnectOptions options = {});

}  // namespace tenure::over_grpc

#endif  // TENURE_GRPC_CONNECT_H_
