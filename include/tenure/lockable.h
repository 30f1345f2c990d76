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

#include <stdexcept>
#include <stop_token>
#include <string>
#include <utility>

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
// Meets the standard's Lockable requirements. An object stores the guard of one holder. So it is
// not thread-safe, except for lost(): give each thread its own object. It cannot be copied or
// moved, like std::mutex.
class StdLockable {
 public:
  // `options` apply to each lock(). All of them except `wait` also apply to try_lock().
  explicit StdLockable(Mutex mutex, LockOptions options = {})
      : mutex_(std::move(mutex)), options_(std::move(options)) {}
  StdLockable(const StdLockable&) = delete;
  StdLockable& operator=(const StdLockable&) = delete;

  // Throws a LockError if the lock is not acquired, for any reason: see Mutex.
  void lock() {
    if (absl::Status status = Take(options_); !status.ok()) throw LockError(std::move(status));
  }
  // Returns false if another owner holds the lock or waits for it. Throws a LockError for any other
  // failure.
  bool try_lock() {
    LockOptions once = options_;
    once.wait = absl::ZeroDuration();
    absl::Status status = Take(std::move(once));
    if (status.ok()) return true;
    if (status.code() == absl::StatusCode::kAborted) return false;
    throw LockError(std::move(status));
  }
  // Releases the lock in the background. Returns at once and does not fail.
  void unlock() noexcept { guard_ = LockGuard(); }

  // As in LockGuard. While the lock is not held, they return 0, false and an empty stop token.
  Revision token() const { return guard_.token(); }
  bool Valid() const { return guard_.Valid(); }
  std::stop_token lost() const { return guard_.lost(); }
  // As in LockGuard.
  absl::Duration remaining() const { return guard_.remaining(); }
  absl::Status Extend(DurationArg at_least = absl::ZeroDuration()) const {
    return guard_.Extend(at_least);
  }

 private:
  absl::Status Take(LockOptions options) {
    absl::StatusOr<LockGuard> guard = mutex_.Lock(std::move(options));
    if (!guard.ok()) return guard.status();
    guard_ = *std::move(guard);
    return absl::OkStatus();
  }

  Mutex mutex_;
  const LockOptions options_;
  LockGuard guard_;
};

}  // namespace tenure

#endif  // TENURE_LOCKABLE_H_
