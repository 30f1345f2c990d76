// What tenure::all has beyond tenure::replica. The two libraries differ only in this table.
#ifndef TENURE_OPEN_GRPC_PARTS_H_
#define TENURE_OPEN_GRPC_PARTS_H_

#include <memory>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "open/uri.h"
#include "tenure/coordinator.h"
#include "tenure/network_options.h"
#include "tenure/transport.h"

namespace tenure {

// A function is null if its part was not built or is not linked.
struct GrpcParts {
  bool linked = false;
  absl::StatusOr<std::unique_ptr<Transport>> (*new_transport)(const TransportOptions&) = nullptr;
  absl::StatusOr<Coordinator> (*connect)(ClusterUri) = nullptr;
  absl::StatusOr<Coordinator> (*open_etcd)(absl::string_view uri, ConnectOptions) = nullptr;
};

// The definition in grpc_parts.cc overrides the weak one in no_grpc_parts.cc.
GrpcParts LinkedGrpcParts();

}  // namespace tenure

#endif  // TENURE_OPEN_GRPC_PARTS_H_
