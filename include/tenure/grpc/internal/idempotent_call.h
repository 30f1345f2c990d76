// SPDX-License-Identifier: Apache-2.0
// Part of idempotent_handler.h: the steps of one call. Programs do not include it.
#ifndef TENURE_GRPC_INTERNAL_IDEMPOTENT_CALL_H_
#define TENURE_GRPC_INTERNAL_IDEMPOTENT_CALL_H_

#include "tenure/internal/toolchain.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message_lite.h>
#include <grpcpp/support/status.h>

#include <algorithm>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tenure/errors.h"
#include "tenure/grpc/internal/stored_answer.h"
#include "tenure/grpc/internal/trailing_metadata.h"
#include "tenure/grpc/types.h"
#include "tenure/idempotency.h"
#include "tenure/request.h"

namespace tenure::over_grpc::internal {

// Translates a failed Begin. The handler did not run. So a timeout, a cancellation, an ended
// session or a fault of this replica becomes UNAVAILABLE, which tells the client to retry.
inline ::grpc::Status NotBegun(const absl::Status& why) {
  const bool code_says_retry = KindOf(why) == ErrorKind::kRetrySafe || absl::IsAborted(why);
  const bool other_replica_may_succeed =
      KindOf(why) == ErrorKind::kUncertain || absl::IsFailedPrecondition(why);
  if ((MayRetry(why) && !code_says_retry) || other_replica_may_succeed) {
    return ::grpc::Status(::grpc::StatusCode::UNAVAILABLE,
                          absl::StrCat("nothing was done: ", why.message()));
  }
  return WithDetails(why, "");
}

inline ::grpc::Status KeyWasReused(absl::string_view why) {
  return {::grpc::StatusCode::INVALID_ARGUMENT,
          absl::StrCat("the ", kIdempotencyKey, " was used for another request: ", why)};
}

// Serialises equal messages to equal bytes, even if they contain maps. That holds within one build
// of the service. Builds in which the message has different fields may produce different bytes. A
// retry on such a build is then refused as a mismatch.
inline std::string DeterministicBytes(const google::protobuf::MessageLite& message) {
  std::string bytes;
  {
    google::protobuf::io::StringOutputStream stream(&bytes);
    google::protobuf::io::CodedOutputStream coded(&stream);
    coded.SetSerializationDeterministic(true);
    // It fails only for a message above 2 GiB, which gRPC cannot have received.
    [[maybe_unused]] const bool written = message.SerializeToCodedStream(&coded);
  }
  return bytes;
}

// The steps before and after the handler that the blocking form and the callback form share.
template <typename Context, typename Response>
class IdempotentCall {
 public:
  IdempotentCall(Context* context, Response* response, IdempotentOptions options)
      : context_(context),
        response_(response),
        options_(std::move(options)),
        metadata_before_(TrailingMetadataOf(*context)) {
    const auto found = context_->client_metadata().find(kIdempotencyKey);
    if (found != context_->client_metadata().end())
      key_.assign(found->second.data(), found->second.size());
  }

  const IdempotentOptions& options() const { return options_; }
  const std::string& key() const { return key_; }
  bool has_key() const { return !key_.empty(); }
  // Whether the cluster stores the answer.
  bool in_cluster() const { return !options_.database || options_.also_in_cluster; }

  // The error for a call that lacks its key or its caller.
  std::optional<::grpc::Status> Refusal() const {
    if (options_.caller.has_value() == options_.shared_keys) {
      return ::grpc::Status(
          ::grpc::StatusCode::INTERNAL,
          "IdempotentOptions needs either `caller` or `shared_keys`. A service that already runs "
          "without a caller keeps its keys only with {.shared_keys = true}. In a new service, set "
          "`caller` to the authenticated user, so that nobody gets another's reply");
    }
    if (has_key() && options_.caller == "")
      return ::grpc::Status(::grpc::StatusCode::UNAUTHENTICATED, "the caller is not known");
    if (has_key() || !options_.required) return std::nullopt;
    return ::grpc::Status(::grpc::StatusCode::INVALID_ARGUMENT,
                          absl::StrCat("this call needs the metadata ", kIdempotencyKey,
                                       ": a value that is its own, and the same when it is "
                                       "repeated"));
  }

  BeginOptions HowToBegin(std::stop_token cancel) const {
    return {.wait = std::min<absl::Duration>(options_.wait, TimeLeft(*context_)),
            .cancel = std::move(cancel),
            .deadline = options_.deadline,
            .retention = in_cluster() ? absl::Duration(options_.retention) : absl::Seconds(1)};
  }
  // Blocks, at most until the client is gone.
  absl::StatusOr<Begun> Begin(const IdempotencyStore& store, const std::string& fingerprint) const {
    const RequestEnd end(*context_, store, options_.cancel);
    return client_internal::AsWork(store.Begin(key_, fingerprint, HowToBegin(end.token())),
                                   client_internal::WorkRuns::kOnThisThread);
  }

  // The call's answer, or std::nullopt if this call has the attempt and must run the handler.
  std::optional<::grpc::Status> AnswerWithoutHandler(const absl::StatusOr<Begun>& begun) {
    if (absl::IsAlreadyExists(begun.status())) return KeyWasReused(begun.status().message());
    if (!begun.ok()) return NotBegun(begun.status());
    if (begun->state == Begun::State::kStarted) {
      metadata_before_ = TrailingMetadataOf(*context_);
      return std::nullopt;
    }
    if (begun->state == Begun::State::kInProgress) {
      return RetryLater(absl::StrCat("another call with this ", kIdempotencyKey,
                                     " is under way; ask again for its answer"));
    }
    return Replay(begun->outcome.result);
  }

  // Whether to store the handler's status. If not, the caller abandons the attempt.
  bool Stores(const ::grpc::Status& status) const {
    if (status.ok()) return true;
    const absl::Status failure = FromGrpcStatus(status);
    if (options_.database && IsMisplacedCall(failure)) return false;  // as Attempt::Fail does
    return options_.stores ? options_.stores(failure) : IsLastingFailure(failure);
  }
  // The answer for a status that is not stored. After a lost lease, the client should ask again.
  ::grpc::Status Unstored(const ::grpc::Status& status) const {
    if (!has_key() || !IsOwnershipLost(FromGrpcStatus(status))) return status;
    // ToGrpcStatus begins the details with the code, as a varint of one byte.
    std::string details = status.error_details();
    if (details[0] == '\x08') details[1] = static_cast<char>(::grpc::StatusCode::UNAVAILABLE);
    return {::grpc::StatusCode::UNAVAILABLE, status.error_message(), details};
  }
  // What to store for the handler's status: the response or the failure, with its trailers.
  absl::StatusOr<std::string> ResultOf(const ::grpc::Status& status) const {
    Trailers trailers{.metadata = AddedSince(metadata_before_, TrailingMetadataOf(*context_))};
    if (status.ok()) return WithTrailers(response_->SerializeAsString(), trailers);
    trailers.details = status.error_details();
    return WithTrailers(FromGrpcStatus(status), trailers);
  }
  // Stores the handler's answer. Blocks, unless the callback form passes `done`.
  template <typename... Done>
  auto Store(Attempt& attempt, const ::grpc::Status& status, Done... done) {
    // Waits until the call's deadline, but at least 5 s. The end of the lease also ends the wait.
    const absl::Duration timeout = std::max(TimeLeft(*context_), absl::Seconds(5));
    return client_internal::StoreResult(attempt, ResultOf(status), timeout, std::move(done)...);
  }
  // The answer for the client, given the handler's `status` and the result of Store.
  ::grpc::Status AnswerOf(const ::grpc::Status& status, const absl::Status& stored) {
    if (stored.ok()) return status;
    if (stored.code() == absl::StatusCode::kAborted)
      return RetryLater(std::string(stored.message()));
    return WithDetails(stored, "");
  }

  // For a run whose writes are undone. Its trailers could name a receipt that does not exist.
  void DropTrailersOfHandler() { TrailingMetadataOf(*context_) = metadata_before_; }

  ::grpc::Status Replay(const absl::StatusOr<std::string>& stored) {
    context_->AddTrailingMetadata(kIdempotencyReplayed, "true");
    Trailers trailers;
    if (!stored.ok()) {
      trailers = TrailersOf(stored.status());
    } else if (!response_->ParseFromString(std::string(SplitResponse(*stored, &trailers)))) {
      return ::grpc::Status(::grpc::StatusCode::INTERNAL,
                            absl::StrCat("what is stored for this ", kIdempotencyKey,
                                         " is no answer of this method"));
    }
    for (const auto& [key, value] : trailers.metadata) context_->AddTrailingMetadata(key, value);
    return WithDetails(stored.status(), trailers.details);
  }

 private:
  ::grpc::Status RetryLater(const std::string& message) {
    context_->AddTrailingMetadata(kRetryPushback,
                                  absl::StrCat(absl::ToInt64Milliseconds(options_.retry_after)));
    return ::grpc::Status(::grpc::StatusCode::ABORTED, message);
  }

  Context* const context_;
  Response* const response_;
  const IdempotentOptions options_;
  std::string key_;
  Metadata metadata_before_;  // the trailing metadata when the handler began
};

}  // namespace tenure::over_grpc::internal

#endif  // TENURE_GRPC_INTERNAL_IDEMPOTENT_CALL_H_
