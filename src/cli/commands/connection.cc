#include "cli/commands/connection.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/mutex.h"  // absl-mutex: only to turn its deadlock detection off
#include "base/escape.h"
#include "cli/flags/exit_status.h"
#include "cli/io/standard_error.h"
#include "config/address.h"
#include "open/connect.h"
#include "tenure/grpc/process.h"

namespace tenure::cli {
namespace {

ConnectOptions& StoredConnectOptions() {
  static ConnectOptions* const client = new ConnectOptions();
  return *client;
}

std::atomic<bool> cluster_changed = false;

void WriteWarning(const LogRecord& record) {
  const auto is = [&record](const char* event) {
    return std::ranges::contains(record.fields, LogRecord::Field{"event", event});
  };
  // A subcommand can have a connection to each member.
  static std::atomic<bool> has_warned_of_certificate = false;
  if (is("client_certificate_expires") && has_warned_of_certificate.exchange(true)) return;
  if (is("calls_wait") || is("calls_served")) return;  // WaitNotice says that, and for what
  if (is("cluster_changed")) {
    cluster_changed = true;
  } else {
    WriteErrorLine("tenure: " + Printable(record.message));
  }
}

}  // namespace

int ExitStatusOfList(absl::string_view subcommand, int exit_status) {
  if (!cluster_changed) return exit_status;
  Complain(subcommand,
           "the cluster was replaced meanwhile, so this output may be incomplete: run the command "
           "again");
  return kExitUnavailable;
}

void SetConnectOptions(ConnectOptions client) { StoredConnectOptions() = std::move(client); }

bool IsClusterPinned() { return !StoredConnectOptions().cluster_id.empty(); }

void QuietLibraries() {
#ifdef TENURE_WITH_GRPC
  grpc::SilenceGrpc();
#endif
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
}

absl::StatusOr<Coordinator> ConnectTo(const std::string& endpoints, CoordinatorOptions options) {
  ConnectOptions client = StoredConnectOptions();
  client.coordinator = std::move(options);
  client.coordinator.log_record = WriteWarning;
  client.coordinator.slow_call = absl::InfiniteDuration();  // cron would mail the line
  if (SchemeOf(endpoints) != nullptr || config::NameOfReplicas(endpoints).has_value())
    return OpenUri(endpoints, std::move(client));
  return tenure::ConnectTo({absl::StrSplit(endpoints, ','), std::move(client)});
}

absl::Status CheckHasMembers(const std::string& endpoints, absl::string_view lacks) {
  const Scheme* const scheme = SchemeOf(endpoints);
  if (scheme == nullptr) return absl::OkStatus();
  return absl::UnimplementedError(absl::StrCat("on ", scheme->store, ", Tenure has no ", lacks,
                                               ": use the tools of ", scheme->store));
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
  WriteErrorLine(absl::StrCat("tenure ", subcommand, ": ",
                              Printable(absl::StrReplaceAll(text, {{"\n", " "}}))));
}

}  // namespace tenure::cli
