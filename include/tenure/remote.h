// SPDX-License-Identifier: Apache-2.0
// A client of a cluster, over a transport of your own (docs/internals/own_parts.md).
#ifndef TENURE_REMOTE_H_
#define TENURE_REMOTE_H_

#include "tenure/internal/toolchain.h"

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tenure/coordinator.h"
#include "tenure/link.h"
#include "tenure/loop.h"

namespace tenure {

struct RemoteOptions {
  // The members to try first, each as host:port. The client learns the others from them.
  std::vector<std::string> endpoints = {};
  // Pins the cluster, as ConnectOptions::cluster_id does (network_options.h).
  std::string cluster_id = {};
  CoordinatorOptions coordinator = {};
};

// Opens a coordinator that reaches a cluster through `links`. It finds and follows the leader,
// reconnects, and resends commands where that is safe. It calls `links`, and uses and destroys each
// Link, on `loop`. It keeps `loop` alive, and never destroys it on the Loop's own thread. Returns
// at once, and starts no thread. It does not fail if no member answers; the coordinator's calls do.
//
// `loop` must be the Loop on which the links call their sinks. If the links need more than the
// Loop, let `loop` own that too, with the aliasing constructor of std::shared_ptr. `links` should
// not own the Loop, because `links` may be destroyed on it.
//   kInvalidArgument  `loop` or `links` is null, there is no endpoint, an endpoint is not
//                     host:port, or `cluster_id` is malformed
// Other errors are those of Loop::status.
absl::StatusOr<Coordinator> OpenRemote(std::shared_ptr<Loop> loop, LinkFactory links,
                                       RemoteOptions options);

}  // namespace tenure

#endif  // TENURE_REMOTE_H_
