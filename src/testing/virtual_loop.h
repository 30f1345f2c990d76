// A Loop on virtual time. It belongs to one process, and ends when the process is killed.
#ifndef TENURE_TESTING_VIRTUAL_LOOP_H_
#define TENURE_TESTING_VIRTUAL_LOOP_H_

#include <cstdint>
#include <utility>

#include "base/threadless_loop.h"
#include "loop/work_queue.h"
#include "testing/event_queue.h"
#include "testing/threads.h"
#include "testing/trace.h"
#include "testing/virtual_clocks.h"

namespace tenure::for_testing {

class VirtualLoop final : public ThreadlessLoop {
 public:
  using Work = WorkQueue::Work;

  // All arguments must outlive the loop. `node` identifies the loop in the trace.
  VirtualLoop(EventQueue& events, Threads& threads, Trace& trace, const VirtualClocks& clocks,
              std::uint64_t node);
  ~VirtualLoop() override { Kill(); }

  Instant Now() override { return clocks_.At(events_.now_ns()); }
  TimerHandle At(Instant when, Work wake) override;
  void Post(Work work) override;
  void Defer(Work work) override;
  // True only within a turn of this loop.
  bool OnLoop() const override { return running_; }
  // Posts `begin`, and runs the whole simulation until `done` returns true.
  bool Drive(absl::FunctionRef<void()> begin, absl::FunctionRef<bool()> done) override;
  void StartThread(Work main) override {
    threads_.Start(Threads::ProcessOr(*this), std::move(main));
  }
  bool Wait(absl::FunctionRef<bool()> done) override {
    return threads_.Wait(Threads::ProcessOr(*this), done);
  }
  absl::Time WallTime() const override { return events_.wall_time(); }

  // Pause and Kill take effect between two pieces of work.
  void Pause();
  void Resume();
  bool paused() const { return paused_; }
  // Destroys all pending work without running it. Allowed within a turn.
  void Kill();
  bool dead() const { return work_.closed(); }
  bool stopped() const { return dead() || paused_; }
  // Call this after the node's clocks were changed, because timers may now be due earlier or later.
  void ClocksChanged() { Reschedule(); }
  void set_turn_cost_ns(std::int64_t cost) { turn_cost_ns_ = cost; }
  // Runs all work that was posted before this call, at once, even if the loop is paused.
  void RunPosted();

 private:
  void SetPaused(bool paused);
  void Reschedule();
  void OnAlarm();
  void RunTurn();
  std::int64_t CostOfTurnNs();

  EventQueue& events_;
  Threads& threads_;
  Trace& trace_;
  const VirtualClocks& clocks_;
  const std::uint64_t node_;
  const EventQueue::Alarm alarm_;
  std::int64_t alarm_at_;  // the world's time of the next turn; kNever: none is scheduled

  WorkQueue work_{this};
  bool running_ = false;
  bool mid_turn_ = false;  // a pause has interrupted the turn
  bool paused_ = false;
  std::int64_t turn_cost_ns_ = 0;
  std::int64_t busy_until_ns_ = 0;
  int turns_without_time_ = 0;  // consecutive turns at the same instant
};

}  // namespace tenure::for_testing

#endif  // TENURE_TESTING_VIRTUAL_LOOP_H_
