// The blocking forms: the one place where a caller's thread waits.
#ifndef TENURE_CLIENT_BLOCKING_H_
#define TENURE_CLIENT_BLOCKING_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "base/threadless_loop.h"
#include "client/sleepers.h"

namespace tenure::client_internal {

// One answer, from whichever thread has it to the one that waits. Lives on the waiting thread's
// stack.
template <typename T>
class Answer {
 public:
  explicit Answer(Loop* loop) : loop_(loop) {}

  // From now on the giver tells the Loop that somebody waited.
  void Announce() {
    announced_ = true;
    loop_->NoteWaiter(true);
  }

  void Set(T value) {
    value_.emplace(std::move(value));
    if (announced_) loop_->NoteWaiter(false);
    // Once the waiter sees kReady it may be gone, and this with it.
    Loop* const loop = loop_;
    const SleepingPlace place = place_;
    if (state_.exchange(kReady, std::memory_order_acq_rel) == kAsleep) Wakeups::Add(loop, place);
  }

  bool ready() const { return state_.load(std::memory_order_acquire) == kReady; }

  T Wait() {
    while (!ready()) {
      const std::uint32_t seen = place_.wakeups();
      State expected = kAwake;
      state_.compare_exchange_strong(expected, kAsleep, std::memory_order_acq_rel);
      if (!ready()) place_.Sleep(seen);
    }
    return *std::move(value_);
  }

 private:
  enum State : std::uint8_t { kAwake, kAsleep, kReady };

  Loop* const loop_;
  const SleepingPlace place_ = SleepingPlace::OfThisThread();
  bool announced_ = false;
  std::atomic<State> state_{kAwake};
  std::optional<T> value_;
};

// Not OK on a Loop's own thread, which would wait for itself.
inline absl::Status MayBlock(const Loop& loop) {
  if (!loop.OnLoop()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "a blocking call on the backend's own thread would wait for itself: use the callback form in "
      "callbacks");
}

// Block on a Loop without a thread. The answer is shared, because the process may be killed while
// it waits, and the answer still come.
template <typename T, typename Start>
T BlockInSimulation(Loop& loop, Start& start) {
  const auto answer = std::make_shared<std::optional<T>>();
  const auto begin = [&] { start([answer](T value) { answer->emplace(std::move(value)); }); };
  if (loop.Drive(begin, [&] { return answer->has_value(); })) return *std::move(*answer);
  return T(absl::CancelledError("this process was killed: destroy its objects"));
}

// Calls start(done) and waits until `done` was called with a T (an absl::Status or StatusOr): by
// running the Loop itself, if the Loop lets it.
template <typename T, typename Start>
T Block(Loop& loop, Start&& start) {
  if (absl::Status status = MayBlock(loop); !status.ok()) return T(std::move(status));
  if (!HasThread(loop)) return BlockInSimulation<T>(loop, start);
  Answer<T> answer(&loop);
  const auto begin = [&] { start([&answer](T value) { answer.Set(std::move(value)); }); };
  if (!loop.Drive(begin, [&answer] { return answer.ready(); })) {
    answer.Announce();
    begin();
  }
  return answer.Wait();
}

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_BLOCKING_H_
