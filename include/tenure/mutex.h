// Exclusive and shared locks. They belong to a session.
#ifndef TENURE_MUTEX_H_
#define TENURE_MUTEX_H_

#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/command.h"
#include "tenure/observer.h"
#include "tenure/session.h"
#include "tenure/types.h"

namespace tenure {

namespace client_internal {
class Grant;       // src/client/grant.h
class HandleCore;  // src/client/handle_core.h
}  // namespace client_internal

// Holds a lock from Lock() until Unlock() or destruction. Move-only. Thread-safe except for moves
// and destruction: one thread can call Unlock() while another one asks Valid().
//
// A guard cannot stop a process that checks it, pauses past the lease, and then writes. So send
// token() with every read and write, and let the receiver refuse lower tokens (fencing.h).
class LockGuard {
 public:
  LockGuard() noexcept;  // empty: holds nothing, and calls answer kFailedPrecondition
  explicit LockGuard(std::unique_ptr<client_internal::Grant> grant);
  LockGuard(LockGuard&&) noexcept;
  LockGuard& operator=(LockGuard&&) noexcept;
  // Gives the lock back in the background, and returns at once. Does not wait for a callback on
  // lost() that runs on another thread.
  ~LockGuard();

  const std::string& name() const;
  // The fencing token. It is higher than that of every earlier grant in the cluster, and below
  // 2^53.
  Revision token() const;
  // The number that a FencingGate compares. It is the token, except for a shared lock: there all
  // current readers have the token of the first of them, so the gate admits them all.
  Revision fence() const;
  // The seats of a semaphore's permits. Each permit has its own seat, a number below the total.
  // Keep one FencingGate for each seat (SeatGates). {{0, 1}} for a lock.
  std::vector<SeatRange> seats() const;
  // True while the lock is certainly held; see Session::Valid. Once false, it stays false.
  bool Valid() const;
  // Fires when the lock is lost, because the session ended or an administrator broke the lock. Does
  // not fire after Session::Close or Unlock().
  std::stop_token lost() const;
  // OK while Valid() is true. Otherwise it says why not, and costs as little as Valid():
  //   kAborted             An administrator broke the lock. The message says who and why:
  //                        "invoices/42 was broken by root@ops (session 7340041): it is stuck"
  //   kFailedPrecondition  The session is over, or the guard is empty
  absl::Status status() const;

  // Gives the lock back. One round trip to the leader and one round of replication. The guard is
  // empty in any case.
  //   OK                 The lock was held until now
  //   kNotFound          The lock had been lost before
  //   kDeadlineExceeded  No answer within `timeout`. The client retries in the background until the
  //                      lease is over
  //   kUnknown           The lease was over before an answer came
  absl::Status Unlock(DurationArg timeout = absl::Seconds(5));
  void Unlock(DurationArg timeout, absl::AnyInvocable<void(absl::Status) &&> done);

 private:
  friend class SharedMutex;

  // Null if this is empty.
  client_internal::Grant* held() const;

  // Stays after Unlock(), because another thread may look at it.
  std::unique_ptr<client_internal::Grant> grant_;
};

struct LockOptions {
  // How long to wait for the lock, from the call on. Zero tries once, and fails with kUnavailable
  // if no cluster answers for 5 s. A negative wait is refused. Waiters are served in the order in
  // which they came. A wait needs no thread and no polling.
  //
  // A call that ends without the lock has left the queue, so it is in nobody's way. That takes one
  // round trip more, or two if the lock came at the last moment. If the cluster does not answer,
  // the call returns after 2 s at most, and leaves the queue as soon as the cluster answers.
  //
  // Both limits, 5 s and 2 s, grow by twice the time that the session's last renewal took.
  absl::Duration wait = absl::InfiniteDuration();
  // Text for people who inspect the lock, up to 4 KiB.
  std::string value = {};
  // Ends the wait with kCancelled, as `wait` does.
  std::stop_token cancel = {};
  // After the holder was lost, or an administrator broke the lock, nobody gets the lock for this
  // long. So the lost holder's last writes can finish where the receiver checks no token. Does not
  // apply after an unlock. For exclusive locks only, an hour at most. An administrator can end the
  // delay early (Coordinator::BreakLock).
  absl::Duration lock_delay = absl::ZeroDuration();
  // Tells users of one session apart, up to 256 bytes. Two owners count like two sessions.
  std::string owner = {};
  // The owner can take its exclusive lock again at once. It gets another guard with the same token,
  // and the last of these guards frees the lock. A break ends them all. Needs an owner. Off by
  // default, because it hides that a function runs under a lock which its caller holds, too.
  bool reentrant = false;
  // Refuses a wait at once, with kAborted, if it would complete a cycle of owners that wait for
  // each other. DeadlockOf() lists the cycle. Needs an owner. Off by default, because owners must
  // be named with care.
  //
  // An owner must be one line of work, such as a transaction, that continues only when it has
  // everything it waits for. A process whose threads continue independently is not one.
  //
  // The search runs once, when the wait begins. It misses cycles of more than 16 owners, cycles
  // that take thousands of steps to find, and cycles completed by a wait without this option. So
  // set `wait` as well.
  bool detect_deadlock = false;
};

// A handle for the lock of one name. Cheap to copy, thread-safe. Calls on one handle contend like
// those of different processes, unless LockOptions::reentrant is set.
//
// Errors of Lock and TryLock. None of them leaves a lock behind: a grant that comes too late is
// returned by itself.
//   kAborted             Another session holds the lock, and the wait is over. The message says who
//                        holds it, since when, and how many wait. Or the wait would never end: see
//                        LockOptions::detect_deadlock
//   kCancelled           `cancel` was stopped, or the backend was shut down
//   kUnavailable         No cluster answered within the wait (retry-safe)
//   kResourceExhausted   The cluster is overloaded or full (retry-safe)
//   kFailedPrecondition  The session is over: open a new one
//   kInvalidArgument     The name is empty, or the name or value is too long
class Mutex {
 public:
  using LockCallback = absl::AnyInvocable<void(absl::StatusOr<LockGuard>) &&>;

  Mutex() = default;  // empty: every call answers kFailedPrecondition
  explicit Mutex(std::shared_ptr<client_internal::HandleCore> core) : core_(std::move(core)) {}

  const std::string& name() const;

  // Blocks the calling thread. One round trip if the lock is free. Fails with kFailedPrecondition
  // on a Loop's thread, which runs the callbacks, because it would wait for itself there.
  absl::StatusOr<LockGuard> Lock(LockOptions options = {});
  // The same without blocking. `done` runs once and must not block. It runs on the backend's Loop,
  // inside this call, or inside the call that ended the wait (a cancel or a Close; with the local
  // backend an Unlock).
  void Lock(LockOptions options, LockCallback done);

  // Lock without waiting.
  absl::StatusOr<LockGuard> TryLock();
  void TryLock(LockCallback done);

  // The holder and the waiters: a linearizable read.
  absl::StatusOr<LockDescription> Inspect(DurationArg timeout = absl::Seconds(5));
  void Inspect(DurationArg timeout,
               absl::AnyInvocable<void(absl::StatusOr<LockDescription>) &&> done);

  // The current holder, and then every change. With a revision: every change after that one.
  // Changes from before the lock was first observed are not known, and count as a gap.
  Observer Observe(Revision after = 0);

 private:
  std::shared_ptr<client_internal::HandleCore> core_;
};

// A lock for one holder, or for many that share it. Cheap to copy, thread-safe. A Mutex of the same
// name is the same lock.
//
// Waiters are served in the order in which they came, in both modes. So a stream of readers cannot
// starve a writer. Errors are those of Mutex, and
//   kFailedPrecondition  The same session and owner shares the lock and asks for it exclusively:
//                        this would wait for itself. Give the share back first. Threads of one
//                        process that contend need an owner each (LockOptions)
class SharedMutex {
 public:
  using LockCallback = Mutex::LockCallback;

  SharedMutex() = default;  // empty: every call answers kFailedPrecondition
  explicit SharedMutex(std::shared_ptr<client_internal::HandleCore> core)
      : core_(std::move(core)) {}

  const std::string& name() const;

  absl::StatusOr<LockGuard> Lock(LockOptions options = {});
  void Lock(LockOptions options, LockCallback done);
  absl::StatusOr<LockGuard> LockShared(LockOptions options = {});
  void LockShared(LockOptions options, LockCallback done);

  // The same without waiting.
  absl::StatusOr<LockGuard> TryLock();
  void TryLock(LockCallback done);
  absl::StatusOr<LockGuard> TryLockShared();
  void TryLockShared(LockCallback done);

  // Turns an exclusive guard of this lock into a shared one with the same token. Nobody else gets
  // the lock exclusively in between, and waiting readers get in. Also OK if the guard is shared
  // already, so the call is safe to repeat.
  //   kNotFound                    The lock is not held with that token any more. The guard stays
  //                                as it is
  //   kFailedPrecondition          The owner holds the lock more than once. The guard stays as it
  //                                is
  //   kDeadlineExceeded, kUnknown  The guard may be shared
  absl::Status Downgrade(LockGuard& guard, DurationArg timeout = absl::Seconds(5));
  void Downgrade(LockGuard& guard, DurationArg timeout,
                 absl::AnyInvocable<void(absl::Status) &&> done);

  // As for Mutex.
  absl::StatusOr<LockDescription> Inspect(DurationArg timeout = absl::Seconds(5));
  void Inspect(DurationArg timeout,
               absl::AnyInvocable<void(absl::StatusOr<LockDescription>) &&> done);
  Observer Observe(Revision after = 0);

 private:
  std::shared_ptr<client_internal::HandleCore> core_;
};

}  // namespace tenure

#endif  // TENURE_MUTEX_H_
