#include "open/uri.h"

#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace tenure {

absl::StatusOr<ClusterUri> ParseClusterUri(absl::string_view rest, ConnectOptions defaults) {
  ClusterUri uri = {.options = std::move(defaults)};
  ConnectOptions& options = uri.options;
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(rest, absl::MaxSplits('?', 1));
  for (const absl::string_view setting : absl::StrSplit(parts.second, '&', absl::SkipEmpty())) {
    const std::pair<absl::string_view, absl::string_view> pair =
        absl::StrSplit(setting, absl::MaxSplits('=', 1));
    const auto& [name, value] = pair;
    if (name == "tls_cert") {
      options.tls_cert = std::string(value);
    } else if (name == "tls_key") {
      options.tls_key = std::string(value);
    } else if (name == "tls_ca") {
      options.tls_ca = std::string(value);
    } else if (name == "tls_crl") {
      options.tls_crl = std::string(value);
    } else if (name == "bearer_token_file") {
      options.bearer_token_file = std::string(value);
    } else if (name == "cluster_id") {
      options.cluster_id = std::string(value);
    } else if (name == "require_tls" && (value == "true" || value == "false")) {
      options.require_tls = value == "true";
    } else if (name == "transport" && (value == "grpc" || value == "http2")) {
      options.transport = value == "grpc" ? TransportKind::kGrpc : TransportKind::kHttp2;
    } else {
      // The message omits the value, which may be a secret.
      return absl::InvalidArgumentError(absl::StrCat(
          "'", name, value.empty() ? "" : "=...",
          "' is not a valid setting: after ?, give tls_cert=, tls_key=, tls_ca=, tls_crl= or "
          "bearer_token_file= with a file, cluster_id=ID, require_tls=true, or transport=grpc or "
          "http2, separated by &"));
    }
  }
  uri.endpoints = absl::StrSplit(absl::StripSuffix(parts.first, "/"), ',');
  return uri;
}

}  // namespace tenure
