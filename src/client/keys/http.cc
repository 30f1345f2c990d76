// http::RunIdempotentAsync, and the part of http::RunIdempotent that is not in its headers.
#include <unistd.h>

#include <atomic>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "client/session/session_group.h"
#include "client/waiting/user_code.h"
#include "tenure/errors.h"
#include "tenure/http/idempotent_handler.h"
#include "tenure/http/internal/exchange.h"

namespace tenure::http {
namespace internal {

void WarnIfMisplaced(const Coordinator& coordinator, const absl::Status& status) {
  if (IsMisplacedCall(status) && client_internal::SessionsOf(coordinator) != nullptr)
    client_internal::SessionsOf(coordinator)
        ->WarnOfMisplacedCall("http::RunIdempotent", status.message());
}

}  // namespace internal

namespace {

using AnswerCallback = absl::AnyInvocable<void(Response) &&>;

// Runs an AsyncHandler, and passes exactly one result to the callback `then`, whether the handler
// finishes, throws, or drops its `finish` callback. Thread-safe.
class HandlerRun {
 public:
  static void Start(AsyncHandler handler, Finish then) {
    const auto run = std::make_shared<HandlerRun>(std::move(then));
    const absl::Status thrown = client_internal::RunCatching("the handler", [&] {
      std::move(handler)([run](absl::StatusOr<Response> made) {
        // Copy `run`, because the caller's `done` callback may destroy this lambda and its
        // captures.
        std::shared_ptr(run)->End(std::move(made));
      });
    });
    if (!thrown.ok()) run->End(thrown);
  }

  explicit HandlerRun(Finish then) : then_(std::move(then)) {}
  ~HandlerRun() {
    if (!has_ended_) End(absl::UnknownError("the handler destroyed `finish` without calling it"));
  }

 private:
  void End(absl::StatusOr<Response> made) {
    if (!has_ended_.exchange(true)) std::exchange(then_, nullptr)(std::move(made));
  }

  Finish then_;
  std::atomic<bool> has_ended_{false};
};

// Handles one HTTP request asynchronously, by running the steps of an internal::Exchange in order.
// The pending callback owns this object.
class AsyncExchange : public std::enable_shared_from_this<AsyncExchange> {
 public:
  AsyncExchange(const Request& request, AsyncHandler handler, Options options, AnswerCallback done)
      : options_(std::move(options)),
        exchange_(request, options_),
        handler_(std::move(handler)),
        done_(std::move(done)) {}

  void Start(const Coordinator& coordinator) {
    if (!exchange_.has_key()) return Handle();
    internal::WarnIfMisplaced(coordinator, client_internal::HandleRefusal(
                                               client_internal::SessionsOf(coordinator).get()));
    exchange_.Begin(coordinator, [self = shared_from_this()](absl::StatusOr<Begun> begun) {
      self->OnBegun(AsWork(std::move(begun), client_internal::WorkRuns::kAnywhere));
    });
  }

 private:
  void OnBegun(absl::StatusOr<Begun> begun) {
    if (std::optional<Response> answer = exchange_.AnswerWithoutHandler(begun))
      return Return(*std::move(answer));
    attempt_ = std::move(begun->attempt);
    Handle();
  }

  void Handle() {
    HandlerRun::Start(std::exchange(handler_, nullptr),
                      [self = shared_from_this()](absl::StatusOr<Response> made) {
                        self->OnHandled(std::move(made));
                      });
  }

  void OnHandled(absl::StatusOr<Response> made) {
    if (getpid() != process_) return;  // only the parent of a fork answers its client
    stored_ = exchange_.Offer(std::move(made));
    if (!exchange_.has_key()) return Return(exchange_.AnswerWithoutKey(stored_));
    exchange_.End(attempt_, stored_, [self = shared_from_this()](const absl::Status& ended) {
      self->Return(self->exchange_.Answer(self->stored_, ended));
    });
  }

  void Return(Response answer) {
    handler_ = nullptr;
    AnswerCallback done = std::exchange(done_, nullptr);
    client_internal::RunCallback(done, std::move(answer));
  }

  const pid_t process_ = getpid();
  const Options options_;
  internal::Exchange exchange_;
  AsyncHandler handler_;
  AnswerCallback done_;
  Attempt attempt_;
  internal::Exchange::Stored stored_;
};

// Returns the error response of RunIdempotentAsync for Options::database, which that function
// cannot use. Ignoring the option would let a crash repeat an operation, such as a payment.
Response RefuseDatabase(const Coordinator& coordinator) {
  const absl::Status why = absl::InvalidArgumentError(
      "Options::database blocks: call http::RunIdempotent on a worker thread instead");
  if (const auto sessions = client_internal::SessionsOf(coordinator))
    sessions->WarnOfMisplacedCall("http::RunIdempotentAsync", why.message());
  return internal::Failure(why);
}

}  // namespace

void RunIdempotentAsync(const Coordinator& coordinator, const Request& request,
                        AsyncHandler handler, Options options, AnswerCallback done) {
  if (options.database) return client_internal::RunCallback(done, RefuseDatabase(coordinator));
  if (std::optional<Response> refusal = internal::Screen(coordinator, request, options))
    return client_internal::RunCallback(done, *std::move(refusal));
  std::make_shared<AsyncExchange>(request, std::move(handler), std::move(options), std::move(done))
      ->Start(coordinator);
}

}  // namespace tenure::http
