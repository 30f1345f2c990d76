// SPDX-License-Identifier: Apache-2.0
// A client of a remote cluster that needs no gRPC library. Part of tenure::http2.
#ifndef TENURE_HTTP2_CONNECT_H_
#define TENURE_HTTP2_CONNECT_H_

#include "tenure/internal/toolchain.h"

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tenure/coordinator.h"
#include "tenure/network_options.h"

namespace tenure::http2 {

// Connects to a cluster, as Open("tenure://h1:p1,h2:p2,...") does. The members may use either
// transport. The client finds the leader through `endpoints`, follows each change of leader, and
// uses one stream for all sessions. Returns at once, and starts one thread. It works in a child of
// fork().
//   kInvalidArgument    `endpoints` is empty, an endpoint is not host:port, `cluster_id` is
//                       malformed, or a TLS or token file cannot be used
//   kResourceExhausted  The process is at its limit of threads or of open files
//   kUnimplemented      `options.transport` is kGrpc: use grpc::Connect for that
absl::StatusOr<Coordinator> Connect(std::vector<std::string> endpoints,
                                    ConnectOptions options = {});

}  // namespace tenure::http2

#endif  // TENURE_HTTP2_CONNECT_H_
