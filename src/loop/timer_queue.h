// The timers of one Loop, ordered by each of an Instant's two clocks. This is only the data
// structure: the Loop does the waiting and the locking.
#ifndef TENURE_LOOP_TIMER_QUEUE_H_
#define TENURE_LOOP_TIMER_QUEUE_H_

#include <cstdint>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "loop/deadline_heap.h"
#include "tenure/types.h"

namespace tenure {

class TimerQueue {
 public:
  using Wake = absl::AnyInvocable<void() &&>;
  // Identifies a timer. Keys are not reused.
  struct Key {
    DeadlineHeap::Slot slot = 0;
    std::uint64_t order = 0;
  };

  // Adds a timer that is due at `when`, in O(log n).
  Key Add(Instant when, Wake wake);

  // Appends to `due` the timers that either clock has reached, sorted by deadline and then by age.
  // A collected timer can still be cancelled until Extract(), such as by an earlier timer's
  // callback.
  void CollectDue(Instant now, std::vector<Key>* due);

  // Removes a timer and returns its callback, which the caller runs or, to cancel it, destroys
  // outside its lock. Empty if the timer was extracted before. O(log n).
  [[nodiscard]] Wake Extract(Key key);

  [[nodiscard]] std::vector<Wake> ExtractAll();

  // The earliest deadline of the timers that are not collected yet, taken separately for each of
  // the two clocks. Instant::InfiniteFuture() if there is none.
  Instant Earliest() const;

 private:
  struct Timer {
    std::uint64_t order = 0;  // 0: the slot is free
    Wake wake;
  };

  std::vector<Timer> timers_;
  std::vector<DeadlineHeap::Slot> free_;
  std::uint64_t last_order_ = 0;
  DeadlineHeap by_boottime_;
  DeadlineHeap by_monotonic_raw_;
};

}  // namespace tenure

#endif  // TENURE_LOOP_TIMER_QUEUE_H_
