// StdLockable, without the parts that throw.
#include "tenure/lockable.h"

#include <algorithm>
#include <cstdint>
#include <mutex>
#include <random>
#include <stop_token>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/digest.h"
#include "base/threads/user_threads.h"
#include "client/core/handle_core.h"
#include "client/waiting/blocking_caller.h"
#include "client/waiting/stop_hook.h"
#include "tenure/errors.h"

namespace tenure {
namespace {

// The StdLockable that this thread has locked last, or null once the thread has unlocked that
// object. The pointer is only compared, and may dangle.
constinit thread_local const StdLockable* last_locked = nullptr;

}  // namespace

// Locks the distributed mutex. If the thread holds another StdLockable, a failed try_lock is
// followed by a short wait of random length. The wait prevents a livelock in std::lock, which holds
// one lock, tries a second, and on failure waits for the second. Grants are first come, first
// served, so two threads would otherwise exchange their locks in each round.
absl::StatusOr<LockGuard> StdLockable::Acquire(LockOptions options) const {
  Loop& loop = client_internal::HandleCore::Of(mutex_.core_)->loop();
  const bool is_nested_try =
      options.wait <= absl::ZeroDuration() && last_locked != nullptr && last_locked != this;
  if (!is_nested_try) return mutex_.Lock(std::move(options));
  const Instant start = loop.Now();
  absl::StatusOr<LockGuard> tried = mutex_.Lock(options);
  if (!absl::IsAborted(tried.status())) return tried;
  const std::int64_t round_trip_ns = loop.Now().HolderElapsedNs(start);
  Digest name;
  name.Add(mutex_.name());
  std::mt19937_64 random(name.value() ^ static_cast<std::uint64_t>(start.boottime_ns()));
  const auto sixty_fourths = static_cast<std::int64_t>(random() % 1024);
  options.wait = absl::Nanoseconds(round_trip_ns * sixty_fourths / 64);
  absl::StatusOr<LockGuard> waited = mutex_.Lock(std::move(options));
  return absl::IsUnavailable(waited.status()) ? std::move(tried) : std::move(waited);
}

// Takes the lock for this thread. The cluster's queue orders the threads. But the cluster can grant
// the lock before another thread has called unlock(): if that thread's grant was lost, or with
// LockOptions::reentrant. The new grant is then released, because other clients may be waiting.
absl::Status StdLockable::Take(absl::Duration wait) {
  const client_internal::HandleCore& handle = *client_internal::HandleCore::Of(mutex_.core_);
  if (absl::Status refusal = handle.Refusal(); !refusal.ok()) return refusal;
  Loop& loop = handle.loop();
  const auto time_left = [&, start = loop.Now()] { return wait - loop.Now().HolderElapsed(start); };
  LockOptions options = options_;
  for (options.wait = wait;; options.wait = time_left()) {
    absl::StatusOr<LockGuard> guard = Acquire(options);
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
  last_locked = this;
  if (guards_.empty() || options_.reentrant) guards_.emplace_back();
  std::swap(guards_.back(), guard);
  return {};
}

void StdLockable::unlock() noexcept {
  if (last_locked == this) last_locked = nullptr;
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
