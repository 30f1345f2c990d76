// tenure::grpc::Connect: checks the options, and builds the replicated backend over gRPC streams.
#include "tenure/grpc/connect.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "backends/replicated.h"
#include "client/default_label.h"
#include "member/bootstrap/cluster_list.h"
#include "transport/grpc/client_link.h"
#include "transport/grpc/fork.h"
#include "transport/grpc/forked/socket_link.h"
#include "transport/grpc/grpc_threads.h"
#include "transport/grpc/pacing.h"
#include "transport/tls/bearer_token.h"

namespace tenure::over_grpc {
namespace {

absl::Status CheckEndpoint(const std::string& endpoint) {
  if (!member::IsAddress(endpoint)) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", endpoint, "' is not host:port; give members as 10.0.0.1:7400"));
  }
  return absl::OkStatus();
}

absl::StatusOr<ClusterId> ParseClusterId(absl::string_view text) {
  constexpr std::size_t kDigitsPerHalf = 16;
  ClusterId id;
  if (text.empty()) return id;
  if (text.size() == 2 * kDigitsPerHalf &&
      std::all_of(text.begin(), text.end(), absl::ascii_isxdigit) &&
      absl::SimpleHexAtoi(text.substr(0, kDigitsPerHalf), &id.high) &&
      absl::SimpleHexAtoi(text.substr(kDigitsPerHalf), &id.low) && !id.empty()) {
    return id;
  }
  return absl::InvalidArgumentError(
      absl::StrCat("cluster_id: '", absl::CHexEscape(text),
                   "' is not a cluster's id; give the 32 digits that `tenure status` shows"));
}

}  // namespace

absl::StatusOr<Coordinator> Connect(std::vector<std::string> endpoints, ConnectOptions options) {
  if (endpoints.empty()) {
    return absl::InvalidArgumentError("no endpoint given; name at least one member as host:port");
  }
  for (const std::string& endpoint : endpoints) {
    if (absl::Status status = CheckEndpoint(endpoint); !status.ok()) return status;
  }
  const absl::StatusOr<ClusterId> cluster = ParseClusterId(options.cluster_id);
  if (!cluster.ok()) return cluster.status();
  const absl::StatusOr<std::shared_ptr<grpc_transport::Tls>> tls =
      grpc_transport::Tls::Load({.cert = options.tls_cert,
                                 .key = options.tls_key,
                                 .ca = options.tls_ca,
                                 .required = options.require_tls,
                                 .by_token = !options.bearer_token_file.empty(),
                                 .crl = options.tls_crl});
  if (!tls.ok()) return tls.status();
  for (const std::string& endpoint : endpoints) {
    const absl::StatusOr<std::string> token =
        grpc_transport::BearerTokenFor(endpoint, options.bearer_token_file, *tls != nullptr);
    if (!token.ok()) return token.status();
  }
  const std::string& label = options.coordinator.session.label;
  const grpc_transport::ClientLinkOptions link = {
      .label = label.empty() ? client_internal::DefaultLabel() : label,
      .tls = *tls,
      .bearer_token_file = options.bearer_token_file};
  std::shared_ptr<Loop> loop;
  backends::LinkFactory links;
  if (grpc_transport::MayUseGrpc()) {
    if (absl::Status room = grpc_transport::StartGrpcThreads(); !room.ok()) return room;
    auto with_grpc =
        grpc_transport::NewGrpcClientLoop(grpc_transport::Pacing::PollFor(options.spin));
    links = grpc_transport::GrpcLinkFactory(with_grpc.get(), link);
    loop = std::move(with_grpc);
  } else {
    loop = NewThreadLoop();
    absl::StatusOr<backends::LinkFactory> without_grpc =
        grpc_transport::SocketLinkFactory(loop.get(), link);
    if (!without_grpc.ok()) return without_grpc.status();
    links = *std::move(without_grpc);
  }
  if (absl::Status runs = loop->status(); !runs.ok()) return runs;
  // The seed is only for jitter, so that clients do not all reconnect at once after a fail-over.
  const backends::ReplicatedOptions replicated = {
      .endpoints = std::move(endpoints),
      .cluster = *cluster,
      .seed = std::random_device()(),
      .batch = grpc_transport::Pacing::Rules().WithoutThoseOff().batch};
  return Coordinator(backends::NewReplicatedBackend(loop, std::move(links), replicated),
                     std::move(options.coordinator));
}

}  // namespace tenure::over_grpc
