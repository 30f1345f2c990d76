// tenure::Open and tenure::StartMember. They use the optional parts (gRPC, http2, etcd, SQLite)
// that were built and linked.
#include <memory>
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
#include "tenure/sqlite/storage.h"
#include "tenure/start_member.h"
#include "tenure/storage.h"
#include "tenure/tenure.h"
#ifdef TENURE_WITH_HTTP2
#include "tenure/http2/connect.h"
#include "tenure/http2/transport.h"
#endif

namespace tenure {
namespace {

absl::Status NotBuilt(TransportKind kind) {
  if (kind == TransportKind::kGrpc) return NotInLibrary("gRPC", "TENURE_BUILD_GRPC");
  return absl::UnimplementedError(
      "this build has no http2 part: build Tenure with TENURE_BUILD_HTTP2=ON");
}

absl::StatusOr<std::unique_ptr<Transport>> TransportFor(TransportKind kind,
                                                        const TransportOptions& options) {
  const auto new_grpc = LinkedGrpcParts().new_transport;
  if (kind != TransportKind::kHttp2 && new_grpc != nullptr) return new_grpc(options);
#ifdef TENURE_WITH_HTTP2
  if (kind != TransportKind::kGrpc) return http2::NewTransport(options);
#endif
  return NotBuilt(kind);
}

}  // namespace

absl::StatusOr<Coordinator> ConnectTo(ClusterUri cluster) {
  if (const auto connect = LinkedGrpcParts().connect) return connect(std::move(cluster));
#ifdef TENURE_WITH_HTTP2
  if (cluster.options.transport != TransportKind::kGrpc) {
    return http2::Connect(std::move(cluster.endpoints), std::move(cluster.options));
  }
#endif
  return NotBuilt(cluster.options.transport);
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

namespace {

absl::StatusOr<std::unique_ptr<Storage>> StorageFor(const std::string& data,
                                                    sqlite::StorageOptions options) {
  if (options.directory.empty()) options.directory = data;
  if (!data.empty() && data != options.directory) {
    return absl::InvalidArgumentError(absl::StrCat("data is '", data,
                                                   "', but the storage's directory is '",
                                                   options.directory, "': give only one of them"));
  }
  if (options.directory.empty()) return NewMemoryStorage();
#ifdef TENURE_WITH_SQLITE
  return sqlite::NewStorage(std::move(options));
#else
  return absl::UnimplementedError(
      "this build has no SQLite part and keeps members in memory only: build Tenure with "
      "TENURE_BUILD_SQLITE=ON, or name no directory for data");
#endif
}

}  // namespace

absl::StatusOr<std::unique_ptr<Member>> StartMember(MemberOptions options) {
  return StartMember(std::move(options), {}, {});
}

absl::StatusOr<std::unique_ptr<Member>> StartMember(MemberOptions options,
                                                    const TransportOptions& transport) {
  return StartMember(std::move(options), transport, {});
}

absl::StatusOr<std::unique_ptr<Member>> StartMember(MemberOptions options,
                                                    const TransportOptions& transport,
                                                    const sqlite::StorageOptions& storage) {
  absl::StatusOr<std::unique_ptr<Storage>> made = StorageFor(options.data, storage);
  if (!made.ok()) return made.status();
  // Fills the transport's empty TLS settings from `options`. If both give a setting with different
  // values, Member::Start returns an error.
  TransportOptions merged = transport;
  if (merged.tls_cert.empty()) merged.tls_cert = options.tls_cert;
  if (merged.tls_key.empty()) merged.tls_key = options.tls_key;
  if (merged.tls_ca.empty()) merged.tls_ca = options.tls_ca;
  if (merged.tls_member_ca.empty()) merged.tls_member_ca = options.tls_member_ca;
  if (merged.tls_crl.empty()) merged.tls_crl = options.tls_crl;
  merged.require_tls |= options.require_tls;
  absl::StatusOr<std::unique_ptr<Transport>> network = TransportFor(options.transport, merged);
  if (!network.ok()) return network.status();
  return Member::Start(std::move(options), *std::move(network), *std::move(made));
}

}  // namespace tenure
