// Helpers that run work on a Loop and wait for it, or that move work and destruction off a Loop's
// thread.
#ifndef TENURE_BASE_ON_LOOP_H_
#define TENURE_BASE_ON_LOOP_H_

#include <chrono>
#include <future>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "base/require.h"
#include "base/threadless_loop.h"
#include "base/threads/start_thread.h"

namespace tenure {

// Runs `work(end)` on the Loop, and waits until the promise `end` is destroyed, which signals
// completion. Returns true then, also if a stopped Loop drops the work, or false after `limit`. For
// a Loop without a thread, this call drives the Loop and ignores `limit`.
template <typename Work>
bool RunOn(Loop& loop, Work work, absl::Duration limit = absl::InfiniteDuration()) {
  std::promise<void> end;
  const std::future<void> over = end.get_future();
  loop.Post([work = std::move(work), end = std::move(end)]() mutable { work(std::move(end)); });
  const auto is_over = [&over] {
    return over.wait_for(std::chrono::seconds::zero()) == std::future_status::ready;
  };
  if (!HasThread(loop)) {
    loop.Drive([] {}, is_over);
  } else if (limit == absl::InfiniteDuration()) {
    over.wait();
  } else {
    over.wait_for(absl::ToChronoNanoseconds(limit));
  }
  return is_over();
}

// Runs `start(done)` on the Loop, and waits until `done` is destroyed. Returns the value given to
// `done`, or `otherwise` if `done` was never called.
template <typename T, typename Start>
T Await(Loop& loop, T otherwise, Start start) {
  const auto answer = std::make_shared<T>(std::move(otherwise));
  RunOn(loop, [answer, start = std::move(start)](std::promise<void> end) mutable {
    start([answer, end = std::move(end)](T value) { *answer = std::move(value); });
  });
  return *std::move(answer);
}

// Runs and destroys `work` on a new, short-lived thread. Call it on the thread of `loop`, which
// `work` must keep alive. If the system refuses to start the thread, a timer on the Loop tries
// again.
inline void RunOffLoop(Loop& loop, absl::AnyInvocable<void() &&> work) {
  Require(loop.OnLoop(), "RunOffLoop is called on the Loop");
  constexpr absl::Duration kBetweenTries = absl::Milliseconds(100);
  struct Task {
    absl::AnyInvocable<void() &&> work;
    TimerHandle retry;
  };
  const auto task = std::make_shared<Task>(Task{std::move(work), {}});
  if (StartDetachedThread("cleanup", [task] { std::exchange(task->work, nullptr)(); }).ok()) return;
  task->retry = loop.At(loop.Now() + kBetweenTries, [&loop, task] {
    task->retry.Cancel();
    RunOffLoop(loop, std::move(task->work));
  });
}

// Releases `owner`, which may own `loop`, after the work that was posted so far. A Loop's
// destructor joins the Loop's thread. So if this is called on that thread, a short-lived thread
// releases `owner`. The same happens if a callback keeps the Loop busy, because that callback may
// wait for a mutex that the caller holds.
template <typename Owner>
void ReleaseOffLoop(Loop& loop, Owner owner) {
  constexpr absl::Duration kBusyMax = absl::Milliseconds(1400);
  const auto nothing = [](std::promise<void> /*end*/) {};
  if (!HasThread(loop) || (!loop.OnLoop() && RunOn(loop, nothing, kBusyMax))) {
    owner = Owner();
    return;
  }
  auto release = [&loop, owner = std::move(owner)]() mutable {
    RunOffLoop(loop, [last = std::move(owner)]() mutable { last = Owner(); });
  };
  if (loop.OnLoop()) return release();
  loop.Post(std::move(release));
}

}  // namespace tenure

#endif  // TENURE_BASE_ON_LOOP_H_
