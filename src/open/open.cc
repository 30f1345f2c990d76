// tenure::Open. It uses the optional parts that were built and linked.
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

absl::StatusOr<Coordinator> Open(TextArg uri, CoordinatorOptions options) {
  if (uri == "memory:") return OpenLocal(std::move(options));
  absl::string_view rest = uri;
  if (absl::Status plain = config::RefusePassword(rest); !plain.ok()) return plain;
  if (absl::ConsumePrefix(&rest, "tenure://")) {
    absl::StatusOr<ClusterUri> cluster = ParseClusterUri(rest);
    if (!cluster.ok()) return cluster.status();
    cluster->options.coordinator = std::move(options);
    return ConnectTo(*std::move(cluster));
  }
  if (const Scheme* const scheme = SchemeOf(rest))
    return scheme->open(rest, {.coordinator = std::move(options)});
  return absl::InvalidArgumentError(absl::StrCat(
      "'", rest.substr(0, rest.find('?')),
      "' is not a coordinator: use memory:, tenure://host:port,host:port,...", FormsOfSchemes()));
}

}  // namespace tenure
