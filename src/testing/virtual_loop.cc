#include "testing/virtual_loop.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "loop/turn_budget.h"

namespace tenure::for_testing {
namespace {

// The virtual time that a turn with a full budget of work takes.
constexpr std::int64_t kFullTurnNs = 1'000'000;

}  // namespace

VirtualLoop::VirtualLoop(EventQueue& events, Threads& threads, Trace& trace,
                         const VirtualClocks& clocks, std::uint64_t node)
    : events_(events),
      threads_(threads),
      trace_(trace),
      clocks_(clocks),
      node_(node),
      alarm_(events.NewAlarm([this] { OnAlarm(); })),
      alarm_at_(VirtualClock::kNever) {}

TimerHandle VirtualLoop::At(Instant when, Work wake) {
  if (dead()) return TimerHandle();
  bool earliest = false;
  TimerHandle timer = work_.At(work_.Lock(), when, std::move(wake), &earliest);
  Reschedule();
  return TimerHandle([this, timer = std::move(timer)]() mutable {
    timer.Cancel();
    Reschedule();
  });
}

void VirtualLoop::Post(Work work) {
  if (dead()) return;
  if (running_) return work_.Post(std::move(work));
  work_.PostFromOutside(work_.Lock(), std::move(work));
  Reschedule();
}

void VirtualLoop::Defer(Work work) {
  if (!dead()) work_.Defer(std::move(work));
}

bool VirtualLoop::Drive(absl::FunctionRef<void()> begin, absl::FunctionRef<bool()> done) {
  Post([begin] { begin(); });
  if (paused_) RunPosted();  // so that a test can destroy the objects of a paused process
  return threads_.Wait(*this, done);
}

void VirtualLoop::Pause() { SetPaused(true); }
void VirtualLoop::Resume() { SetPaused(false); }

void VirtualLoop::SetPaused(bool paused) {
  paused_ = paused;
  work_.set_halted(stopped());
  Reschedule();
}

void VirtualLoop::Kill() {
  if (dead()) return;
  work_.Close(work_.Lock());
  work_.set_halted(true);
  Reschedule();
  work_.Clear();
}

// Sets the alarm to the time of the loop's next turn. Cheap if that time has not changed.
void VirtualLoop::Reschedule() {
  if (running_) return;
  std::int64_t at = VirtualClock::kNever;
  if (!stopped()) {
    at = mid_turn_ || work_.HasWork() ? events_.now_ns()
                                      : clocks_.WhenReached(work_.NextTimer(work_.Lock()));
    at = std::max({at, busy_until_ns_, events_.now_ns()});
  }
  if (at == alarm_at_) return;
  alarm_at_ = at;
  if (at == VirtualClock::kNever) {
    events_.Clear(alarm_);
  } else {
    events_.Set(alarm_, at);
  }
}

void VirtualLoop::OnAlarm() {
  alarm_at_ = VirtualClock::kNever;
  RunTurn();
  busy_until_ns_ = events_.In(CostOfTurnNs());
  Reschedule();
}

// Returns the virtual time that the last turn took. By default that is zero, so endless work would
// stop the clocks, and no timer would become due. Therefore a turn takes at least kFullTurnNs if it
// used up its budget of work, or if kPiecesMax turns ran at the same instant.
std::int64_t VirtualLoop::CostOfTurnNs() {
  const bool time_stood = turn_cost_ns_ == 0 && events_.now_ns() == busy_until_ns_;
  turns_without_time_ = time_stood ? turns_without_time_ + 1 : 0;
  const bool full = !mid_turn_ && work_.behind();
  if (!full && turns_without_time_ < TurnBudget::kPiecesMax) return turn_cost_ns_;
  turns_without_time_ = 0;
  return std::max(turn_cost_ns_, kFullTurnNs);
}

void VirtualLoop::RunPosted() {
  if (dead() || running_) return;
  const bool paused = std::exchange(paused_, false);
  work_.set_halted(false);
  const bool was_behind = !mid_turn_ && work_.behind();
  RunTurn();
  if (!stopped() && (was_behind || work_.behind())) {
    const auto ran = std::make_shared<bool>(false);
    work_.PostFromOutside(work_.Lock(), [ran] { *ran = true; });
    while (!stopped() && !*ran) RunTurn();
  }
  SetPaused(paused);
}

void VirtualLoop::RunTurn() {
  running_ = true;
  if (!mid_turn_) {
    const WorkQueue::Begun begun = work_.BeginTurn();
    trace_.Mix(events_.now_ns(), node_, begun.timers, begun.arrived);
  }
  mid_turn_ = !work_.FinishTurn();
  running_ = false;
}

}  // namespace tenure::for_testing
