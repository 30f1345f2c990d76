// Coroutines: `co_await` for every call that has a callback form. No other header includes this
// one.
//
//   const tenure::LockOptions options{.wait = absl::Seconds(5)};
//   absl::StatusOr<tenure::LockGuard> guard = co_await tenure::co::Lock(mutex, options);
//   absl::StatusOr<tenure::Leadership> lead = co_await tenure::co::Campaign(election);
//   absl::Status given_back = co_await tenure::co::Await<absl::Status>(
//       [&](auto done) { guard->Unlock(absl::Seconds(5), std::move(done)); });
//
// This works in any coroutine type. It brings no coroutine type and no scheduler of its own.
//
// Threads: if the answer comes inside the call, the coroutine continues without a suspension.
// Otherwise it continues on the thread that brings the answer: the backend's Loop, or the thread
// that ended the wait (it stopped the `cancel` token, closed the session, or released a lock of a
// local backend). So the coroutine must neither block there nor need a mutex that such a thread
// holds. Via() moves it to an executor.
//
// Cancelling: stop the `cancel` token of the call's options, and the coroutine continues with
// kCancelled. Destroying a coroutine while it waits cancels its wait too, and a lock that still
// comes for it is given back. Do not destroy it while another thread may resume it: use Via(), and
// destroy it on the executor's thread.
//
// Options must be named variables, and functions for Await and Via may capture only by
// reference. GCC 12 copies some temporaries of a co_await expression bit by bit and then destroys
// them twice. Code that would meet this does not compile.
#ifndef TENURE_AWAITABLE_H_
#define TENURE_AWAITABLE_H_

#include <atomic>
#include <coroutine>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <type_traits>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/coordinator.h"
#include "tenure/election.h"
#include "tenure/idempotency.h"
#include "tenure/internal/asio_operation.h"
#include "tenure/internal/cancellation.h"
#include "tenure/mutex.h"
#include "tenure/observer.h"
#include "tenure/session.h"

namespace tenure::co {

// One call. It starts when it is awaited, which can happen once. Move-only. T is what the callback
// takes, an absl::Status or StatusOr.
template <typename T>
class [[nodiscard]] Awaitable {
 public:
  using Done = absl::AnyInvocable<void(T) &&>;
  using Start = absl::AnyInvocable<void(Done) &&>;
  using StartWait = absl::AnyInvocable<void(std::stop_token, Done) &&>;
  // Runs work on a thread of its choice, later or at once.
  using Executor = absl::AnyInvocable<void(absl::AnyInvocable<void() &&>) &&>;

  // `start` takes the callback and calls it once. The call cannot be cancelled.
  explicit Awaitable(Start start)
      : start_(
            [start = std::move(start)](const CancellationPtr& /*cancellation*/, Done done) mutable {
              std::move(start)(std::move(done));
            }) {}
  // `start` also takes the token that must end its wait. The token fires with `cancel`, with a
  // cancellation of Asio, and when the coroutine is destroyed.
  Awaitable(std::stop_token cancel, StartWait start)
      : start_([cancel = std::move(cancel), start = std::move(start)](
                   const CancellationPtr& cancellation, Done done) mutable {
          std::move(start)(cancellation->Join(std::move(cancel)), std::move(done));
        }) {}
  Awaitable(Awaitable&&) noexcept = default;
  Awaitable& operator=(Awaitable&&) = delete;
  ~Awaitable() {
    if (answer_ != nullptr) answer_->Abandon();
  }

  // Returns this call, changed so that the coroutine always resumes through `executor`, even if the
  // answer comes at once. An answer that comes after the coroutine was destroyed does not use
  // `executor`. `executor` must not block or throw.
  template <typename Post>
  Awaitable Via(Post executor) && {
    static_assert(std::is_trivially_destructible_v<Post> || std::is_same_v<Post, Executor>,
                  "capture by reference, or pass an Executor: see the head of this file");
    start_ = [start = std::move(start_), executor = Executor(std::move(executor))](
                 const CancellationPtr& cancellation, Done done) mutable {
      std::move(start)(cancellation, [cancellation, executor = std::move(executor),
                                      done = std::move(done)](T value) mutable {
        if (cancellation->abandoned()) return;
        std::move(executor)([done = std::move(done), value = std::move(value)]() mutable {
          std::move(done)(std::move(value));
        });
      });
    };
    return std::move(*this);
  }

  // Makes this call an asynchronous operation of Asio or Boost.Asio, whose coroutines wait for
  // nothing else. The program includes Asio, and `token` is one of its completion tokens:
  //
  //   auto guard = co_await tenure::co::Lock(mutex, options).With(asio::use_awaitable);
  //
  // - The handler runs on its executor, never inside the initiating call. Its allocator provides
  //   the memory that holds it. While it waits, the context's run() does not return.
  // - A signal of any type on its cancellation slot ends the wait with kCancelled, as the options'
  //   `cancel` does. So `Lock(...).With(...) || timer.async_wait(...)` leaves the lock's queue. If
  //   the lock came first, the handler still gets it. Await says which of its calls can be ended.
  // - Destroying the context destroys the handler and cancels the wait. A lock that still comes is
  //   given back.
  // - Three tokens do not compile: use_future, detached, and cancel_after without a timer of the
  //   program. Use the blocking call, a lambda and the option `wait` instead.
  template <typename Token>
  auto With(Token token) && {
    return async_initiate<Token, void(T)>(
        [](auto handler, Launch start) {
          client_internal::AsioOperation<decltype(handler), T>::Initiate(std::move(handler),
                                                                         std::move(start));
        },
        token, std::move(start_));
  }

  bool await_ready() const noexcept { return false; }
  bool await_suspend(std::coroutine_handle<> waiting) {
    answer_ = std::make_shared<Answer>(waiting);
    // Once this is suspended, another thread may destroy it with its coroutine at any moment.
    const std::shared_ptr<Answer> answer = answer_;
    std::move(start_)(answer->cancellation, [answer](T value) { answer->Set(std::move(value)); });
    return answer->Suspend();
  }
  T await_resume() { return *std::move(answer_->value); }

 private:
  using CancellationPtr = std::shared_ptr<client_internal::Cancellation>;
  // Makes the call. The callback keeps the Cancellation alive.
  using Launch = absl::AnyInvocable<void(const CancellationPtr&, Done) &&>;

  // The callback shares this, so it outlives the coroutine.
  struct Answer {
    enum class State : std::uint8_t { kStarted, kSuspended, kHere, kAbandoned };

    explicit Answer(std::coroutine_handle<> waits) : waiting(waits) {}

    void Set(T result) {
      value.emplace(std::move(result));
      if (state.exchange(State::kHere, std::memory_order_acq_rel) == State::kSuspended) {
        waiting.resume();
      }
    }
    // False if the answer has already arrived.
    bool Suspend() {
      State started = State::kStarted;
      return state.compare_exchange_strong(started, State::kSuspended, std::memory_order_acq_rel);
    }
    void Abandon() {
      if (state.exchange(State::kAbandoned, std::memory_order_acq_rel) != State::kHere) {
        cancellation->Abandon();
      }
    }

    const std::coroutine_handle<> waiting;
    const CancellationPtr cancellation = std::make_shared<client_internal::Cancellation>();
    std::atomic<State> state{State::kStarted};
    std::optional<T> value;
  };

  Launch start_;
  std::shared_ptr<Answer> answer_;
};

// For any callback form: `start(done)` makes the call. Such a call cannot be cancelled, because it
// may have taken effect. So it ignores Asio's cancellation, and ends with its answer or timeout.
//
// For a wait, write `start(cancel, done)` and pass the std::stop_token on. Then the wait is
// cancelled like that of Lock:
//
//   co_await tenure::co::Await<absl::StatusOr<tenure::StoredOutcome>>(
//       [&](auto cancel, auto done) { store.Wait(key, {.cancel = cancel}, std::move(done)); });
template <typename T, typename StartCall>
Awaitable<T> Await(StartCall start) {
  static_assert(std::is_trivially_destructible_v<StartCall>,
                "capture by reference: see the head of this file");
  using Done = typename Awaitable<T>::Done;
  if constexpr (std::is_invocable_v<const StartCall&, Done>) {
    return Awaitable<T>([start](Done done) { start(std::move(done)); });
  } else {
    return Awaitable<T>(std::stop_token(), [start](std::stop_token cancel, Done done) {
      start(std::move(cancel), std::move(done));
    });
  }
}

// For Mutex and other handles whose Lock takes the same options. `options` must be a named
// variable, and is copied.
template <typename Handle, typename Options>
requires std::is_same_v<std::remove_const_t<Options>, LockOptions>
    Awaitable<absl::StatusOr<LockGuard>> Lock(Handle handle, Options& options) {
  using Result = absl::StatusOr<LockGuard>;
  return Awaitable<Result>(options.cancel, [handle = std::move(handle), options = options](
                                               std::stop_token&& cancel, auto done) mutable {
    options.cancel = std::move(cancel);
    handle.Lock(std::move(options), std::move(done));
  });
}
template <typename Handle>
Awaitable<absl::StatusOr<LockGuard>> Lock(Handle handle) {
  const LockOptions options;
  return Lock(std::move(handle), options);
}

template <typename Options>
requires std::is_same_v<std::remove_const_t<Options>, CampaignOptions>
    Awaitable<absl::StatusOr<Leadership>> Campaign(Election election, Options& options) {
  using Result = absl::StatusOr<Leadership>;
  return Awaitable<Result>(options.cancel, [election = std::move(election), options = options](
                                               std::stop_token&& cancel, auto done) mutable {
    options.cancel = std::move(cancel);
    election.Campaign(std::move(options), std::move(done));
  });
}
inline Awaitable<absl::StatusOr<Leadership>> Campaign(Election election) {
  const CampaignOptions options;
  return Campaign(std::move(election), options);
}

// Begins an operation or returns its outcome. For Execute in a coroutine, use this, then carry out
// the operation, then Await Attempt::Complete.
template <typename Options>
requires std::is_same_v<std::remove_const_t<Options>, BeginOptions> Awaitable<absl::StatusOr<Begun>>
Begin(IdempotencyStore store, TextArg key, TextArg fingerprint, Options& options) {
  using Result = absl::StatusOr<Begun>;
  return Awaitable<Result>(
      options.cancel,
      [store = std::move(store), key = std::string(key), fingerprint = std::string(fingerprint),
       options = options](std::stop_token&& cancel, auto done) mutable {
        options.cancel = std::move(cancel);
        store.Begin(key, fingerprint, std::move(options), std::move(done));
      });
}
inline Awaitable<absl::StatusOr<Begun>> Begin(IdempotencyStore store, TextArg key,
                                              TextArg fingerprint) {
  const BeginOptions options;
  return Begin(std::move(store), key, fingerprint, options);
}

template <typename Options>
requires std::is_same_v<std::remove_const_t<Options>, SessionOptions>
    Awaitable<absl::StatusOr<Session>> OpenSession(Coordinator coordinator, Options& options) {
  using Result = absl::StatusOr<Session>;
  return Awaitable<Result>(options.cancel,
                           [coordinator = std::move(coordinator), options = options](
                               std::stop_token&& cancel, auto done) mutable {
                             options.cancel = std::move(cancel);
                             coordinator.OpenSession(std::move(options), std::move(done));
                           });
}
inline Awaitable<absl::StatusOr<Session>> OpenSession(Coordinator coordinator) {
  const SessionOptions options;
  return OpenSession(std::move(coordinator), options);
}

// `observer` must live until the coroutine continues. Destroying it ends the wait with kCancelled.
inline Awaitable<absl::StatusOr<News>> Next(Observer& observer, DurationArg wait,
                                            const std::stop_token& cancel) {
  return Awaitable<absl::StatusOr<News>>(
      cancel, [&observer, wait](const std::stop_token& joined, auto done) {
        observer.Next(wait, joined, std::move(done));
      });
}
inline Awaitable<absl::StatusOr<News>> Next(Observer& observer,
                                            DurationArg wait = absl::InfiniteDuration()) {
  const std::stop_token never;
  return Next(observer, wait, never);
}

}  // namespace tenure::co

#endif  // TENURE_AWAITABLE_H_
