#include "loop/work_queue.h"

#include <utility>

#include "base/run_or_terminate.h"
#include "loop/turn_budget.h"

namespace tenure {

// ---- From any thread

TimerHandle WorkQueue::At(const MutexLock& lock, Instant when, Work&& wake, bool* earliest) {
  const Instant before = NextTimer(lock);
  *earliest = Instant::Earlier(when, before) != before;
  return TimerHandle([this, key = timers_.Add(when, std::move(wake))] { Cancel(key); });
}

void WorkQueue::Cancel(TimerQueue::Key key) {
  Work cancelled;  // destroyed without the lock, because its destructor may call the Loop
  const MutexLock lock = Lock();
  cancelled = timers_.Extract(key);
}

bool WorkQueue::PostFromOutside(const MutexLock& lock, Work&& work) {
  RequireLocked(lock);
  if (closed()) return false;
  inbox_.push_back(std::move(work));
  has_inbox_.store(true, std::memory_order_relaxed);
  return true;
}

Instant WorkQueue::NextTimer(const MutexLock& lock) const {
  RequireLocked(lock);
  return timers_.Earliest();
}

void WorkQueue::Close(const MutexLock& lock) {
  RequireLocked(lock);
  closed_.store(true, std::memory_order_relaxed);
}

void WorkQueue::Clear() {
  Require(closed(), "a Loop has stopped before it drops its work");
  // Destroying a piece of work may call the Loop again. So all queues are first moved into local
  // variables, which are destroyed on return, without the lock.
  MutexLock lock = Lock();
  const std::vector<Work> timers = timers_.ExtractAll();
  const std::vector<Work> inbox = std::exchange(inbox_, {});
  has_inbox_.store(false, std::memory_order_relaxed);
  lock.unlock();
  const Batch<Work> arrived = std::exchange(arrived_, {});
  const std::deque<Work> posted = std::exchange(posted_, {});
  const std::vector<Work> deferred = std::exchange(deferred_, {});
  const Batch<Work> ending = std::exchange(running_deferred_, {});
  due_ = {};
  left_over_ = older_ = 0;
}

// ---- A turn

WorkQueue::Begun WorkQueue::BeginTurn() {
  RequireOnLoop(loop_);
  const MutexLock lock = Lock();
  if (due_.empty() && NextTimer(lock) != Instant::InfiniteFuture()) {
    timers_.CollectDue(loop_.Now(), &due_.items);
  }
  DrainInbox(lock);
  return {.timers = due_.size(), .arrived = arrived_.size()};
}

// Moves other threads' work from inbox_ to arrived_. A thread may wait for work A and then post B.
// B must run after the work that A posted, even if a TurnBudget has postponed that work. So
// `older_` counts the postponed items, which run first.
void WorkQueue::DrainInbox(const MutexLock& lock) {
  RequireLocked(lock);
  if (inbox_.empty() || !arrived_.empty()) return;
  arrived_.items.swap(inbox_);
  has_inbox_.store(false, std::memory_order_relaxed);
  older_ = left_over_;
}

bool WorkQueue::FinishTurn() noexcept {
  RequireOnLoop(loop_);
  RunTimers();
  RunArrivedAndPosted();
  if (halted()) return false;
  if (running_deferred_.empty()) running_deferred_.items.swap(deferred_);
  while (!halted() && !running_deferred_.empty()) RunOrTerminate(running_deferred_.Pop());
  return running_deferred_.empty();
}

void WorkQueue::RunPosted() noexcept {
  RequireOnLoop(loop_);
  if (has_inbox()) DrainInbox(Lock());
  RunArrivedAndPosted();
}

void WorkQueue::RunTimers() {
  for (TurnBudget budget(loop_); !halted() && !due_.empty() && budget.TrySpend();) {
    MutexLock lock = Lock();
    Work wake = timers_.Extract(due_.Pop());
    lock.unlock();
    if (wake) RunOrTerminate(std::move(wake));
  }
}

void WorkQueue::RunArrivedAndPosted() {
  for (TurnBudget budget(loop_); !halted() && !arrived_.empty() && budget.TrySpend();) {
    if (older_ > 0) {
      RunFirstPosted();
    } else {
      RunOrTerminate(arrived_.Pop());
    }
  }
  for (TurnBudget budget(loop_); !halted() && !posted_.empty() && budget.TrySpend();)
    RunFirstPosted();
  left_over_ = posted_.size();
}

void WorkQueue::RunFirstPosted() {
  Require(!posted_.empty(), "work that was left over is still queued");
  Work work = std::move(posted_.front());
  posted_.pop_front();
  if (older_ > 0) --older_;
  RunOrTerminate(std::move(work));
}

}  // namespace tenure
