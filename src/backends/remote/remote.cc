#include "tenure/remote.h"

#include <algorithm>
#include <cstddef>
#include <random>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "backends/remote/remote_backend.h"
#include "base/host_port.h"
#include "base/sha256.h"

namespace tenure {
namespace {

absl::Status CheckEndpoint(const std::string& endpoint) {
  if (!HostPort(endpoint).IsAddress()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", endpoint, "' is not host:port; give members as 10.0.0.1:7400",
        absl::StrContains(endpoint, '/') ? ", or an etcd as etcd://10.0.0.1:2379/PREFIX" : ""));
  }
  return absl::OkStatus();
}

absl::StatusOr<ClusterId> ParseClusterId(absl::string_view text) {
  constexpr std::size_t kDigitsPerHalf = 16;
  ClusterId id;
  if (text.empty()) return id;
  if (text.size() == 2 * kDigitsPerHalf && std::ranges::all_of(text, absl::ascii_isxdigit) &&
      absl::SimpleHexAtoi(text.substr(0, kDigitsPerHalf), &id.high) &&
      absl::SimpleHexAtoi(text.substr(kDigitsPerHalf), &id.low) && !id.empty()) {
    return id;
  }
  return absl::InvalidArgumentError(
      absl::StrCat("cluster_id: '", absl::CHexEscape(text),
                   "' is not a cluster's id; give the 32 digits that `tenure status` shows"));
}

}  // namespace

absl::StatusOr<Coordinator> OpenRemote(std::shared_ptr<Loop> loop, LinkFactory links,
                                       RemoteOptions options) {
  if (absl::Status hashes = CheckSha256(); !hashes.ok()) return hashes;
  if (loop == nullptr || links == nullptr) {
    return absl::InvalidArgumentError("OpenRemote needs a Loop and a LinkFactory");
  }
  if (options.endpoints.empty()) {
    return absl::InvalidArgumentError("no endpoint given; name at least one member as host:port");
  }
  for (const std::string& endpoint : options.endpoints) {
    if (absl::Status status = CheckEndpoint(endpoint); !status.ok()) return status;
  }
  const absl::StatusOr<ClusterId> cluster = ParseClusterId(options.cluster_id);
  if (!cluster.ok()) return cluster.status();
  if (absl::Status runs = loop->status(); !runs.ok()) return runs;
  // The seed is only for jitter, so that clients do not all reconnect at once after a fail-over.
  const backends::RemoteBackendOptions replicated = {.endpoints = std::move(options.endpoints),
                                                     .cluster = *cluster,
                                                     .seed = std::random_device()(),
                                                     .log_record = options.coordinator.log_record};
  return Coordinator(backends::NewRemoteBackend(std::move(loop), std::move(links), replicated),
                     std::move(options.coordinator));
}

}  // namespace tenure
