// tenure::Open and tenure::StartMember. They use the optional parts (gRPC, SQLite) if those were
// built.
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "tenure/grpc/start_member.h"
#include "tenure/grpc/transport.h"
#include "tenure/sqlite/storage.h"
#include "tenure/storage.h"
#include "tenure/tenure.h"
#ifdef TENURE_WITH_GRPC
#include "all/uri.h"
#include "tenure/grpc/connect.h"
#include "transport/grpc/fork.h"
#endif

namespace tenure {

absl::StatusOr<Coordinator> Open(TextArg uri, CoordinatorOptions options) {
  if (uri == "memory:") return OpenLocal(std::move(options));
  absl::string_view rest = uri;
  if (absl::ConsumePrefix(&rest, "tenure://")) {
#ifdef TENURE_WITH_GRPC
    absl::StatusOr<ClusterUri> cluster = ParseClusterUri(rest);
    if (!cluster.ok()) return cluster.status();
    cluster->options.coordinator = std::move(options);
    return grpc::Connect(std::move(cluster->endpoints), std::move(cluster->options));
#else
    return absl::UnimplementedError(
        "this build has no gRPC part: build Tenure with TENURE_BUILD_GRPC=ON to reach a cluster");
#endif
  }
  if (absl::StartsWith(rest, "etcd://")) {
    return absl::UnimplementedError(
        "there is no backend for etcd yet; use tenure://host:port,... or memory:");
  }
  return absl::InvalidArgumentError(
      absl::StrCat("'", rest.substr(0, rest.find('?')),
                   "' is not a coordinator: use memory: or tenure://host:port,host:port,..."));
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
                                                    const grpc::TransportOptions& transport) {
  return StartMember(std::move(options), transport, {});
}

absl::StatusOr<std::unique_ptr<Member>> StartMember(
    MemberOptions options, [[maybe_unused]] const grpc::TransportOptions& transport,
    const sqlite::StorageOptions& storage) {
  absl::StatusOr<std::unique_ptr<Storage>> made = StorageFor(options.data, storage);
  if (!made.ok()) return made.status();
#ifdef TENURE_WITH_GRPC
  if (absl::Status may = grpc_transport::CheckFork(); !may.ok()) return may;
  // Fills the transport's empty TLS settings from `options`. If both give a setting with different
  // values, Member::Start returns an error.
  grpc::TransportOptions merged = transport;
  if (merged.tls_cert.empty()) merged.tls_cert = options.tls_cert;
  if (merged.tls_key.empty()) merged.tls_key = options.tls_key;
  if (merged.tls_ca.empty()) merged.tls_ca = options.tls_ca;
  if (merged.tls_member_ca.empty()) merged.tls_member_ca = options.tls_member_ca;
  if (merged.tls_crl.empty()) merged.tls_crl = options.tls_crl;
  merged.require_tls |= options.require_tls;
  return Member::Start(std::move(options), grpc::NewTransport(std::move(merged)), *std::move(made));
#else
  return absl::UnimplementedError(
      "this build has no gRPC part: build Tenure with TENURE_BUILD_GRPC=ON, or pass a Transport to "
      "Member::Start");
#endif
}

}  // namespace tenure
