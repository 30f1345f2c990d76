// SPDX-License-Identifier: Apache-2.0
// Makes a unary gRPC handler idempotent, keyed by the `idempotency-key` metadata of its calls. This
// header needs the headers of gRPC and protobuf.
//
//   grpc::Status Transfer(grpc::ServerContext* context, const TransferRequest* request,
//                         TransferReply* reply) override {
//     return tenure::grpc::RunIdempotent(
//         context, store_, *request, reply,
//         [&](tenure::Attempt& attempt) {
//           return DoTransfer(*request, attempt.unique_key(), reply);
//         },
//         {.caller = CustomerOf(*context)});
//   }
//
// A client that got no answer sends the call again with the same key, to any replica, and gets the
// first call's reply. There is a second form for gRPC's callback API, which holds no thread.
//
// The handler runs again if its replica dies before the reply is stored. So give it the option
// `database` (types.h), or let it record the key with its write (idempotency.h).
#ifndef TENURE_GRPC_IDEMPOTENT_HANDLER_H_
#define TENURE_GRPC_IDEMPOTENT_HANDLER_H_

#include "tenure/internal/toolchain.h"

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>
#include <grpcpp/support/status.h>

#include <atomic>
#include <concepts>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/grpc/internal/database_call.h"
#include "tenure/grpc/internal/idempotent_call.h"
#include "tenure/grpc/types.h"
#include "tenure/idempotency.h"
#include "tenure/internal/cancellation.h"
#include "tenure/request.h"

namespace tenure::over_grpc {

// Runs `handler(attempt)`, which fills in `response` and returns a grpc::Status. A retry with the
// same key gets the stored reply or failure instead. Blocks the calling thread. Give each method
// its own scope. A replay skips `handler`, so authenticate first, and name the `caller`.
//
//   ABORTED                     Another call with this key is under way, and kRetryPushback says
//                               when to ask again. Or another process took this attempt over
//   INVALID_ARGUMENT            The key was used for another request, or a required key is missing
//   UNAUTHENTICATED             The `caller` is empty
//   UNAVAILABLE                 The cluster did not answer, and `handler` did not run. Or its
//                               status is marked IsOwnershipLost, and was not stored
//   RESOURCE_EXHAUSTED          The cluster is full or overloaded, and `handler` did not run
//   DEADLINE_EXCEEDED, UNKNOWN  `handler` ran, but its result may not be stored: ask again
//   what `handler` returned     Stored if it is OK or a lasting failure. See ToGrpcStatus
//
// A retry gets the reply, or the failure's code, message and details. It also gets the trailing
// metadata that `handler` added to `context`, but not the initial metadata. Details and metadata
// are left out if they exceed 64 KiB together with the reply, or a quarter of that with a failure.
// A reply above the limit (limits.h) ends the call with INTERNAL. A retry gets that too, and runs
// nothing.
//
// The call waits for its result to be stored until the call's deadline, but at least 5 s. If the
// cluster is unreachable, the end of the session's lease ends that wait.
//
// With `database`, a replay needs no cluster, and that limit does not apply. A lasting failure,
// such as NOT_FOUND, is stored in a new transaction before it is sent. If the database fails, the
// call has the first line of its message, and one of these codes:
//
//   UNAVAILABLE  This run has written nothing, as after a conflict or a lost connection: ask again
//   UNKNOWN      The answer to COMMIT was lost: ask again
//   INTERNAL     Any other error, such as a missing kit or a failed constraint
//
// If `handler` or `stores` throws, RunIdempotent abandons the attempt and rethrows.
template <typename Request, typename Response, typename Handler>
::grpc::Status RunIdempotent(::grpc::ServerContext* context, IdempotencyStore store,
                             const Request& request, Response* response, Handler&& handler,
                             const IdempotentOptions& options = {}) {
  internal::IdempotentCall call(context, response, options);
  if (std::optional<::grpc::Status> refusal = call.Refusal()) return *refusal;
  if (!call.has_key() && !options.database) {
    Attempt none;
    return std::forward<Handler>(handler)(none);
  }
  if (options.caller.has_value()) store = store.ForCaller(*options.caller);
  const std::string fingerprint = Fingerprint(internal::DeterministicBytes(request));
  if (options.database) {
    return internal::DatabaseCall<Response>(call, store, fingerprint).Run([&](Attempt& attempt) {
      return std::forward<Handler>(handler)(attempt);
    });
  }

  absl::StatusOr<Begun> begun = call.Begin(store, fingerprint);
  if (std::optional<::grpc::Status> answer = call.AnswerWithoutHandler(begun)) return *answer;
  Attempt& attempt = begun->attempt;
  ::grpc::Status status = std::forward<Handler>(handler)(attempt);
  if (!call.Stores(status)) {
    attempt.Abandon(absl::ZeroDuration(), [](const absl::Status&) {});
    return call.Unstored(status);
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
  using Handler = absl::AnyInvocable<void(Attempt&, FinishCall, std::stop_token) &&>;

  IdempotentReactor(::grpc::CallbackServerContext* context, Response* response, Handler handler,
                    IdempotentOptions options)
      : cancel_(cancellation_->Join(options.cancel)),
        call_(context, response, std::move(options)),
        handler_(std::move(handler)) {}

  // Begins the operation, and runs the handler if this call gets the attempt. `self` is the pointer
  // that owns this object.
  void Start(std::shared_ptr<IdempotentReactor> self, IdempotencyStore& store,
             const std::string& fingerprint) {
    self_ = std::move(self);
    // To ignore the option would let a crash repeat a payment.
    if (call_.options().database) {
      return Finish({::grpc::StatusCode::INTERNAL,
                     "IdempotentOptions::database blocks: use the blocking form of RunIdempotent"});
    }
    if (std::optional<::grpc::Status> refusal = call_.Refusal()) return Finish(*refusal);
    if (!call_.has_key()) return RunHandler();
    store.Begin(
        call_.key(), fingerprint, call_.HowToBegin(cancel_), [this](absl::StatusOr<Begun> begun) {
          begun = client_internal::AsWork(std::move(begun), client_internal::WorkRuns::kAnywhere);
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
    const auto run = [this] { std::move(handler_)(attempt_, Finisher(this), gone_.get_token()); };
    if (RunsWithoutThrow(run)) return;
    // The handler threw. Abandon the attempt, unless `finish` has already run. Do not end the RPC
    // here: the handler may have passed `finish` to code that still uses the request and the
    // response. OnResult ends the RPC when `finish` is called or destroyed.
    if (!decided_.exchange(true)) Abandon();
  }

  void OnResult(const std::optional<::grpc::Status>& status) {
    const std::shared_ptr<IdempotentReactor> alive = self_;
    if (decided_.exchange(true) || !status.has_value()) return FinishWithoutResult();
    if (!call_.has_key()) return Finish(*status);
    bool stores = false;
    if (!RunsWithoutThrow([&] { stores = call_.Stores(*status); })) return FinishWithoutResult();
    if (!stores) {
      Abandon();
      return Finish(call_.Unstored(*status));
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

  // gRPC calls OnDone only after this has returned.
  void OnCancel() override {
    cancellation_->Cancel();
    gone_.request_stop();
  }
  void OnDone() override { const std::shared_ptr<IdempotentReactor> last = std::move(self_); }

  std::shared_ptr<IdempotentReactor> self_;
  const std::shared_ptr<client_internal::Cancellation> cancellation_ =
      std::make_shared<client_internal::Cancellation>();
  const std::stop_token cancel_;  // for the wait, which IdempotentOptions::cancel ends too
  std::stop_source gone_;         // for the handler
  IdempotentCall<::grpc::CallbackServerContext, Response> call_;
  Handler handler_;
  Attempt attempt_;
  // Set by the first of these events: `finish` is called, `finish` is destroyed, or the handler
  // throws.
  std::atomic<bool> decided_{false};
};

template <typename Request, typename Response>
::grpc::ServerUnaryReactor* StartReactor(::grpc::CallbackServerContext* context,
                                         IdempotencyStore store, const Request& request,
                                         Response* response,
                                         typename IdempotentReactor<Response>::Handler handler,
                                         IdempotentOptions options) {
  if (options.caller.has_value()) store = store.ForCaller(*options.caller);
  const auto reactor = std::make_shared<IdempotentReactor<Response>>(
      context, response, std::move(handler), std::move(options));
  reactor->Start(reactor, store, Fingerprint(DeterministicBytes(request)));
  return reactor.get();
}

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
// The option `database` blocks. With it, each call fails with INTERNAL.
//
//   grpc::ServerUnaryReactor* Transfer(grpc::CallbackServerContext* context,
//                                      const TransferRequest* request,
//                                      TransferReply* reply) override {
//     return tenure::grpc::RunIdempotent(
//         context, store_, *request, reply,
//         [=, this](tenure::Attempt& attempt, tenure::grpc::FinishCall finish) {
//           StartTransfer(*request, attempt.unique_key(), reply, std::move(finish));
//         },
//         {.caller = CustomerOf(*context)});
//   }
template <typename Request, typename Response>
::grpc::ServerUnaryReactor* RunIdempotent(::grpc::CallbackServerContext* context,
                                          IdempotencyStore store, const Request& request,
                                          Response* response,
                                          absl::AnyInvocable<void(Attempt&, FinishCall) &&> handler,
                                          IdempotentOptions options = {}) {
  auto without_token = [handler = std::move(handler)](Attempt& attempt, FinishCall finish,
                                                      const std::stop_token& /*gone*/) mutable {
    std::move(handler)(attempt, std::move(finish));
  };
  return internal::StartReactor(context, std::move(store), request, response,
                                std::move(without_token), std::move(options));
}

// The same, for `handler(attempt, finish, gone)`. The std::stop_token `gone` fires when the client
// cancels or disconnects, and at the call's deadline. Pass it to the handler's waits, as
// LockOptions::cancel. The handler must still call `finish`. CANCELLED is not stored, so a retry
// runs the handler again.
template <typename Request, typename Response, typename Handler>
  requires(
      !std::invocable<Handler, Attempt&, FinishCall> &&
      std::invocable<Handler, Attempt&, FinishCall, std::stop_token>)::grpc::ServerUnaryReactor*
RunIdempotent(::grpc::CallbackServerContext* context, IdempotencyStore store,
              const Request& request, Response* response, Handler handler,
              IdempotentOptions options = {}) {
  return internal::StartReactor(context, std::move(store), request, response, std::move(handler),
                                std::move(options));
}

}  // namespace tenure::over_grpc

#endif  // TENURE_GRPC_IDEMPOTENT_HANDLER_H_
