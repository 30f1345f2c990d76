// Connects to a cluster over whichever transport was built.
#ifndef TENURE_OPEN_CONNECT_H_
#define TENURE_OPEN_CONNECT_H_

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "open/uri.h"
#include "tenure/coordinator.h"

namespace tenure {

absl::StatusOr<Coordinator> ConnectTo(ClusterUri cluster);  // in open.cc
// Opens "etcd://..." with the settings of a cluster's client. kUnimplemented for those that etcd
// lacks.
absl::StatusOr<Coordinator> ConnectToEtcd(absl::string_view uri,
                                          ConnectOptions client);  // in open.cc

}  // namespace tenure

#endif  // TENURE_OPEN_CONNECT_H_
