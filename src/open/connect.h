// Connects to a cluster over whichever transport was built.
#ifndef TENURE_OPEN_CONNECT_H_
#define TENURE_OPEN_CONNECT_H_

#include "absl/status/statusor.h"
#include "open/uri.h"
#include "tenure/coordinator.h"

namespace tenure {

absl::StatusOr<Coordinator> ConnectTo(ClusterUri cluster);  // in open.cc

}  // namespace tenure

#endif  // TENURE_OPEN_CONNECT_H_
