#include "tenure/etcd/connect.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <random>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "backends/etcd/backend/etcd_backend.h"
#include "backends/etcd/credentials.h"
#include "backends/etcd/grpc_channel.h"
#include "backends/etcd/uri.h"
#include "base/host_port.h"
#include "base/loopback.h"
#include "base/sha256.h"
#include "base/text.h"
#include "transport/grpc/fork.h"
#include "transport/grpc/grpc_loop.h"
#include "transport/grpc/grpc_threads.h"

namespace tenure::etcd {
namespace {

constexpr std::size_t kPrefixBytesMax = 256;

absl::Status CheckPlace(const std::vector<std::string>& endpoints, const std::string& prefix) {
  if (endpoints.empty())
    return absl::InvalidArgumentError(
        "no endpoint given; name at least one etcd member as host:port");
  for (const std::string& endpoint : endpoints) {
    if (!HostPort(endpoint).IsAddress())
      return absl::InvalidArgumentError(absl::StrCat(
          "'", Shown(endpoint), "' is not host:port; give etcd's members as 10.0.0.1:2379"));
  }
  if (prefix.size() <= kPrefixBytesMax) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the prefix has ", prefix.size(), " bytes; the limit is ", kPrefixBytesMax));
}

absl::Status CheckPasswordIsProtected(const std::vector<std::string>& endpoints,
                                      const ConnectOptions& options) {
  if (options.password_file.empty() || !options.tls_ca.empty() || options.require_tls.is_set())
    return absl::OkStatus();
  const auto remote = std::ranges::find_if_not(endpoints, IsLoopback);
  if (remote == endpoints.end()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("password_file: others could read the password on its way to ", *remote,
                   ": give tls_ca. If a service mesh protects that way, give require_tls=false"));
}

}  // namespace

absl::StatusOr<Coordinator> Connect(std::vector<std::string> endpoints, ConnectOptions options) {
  if (absl::Status hashes = CheckSha256(); !hashes.ok()) return hashes;
  if (absl::Status valid = CheckPlace(endpoints, options.prefix); !valid.ok()) return valid;
  if (absl::Status safe = CheckPasswordIsProtected(endpoints, options); !safe.ok()) return safe;
  if (absl::Status may = net::CheckFork(); !may.ok()) return may;
  if (absl::Status room = net::StartGrpcThreads(); !room.ok()) return room;
  const auto credentials = std::make_shared<Credentials>(options);
  if (absl::Status usable = credentials->Load(); !usable.ok()) return usable;
  // An answer takes a write to etcd's disks, so polling for it would gain nothing.
  auto loop = std::make_shared<net::GrpcLoop>(net::Pacing::RulesFor(absl::ZeroDuration()));
  if (absl::Status runs = loop->status(); !runs.ok()) return runs;

  BackendOptions backend{.prefix = std::move(options.prefix), .etcd_tokens = options.etcd_tokens};
  if (!backend.prefix.empty() && !absl::EndsWith(backend.prefix, "/")) backend.prefix += '/';
  // wall-clock: for the first token, and for the ages that people are shown
  backend.wall_clock = [] { return absl::Now(); };
  backend.client = {
      .endpoints = std::move(endpoints),
      .dialer =
          [&own = *loop, credentials](const Target& target) {
            // Another dial follows only if this one fails. The cache expires once all have failed.
            own.resolver().Skip(target.endpoint, target.address);
            return NewGrpcChannel(own, target, credentials->ForChannel());
          },
      .lookup =
          [&own = *loop](const std::string& endpoint, std::function<void(const Addresses&)> done) {
            own.resolver().Resolve(endpoint, std::move(done));
          },
      .user = std::move(options.user),
      .password = [credentials] { return credentials->Password(); },
      .seed = std::random_device()(),
      .advice = [credentials](absl::string_view failure) { return credentials->Advice(failure); }};
  return Coordinator(NewEtcdBackend(std::move(loop), std::move(backend)),
                     std::move(options.coordinator));
}

absl::StatusOr<Coordinator> Open(TextArg uri, ConnectOptions defaults) {
  absl::StatusOr<EtcdUri> parsed = ParseEtcdUri(uri, std::move(defaults));
  if (!parsed.ok()) return parsed.status();
  return Connect(std::move(parsed->endpoints), std::move(parsed->options));
}

}  // namespace tenure::etcd
