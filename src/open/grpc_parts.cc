// The table of tenure::all.
#include "open/grpc_parts.h"

#include <utility>

#ifdef TENURE_WITH_GRPC
#include "tenure/grpc/connect.h"
#include "tenure/grpc/transport.h"
#include "transport/grpc/fork.h"
#endif
#ifdef TENURE_WITH_ETCD
#include "tenure/etcd/connect.h"
#endif

// A linker takes no object out of an archive only to replace a weak symbol (ELF, Symbol Table). So
// the target tenure::all also asks for this one, by --undefined.
extern "C" void tenure_all_is_linked() {}

tenure::GrpcParts tenure::LinkedGrpcParts() {
  GrpcParts parts = {.linked = true};
#ifdef TENURE_WITH_GRPC
  parts.new_transport =
      [](const TransportOptions& options) -> absl::StatusOr<std::unique_ptr<Transport>> {
    if (absl::Status may = net::CheckFork(); !may.ok()) return may;
    return grpc::NewTransport(options);
  };
  parts.connect = [](ClusterUri cluster) {
    return grpc::Connect(std::move(cluster.endpoints), std::move(cluster.options));
  };
#endif
#ifdef TENURE_WITH_ETCD
  parts.open_etcd = [](absl::string_view uri, ConnectOptions client) {
    return etcd::Open(uri, {.coordinator = std::move(client.coordinator),
                            .tls_cert = std::move(client.tls_cert),
                            .tls_key = std::move(client.tls_key),
                            .tls_ca = std::move(client.tls_ca),
                            .require_tls = client.require_tls});
  };
#endif
  return parts;
}
