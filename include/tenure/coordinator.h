// The object that a program opens first. All locks, elections and keys come from it.
#ifndef TENURE_COORDINATOR_H_
#define TENURE_COORDINATOR_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/backend.h"
#include "tenure/command.h"
#include "tenure/election.h"
#include "tenure/idempotency.h"
#include "tenure/lock_set.h"
#include "tenure/mutex.h"
#include "tenure/semaphore.h"
#include "tenure/session.h"

namespace tenure {

namespace client_internal {
class CoordinatorCore;  // src/client/coordinator_core.h
class SessionGroup;     // src/client/session_group.h
}  // namespace client_internal

struct CoordinatorOptions {
  // Options of the implicit session. The coordinator opens it when it is first needed, and again
  // after a loss.
  SessionOptions session = {};
  // The seed of the random keys of its sessions. 0 takes random numbers from the system. For
  // simulation only, because two coordinators with one seed would share their sessions.
  std::uint64_t seed = 0;
};

struct RecoverOptions {
  // Voters that never come back with their data, because their machines are lost or their data is
  // deleted. Members that run again without their data need not be named.
  std::vector<std::string> lost = {};
  // Asserts that no process still holds a lock, a lead or an attempt of the earlier cluster.
  // Without it, the cluster grants nothing for the longest TTL.
  bool assert_new = false;
  absl::Duration timeout = absl::Seconds(30);
};

// Cheap to copy; all copies are one coordinator. Thread-safe.
//
// Handles can be destroyed in any order and on any thread, because each one keeps alive what it
// needs. A session closes in the background when the last handle that uses it is gone and its
// outcomes are stored. A wait whose handles are all gone ends with kFailedPrecondition or
// kCancelled. The connection ends with the last session. Only the last destructors wait: less than
// a second for the cluster, and 2 s at most for a callback that is running.
//
// Callbacks run on the backend's Loop: on its own thread, or on a thread that waits in a blocking
// call of the same connection. So a callback must not block. Do not hold a mutex during a blocking
// call if a callback locks the same mutex. A callback that throws ends the process
// (std::terminate), unless its call says otherwise. docs/callbacks.md has the rules.
//
// A `timeout` or `limit` that is negative counts as zero, and the call returns without waiting for
// its answer. A negative `wait` is refused. docs/durations.md has every duration.
//
// Reads (Status, Inspect, Describe, Get, the lists), Forget and the calls for administrators have
// these errors, besides their own:
//   kUnavailable, kResourceExhausted  No cluster took the call, and nothing happened (retry-safe)
//   kDeadlineExceeded, kUnknown       No answer came, so a change may have happened
//   kCancelled                        The coordinator was shut down, or its last handle is gone
//   kFailedPrecondition               The session that the call used is over
//
// In a child of fork() all calls fail with kFailedPrecondition, and destructors release nothing.
// The child can open a coordinator of its own.
class Coordinator {
 public:
  Coordinator() = default;  // empty: every call answers kFailedPrecondition
  // Takes a backend. Open, OpenLocal and Member::coordinator() call this.
  explicit Coordinator(std::shared_ptr<Backend> backend, CoordinatorOptions options = {});

  // A lock in the implicit session.
  Mutex mutex(TextArg name) const;
  // A lock that can be shared, and a semaphore with `total` permits, in the implicit session.
  SharedMutex shared_mutex(TextArg name) const;
  Semaphore semaphore(TextArg name, std::uint64_t total) const;
  // Several locks in the implicit session, all or none, without deadlock (lock_set.h). One round
  // trip if all are free. Errors are those of Mutex and SharedMutex, for any of the names. Also
  // kInvalidArgument for no name, a name twice, LockMode::kPermits, or more than 64 names.
  absl::StatusOr<LockSetGuard> AcquireAll(std::vector<LockInSet> locks,
                                          AcquireAllOptions options = {});
  void AcquireAll(std::vector<LockInSet> locks, AcquireAllOptions options, LockSetCallback done);
  // An election whose campaigns belong to the implicit session.
  Election election(TextArg name) const;
  // Operations of one scope that take effect once, in the implicit session.
  IdempotencyStore idempotency(TextArg scope) const;

  // Opens another session. Blocks for one round trip. Errors: kUnavailable if no cluster answered
  // within the options' open_timeout, kCancelled, kInvalidArgument, kResourceExhausted.
  absl::StatusOr<Session> OpenSession(SessionOptions options = {});
  void OpenSession(SessionOptions options,
                   absl::AnyInvocable<void(absl::StatusOr<Session>) &&> done);

  // Ends the use of this coordinator in good order, for a service that stops. All of its sessions
  // end, also those of OpenSession. A member has Member::Shutdown, which does the same and more.
  //   1. All waits and campaigns end with kCancelled, and so do new ones.
  //   2. `finish` runs on the calling thread. What is held stays held, so this is the time to let
  //      requests end (grpc::Server::Shutdown) and to join the threads that lead.
  //   3. What is still held is given back: others get the locks, the next candidates lead. Guards
  //      stop being Valid(), and their lost() fires.
  // Returns at most `limit` after `finish` has returned, unless a callback blocks the Loop. OK if
  // the cluster has confirmed the end of every session, also of those that were dropped or lost
  // before. Otherwise others may wait until the leases end: kUnavailable, kDeadlineExceeded or
  // kUnknown, or kCancelled if the backend was shut down. If `finish` throws, step 3 is left out.
  // Can be called again. Not from a Loop.
  absl::Status Shutdown(
      DurationArg limit = absl::Seconds(5), absl::FunctionRef<void()> finish = [] {});

  using StatusCallback = absl::AnyInvocable<void(absl::StatusOr<ClusterStatus>) &&>;
  // The cluster's members and state, as the member that answers sees them. Works without a leader.
  // `done` runs once, on the backend's Loop or inside the call, and must not block. The blocking
  // forms fail on a Loop's thread, here and below.
  absl::StatusOr<ClusterStatus> Status(DurationArg timeout = absl::Seconds(5));
  void Status(DurationArg timeout, StatusCallback done);
  // Change the members. Each call answers when the change is done, and is safe to repeat. Start a
  // new member with a list that contains it before you add it. It votes when it has caught up. A
  // member can be removed while it is down. kDeadlineExceeded: the change may still happen.
  absl::StatusOr<ClusterStatus> AddMember(TextArg name, TextArg address,
                                          DurationArg timeout = absl::Seconds(30));
  void AddMember(TextArg name, TextArg address, DurationArg timeout, StatusCallback done);
  // Adds a member in place of `replaced`, which can be down. `replaced` stays a member until the
  // new one has caught up.
  absl::StatusOr<ClusterStatus> ReplaceMember(TextArg replaced, TextArg name, TextArg address,
                                              DurationArg timeout = absl::Seconds(30));
  void ReplaceMember(TextArg replaced, TextArg name, TextArg address, DurationArg timeout,
                     StatusCallback done);
  absl::StatusOr<ClusterStatus> RemoveMember(TextArg name, DurationArg timeout = absl::Seconds(30));
  void RemoveMember(TextArg name, DurationArg timeout, StatusCallback done);
  absl::StatusOr<ClusterStatus> PromoteMember(TextArg name,
                                              DurationArg timeout = absl::Seconds(30));
  void PromoteMember(TextArg name, DurationArg timeout, StatusCallback done);
  // To the voter that lags least if `name` is empty.
  absl::StatusOr<ClusterStatus> TransferLeadership(TextArg name = "",
                                                   DurationArg timeout = absl::Seconds(30));
  void TransferLeadership(TextArg name, DurationArg timeout, StatusCallback done);
  // The last resort after a majority of the voters lost its data (docs/recovering.md). The member
  // `name` begins a new cluster with the data that it has, and the other members join it when they
  // start. Outcomes of operations are kept, all sessions end. This coordinator must be connected to
  // that member only. kInvalidArgument says why the member must not be recovered, for example
  // because a majority may still be there. Safe to repeat.
  absl::StatusOr<ClusterStatus> RecoverMember(TextArg name, RecoverOptions options = {});
  void RecoverMember(TextArg name, RecoverOptions options, StatusCallback done);
  // For administrators: takes a lock or a semaphore's permits from the holder with that token (see
  // Mutex::Inspect). The holder's guards stop being Valid() as soon as its client hears of it, and
  // their status() says who broke the lock and why. Only a fencing gate stops what the holder
  // writes until then. Observers and Inspect see the break. It counts as a loss, so a lock_delay
  // follows. kNotFound: nobody holds the lock with that token.
  //
  // With the token of a lock_delay (LockDescription::delay) this ends the delay. Do so only when
  // you know that the lost holder writes nothing more.
  absl::Status BreakLock(TextArg name, Revision token, TextArg reason,
                         DurationArg timeout = absl::Seconds(5));
  void BreakLock(TextArg name, Revision token, TextArg reason, DurationArg timeout,
                 absl::AnyInvocable<void(absl::Status) &&> done);
  // The same for the lead of an election, by its term, and for an attempt at an operation.
  absl::Status BreakLeadership(TextArg name, Revision term, TextArg reason,
                               DurationArg timeout = absl::Seconds(5));
  void BreakLeadership(TextArg name, Revision term, TextArg reason, DurationArg timeout,
                       absl::AnyInvocable<void(absl::Status) &&> done);
  absl::Status BreakAttempt(TextArg scope, TextArg key, Revision token, TextArg reason,
                            DurationArg timeout = absl::Seconds(5));
  void BreakAttempt(TextArg scope, TextArg key, Revision token, TextArg reason, DurationArg timeout,
                    absl::AnyInvocable<void(absl::Status) &&> done);
  // Sets what a client or names may have (docs/permissions.md). Without a limit it removes the
  // quota. Clients keep what they have. kUnimplemented: in `memory:`, and while members with an
  // older program are in the cluster.
  absl::Status SetQuota(Quota quota, DurationArg timeout = absl::Seconds(5));
  void SetQuota(Quota quota, DurationArg timeout, absl::AnyInvocable<void(absl::Status) &&> done);
  // All quotas, and how much of them is used.
  absl::StatusOr<QuotaList> ListQuotas(DurationArg timeout = absl::Seconds(5));
  void ListQuotas(DurationArg timeout, absl::AnyInvocable<void(absl::StatusOr<QuotaList>) &&> done);
  // All locks that are held or waited for, sorted by name, from after `after` on, one page at a
  // time. Linearizable.
  absl::StatusOr<LockList> ListLocks(TextArg after = "", std::uint32_t limit = 1000,
                                     DurationArg timeout = absl::Seconds(5));
  void ListLocks(TextArg after, std::uint32_t limit, DurationArg timeout,
                 absl::AnyInvocable<void(absl::StatusOr<LockList>) &&> done);
  // The same for elections that have a leader or candidates.
  absl::StatusOr<ElectionList> ListElections(TextArg after = "", std::uint32_t limit = 1000,
                                             DurationArg timeout = absl::Seconds(5));
  void ListElections(TextArg after, std::uint32_t limit, DurationArg timeout,
                     absl::AnyInvocable<void(absl::StatusOr<ElectionList>) &&> done);
  // The same for sessions, sorted by id.
  absl::StatusOr<SessionList> ListSessions(SessionId after = 0, std::uint32_t limit = 1000,
                                           DurationArg timeout = absl::Seconds(5));
  void ListSessions(SessionId after, std::uint32_t limit, DurationArg timeout,
                    absl::AnyInvocable<void(absl::StatusOr<SessionList>) &&> done);

  // The interface below the handles, for commands that have no handle yet. Null if this is empty.
  std::shared_ptr<Backend> backend() const;
  // For Member: the sessions that Shutdown ends. Null if this is empty.
  std::shared_ptr<client_internal::SessionGroup> sessions() const;

 private:
  std::shared_ptr<client_internal::CoordinatorCore> core_;
};

}  // namespace tenure

#endif  // TENURE_COORDINATOR_H_
