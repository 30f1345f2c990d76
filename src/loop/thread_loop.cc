// A Loop with a thread of its own.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <thread>
#include <utility>

#include "base/threads/start_thread.h"
#include "base/threads/steady_condition.h"
#include "loop/work_queue.h"
#include "tenure/loop.h"

namespace tenure {
namespace {

// The thread sleeps on CLOCK_MONOTONIC, which does not advance while the machine is suspended.
// Timers are checked against both clocks after the sleep. So while a timer is set, no sleep is
// longer than this. A timer that became due during a suspend then runs soon afterwards.
constexpr std::int64_t kLongestSleepNs = 1'000'000'000;

class ThreadLoop final : public Loop {
 public:
  using Work = WorkQueue::Work;

  ThreadLoop();
  ~ThreadLoop() override;

  Instant Now() override { return ReadMonotonicClocks(); }
  TimerHandle At(Instant when, Work wake) override;
  void Post(Work work) override;
  void Defer(Work work) override { work_.Defer(std::move(work)); }
  bool OnLoop() const override { return current_ == this; }
  absl::Status status() const override { return status_; }

 private:
  void Stop();
  void Wake(const MutexLock& lock);
  void Run();
  bool AwaitTurn();

  static thread_local const ThreadLoop* current_;

  // The mutex of `work_` guards wake_ and asleep_.
  SteadyCondition wake_;
  bool asleep_ = false;  // the thread sleeps and has not been notified yet
  WorkQueue work_{this};

  absl::Status status_;
  std::thread thread_;
};

thread_local const ThreadLoop* ThreadLoop::current_ = nullptr;

ThreadLoop::ThreadLoop() {
  status_ = StartThread("loop", &thread_, [this] { Run(); });
  if (!status_.ok()) Stop();
}

ThreadLoop::~ThreadLoop() {
  Require(!OnLoop(), "a Loop is not destroyed on its own thread");
  Stop();
  if (thread_.joinable()) thread_.join();
  work_.Clear();
}

void ThreadLoop::Stop() {
  const MutexLock lock = work_.Lock();
  work_.Close(lock);
  work_.set_halted(true);
  Wake(lock);
}

TimerHandle ThreadLoop::At(Instant when, Work wake) {
  const MutexLock lock = work_.Lock();
  bool earliest = false;
  TimerHandle timer = work_.At(lock, when, std::move(wake), &earliest);
  if (earliest) Wake(lock);
  return timer;
}

void ThreadLoop::Post(Work work) {
  if (OnLoop()) return work_.Post(std::move(work));
  const MutexLock lock = work_.Lock();
  if (work_.PostFromOutside(lock, std::move(work))) Wake(lock);
}

// Notifies under the mutex, because the posted work may destroy this loop as soon as the mutex is
// free.
void ThreadLoop::Wake(const MutexLock& lock) {
  work_.RequireLocked(lock);
  if (std::exchange(asleep_, false)) wake_.notify_one();
}

void ThreadLoop::Run() {
  current_ = this;
  while (AwaitTurn()) work_.RunTurn();
  current_ = nullptr;
}

// Waits until there is something to do. False if the loop stops.
bool ThreadLoop::AwaitTurn() {
  if (work_.HasWork()) return !work_.halted();
  MutexLock lock = work_.Lock();
  while (!work_.halted() && !work_.HasWork()) {
    const Instant until = work_.NextTimer(lock);
    const Instant now = Now();
    if (now.Reached(until)) break;
    asleep_ = true;
    if (until == Instant::InfiniteFuture()) {
      wake_.wait(lock);
    } else {
      // The time until the first of the two clocks reaches `until`.
      const std::int64_t left = until.LeaderElapsedNs(now);
      wake_.wait_for(lock, absl::Nanoseconds(std::min(left, kLongestSleepNs)));
    }
    asleep_ = false;
  }
  return !work_.halted();
}

}  // namespace

std::unique_ptr<Loop> NewThreadLoop() { return std::make_unique<ThreadLoop>(); }

}  // namespace tenure
