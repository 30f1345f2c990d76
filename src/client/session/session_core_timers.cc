// SessionCore: the timers of its calls.
#include <algorithm>
#include <functional>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/require.h"
#include "base/threads/scoped_lock.h"
#include "client/session/session_core.h"

namespace tenure::client_internal {
namespace {

constexpr absl::Duration kBacklogScanEveryMin = absl::Milliseconds(100);
// After this time, a batch of timeouts lets the Loop do its other work.
constexpr absl::Duration kExpiryBatchMax = absl::Milliseconds(1);

}  // namespace

void SessionCore::SetEventTimer(const CallPtr& call, Instant when, auto event) {
  call->timer = loop().At(when, [session = weak_from_this(), weak = std::weak_ptr(call), event] {
    const SessionPtr self = session.lock();
    if (self == nullptr) return;
    self->callbacks_->RunLater([session, weak, event] {
      const SessionPtr alive = session.lock();
      const CallPtr timed = weak.lock();
      if (alive != nullptr && timed != nullptr) std::invoke(event, *alive, timed);
    });
  });
}

void SessionCore::SetTimer(const CallPtr& call, CallActions::Timer timer) {
  switch (timer) {
    case CallActions::Timer::kUnchanged:
      return;
    case CallActions::Timer::kShared:
      return WatchDeadline(call->deadline);
    case CallActions::Timer::kInBacklog:
      NoteStage(*call);
      return WatchInBacklog(call, call->unsent_since + kBacklogScanEveryMin);
    case CallActions::Timer::kOwn:
      NoteStage(*call);
      return SetOwnTimer(call);
    case CallActions::Timer::kUndo:
      return WatchUndo(call, {.at = loop().Now() + PlusRoundTrips(kCancelSilenceMax) / 2,
                              .end = loop().Now() + PlusRoundTrips(kCancelTimeout),
                              .is_first = true});
  }
}

void SessionCore::WatchUndo(const CallPtr& wait, UndoCheck check) {
  SetEventTimer(wait, Instant::Earlier(check.at, check.end),
                [check](SessionCore& self, const CallPtr& call) { self.CheckUndo(call, check); });
}

// The silence is counted in two halves. If this process stalls in the first, the cancel may still
// be unsent, and the second half gives the leader time to answer.
void SessionCore::CheckUndo(const CallPtr& wait, UndoCheck check) {
  const Instant now = loop().Now();
  const absl::Duration silence_max = PlusRoundTrips(kCancelSilenceMax);
  check.at = check.is_first ? now + silence_max / 2 : backend_->LeaderHeardAt() + silence_max;
  check.is_first = false;
  ScopedLock lock(mutex_);
  if (wait->caller == Caller::kAnswered) return;
  if (!now.Reached(check.at) && !now.Reached(check.end)) return WatchUndo(wait, check);
  Run(shared_from_this(), wait, calls_.OnUndoOverdue(*wait), nullptr, lock);
}

void SessionCore::SetOwnTimer(const CallPtr& call) {
  if (call->caller == Caller::kWaiting && call->deadline != Instant::InfiniteFuture())
    SetEventTimer(call, call->deadline, &SessionCore::OnTimeout);
}

// Most calls are answered long before their deadlines. So they share one timer, for the earliest
// deadline. When it fires, the calls that are still open get timers of their own.
void SessionCore::WatchDeadline(Instant deadline) {
  const Instant earliest = Instant::Earlier(deadline, earliest_deadline_);
  if (std::exchange(earliest_deadline_, earliest) == earliest) return;
  deadlines_timer_ = loop().At(earliest, [weak = weak_from_this()] {
    if (const SessionPtr self = weak.lock()) self->OnSharedTimer();
  });
}

void SessionCore::OnSharedTimer() {
  const ScopedLock lock(mutex_);
  earliest_deadline_ = Instant::InfiniteFuture();
  timed_through_ = std::max(timed_through_, calls_.sequences().through());
  while (timed_through_ < calls_.sequences().last()) {
    if (const CallPtr call = calls_.window().Find(++timed_through_)) SetOwnTimer(call);
  }
  const Instant next_scan = loop().Now() + kBacklogScanEveryMin;
  for (const CallPtr& call : calls_.backlog().queue(Rank::kNew)) WatchInBacklog(call, next_scan);
}

// A call whose deadline is before `next_scan` joins the due calls. Each scan watches the others.
void SessionCore::WatchInBacklog(const CallPtr& call, Instant next_scan) {
  if (call->caller != Caller::kWaiting) return;
  if (!next_scan.Reached(call->deadline)) return WatchDeadline(call->deadline);
  if (due_.Add(call)) WatchDueCalls();
}

void SessionCore::WatchDueCalls() {
  if (due_.empty()) return;
  due_timer_ = loop().At(due_.earliest(), [weak = weak_from_this()] {
    if (const SessionPtr self = weak.lock()) self->ExpireSoon();
  });
}

void SessionCore::ExpireSoon() {
  callbacks_->RunLater([weak = weak_from_this()] {
    if (const SessionPtr self = weak.lock()) self->ExpireDueCalls();
  });
}

void SessionCore::ExpireDueCalls() {
  const Instant end = loop().Now() + kExpiryBatchMax;
  for (Instant now = loop().Now(); !now.Reached(end); now = loop().Now()) {
    ScopedLock lock(mutex_);
    const CallPtr call = due_.PopOverdue(now);
    if (call == nullptr) return WatchDueCalls();
    lock.unlock();
    OnTimeout(call);
  }
  ExpireSoon();
}

void SessionCore::RemindOf(const CallPtr& call, absl::Duration delay,
                           absl::AnyInvocable<void(SessionCore&) &&> reminder) {
  Require(call->timeout == absl::InfiniteDuration(), "a call has one timer");
  const ScopedLock lock(mutex_);
  if (call->caller != Caller::kWaiting || !usable() || group_->is_ending()) return;
  call->timer = loop().At(loop().Now() + delay,
                          [weak = weak_from_this(), reminder = std::move(reminder)]() mutable {
                            if (const SessionPtr self = weak.lock()) std::move(reminder)(*self);
                          });
}

// Detects the Loop's stop, through a timer callback that the stopping Loop destroys. A stopped Loop
// delivers no answers, so a call that kept its session alive would do so for ever.
void SessionCore::WatchLoop() {
  absl::Cleanup on_destruction = [weak = weak_from_this()] {
    if (const SessionPtr self = weak.lock()) self->OnLoopStopped();
  };
  loop_watch_ = loop().At(Instant::InfiniteFuture(), [kept = std::move(on_destruction)] {});
}

void SessionCore::OnLoopStopped() {
  Locked([this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    loop_stopped_ = true;
    for (const CallPtr& call : calls_.AllCalls()) call->kept_session = nullptr;
  });
}

}  // namespace tenure::client_internal
