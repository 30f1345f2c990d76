#include "cli/commands/connection.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/mutex.h"  // absl-mutex: only to turn its deadlock detection off
#include "cli/flags/exit_status.h"
#include "cli/io/standard_error.h"
#include "tenure/grpc/connect.h"
#include "tenure/grpc/process.h"
#include "tenure/tenure.h"
#ifdef TENURE_WITH_ETCD
#include "tenure/etcd/connect.h"
#endif

namespace tenure::cli {
namespace {

TlsFlags& Files() {
  static TlsFlags* const files = new TlsFlags();
  return *files;
}

absl::StatusOr<Coordinator> ConnectToEtcd(const std::string& uri, CoordinatorOptions options) {
#ifdef TENURE_WITH_ETCD
  const TlsFlags& files = Files();
  if (!files.bearer_token.empty() || !files.crl.empty() || !files.cluster_id.empty()) {
    return absl::UnimplementedError(
        "on etcd, Tenure has no --bearer-token-file, --tls-crl or --cluster-id: leave them out, "
        "and unset their variables");
  }
  return etcd::Open(uri, {.coordinator = std::move(options),
                          .tls_cert = files.cert,
                          .tls_key = files.key,
                          .tls_ca = files.ca,
                          .require_tls = files.required});
#else
  return Open(uri, std::move(options));  // says that the part is missing
#endif
}

}  // namespace

void SetTls(TlsFlags tls) { Files() = std::move(tls); }

void QuietLibraries() {
  grpc::SilenceGrpc();
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
}

absl::StatusOr<Coordinator> ConnectTo(const std::string& endpoints, CoordinatorOptions options) {
  if (IsEtcd(endpoints)) return ConnectToEtcd(endpoints, std::move(options));
  const TlsFlags& files = Files();
  return grpc::Connect(absl::StrSplit(endpoints, ','), {.coordinator = std::move(options),
                                                        .tls_cert = files.cert,
                                                        .tls_key = files.key,
                                                        .tls_ca = files.ca,
                                                        .require_tls = files.required,
                                                        .bearer_token_file = files.bearer_token,
                                                        .tls_crl = files.crl,
                                                        .cluster_id = files.cluster_id});
}

int ExitStatusFor(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kOk:
      return kExitOk;
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kPermissionDenied:
    case absl::StatusCode::kUnimplemented:
      return kExitUsage;
    case absl::StatusCode::kAlreadyExists:
      return kExitMismatch;
    case absl::StatusCode::kAborted:
    case absl::StatusCode::kResourceExhausted:
      return kExitNotAcquired;
    default:
      return kExitUnavailable;
  }
}

void Complain(absl::string_view subcommand, absl::string_view text) {
  WriteErrorLine(
      absl::StrCat("tenure ", subcommand, ": ", absl::StrReplaceAll(text, {{"\n", " "}})));
}

}  // namespace tenure::cli
