// The state that a Leadership shares with its commands in flight.
#ifndef TENURE_CLIENT_ELECTIONS_LEAD_STATE_H_
#define TENURE_CLIENT_ELECTIONS_LEAD_STATE_H_

#include <algorithm>
#include <atomic>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "base/threads/scoped_lock.h"
#include "client/core/ownership.h"
#include "client/session/grant.h"
#include "client/waiting/stop_hook.h"
#include "client/waiting/worker.h"
#include "tenure/election.h"

namespace tenure::client_internal {

inline std::optional<ElectedLeader> LeaderOf(const LockHolder& holder) {
  if (holder.session == 0) return std::nullopt;
  return ElectedLeader{holder.value, holder.token, holder.session, holder.label};
}

// Thread-safe.
//
// A leader that hands over stops acting at once: its successor may lead before the answer arrives.
// If the hand-over is refused, the Leadership becomes valid again. If the Leadership was destroyed
// meanwhile, the answer's handler resigns.
class LeadState {
 public:
  explicit LeadState(std::stop_token session_expiring) : expiring(std::move(session_expiring)) {}

  // Session::expiring() at the start of the term. A later renewal does not undo its stop request. A
  // term without work clears it before the first StopOf().
  std::stop_token expiring;
  Ownership lead;
  // Only one Proclaim may be in flight, so that a delayed Proclaim cannot overwrite a newer value.
  std::atomic<bool> proclaiming{false};

  std::string value() const {
    const ScopedLock lock(mutex_);
    return value_;
  }
  void set_value(std::string value) {
    const ScopedLock lock(mutex_);
    value_ = std::move(value);
  }

  // Notes that a drain timeout ends the term `timeout` after `now`, unless an earlier one does.
  void NoteDrain(Instant now, absl::Duration timeout) {
    const ScopedLock lock(mutex_);
    if (timeout >= UntilDrainedLocked(now)) return;
    drain_began_ = now;
    drain_timeout_ = timeout;
  }
  absl::Duration UntilDrained(Instant now) const {
    const ScopedLock lock(mutex_);
    return UntilDrainedLocked(now);
  }

  // Returns the token for Leadership::stop(). The token fires when the grant is lost, the session
  // ends, only its grace is left, or the coordinator shuts down. Only the first call registers
  // these hooks, because many leaders never ask for the token.
  std::stop_token StopOf(Grant& grant) {
    if (!linked_.exchange(true)) {
      for (const std::stop_token& cause :
           {grant.lost(), grant.core()->ended(), expiring, grant.core()->group()->ending()})
        links_.emplace_back(cause, [stop = stop_] { Worker::FireStop(stop); });
    }
    return stop_.get_token();
  }
  void Stop() {
    NoteChange();
    Worker::FireStop(stop_);
  }

  // Sets `watcher`, which runs when a call by the leader, such as HandOver or Resign, may have
  // changed Leadership::Valid(). `watcher` must not run user code.
  void Watch(absl::AnyInvocable<void()> watcher) {
    const ScopedLock lock(mutex_);
    watcher_ = std::move(watcher);
  }
  void NoteChange() {
    const ScopedLock lock(mutex_);
    if (watcher_) watcher_();
  }

 private:
  absl::Duration UntilDrainedLocked(Instant now) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return std::max(drain_timeout_ - now.HolderElapsed(drain_began_), absl::ZeroDuration());
  }

  mutable AnnotatedMutex mutex_;
  Instant drain_began_ ABSL_GUARDED_BY(mutex_);
  absl::Duration drain_timeout_ ABSL_GUARDED_BY(mutex_) = absl::InfiniteDuration();
  std::string value_ ABSL_GUARDED_BY(mutex_);
  absl::AnyInvocable<void()> watcher_ ABSL_GUARDED_BY(mutex_);
  std::stop_source stop_;
  std::atomic<bool> linked_{false};
  std::vector<StopHook> links_;  // filled by the one caller that sets linked_
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_ELECTIONS_LEAD_STATE_H_
