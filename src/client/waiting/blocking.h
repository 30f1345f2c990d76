// Turns the callback form of a client call into its blocking form: the caller's thread waits here
// until the callback has run.
#ifndef TENURE_CLIENT_WAITING_BLOCKING_H_
#define TENURE_CLIENT_WAITING_BLOCKING_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "base/threadless_loop.h"
#include "client/waiting/sleepers.h"
#include "client/waiting/waking_group.h"
#include "tenure/errors.h"

namespace tenure::client_internal {

// Passes one result from any thread to a waiting thread. Lives on the waiting thread's stack.
template <typename T>
class Answer {
 public:
  // `loop` may be null. No thread sleeps on the answer then, so Set() wakes no thread.
  explicit Answer(Loop* loop) : loop_(loop) {}

  // Tells the Loop that a thread is about to block on this answer. Set() tells the Loop when the
  // wait ends.
  void Announce() {
    announced_ = true;
    loop_->NoteWaiter(true);
  }

  // Stores the result and wakes the waiting thread. The caller must keep the Loop alive meanwhile.
  void Set(T value) {
    value_.emplace(std::move(value));
    if (announced_) loop_->NoteWaiter(false);
    // Copy these members before storing kReady: the waiting thread may then destroy this object.
    Loop* const loop = loop_;
    // A waiting thread that has not called Announce() may run the Loop itself (Loop::Drive), and
    // sleep inside the Loop. So another thread must post work to wake the waiting thread.
    const bool wakes_loop = loop != nullptr && !announced_ && !loop->OnLoop();
    if (State seen = kAwake; !state_.compare_exchange_strong(seen, kReady)) {
      const std::shared_ptr<Wakeups> wakeups = Wakeups::For(loop);
      wakeups->Add(slot_);
      group_ = wakeups->group();
      group_->Add();
      state_.store(kReady);
    }
    if (wakes_loop) loop->Post([] {});
  }

  bool ready() const { return state_.load(std::memory_order_acquire) == kReady; }

  T Wait() {
    while (!ready()) {
      const std::uint32_t seen = slot_.wakeups();
      State expected = kAwake;
      state_.compare_exchange_strong(expected, kAsleep, std::memory_order_acq_rel);
      if (!ready()) slot_.Sleep(seen);
    }
    if (group_ != nullptr) WakingGroup::NoteAwake(std::move(group_));
    return *std::move(value_);
  }

 private:
  enum State : std::uint8_t { kAwake, kAsleep, kReady };

  Loop* const loop_;
  const FutexSlot slot_ = FutexSlot::OfThisThread();
  bool announced_ = false;
  std::atomic<State> state_{kAwake};
  std::optional<T> value_;
  std::shared_ptr<WakingGroup> group_;  // set with the value, if the thread sleeps
};

// The callback of a blocking call. All calls with the same result type share this type, because
// each distinct type that is converted to an absl::AnyInvocable adds much compile time.
template <typename T>
struct AnswerSetter {
  void operator()(T value) const { answer->Set(std::move(value)); }

  std::shared_ptr<Answer<T>> answer;  // owns nothing if the answer is on a stack
};

// Returns an error on the Loop's own thread, where a blocking call would deadlock.
inline absl::Status MayBlock(const Loop& loop) {
  if (!loop.OnLoop()) return absl::OkStatus();
  return WithMisplacedCall(absl::FailedPreconditionError(
      "a blocking call on the backend's own thread would deadlock: inside a callback, use the "
      "callback form of the call"));
}

// The variant of Block() for a simulated Loop, which has no thread. The answer is on the heap,
// because it may still arrive after the simulated process was killed and this function has
// returned.
template <typename T, typename Start>
T BlockInSimulation(Loop& loop, Start& start) {
  const auto answer = std::make_shared<Answer<T>>(nullptr);
  const auto begin = [&] { start(AnswerSetter<T>{answer}); };
  if (loop.Drive(begin, [&] { return answer->ready(); })) return answer->Wait();
  return T(absl::CancelledError("this process was killed: destroy its objects"));
}

// The longest time for which a blocking caller runs the Loop on its own thread (Loop::Drive).
// Running the Loop there saves two thread wake-ups. A longer call gains nothing from that saving,
// and all other calls and the session renewals would depend on the caller's thread.
inline constexpr std::int64_t kDriveTimeMaxNs = 10'000'000;

// Calls start(done) and waits until `done` is called with a T (an absl::Status or StatusOr). The
// calling thread runs the Loop at first, if the Loop allows that.
template <typename T, typename Start>
T Block(Loop& loop, Start&& start) {
  if (absl::Status status = MayBlock(loop); !status.ok()) return T(std::move(status));
  if (!HasThread(loop)) return BlockInSimulation<T>(loop, start);
  Answer<T> answer(&loop);
  const auto begin = [&] { start(AnswerSetter<T>{{std::shared_ptr<void>(), &answer}}); };
  Instant drives_until = Instant::InfiniteFuture();
  const auto has_driven_enough = [&] {
    if (answer.ready()) return true;
    const Instant now = loop.Now();
    drives_until = Instant::Earlier(drives_until, now.PlusNs(kDriveTimeMaxNs));
    return now.Reached(drives_until);
  };
  if (!loop.Drive(begin, has_driven_enough)) {
    answer.Announce();
    begin();
  }
  return answer.Wait();
}

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_WAITING_BLOCKING_H_
