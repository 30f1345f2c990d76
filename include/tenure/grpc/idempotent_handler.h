// SPDX-License-Identifier: Apache-2.0
// Makes a unary gRPC handler idempotent, keyed by the `idempotency-key` metadata of its calls. This
// header needs the headers of gRPC and protobuf.
//
//   grpc::Status Transfer(grpc::ServerContext* context, const TransferRequest* request,
//                         TransferReply* reply) override {
//     return tenure::grpc::RunIdempotent(
//         context, store_, *request, reply, [&](tenure::Attempt& attempt) {
//           return DoTransfer(*request, attempt.key(), reply);
//         });
//   }
//
// A client that got no answer sends the call again with the same key, to any replica, and gets the
// first call's reply. There is a second form for gRPC's callback API, which holds no thread.
//
// The handler runs again if its replica dies before the reply is stored. So it must record the key
// with its write (idempotency.h).
#ifndef TENURE_GRPC_IDEMPOTENT_HANDLER_H_
#define TENURE_GRPC_IDEMPOTENT_HANDLER_H_

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message_lite.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>
#include <grpcpp/support/status.h>

#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/errors.h"
#include "tenure/grpc/internal/stored_answer.h"
#include "tenure/grpc/internal/trailing_metadata.h"
#include "tenure/grpc/namespace.h"
#include "tenure/idempotency.h"
#include "tenure/internal/cancellation.h"
#include "tenure/request.h"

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
  bool required = false;
  // How long a call waits while another call with the same key is in progress. The call's own
  // deadline also ends the wait. The blocking form occupies a server thread meanwhile. Zero returns
  // ABORTED at once.
  absl::Duration wait = absl::ZeroDuration();
  // How long the client of an ABORTED call should wait before it retries (kRetryPushback).
  absl::Duration retry_after = absl::Milliseconds(200);
  // The attempt's deadline and the stored answer's retention, as in BeginOptions.
  absl::Duration deadline = absl::InfiniteDuration();
  absl::Duration retention = absl::Hours(24);
  // Decides which failures of the handler are stored. Empty: IsLastingFailure.
  std::function<bool(const absl::Status&)> stores = {};
  // A stop request on this token ends the wait with UNAVAILABLE, so that the client asks another
  // replica. Coordinator::Shutdown does the same for all waits.
  std::stop_token cancel = {};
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

// Converts the code and the message, and keeps the marks of IsOwnershipLost and IsMisplacedCall.
// Use it for each status of Tenure that your handler returns. The marks are in the error details,
// which are a google.rpc.Status. So they also reach the RPC's client.
inline ::grpc::Status ToGrpcStatus(const absl::Status& status) {
  std::string marks;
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
  for (const char* const url : {kOwnershipLostUrl, kMisplacedCallUrl}) {
    if (absl::ConsumeSuffix(&rest, internal::DetailOfMark(url)))
      converted.SetPayload(url, absl::Cord());
  }
  return converted;
}

namespace internal {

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
      : context_(context), response_(response), options_(std::move(options)) {}

  // The call's idempotency key. Empty if the call has none.
  std::string Key() const {
    const auto found = context_->client_metadata().find(kIdempotencyKey);
    if (found == context_->client_metadata().end()) return "";
    return std::string(found->second.data(), found->second.size());
  }
  // The error for a call without a key, or std::nullopt if the handler should run for it.
  std::optional<::grpc::Status> RefuseWithoutKey() const {
    if (!options_.required) return std::nullopt;
    return ::grpc::Status(::grpc::StatusCode::INVALID_ARGUMENT,
                          absl::StrCat("this call needs the metadata ", kIdempotencyKey,
                                       ": a value that is its own, and the same when it is "
                                       "repeated"));
  }
  // The options for IdempotencyStore::Begin. `time_left` is the time until the gRPC call's
  // deadline.
  BeginOptions HowToBegin(absl::Duration time_left, std::stop_token cancel) const {
    return {.wait = std::min(options_.wait, time_left),
            .cancel = std::move(cancel),
            .deadline = options_.deadline,
            .retention = options_.retention};
  }

  // The call's answer, or std::nullopt if this call has the attempt and must run the handler.
  std::optional<::grpc::Status> AnswerWithoutHandler(const absl::StatusOr<Begun>& begun) {
    if (!begun.ok()) {
      if (begun.status().code() != absl::StatusCode::kAlreadyExists)
        return NotBegun(begun.status());
      return ::grpc::Status(::grpc::StatusCode::INVALID_ARGUMENT,
                            absl::StrCat("the ", kIdempotencyKey, " was used for another request: ",
                                         begun.status().message()));
    }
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
    return options_.stores ? options_.stores(failure) : IsLastingFailure(failure);
  }
  // Stores the handler's answer. Blocks, unless the callback form passes `done`.
  template <typename... Done>
  auto Store(Attempt& attempt, const ::grpc::Status& status, Done... done) {
    Trailers trailers{.metadata = AddedSince(metadata_before_, TrailingMetadataOf(*context_))};
    // Waits until the call's deadline, but at least 5 s. The end of the lease also ends the wait.
    const absl::Duration timeout = std::max(TimeLeft(*context_), absl::Seconds(5));
    if (status.ok()) {
      return client_internal::StoreResult(attempt,
                                          WithTrailers(response_->SerializeAsString(), trailers),
                                          timeout, std::move(done)...);
    }
    trailers.details = status.error_details();
    return client_internal::StoreResult(attempt, WithTrailers(FromGrpcStatus(status), trailers),
                                        timeout, std::move(done)...);
  }
  // The answer for the client, given the handler's `status` and the result of Store.
  ::grpc::Status AnswerOf(const ::grpc::Status& status, const absl::Status& stored) {
    if (stored.ok()) return status;
    if (stored.code() == absl::StatusCode::kAborted)
      return RetryLater(std::string(stored.message()));
    return WithDetails(stored, "");
  }

 private:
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

  ::grpc::Status RetryLater(const std::string& message) {
    context_->AddTrailingMetadata(kRetryPushback,
                                  absl::StrCat(absl::ToInt64Milliseconds(options_.retry_after)));
    return ::grpc::Status(::grpc::StatusCode::ABORTED, message);
  }

  Context* const context_;
  Response* const response_;
  const IdempotentOptions options_;
  Metadata metadata_before_;  // the trailing metadata when the handler began
};

}  // namespace internal

// Runs `handler(attempt)`, which fills in `response` and returns a grpc::Status. A retry with the
// same key gets the stored reply or failure instead. Blocks the calling thread. Give each method
// its own scope. If tenants choose their keys, give each tenant its own scope too.
//
//   ABORTED                     Another call with this key is under way, and kRetryPushback says
//                               when to ask again. Or another process took this attempt over
//   INVALID_ARGUMENT            The key was used for another request, or a required key is missing
//   UNAVAILABLE                 The cluster did not answer, and `handler` did not run
//   RESOURCE_EXHAUSTED          The cluster is full or overloaded, and `handler` did not run
//   DEADLINE_EXCEEDED, UNKNOWN  `handler` ran, but its result may not be stored: ask again
//   what `handler` returned     Stored if it is OK or a lasting failure. See ToGrpcStatus
//
// A retry gets the reply, or the failure's code, message and details. It also gets the trailing
// metadata that `handler` added to `context`, but not the initial metadata. Details and metadata
// are left out if the record has no room for them (docs/use/idempotency.md). A reply above the
// limit (limits.h) ends the call with INTERNAL. A retry gets that too, and runs nothing.
//
// The call waits for its result to be stored until the call's deadline, but at least 5 s. If the
// cluster is unreachable, the end of the session's lease ends that wait.
//
// If `handler` or `stores` throws, RunIdempotent abandons the attempt and rethrows.
template <typename Request, typename Response, typename Handler>
::grpc::Status RunIdempotent(::grpc::ServerContext* context, IdempotencyStore store,
                             const Request& request, Response* response, Handler&& handler,
                             const IdempotentOptions& options = {}) {
  internal::IdempotentCall call(context, response, options);
  const std::string key = call.Key();
  if (key.empty()) {
    if (std::optional<::grpc::Status> refused = call.RefuseWithoutKey()) return *refused;
    Attempt none;
    return std::forward<Handler>(handler)(none);
  }
  absl::StatusOr<Begun> begun;
  {
    const RequestEnd end(*context, store, options.cancel);
    begun = store.Begin(key, Fingerprint(internal::DeterministicBytes(request)),
                        call.HowToBegin(TimeLeft(*context), end.token()));
  }
  if (std::optional<::grpc::Status> answer = call.AnswerWithoutHandler(begun)) return *answer;
  Attempt& attempt = begun->attempt;
  ::grpc::Status status = std::forward<Handler>(handler)(attempt);
  if (!call.Stores(status)) {
    attempt.Abandon(absl::ZeroDuration(), [](const absl::Status&) {});
    return status;
  }
  return call.AnswerOf(status, call.Store(attempt, status));
}

// Receives the result of a handler. Call it once, from any thread.
using FinishCall = absl::AnyInvocable<void(::grpc::Status) &&>;

namespace internal {

// Runs `code`, and returns false if it threw. Also compiles in programs without exceptions.
template <typename Code>
bool RunsWithoutThrow(Code code) {
#ifdef __cpp_exceptions
  try {
    code();
  } catch (...) {
    return false;
  }
#else
  code();
#endif
  return true;
}

// Owns itself until OnDone. gRPC may call OnDone on another thread while RunHandler or OnResult
// still runs. So those two functions hold their own references.
template <typename Response>
class IdempotentReactor final : public ::grpc::ServerUnaryReactor {
 public:
  using Handler = absl::AnyInvocable<void(Attempt&, FinishCall) &&>;

  IdempotentReactor(::grpc::CallbackServerContext* context, Response* response, Handler handler,
                    IdempotentOptions options)
      : cancel_(cancellation_->Join(options.cancel)),
        call_(context, response, std::move(options)),
        key_(call_.Key()),
        handler_(std::move(handler)) {}

  // Begins the operation, and runs the handler if this call gets the attempt. `self` is the pointer
  // that owns this object.
  void Start(std::shared_ptr<IdempotentReactor> self, IdempotencyStore& store,
             const std::string& fingerprint, absl::Duration time_left) {
    self_ = std::move(self);
    if (key_.empty()) {
      if (std::optional<::grpc::Status> refused = call_.RefuseWithoutKey()) return Finish(*refused);
      return RunHandler();
    }
    store.Begin(key_, fingerprint, call_.HowToBegin(time_left, cancel_),
                [this](absl::StatusOr<Begun> begun) {
                  if (std::optional<::grpc::Status> answer = call_.AnswerWithoutHandler(begun))
                    return Finish(*answer);
                  attempt_ = std::move(begun->attempt);
                  RunHandler();
                });
  }

 private:
  // The `finish` that the handler gets. Destroying it without a call reports that there is no
  // result.
  class Finisher {
   public:
    explicit Finisher(IdempotentReactor* reactor) : reactor_(reactor) {}
    Finisher(Finisher&& other) noexcept : reactor_(std::exchange(other.reactor_, nullptr)) {}
    ~Finisher() {
      if (reactor_ != nullptr) reactor_->OnResult(std::nullopt);
    }
    void operator()(::grpc::Status status) {
      std::exchange(reactor_, nullptr)->OnResult(std::move(status));
    }

   private:
    IdempotentReactor* reactor_;
  };

  void RunHandler() {
    const std::shared_ptr<IdempotentReactor> alive = self_;
    if (RunsWithoutThrow([this] { std::move(handler_)(attempt_, Finisher(this)); })) return;
    // The handler threw. Abandon the attempt, unless `finish` has already run. Do not end the RPC
    // here: the handler may have passed `finish` to code that still uses the request and the
    // response. OnResult ends the RPC when `finish` is called or destroyed.
    if (!decided_.exchange(true)) Abandon();
  }

  void OnResult(const std::optional<::grpc::Status>& status) {
    const std::shared_ptr<IdempotentReactor> alive = self_;
    if (decided_.exchange(true) || !status.has_value()) return FinishWithoutResult();
    if (key_.empty()) return Finish(*status);
    bool stores = false;
    if (!RunsWithoutThrow([&] { stores = call_.Stores(*status); })) return FinishWithoutResult();
    if (!stores) {
      Abandon();
      return Finish(*status);
    }
    call_.Store(attempt_, *status, [this, answer = *status](const absl::Status& stored) {
      Finish(call_.AnswerOf(answer, stored));
    });
  }

  // Abandons the attempt, and ends the RPC with UNKNOWN. The message omits the text of any
  // exception, because that text may be confidential.
  void FinishWithoutResult() {
    Abandon();
    Finish({::grpc::StatusCode::UNKNOWN, "the handler ended without a result"});
  }
  void Abandon() {
    attempt_.Abandon(absl::ZeroDuration(), [](const absl::Status&) {});
  }

  void OnCancel() override { cancellation_->Cancel(); }
  void OnDone() override { const std::shared_ptr<IdempotentReactor> last = std::move(self_); }

  std::shared_ptr<IdempotentReactor> self_;
  const std::shared_ptr<client_internal::Cancellation> cancellation_ =
      std::make_shared<client_internal::Cancellation>();
  const std::stop_token cancel_;
  IdempotentCall<::grpc::CallbackServerContext, Response> call_;
  const std::string key_;
  Handler handler_;
  Attempt attempt_;
  // Set by the first of these events: `finish` is called, `finish` is destroyed, or the handler
  // throws.
  std::atomic<bool> decided_{false};
};

}  // namespace internal

// RunIdempotent for gRPC's callback API. Return its result from your method. It occupies no thread,
// and its wait ends at once when the client cancels or disconnects.
//
// `handler(attempt, finish)` starts the operation, and must not block. When `response` is filled
// in, pass the grpc::Status to `finish`. `attempt`, the request and `response` stay alive until
// then.
//
// The attempt is abandoned if `handler` destroys `finish` without calling it, if `handler` throws
// before calling `finish`, or if `stores` throws. The client then gets UNKNOWN, without the
// exception's text, once `finish` is called or destroyed. An exception after the call of `finish`
// changes nothing.
//
//   grpc::ServerUnaryReactor* Transfer(grpc::CallbackServerContext* context,
//                                      const TransferRequest* request,
//                                      TransferReply* reply) override {
//     return tenure::grpc::RunIdempotent(
//         context, store_, *request, reply,
//         [=, this](tenure::Attempt& attempt, tenure::grpc::FinishCall finish) {
//           StartTransfer(*request, attempt.key(), reply, std::move(finish));
//         });
//   }
template <typename Request, typename Response>
::grpc::ServerUnaryReactor* RunIdempotent(::grpc::CallbackServerContext* context,
                                          IdempotencyStore store, const Request& request,
                                          Response* response,
                                          absl::AnyInvocable<void(Attempt&, FinishCall) &&> handler,
                                          IdempotentOptions options = {}) {
  const absl::Duration time_left = TimeLeft(*context);
  const auto reactor = std::make_shared<internal::IdempotentReactor<Response>>(
      context, response, std::move(handler), std::move(options));
  reactor->Start(reactor, store, Fingerprint(internal::DeterministicBytes(request)), time_left);
  return reactor.get();
}

}  // namespace tenure::over_grpc

#endif  // TENURE_GRPC_IDEMPOTENT_HANDLER_H_
