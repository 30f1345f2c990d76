// SPDX-License-Identifier: Apache-2.0
// The metadata, options and statuses of grpc::RunIdempotent (idempotent_handler.h). This header
// needs the headers of gRPC and protobuf.
#ifndef TENURE_GRPC_TYPES_H_
#define TENURE_GRPC_TYPES_H_

#include "tenure/internal/toolchain.h"

#include <grpcpp/support/status.h>

#include <functional>
#include <optional>
#include <stop_token>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/errors.h"
#include "tenure/grpc/internal/stored_answer.h"
#include "tenure/grpc/namespace.h"
#include "tenure/internal/database_keys.h"

namespace tenure::over_grpc {

inline constexpr char kIdempotencyKey[] = "idempotency-key";  // the metadata that a client sends
// Trailing metadata that marks a replayed answer. Its value is "true".
inline constexpr char kIdempotencyReplayed[] = "idempotency-replayed";
// Trailing metadata that tells the client after how many milliseconds to retry. gRPC clients with a
// retry policy obey it.
inline constexpr char kRetryPushback[] = "grpc-retry-pushback-ms";

struct IdempotentOptions {
  // If true, a call without a key fails with INVALID_ARGUMENT. If false, the handler runs for every
  // such call, with an empty Attempt.
  bool required = true;
  // How long a call waits while another call with the same key is in progress. The call's own
  // deadline also ends the wait. The blocking form occupies a server thread meanwhile. Zero returns
  // ABORTED at once.
  DurationArg wait = absl::ZeroDuration();
  // How long the client of an ABORTED call should wait before it retries (kRetryPushback).
  // A negative time tells clients not to retry. gRPC's hint allows up to 24 days.
  DurationArg retry_after = absl::Milliseconds(200);
  // The attempt's deadline and the stored answer's retention, as in BeginOptions.
  DurationArg deadline = absl::InfiniteDuration();
  DurationArg retention = absl::Hours(24);
  // Decides which failures of the handler are stored. Empty: IsLastingFailure.
  std::function<bool(const absl::Status&)> stores = {};
  // A stop request on this token ends the wait with UNAVAILABLE, so that the client asks another
  // replica. Coordinator::Shutdown does the same for all waits.
  std::stop_token cancel = {};
  // A postgres::Driver's keys(), or postgres::KeysIn(connection): the handler runs in a
  // transaction, which also stores its reply. Each failure undoes the handler's writes. The cluster
  // then keeps neither answers nor recovery points. Only the blocking form takes this option.
  // Empty: the cluster stores the answer afterwards, so a crash in between repeats the handler.
  client_internal::RunOnceFunction database = {};
  // The customer that you have authenticated. Each has keys of its own
  // (IdempotencyStore::ForCaller). If it is "", a call with a key fails with UNAUTHENTICATED. Set
  // either this or `shared_keys`, or each call fails with INTERNAL.
  std::optional<std::string> caller = {};
  bool also_in_cluster = false;  // for as long as some copies run without `database`
  // All callers share their keys, so one can get another's reply. That suits a service whose
  // callers trust each other. A change between this and `caller` forgets the stored keys.
  bool shared_keys = false;
};

namespace internal {

inline ::grpc::Status WithDetails(const absl::Status& status, const std::string& details) {
  // Abseil and gRPC use the same numbers for the codes.
  return ::grpc::Status(static_cast<::grpc::StatusCode>(status.code()),
                        std::string(status.message()), details);
}

// The field `details` of a google.rpc.Status, with one google.protobuf.Any that has only a type
// URL.
inline std::string DetailOfMark(const char* url) {
  std::string any, field;
  AppendField(1, url, &any);
  AppendField(3, any, &field);
  return field;
}

}  // namespace internal

// Converts the code and the message, and keeps the marks of errors.h, such as IsOwnershipLost.
// Use it for each status of Tenure that your handler returns. The marks are in the error details,
// which are a google.rpc.Status. So they also reach the RPC's client.
inline ::grpc::Status ToGrpcStatus(const absl::Status& status) {
  std::string marks;
  if (IsTransientConflict(status)) marks += internal::DetailOfMark(kTransientConflictUrl);
  if (IsMisplacedCall(status)) marks += internal::DetailOfMark(kMisplacedCallUrl);
  if (IsOwnershipLost(status)) marks += internal::DetailOfMark(kOwnershipLostUrl);
  if (marks.empty()) return internal::WithDetails(status, "");
  std::string details = {'\x08', static_cast<char>(status.code())};  // field 1, a varint
  internal::AppendField(2, std::string(status.message()), &details);
  return internal::WithDetails(status, details + marks);
}
// The reverse of ToGrpcStatus.
inline absl::Status FromGrpcStatus(const ::grpc::Status& status) {
  absl::Status converted(static_cast<absl::StatusCode>(status.error_code()),
                         status.error_message());
  const std::string details = status.error_details();
  absl::string_view rest = details;
  for (const char* const url : {kOwnershipLostUrl, kMisplacedCallUrl, kTransientConflictUrl}) {
    if (absl::ConsumeSuffix(&rest, internal::DetailOfMark(url)))
      converted.SetPayload(url, absl::Cord());
  }
  return converted;
}

}  // namespace tenure::over_grpc

#endif  // TENURE_GRPC_TYPES_H_
