#include "tenure/start_member.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/missing_part.h"
#include "base/tls_settings.h"
#include "open/grpc_parts.h"
#include "open/schemes.h"
#include "tenure/http2/transport.h"
#include "tenure/sqlite/storage.h"
#include "tenure/storage.h"

namespace tenure {

absl::StatusOr<std::unique_ptr<Member>> StartMember(MemberOptions options) {
  return StartMember(std::move(options), {}, {});
}

absl::StatusOr<std::unique_ptr<Member>> StartMember(MemberOptions options,
                                                    const TransportOptions& transport) {
  return StartMember(std::move(options), transport, {});
}

#if defined(TENURE_WITH_GRPC) || defined(TENURE_WITH_HTTP2)
namespace {

absl::StatusOr<std::unique_ptr<Transport>> TransportFor(TransportKind kind,
                                                        const TransportOptions& options) {
  const auto new_grpc = LinkedGrpcParts().new_transport;
  if (kind != TransportKind::kHttp2 && new_grpc != nullptr) return new_grpc(options);
#ifdef TENURE_WITH_HTTP2
  if (kind != TransportKind::kGrpc) return http2::NewTransport(options);
#endif
  return MissingTransport(kind);
}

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
      absl::StrCat(MissingPart("SQLite").message(), ". Or name no directory for data"));
#endif
}

}  // namespace

absl::StatusOr<std::unique_ptr<Member>> StartMember(MemberOptions options,
                                                    const TransportOptions& transport,
                                                    const sqlite::StorageOptions& storage) {
  absl::StatusOr<std::unique_ptr<Storage>> made = StorageFor(options.data, storage);
  if (!made.ok()) return made.status();
  // Fills the transport's empty TLS settings from `options`. If both give a setting with different
  // values, Member::Start returns an error.
  TransportOptions merged = transport;
  InheritTlsFiles(merged, TlsFilesOf(options));
  merged.local_users.append_range(options.local_users);
  absl::StatusOr<std::unique_ptr<Transport>> network = TransportFor(options.transport, merged);
  if (!network.ok()) return network.status();
  return Member::Start(std::move(options), *std::move(network), *std::move(made));
}

#else
// No member can start, so the program need not link one.
// NOLINTNEXTLINE(performance-unnecessary-value-param): the other definition moves from it
absl::StatusOr<std::unique_ptr<Member>> StartMember(MemberOptions options,
                                                    const TransportOptions& /*transport*/,
                                                    const sqlite::StorageOptions& /*storage*/) {
  return MissingTransport(options.transport);
}
#endif

}  // namespace tenure
