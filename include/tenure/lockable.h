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

#include <chrono>
#include <cstdint>
#include <mutex>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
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
// may unlock. It cannot be copied or moved.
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
  // failure.
  bool try_lock() { return try_lock_for(std::chrono::seconds(0)); }
  // The same with a wait. They also return false if the cluster does not answer within that wait.
  template <typename Count, typename Period>
  bool try_lock_for(const std::chrono::duration<Count, Period>& duration) {
    const absl::Duration wait = DurationArg(duration);
    absl::Status status = Take(wait);
    if (status.ok()) return true;
    if (absl::IsAborted(status) || (absl::IsUnavailable(status) && wait > absl::ZeroDuration()))
      return false;
    throw LockError(std::move(status));
  }
  template <typename Clock, typename Duration>
  bool try_lock_until(const std::chrono::time_point<Clock, Duration>& deadline) {
    // In floating point, because the difference of far time points overflows.
    using Seconds = std::chrono::duration<long double>;
    return try_lock_for(std::chrono::duration<double>(Seconds(deadline.time_since_epoch()) -
                                                      Seconds(Clock::now().time_since_epoch())));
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
