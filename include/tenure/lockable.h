// SPDX-License-Identifier: Apache-2.0
// A Mutex for std::unique_lock and std::scoped_lock. Only this header throws, because these classes
// have no other way to report that a lock was not acquired. No other header includes this one.
//
//   tenure::StdLockable a(coordinator.mutex("accounts/1"));
//   tenure::StdLockable b(coordinator.mutex("accounts/2"));
//   const std::scoped_lock both(a, b);   // in any order, without deadlock
//   Transfer(a.token(), b.token());
//
// std::scoped_lock waits for one lock, tries the other, and starts over when that fails. With busy
// locks this is neither fair nor cheap: each attempt takes two round trips. AcquireAll (lock_set.h)
// is better there.
#ifndef TENURE_LOCKABLE_H_
#define TENURE_LOCKABLE_H_

#include "tenure/internal/toolchain.h"

#include <chrono>
#include <cstdint>
#include <mutex>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tenure/errors.h"
#include "tenure/mutex.h"
#include "tenure/types.h"

namespace tenure {

// The exception that StdLockable throws. It carries the error that Mutex::Lock returned.
class LockError : public std::runtime_error {
 public:
  explicit LockError(absl::Status status)
      : std::runtime_error(std::string(status.message())), status_(std::move(status)) {}
  const absl::Status& status() const { return status_; }

 private:
  absl::Status status_;
};

// A Mutex for std::unique_lock and std::scoped_lock.
//
// Meets the standard's TimedLockable requirements. Threads may share an object, as they would a
// std::mutex. If the holder loses the lock, the next thread still waits for its unlock(). A wait in
// a session that is lost fails, as in Mutex. The holder itself may lock again after a loss, and
// then unlocks once. With LockOptions::reentrant, each lock() needs its own unlock(). Any thread
// may unlock, but the thread that has locked stays the holder. So do not pass a hold to a worker
// and lock again: pass a LockGuard instead. It cannot be copied or moved.
class StdLockable {
 public:
  // `options` apply to each lock(). All of them except `wait` also apply to try_lock().
  explicit StdLockable(Mutex mutex, LockOptions options = {})
      : mutex_(std::move(mutex)), options_(std::move(options)) {}
  StdLockable(const StdLockable&) = delete;
  StdLockable& operator=(const StdLockable&) = delete;

  // Throws a LockError if the lock is not acquired, for any reason: see Mutex.
  void lock() {
    if (absl::Status status = Take(options_.wait); !status.ok()) throw LockError(std::move(status));
  }
  // Returns false if another owner holds the lock or waits for it. Throws a LockError for any other
  // failure. If this thread has just locked another StdLockable, a refusal takes up to 18 round
  // trips. Otherwise threads in std::scoped_lock would refuse each other in turn for ever.
  bool try_lock() {
    absl::Status status = Take(absl::ZeroDuration());
    if (status.ok() || absl::IsAborted(status)) return status.ok();
    throw LockError(std::move(status));
  }
  // The same with a wait. They also return false if the cluster is silent or overloaded.
  template <typename Count, typename Period>
  bool try_lock_for(const std::chrono::duration<Count, Period>& duration) {
    return TakeInTime(DurationArg(duration)).ok();
  }
  template <typename Clock, typename Duration>
  bool try_lock_until(const std::chrono::time_point<Clock, Duration>& deadline) {
    // In floating point, because the difference of far time points overflows.
    using Seconds = std::chrono::duration<long double>;
    const auto left = [&deadline] {
      return std::chrono::duration<double>(Seconds(deadline.time_since_epoch()) -
                                           Seconds(Clock::now().time_since_epoch()));
    };
    while (true) {
      const absl::Status status = TakeInTime(DurationArg(left()));
      // Another clock may have been set back meanwhile.
      if (status.ok() || std::is_same_v<Clock, std::chrono::steady_clock> || left().count() <= 0 ||
          !DeadlockOf(status).empty()) {
        return status.ok();
      }
    }
  }
  // Releases the lock in the background. Returns at once and does not fail.
  void unlock() noexcept;

  // As in LockGuard. While the lock is not held, they return 0, false and an empty stop token.
  Revision token() const { return OfGuard(&LockGuard::token); }
  bool Valid() const { return OfGuard(&LockGuard::Valid); }
  std::stop_token lost() const { return OfGuard(&LockGuard::lost); }
  // As in LockGuard.
  absl::Duration remaining() const { return OfGuard(&LockGuard::remaining); }
  absl::Status Extend(DurationArg at_least = absl::ZeroDuration()) const {
    return OfGuard(&LockGuard::Extend, at_least);
  }

 private:
  absl::Status Take(absl::Duration wait);
  // Throws for an error that more time would not have helped.
  absl::Status TakeInTime(absl::Duration wait) {
    absl::Status status = Take(wait);
    if (status.ok() || absl::IsAborted(status) || absl::IsUnavailable(status)) return status;
    throw LockError(std::move(status));
  }
  absl::StatusOr<LockGuard> Acquire(LockOptions options) const;
  // Makes `guard` the holder's, and leaves the guard that it replaces there. If another thread is
  // the holder, returns a token that fires at its unlock().
  std::stop_token Enter(LockGuard& guard);

  template <typename Result, typename... Arguments>
  Result OfGuard(Result (LockGuard::*method)(Arguments...) const, Arguments... arguments) const {
    const LockGuard none;
    const std::lock_guard lock(state_mutex_);
    return ((guards_.empty() ? none : guards_.back()).*method)(arguments...);
  }

  Mutex mutex_;
  const LockOptions options_;

  mutable std::mutex state_mutex_;  // guards the fields below
  std::vector<LockGuard> guards_;   // one for each unlock() that is due
  std::uint64_t holder_ = 0;        // the thread that has locked
  std::stop_source unlocked_{std::nostopstate};
};

}  // namespace tenure

#endif  // TENURE_LOCKABLE_H_
