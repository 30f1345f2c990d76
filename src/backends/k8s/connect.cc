#include "tenure/k8s/connect.h"

#include <unistd.h>

#include <cstdlib>
#include <random>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "backends/k8s/curl_http.h"
#include "backends/k8s/engine.h"
#include "backends/k8s/lease.h"
#include "base/sha256.h"

namespace tenure::k8s {
namespace {

// https://kubernetes.io/docs/tasks/run-application/access-api-from-pod/#directly-accessing-the-rest-api
absl::Status CompleteFromPod(ConnectOptions& options) {
  const std::string account = "/var/run/secrets/kubernetes.io/serviceaccount/";
  const char* const host = std::getenv("KUBERNETES_SERVICE_HOST");
  const char* const port = std::getenv("KUBERNETES_SERVICE_PORT");
  if (host == nullptr || port == nullptr) {
    return absl::InvalidArgumentError(
        "this process runs in no pod: write "
        "k8s://NAMESPACE/PREFIX?server=https://HOST:PORT&tls_ca=FILE&token_file=FILE "
        "(docs/use/k8s_leases.md, From your own machine)");
  }
  const bool ipv6 = absl::StrContains(host, ':');
  options.server = absl::StrCat("https://", ipv6 ? "[" : "", host, ipv6 ? "]:" : ":", port);
  if (options.tls_ca.empty()) options.tls_ca = account + "ca.crt";
  if (options.token_file.empty()) options.token_file = account + "token";
  if (!options.name_space.empty()) return absl::OkStatus();
  absl::StatusOr<std::string> own = ReadWord(account + "namespace");
  options.name_space = own.value_or("");
  return own.status();
}

absl::Status CheckOptions(const ConnectOptions& options) {
  const auto refusal = [](const auto&... parts) {
    return absl::InvalidArgumentError(absl::StrCat(parts...));
  };
  absl::string_view server = options.server;
  if (!absl::ConsumePrefix(&server, "https://") || server.empty() ||
      server.find_first_of("@?# ") != server.npos)
    return refusal("the server must be https://HOST:PORT, because each request carries the token");
  if (!IsSubdomain(options.name_space) || absl::StrContains(options.name_space, '.') ||
      options.name_space.size() > 63)
    return refusal("'", absl::CHexEscape(options.name_space), "' is not the name of a namespace");
  if (!IsSubdomain(options.prefix + "a") || options.prefix.size() > 100) {
    return refusal("'", absl::CHexEscape(options.prefix), "' cannot begin the name of a Lease: ",
                   "use up to 100 lower-case letters, digits, '-' and '.'");
  }
  if (options.token_file.empty()) return refusal("with a server, also give token_file");
  if (!options.tls_ca.empty() && access(options.tls_ca.c_str(), R_OK) != 0)
    return refusal("the file ", options.tls_ca, " cannot be opened");
  return ReadWord(options.token_file).status();
}

}  // namespace

absl::StatusOr<Coordinator> Connect(ConnectOptions options) {
  if (absl::Status hashes = CheckSha256(); !hashes.ok()) return hashes;
  absl::Status usable = options.server.empty() ? CompleteFromPod(options) : absl::OkStatus();
  while (absl::EndsWith(options.server, "/")) options.server.pop_back();
  if (usable.ok()) usable = CheckOptions(options);
  if (!usable.ok()) return usable;
  std::shared_ptr<Loop> loop = NewThreadLoop();
  if (absl::Status runs = loop->status(); !runs.ok()) return runs;
  absl::StatusOr<std::unique_ptr<Http>> http = NewCurlHttp(*loop, options);
  if (!http.ok()) return http.status();
  std::random_device random;
  BackendOptions backend{.name_space = std::move(options.name_space),
                         .prefix = std::move(options.prefix),
                         .http = *std::move(http),
                         // wall-clock: for the first token, and for the times in a Lease
                         .wall_clock = [] { return absl::Now(); },
                         .seed = std::uint64_t{random()} << 32 | random()};
  return Coordinator(NewLeaseBackend(std::move(loop), std::move(backend)),
                     std::move(options.coordinator));
}

absl::StatusOr<Coordinator> Open(TextArg uri, ConnectOptions defaults) {
  using Pair = std::pair<absl::string_view, absl::string_view>;
  absl::string_view rest = absl::StripAsciiWhitespace(uri);
  if (!absl::ConsumePrefix(&rest, "k8s://"))
    return absl::InvalidArgumentError("this is no URI of Kubernetes: write k8s://NAMESPACE/PREFIX");
  const Pair query = absl::StrSplit(rest, absl::MaxSplits('?', 1));
  const Pair path = absl::StrSplit(query.first, absl::MaxSplits('/', 1));
  if (!path.first.empty()) defaults.name_space = std::string(path.first);
  if (!path.second.empty()) defaults.prefix = std::string(path.second);
  const absl::Status read =
      ReadUriSettings(query.second, {{"server", "URL", &defaults.server},
                                     {"tls_ca", "FILE", &defaults.tls_ca},
                                     {"token_file", "FILE", &defaults.token_file}});
  if (!read.ok()) return read;
  return Connect(std::move(defaults));
}

}  // namespace tenure::k8s
