#include "tenure/grpc/connect.h"

#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "base/missing_part.h"
#include "tenure/remote.h"
#include "transport/grpc/fork.h"
#include "transport/grpc/grpc_loop.h"
#include "transport/grpc/grpc_threads.h"
#include "transport/streams/client_link.h"
#ifdef TENURE_WITH_HTTP2
#include "tenure/http2/connect.h"
#endif

namespace tenure::over_grpc {

absl::StatusOr<Coordinator> Connect(std::vector<std::string> endpoints, ConnectOptions options) {
#ifdef TENURE_WITH_HTTP2
  if (options.transport != TransportKind::kGrpc)
    return http2::Connect(std::move(endpoints), std::move(options));
#else
  if (options.transport == TransportKind::kHttp2) return MissingPart("http2");
#endif
  absl::StatusOr<net::ClientLinkOptions> link = net::ClientLinkOptionsOf(endpoints, options);
  if (!link.ok()) return link.status();
  if (absl::Status may = net::CheckFork(); !may.ok()) return may;
  if (absl::Status room = net::StartGrpcThreads(); !room.ok()) return room;
  auto loop = std::make_shared<net::GrpcLoop>(net::Pacing::RulesFor(options.spin));
  LinkFactory links = net::StreamLinkFactory(loop.get(), *std::move(link));
  return OpenRemote(std::move(loop), std::move(links),
                    {.endpoints = std::move(endpoints),
                     .cluster_id = std::move(options.cluster_id),
                     .coordinator = std::move(options.coordinator)});
}

}  // namespace tenure::over_grpc
