// SPDX-License-Identifier: Apache-2.0
// Locks that stay with this process between two uses, so that most calls need no network
// (docs/use/locks.md).
//
//   tenure::KeptLocks accounts(coordinator, {.keep = absl::Seconds(1)});
//   absl::StatusOr<tenure::LockGuard> guard = accounts.Lock("accounts/7");
//   if (!guard.ok()) return guard.status();
//   if (absl::Status s = Update(7, guard->token()); !s.ok()) return s;  // releases the lock
//   accounts.Keep(*std::move(guard));
#ifndef TENURE_KEPT_LOCKS_H_
#define TENURE_KEPT_LOCKS_H_

#include "tenure/internal/toolchain.h"

#include <cstddef>
#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/coordinator.h"
#include "tenure/held.h"
#include "tenure/mutex.h"

namespace tenure {

struct KeptLocksOptions {
  // The longest time for which a lock is kept, counted from its grant. Another process waits this
  // long where LockGuard::contended() does not fire, such as on etcd and Leases. Choose 10 to
  // 100 ms there, and avoid TryLock. Zero keeps nothing. With a negative time, Lock fails with
  // kInvalidArgument.
  DurationArg keep = absl::Seconds(1);
  // The most locks that are kept. Beyond that, the oldest grants are released. Set it well below
  // the cluster's limits and quotas, because this process does not learn that others are refused.
  std::size_t locks_max = 10'000;
};

struct KeptLockCounts {
  std::uint64_t reused = 0;   // calls of Lock that got a kept lock
  std::uint64_t granted = 0;  // calls of Lock that got a new grant from the cluster
  std::size_t idle = 0;       // kept locks that no caller has now; some may have been lost
};

// Keeps locks between their uses, so that the next use needs no network.
//
// A kept lock is an ordinary lock of the coordinator's implicit session, whose guard waits here.
// Any other request of that coordinator for the lock releases it first.
//
// Another process's first TryLock fails on a kept lock. This process then stops keeping that name
// for 3 s, so the next tries succeed. Each time that this repeats, the pause doubles, up to 10 min.
//
// If the cluster's leader hangs, an idle keeper finds the new leader only at its next renewal. A
// waiter can then wait for a third of the TTL, plus about a second. After a break, the keeper can
// reuse the lock until it hears of the break. Its token is below that of the next holder.
//
// Cheap to copy, thread-safe. The destructor of the last copy releases the kept locks in the
// background. Guards may outlive it.
class KeptLocks {
 public:
  KeptLocks() = default;  // creates an empty handle, whose calls fail with kFailedPrecondition
  explicit KeptLocks(Coordinator coordinator, KeptLocksOptions options = {});

  // Returns the kept guard of `name`, if there is one and a third of its lease remains. That needs
  // no network, and the token is the same as before. Otherwise this is Mutex::Lock, with its costs
  // and errors. So a second thread that wants the lock of a first one waits in the cluster's queue.
  // A lock with waiters is not kept. So let many threads that want one name take turns first, for
  // example with a std::mutex.
  //
  // After kResourceExhausted, the call releases all kept locks and tries again. A lock with a
  // `value`, an `owner`, a `lock_delay`, a `hold_limit`, `reentrant` or `detect_deadlock` is never
  // kept.
  Held<LockGuard> Lock(TextArg name, LockOptions options = {}) const;
  // The same without blocking. `done` runs once and must not block, as for Mutex::Lock.
  void Lock(TextArg name, LockOptions options, Mutex::LockCallback done) const;

  // Ends a use of the lock, and keeps the lock for the next Lock of its name. Returns at once.
  //
  // Call it only when each write under the guard has been answered. The next user has the same
  // token, so no receiver would refuse a write that is still under way (docs/use/fencing.md).
  //
  // It releases the lock instead, as the guard's destructor does, if
  //  - the grant had to wait, or somebody wants the lock;
  //  - others have lately tried this name, or taken it more often than it was reused;
  //  - `keep` has passed, or the guard is not an exclusive one from this object's Lock.
  void Keep(LockGuard guard) const;

  KeptLockCounts counts() const;

 private:
  class Core;  // src/client/locks/kept_locks.cc

  std::shared_ptr<Core> core_;
};

}  // namespace tenure

#endif  // TENURE_KEPT_LOCKS_H_
