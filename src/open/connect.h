// Opens a coordinator with the parts that were built and linked. Defined in open.cc.
#ifndef TENURE_OPEN_CONNECT_H_
#define TENURE_OPEN_CONNECT_H_

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "open/uri.h"
#include "tenure/coordinator.h"
#include "tenure/network_options.h"

namespace tenure {

// Connects to a cluster of Tenure's members.
absl::StatusOr<Coordinator> ConnectTo(ClusterUri cluster);

// The same for a dns:// URI. Call backends::UseName next.
absl::StatusOr<Coordinator> ConnectToName(absl::string_view uri, ConnectOptions client);

// Opens "memory:", a tenure:// or dns:// URI or the URI of another store. The URI's settings
// override those of `client`. The errors are those of tenure::Open.
absl::StatusOr<Coordinator> OpenUri(absl::string_view uri, ConnectOptions client);

}  // namespace tenure

#endif  // TENURE_OPEN_CONNECT_H_
