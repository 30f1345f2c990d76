// SPDX-License-Identifier: Apache-2.0
// Coroutines: `co_await` for every call that has a callback form. Only http/awaitable.h includes
// this header.
//
//   absl::StatusOr<tenure::LockGuard> guard = co_await tenure::co::Lock(mutex, {.wait = 5s});
//   absl::StatusOr<tenure::Leadership> lead = co_await tenure::co::Campaign(election);
//   absl::Status given_back = co_await tenure::co::Await<absl::Status>(
//       [&](auto done) { guard->Unlock(absl::Seconds(5), std::move(done)); });
//
// This works in any coroutine type. The header defines no coroutine type and no scheduler.
//
// Threads: if the answer arrives inside the call, the coroutine continues without a suspension.
// Otherwise it resumes on the backend's Loop, or on the thread that ended the wait. A thread ends a
// wait when it stops the `cancel` token, closes the session, or releases a lock of `memory:`. So
// the coroutine must not block there, or lock a mutex that such a thread holds. Use Via() to resume
// on your own executor instead.
//
// Cancelling: stop the `cancel` token in the call's options, and the coroutine resumes with
// kCancelled. Destroying a waiting coroutine also cancels its wait. A lock that is granted
// afterwards is released. Do not destroy a coroutine while another thread may resume it: use Via(),
// and destroy the coroutine on the executor's thread.
#ifndef TENURE_AWAITABLE_H_
#define TENURE_AWAITABLE_H_

#include "tenure/internal/toolchain.h"

#include <atomic>
#include <coroutine>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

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
#include "tenure/kept_locks.h"
#include "tenure/lock_set.h"
#include "tenure/mutex.h"
#include "tenure/observer.h"
#include "tenure/semaphore.h"
#include "tenure/session.h"
#include "tenure/work_group.h"

namespace tenure::co {

// One call, which starts when it is awaited. Await it at most once. Move-only. T is the call's
// result, such as an absl::Status or an absl::StatusOr.
template <typename T>
class [[nodiscard]] Awaitable {
 public:
  using Done = absl::AnyInvocable<void(T) &&>;
  using Start = absl::AnyInvocable<void(Done) &&>;
  using StartWait = absl::AnyInvocable<void(std::stop_token, Done) &&>;
  // Runs a function on a thread of the executor's choice, at once or later.
  using Executor = absl::AnyInvocable<void(absl::AnyInvocable<void() &&>) &&>;

  // `start` takes the callback and calls it once. The call cannot be cancelled.
  explicit Awaitable(Start start)
      : start_(
            [start = std::move(start)](const CancellationPtr& /*cancellation*/, Done done) mutable {
              std::move(start)(std::move(done));
            }) {}
  // For a call that can be cancelled. `start` also gets a stop token, which must end its wait. That
  // token fires when `cancel` fires, when Asio cancels, and when the coroutine is destroyed.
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
  Awaitable Via(Executor executor) && {
    start_ = [start = std::move(start_), executor = std::move(executor)](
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

  // Turns this call into an asynchronous operation of Asio or Boost.Asio, whose coroutines can
  // await only such operations. Your program includes Asio. `token` is a completion token:
  //
  //   auto guard = co_await tenure::co::Lock(mutex, options).With(asio::use_awaitable);
  //
  // - The handler runs on its associated executor, never inside the initiating call. It is stored
  //   in memory from its associated allocator. While it waits, the context's run() does not return.
  // - A signal of any type on the handler's cancellation slot ends the wait with kCancelled. So
  //   `Lock(...).With(...) || timer.async_wait(...)` leaves the lock's queue when the timer fires.
  //   If the lock was granted first, the handler still gets it. See Await for calls that cannot be
  //   cancelled.
  // - Destroying the context destroys the handler and cancels the wait. A lock that is granted
  //   afterwards is released.
  // - Three completion tokens do not compile. Instead of use_future, use the blocking call. Instead
  //   of detached, use a lambda. Instead of cancel_after without your own timer, use the option
  //   `wait`.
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
    // After the suspension, another thread may destroy the coroutine and this object at any moment.
    const std::shared_ptr<Answer> answer = answer_;
    std::move(start_)(answer->cancellation, [answer](T value) { answer->Set(std::move(value)); });
    return answer->Suspend();
  }
  T await_resume() { return *std::move(answer_->value); }

 private:
  using CancellationPtr = std::shared_ptr<client_internal::Cancellation>;
  // Starts the wrapped call. The callback of that call keeps the Cancellation alive.
  using Launch = absl::AnyInvocable<void(const CancellationPtr&, Done) &&>;

  // The call's result and the waiting coroutine. The Awaitable shares this object with the call's
  // callback, which can run after the coroutine was destroyed.
  struct Answer {
    enum class State : std::uint8_t { kStarted, kSuspended, kHere, kAbandoned };

    explicit Answer(std::coroutine_handle<> waits) : waiting(waits) {}

    void Set(T result) {
      value.emplace(std::move(result));
      if (state.exchange(State::kHere, std::memory_order_acq_rel) == State::kSuspended) {
        waiting.resume();
      }
    }
    // Marks the coroutine as suspended. Returns false if the answer has already arrived, so that
    // the coroutine continues at once.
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

// Wraps any call that has a callback form. `start(done)` makes the call. Such a call cannot be
// cancelled, because it may already have taken effect. So it ignores Asio's cancellation, and ends
// with its answer or its timeout.
//
// For a call that waits, write `start(cancel, done)`, and pass the std::stop_token on to the call.
// The wait can then be cancelled like that of Lock:
//
//   co_await tenure::co::Await<absl::StatusOr<tenure::StoredOutcome>>(
//       [&](auto cancel, auto done) { store.Wait(key, {.cancel = cancel}, std::move(done)); });
template <typename T, typename StartCall>
Awaitable<T> Await(StartCall start) {
  using Done = typename Awaitable<T>::Done;
  if constexpr (std::is_invocable_v<StartCall, Done>) {
    return Awaitable<T>(std::move(start));
  } else {
    return Awaitable<T>(std::stop_token(), std::move(start));
  }
}

namespace internal {

// Calls `start(options, done)`, with the coroutine's cancellation joined to `options.cancel`.
template <typename T, typename Options, typename StartCall>
Awaitable<T> AwaitWithOptions(Options options, StartCall start) {
  std::stop_token cancel = options.cancel;
  return Awaitable<T>(std::move(cancel), [options = std::move(options), start = std::move(start)](
                                             std::stop_token&& joined, auto done) mutable {
    options.cancel = std::move(joined);
    start(std::move(options), std::move(done));
  });
}

}  // namespace internal

// Each function below awaits the call of the same name, and has that call's options, result, errors
// and cost. It keeps copies of its arguments, unless its comment says otherwise.

// Takes a Mutex, or a SharedMutex exclusively.
template <typename Handle>
Awaitable<absl::StatusOr<LockGuard>> Lock(Handle handle, LockOptions options = {}) {
  return internal::AwaitWithOptions<absl::StatusOr<LockGuard>>(
      std::move(options), [handle = std::move(handle)](LockOptions joined, auto done) {
        handle.Lock(std::move(joined), std::move(done));
      });
}

inline Awaitable<absl::StatusOr<LockGuard>> Lock(const KeptLocks& locks, TextArg name,
                                                 LockOptions options = {}) {
  return internal::AwaitWithOptions<absl::StatusOr<LockGuard>>(
      std::move(options), [locks, name = std::string(name)](LockOptions joined, auto done) {
        locks.Lock(name, std::move(joined), std::move(done));
      });
}

inline Awaitable<absl::StatusOr<LockGuard>> LockShared(SharedMutex mutex,
                                                       LockOptions options = {}) {
  return internal::AwaitWithOptions<absl::StatusOr<LockGuard>>(
      std::move(options), [mutex = std::move(mutex)](LockOptions joined, auto done) {
        mutex.LockShared(std::move(joined), std::move(done));
      });
}

// Takes all of `locks` or none. `handle` is a Coordinator or a Session.
template <typename Handle>
Awaitable<absl::StatusOr<LockSetGuard>> AcquireAll(Handle handle, std::vector<LockInSet> locks,
                                                   AcquireAllOptions options = {}) {
  return internal::AwaitWithOptions<absl::StatusOr<LockSetGuard>>(
      std::move(options), [handle = std::move(handle), locks = std::move(locks)](
                              AcquireAllOptions joined, auto done) mutable {
        handle.AcquireAll(std::move(locks), std::move(joined), std::move(done));
      });
}

// `guard` is a LockGuard or a LockSetGuard. It must live until the coroutine resumes.
template <typename Guard>
Awaitable<absl::Status> Reserve(const Guard& guard, DurationArg lasts,
                                DurationArg timeout = absl::Seconds(5)) {
  return Awaitable<absl::Status>(
      [&guard, lasts, timeout](auto done) { guard.Reserve(lasts, timeout, std::move(done)); });
}

// Takes permits of `semaphore`.
inline Awaitable<absl::StatusOr<LockGuard>> Acquire(Semaphore semaphore,
                                                    AcquireOptions options = {}) {
  return internal::AwaitWithOptions<absl::StatusOr<LockGuard>>(
      std::move(options), [semaphore = std::move(semaphore)](AcquireOptions joined, auto done) {
        semaphore.Acquire(std::move(joined), std::move(done));
      });
}

inline Awaitable<absl::StatusOr<Leadership>> Campaign(Election election,
                                                      CampaignOptions options = {}) {
  return internal::AwaitWithOptions<absl::StatusOr<Leadership>>(
      std::move(options), [election = std::move(election)](CampaignOptions joined, auto done) {
        election.Campaign(std::move(joined), std::move(done));
      });
}

// Begins an operation or returns its outcome. Execute has no coroutine form. Instead, await Begin,
// carry out the operation, and then call Attempt::Complete through Await.
inline Awaitable<absl::StatusOr<Begun>> Begin(IdempotencyStore store, TextArg key,
                                              TextArg fingerprint, BeginOptions options = {}) {
  return internal::AwaitWithOptions<absl::StatusOr<Begun>>(
      std::move(options), [store = std::move(store), key = std::string(key),
                           fingerprint = std::string(fingerprint)](BeginOptions joined, auto done) {
        store.Begin(key, fingerprint, std::move(joined), std::move(done));
      });
}

inline Awaitable<absl::StatusOr<Session>> OpenSession(Coordinator coordinator,
                                                      SessionOptions options = {}) {
  return internal::AwaitWithOptions<absl::StatusOr<Session>>(
      std::move(options), [coordinator = std::move(coordinator)](SessionOptions joined, auto done) {
        coordinator.OpenSession(std::move(joined), std::move(done));
      });
}

// `observer` must live until the coroutine resumes. Destroying it ends the wait with kCancelled.
inline Awaitable<absl::StatusOr<News>> Next(Observer& observer,
                                            DurationArg wait = absl::InfiniteDuration(),
                                            const std::stop_token& cancel = {}) {
  return Awaitable<absl::StatusOr<News>>(
      cancel, [&observer, wait](const std::stop_token& joined, auto done) {
        observer.Next(wait, joined, std::move(done));
      });
}

// Like Next for an Observer.
inline Awaitable<absl::StatusOr<GroupDescription>> Next(GroupObserver& observer,
                                                        DurationArg wait = absl::InfiniteDuration(),
                                                        const std::stop_token& cancel = {}) {
  return Awaitable<absl::StatusOr<GroupDescription>>(
      cancel, [&observer, wait](const std::stop_token& joined, auto done) {
        observer.Next(wait, joined, std::move(done));
      });
}

// Is a member of `group` until the call is cancelled; see the callback form of WorkGroup::Run.
// `work` typically starts a coroutine that takes the Partition by value. After Asio's cancellation,
// the member leaves and the result is OK. Cancel and await this call before you destroy what `work`
// uses.
template <typename Work>
Awaitable<absl::Status> Run(WorkGroup group, WorkOptions options, Work work) {
  return internal::AwaitWithOptions<absl::Status>(
      std::move(options),
      [group = std::move(group), work = std::move(work)](WorkOptions joined, auto done) mutable {
        group.Run(std::move(joined), std::move(work), std::move(done));
      });
}

// Waits until partition.stop() fires. The result is OK then, and kCancelled if the wait is
// cancelled first.
inline Awaitable<absl::Status> Stopped(const Partition& partition) {
  return Awaitable<absl::Status>(
      std::stop_token(), [stop = partition.stop()](const std::stop_token& cancel, auto done) {
        groups_internal::AwaitStop(stop, cancel, std::move(done));
      });
}

// Calls Replica::CheckReadiness, which cannot be cancelled. `replica` must live until the call is
// awaited. This is a template, so that this header needs no replica.h.
template <typename ReplicaType>
auto CheckReadiness(const ReplicaType& replica, DurationArg timeout = absl::Seconds(1)) {
  return Await<decltype(replica.readiness())>(
      [&replica, timeout](auto done) { replica.CheckReadiness(timeout, std::move(done)); });
}

}  // namespace tenure::co

#endif  // TENURE_AWAITABLE_H_
