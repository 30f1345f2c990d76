// StdLockable, without the parts that throw.
#include "tenure/lockable.h"

#include <algorithm>
#include <mutex>
#include <stop_token>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/user_threads.h"
#include "client/core/handle_core.h"
#include "client/errors/describe.h"
#include "client/waiting/blocking_caller.h"
#include "client/waiting/stop_hook.h"

namespace tenure {

// The cluster orders the threads. It can grant the lock while another thread has not unlocked yet:
// after a loss, or to a reentrant owner. That grant is given back, because others may be waiting.
absl::Status StdLockable::Take(absl::Duration wait) {
  const client_internal::HandleCore& handle = *client_internal::HandleCore::Of(mutex_.core_);
  if (absl::Status refusal = handle.Refusal(); !refusal.ok()) return refusal;
  Loop& loop = handle.loop();
  const auto time_left = [&, start = loop.Now()] {
    return wait - absl::Nanoseconds(loop.Now().HolderElapsedNs(start));
  };
  LockOptions options = options_;
  for (options.wait = wait;; options.wait = time_left()) {
    absl::StatusOr<LockGuard> guard = mutex_.Lock(options);
    if (!guard.ok()) return guard.status();
    const std::stop_token unlocked = Enter(*guard);
    if (!unlocked.stop_possible()) return absl::OkStatus();
    *guard = LockGuard();

    const client_internal::EitherStop ended(options.cancel, handle.group()->ending());
    const client_internal::EitherStop woken(unlocked, ended.token());
    SleepUnlessStopped(loop, time_left(), woken.token());
    if (woken.token().stop_requested()) continue;  // Lock() reports a stop request
    return absl::AbortedError(
        absl::StrCat(mutex_.name(), " was not acquired within ",
                     absl::FormatDuration(std::max(wait, absl::ZeroDuration())),
                     ": another thread has not called unlock() on this StdLockable yet"));
  }
}

std::stop_token StdLockable::Enter(LockGuard& guard) {
  const client_internal::ThreadNumber thread = client_internal::ThisThreadNumber();
  const std::lock_guard lock(state_mutex_);
  if (!guards_.empty() && holder_ != thread) {
    if (!unlocked_.stop_possible()) unlocked_ = std::stop_source();
    return unlocked_.get_token();
  }
  holder_ = thread;
  if (guards_.empty() || options_.reentrant) guards_.emplace_back();
  std::swap(guards_.back(), guard);
  return {};
}

void StdLockable::unlock() noexcept {
  std::stop_source unlocked(std::nostopstate);
  LockGuard released;  // outside the mutex, because a release can run callbacks
  {
    const std::lock_guard lock(state_mutex_);
    if (guards_.empty()) return;
    released = std::move(guards_.back());
    guards_.pop_back();
    if (guards_.empty()) unlocked.swap(unlocked_);
  }
  released = LockGuard();
  unlocked.request_stop();
}

}  // namespace tenure
