// tenure::Open. It uses the optional parts that were built and linked.
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "config/address.h"
#include "open/connect.h"
#include "open/dns_lookup.h"
#include "open/grpc_parts.h"
#include "open/schemes.h"
#include "open/uri.h"
#include "tenure/own_backend.h"
#include "tenure/tenure.h"
#ifdef TENURE_WITH_HTTP2
#include "tenure/http2/connect.h"
#endif

namespace tenure {

absl::StatusOr<Coordinator> ConnectTo(ClusterUri cluster) {
  if (const auto connect = LinkedGrpcParts().connect) return connect(std::move(cluster));
#ifdef TENURE_WITH_HTTP2
  if (cluster.options.transport != TransportKind::kGrpc) {
    return http2::Connect(std::move(cluster.endpoints), std::move(cluster.options));
  }
#endif
  return MissingTransport(cluster.options.transport);
}

absl::StatusOr<Coordinator> ConnectToName(absl::string_view uri, ConnectOptions client) {
  const absl::Status valid = config::CheckNameOfReplicas(config::NameOfReplicas(uri).value_or(""));
  if (!valid.ok()) return valid;
  absl::StatusOr<ClusterUri> cluster =
      ParseClusterUri(absl::StripPrefix(uri, "dns://"), std::move(client));
  if (!cluster.ok()) return cluster.status();
  return ConnectTo(*std::move(cluster));
}

absl::StatusOr<Coordinator> OpenUri(absl::string_view uri, ConnectOptions client) {
  if (uri == "memory:") return OpenLocal(std::move(client.coordinator));
  if (absl::Status plain = config::RefusePassword(uri); !plain.ok()) return plain;
  if (absl::ConsumePrefix(&uri, "tenure://")) {
    absl::StatusOr<ClusterUri> cluster = ParseClusterUri(uri, std::move(client));
    if (!cluster.ok()) return cluster.status();
    return ConnectTo(*std::move(cluster));
  }
  if (const std::optional<std::string> name = config::NameOfReplicas(uri)) {
    absl::StatusOr<Coordinator> opened = ConnectToName(uri, std::move(client));
    if (!opened.ok()) return opened;
    Backend& backend = *opened->backend();
    backends::UseName(backend, {LookUpInDns(backend.loop(), *name)});
    return opened;
  }
  if (const Scheme* const scheme = SchemeOf(uri)) return scheme->open(uri, std::move(client));
  return absl::InvalidArgumentError(absl::StrCat(
      "'", uri.substr(0, uri.find('?')),
      "' is not a coordinator: use memory:, tenure://host:port,host:port,...", FormsOfSchemes()));
}

absl::StatusOr<Coordinator> Open(TextArg uri, CoordinatorOptions options) {
  return OpenUri(uri, {.coordinator = std::move(options)});
}

}  // namespace tenure
