// The timers and the posted and deferred work of a Loop, and the order in which a turn runs them.
// Each Loop implementation has a WorkQueue, and adds only how it sleeps and wakes.
#ifndef TENURE_LOOP_WORK_QUEUE_H_
#define TENURE_LOOP_WORK_QUEUE_H_

#include <atomic>
#include <cstddef>
#include <deque>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "base/threads/require_thread.h"
#include "loop/timer_queue.h"
#include "tenure/loop.h"

namespace tenure {

// A turn has four steps: due timers, work from other threads, work that the Loop's own thread
// posted, and deferred work. Each of the first three has a TurnBudget of its own, and leaves the
// rest for the next turn. So a flood in one step does not keep the others from running. The last
// step runs what was deferred before it began.
//
// Work that throws ends the process, on whichever thread runs the turn.
class WorkQueue {
 public:
  using Work = absl::AnyInvocable<void() &&>;

  explicit WorkQueue(Loop* loop) : loop_(*loop) {}

  // ---- From any thread

  // Locks the state that threads share. The Loop guards its own sleep state with the same mutex.
  MutexLock Lock() { return MutexLock(mutex_); }
  void RequireLocked(const MutexLock& lock) const { RequireHeld(lock, mutex_); }

  // Adds a timer. Sets `*earliest` to true if it is due before all others, so that a sleeping Loop
  // must be woken.
  TimerHandle At(const MutexLock& lock, Instant when, Work&& wake, bool* earliest);
  // Queues work from another thread. Returns false after Close(): `work` is then not moved from,
  // and the caller must destroy it after releasing the lock.
  bool PostFromOutside(const MutexLock& lock, Work&& work);
  bool has_inbox() const { return has_inbox_.load(std::memory_order_relaxed); }
  // The earliest deadline of the timers that are not collected yet, or Instant::InfiniteFuture().
  Instant NextTimer(const MutexLock& lock) const;

  // While the queue is halted, no further piece of work starts.
  void set_halted(bool halted) { halted_.store(halted, std::memory_order_relaxed); }
  bool halted() const { return halted_.load(std::memory_order_relaxed); }
  // Refuses work from other threads from now on.
  void Close(const MutexLock& lock);
  bool closed() const { return closed_.load(std::memory_order_relaxed); }

  // Aborts unless called on the Loop's thread or after Close(). Once a Loop has stopped, any thread
  // may destroy its objects.
  void RequireOnLoopOrClosed() const {
    if (!closed()) RequireOnLoop(loop_);
  }

  // ---- From the thread that runs the turns

  void Post(Work&& work) { posted_.push_back(std::move(work)); }
  void Defer(Work&& work) {
    RequireOnLoopOrClosed();
    deferred_.push_back(std::move(work));
  }

  // True if posted, deferred or left-over work is waiting, so that the Loop must not sleep. Ignores
  // timers that no turn has collected yet.
  bool HasWork() const { return behind() || !posted_.empty() || !deferred_.empty() || has_inbox(); }
  // True if the last turn used up a TurnBudget, and left due timers or posted work for the next
  // turn.
  bool behind() const { return !due_.empty() || !arrived_.empty() || left_over_ > 0; }

  void RunTurn() {
    BeginTurn();
    FinishTurn();
  }
  // The two halves of a turn. BeginTurn collects the due timers and the work from other threads,
  // and returns their counts. FinishTurn runs the work. It returns false if the queue was halted,
  // and can then be called again.
  struct Begun {
    std::size_t timers = 0;
    std::size_t arrived = 0;
  };
  Begun BeginTurn();
  bool FinishTurn() noexcept;
  // Runs only posted work, from other threads and from the Loop's own. Runs no timers and no
  // deferred work.
  void RunPosted() noexcept;

  // Destroys all work without running it. Call it after Close(), when no other thread runs a turn.
  void Clear();

 private:
  // A queue that is refilled only when it is empty, by swapping a vector into `items`. Emptying it
  // keeps the vector's capacity, to avoid allocations.
  template <typename T>
  struct Batch {
    bool empty() const { return items.empty(); }
    std::size_t size() const { return items.size() - taken; }
    T Pop() {
      T first = std::move(items[taken]);
      if (++taken == items.size()) {
        items.clear();
        taken = 0;
      }
      return first;
    }

    std::vector<T> items;
    std::size_t taken = 0;
  };

  void Cancel(TimerQueue::Key key);
  void DrainInbox(const MutexLock& lock);
  void RunTimers();
  void RunArrivedAndPosted();
  void RunFirstPosted();

  Loop& loop_;

  std::mutex mutex_;
  TimerQueue timers_;
  std::vector<Work> inbox_;  // posted by other threads
  // True if inbox_ is not empty; can be read without the mutex.
  std::atomic<bool> has_inbox_{false};
  std::atomic<bool> closed_{false};
  std::atomic<bool> halted_{false};

  // Only the thread that runs the turns uses the following fields.
  Batch<TimerQueue::Key> due_;
  Batch<Work> arrived_;        // other threads' work, moved here from inbox_ to be run
  std::deque<Work> posted_;    // work that the Loop's own thread posted
  std::size_t left_over_ = 0;  // number of `posted_` items that the last budget postponed
  std::size_t older_ = 0;      // number of `posted_` items that must run before `arrived_`
  std::vector<Work> deferred_;
  Batch<Work> running_deferred_;  // moved here from deferred_, to run at the end of this turn
};

}  // namespace tenure

#endif  // TENURE_LOOP_WORK_QUEUE_H_
