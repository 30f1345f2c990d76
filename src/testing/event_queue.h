// Virtual time: events in a defined order.
#ifndef TENURE_TESTING_EVENT_QUEUE_H_
#define TENURE_TESTING_EVENT_QUEUE_H_

#include <algorithm>
#include <cstdint>
#include <limits>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "loop/deadline_heap.h"

namespace tenure::for_testing {

// Events run in the order of their times, and at equal times in the order of scheduling. An alarm
// is an event that can be rescheduled. Each loop has one alarm, for its next turn.
class EventQueue {
 public:
  using Run = absl::AnyInvocable<void()>;
  using Alarm = DeadlineHeap::Slot;

  // Virtual time ends after 250 years. So the nodes' clocks can run ahead without an overflow.
  static constexpr std::int64_t kEndNs = 250 * 365 * std::int64_t{86'400'000'000'000};

  std::int64_t now_ns() const { return now_ns_; }
  // The world begins at 2030-01-01 00:00:00 UTC.
  absl::Time wall_time() const {
    return absl::FromUnixSeconds(1'893'456'000) + absl::Nanoseconds(now_ns());
  }
  // The time `delay_ns` after `from_ns`, or INT64_MAX ("never") if that is past kEndNs. A negative
  // delay counts as zero.
  static std::int64_t Later(std::int64_t from_ns, std::int64_t delay_ns) {
    delay_ns = std::max<std::int64_t>(delay_ns, 0);
    return delay_ns > kEndNs - from_ns ? std::numeric_limits<std::int64_t>::max()
                                       : from_ns + delay_ns;
  }
  std::int64_t In(std::int64_t delay_ns) const { return Later(now_ns_, delay_ns); }

  // Schedules `run` to run once, at `at_ns` or now, whichever is later.
  void Add(std::int64_t at_ns, Run run) {
    const Alarm slot = NewSlot(std::move(run), /*alarm=*/false);
    Set(slot, at_ns);
  }

  // Creates an alarm that is not set yet. Alarms are never freed, because a world has few.
  Alarm NewAlarm(Run run) { return NewSlot(std::move(run), /*alarm=*/true); }
  void Set(Alarm alarm, std::int64_t at_ns) {
    heap_.Remove(alarm);
    heap_.Push({at_ns > now_ns_ ? at_ns : now_ns_, ++last_order_, alarm});
  }
  void Clear(Alarm alarm) { heap_.Remove(alarm); }

  // Runs the next event if it is not after `limit_ns`; false if there is none.
  bool RunNext(std::int64_t limit_ns) {
    if (heap_.empty() || heap_.top().when > std::min(limit_ns, kEndNs)) return false;
    const DeadlineHeap::Item item = heap_.top();
    heap_.Remove(item.slot);
    now_ns_ = item.when;
    ++events_;
    // The function is moved out of its slot first, because it may add events, which can reallocate
    // `slots_`.
    Run run = std::move(slots_[item.slot].run);
    run();
    if (slots_[item.slot].alarm) {
      slots_[item.slot].run = std::move(run);
    } else {
      free_.push_back(item.slot);
    }
    return true;
  }

  // Advances the time without running an event. Ignores a time past kEndNs.
  void AdvanceTo(std::int64_t to_ns) {
    if (to_ns > now_ns_ && to_ns <= kEndNs) now_ns_ = to_ns;
  }

  std::uint64_t events() const { return events_; }

  // Destroys all pending events without running them. Their destructors may safely add events.
  void Clear() {
    std::vector<Slot> slots = std::exchange(slots_, {});
    heap_ = DeadlineHeap();
    free_.clear();
  }

 private:
  struct Slot {
    Run run;
    bool alarm = false;
  };
  Alarm NewSlot(Run run, bool alarm) {
    if (free_.empty()) {
      slots_.push_back({std::move(run), alarm});
      return static_cast<Alarm>(slots_.size() - 1);
    }
    const Alarm slot = free_.back();
    free_.pop_back();
    slots_[slot] = {std::move(run), alarm};
    return slot;
  }

  std::int64_t now_ns_ = 0;
  std::uint64_t last_order_ = 0;
  std::uint64_t events_ = 0;
  DeadlineHeap heap_;
  std::vector<Slot> slots_;
  std::vector<Alarm> free_;
};

}  // namespace tenure::for_testing

#endif  // TENURE_TESTING_EVENT_QUEUE_H_
