// SPDX-License-Identifier: Apache-2.0
// The calls that inspect and administer a cluster. Every Coordinator (coordinator.h) has them.
#ifndef TENURE_ADMIN_H_
#define TENURE_ADMIN_H_

#include "tenure/internal/toolchain.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/command.h"
#include "tenure/history.h"
#include "tenure/limits.h"
#include "tenure/reply.h"
#include "tenure/types.h"

namespace tenure {

class Admin;
namespace client_internal {
class CoordinatorCore;  // src/client/core/coordinator_core.h
class SessionGroup;     // src/client/session/session_group.h
// Both are null if `handle` is empty.
const std::shared_ptr<CoordinatorCore>& CoreOf(const Admin& handle);
std::shared_ptr<SessionGroup> SessionsOf(const Admin& handle);
}  // namespace client_internal

struct RecoverOptions {
  // The voters that will never return with their data, because their machines or disks are gone.
  // Members that already run again without their data need not be named.
  std::vector<std::string> lost = {};
  // Asserts that no process still holds a lock, a leadership or an attempt of the earlier cluster.
  // Without this assertion, the cluster grants nothing for the longest TTL.
  bool assert_new = false;
  DurationArg timeout = absl::Seconds(30);
};

// The base class of Coordinator: status, members, breaks, quotas, limits, lists and history.
//
// Cheap to copy; a copy is a handle of the same coordinator. Thread-safe. The comment of
// Coordinator has the errors that all these calls share, and the rules for `timeout` and `done`.
//
// The calls that change the members (docs/operate/operating.md) return when the change is done, and
// are safe to repeat. Any error can leave such a change begun, and it may still complete.
class Admin {
 public:
  Admin() = default;  // creates an empty handle, whose calls fail with kFailedPrecondition

  using StatusCallback = absl::AnyInvocable<void(absl::StatusOr<ClusterStatus>) &&>;
  // The cluster's members and state, as the answering member sees them. Works without a leader.
  absl::StatusOr<ClusterStatus> Status(DurationArg timeout = absl::Seconds(5)) const;
  void Status(DurationArg timeout, StatusCallback done) const;
  // OK if the cluster could grant a lock to this coordinator now. Otherwise kUnavailable, or
  // another error of a read, and the message says why. Asks the leader, and so takes the whole
  // `timeout` if there is none. Needs no session, and writes nothing. It does not check limits,
  // quotas or the role `use`.
  absl::Status CheckReady(DurationArg timeout = absl::Seconds(5)) const;
  void CheckReady(DurationArg timeout, absl::AnyInvocable<void(absl::Status) &&> done) const;
  // Asserts that no process still holds a lock of an earlier cluster. A new cluster then grants at
  // once, and does not wait for the longest TTL. Waits up to `timeout` for the cluster to form.
  // Changes nothing if the cluster already grants.
  //
  // Call it once, when you set the cluster up. Do not call it at each start of a process: members
  // that lost all their data form a new cluster too, and then its wait protects the earlier
  // holders.
  //   kInvalidArgument  The cluster waits after a recovery, which has RecoverOptions::assert_new.
  //                     Or a new cluster has replaced the one that this call reached first
  absl::Status InitCluster(DurationArg timeout = absl::Seconds(30)) const;
  void InitCluster(DurationArg timeout, absl::AnyInvocable<void(absl::Status) &&> done) const;
  // Adds a member, which votes when it has caught up. First start that member with a list that
  // contains it. If the call gives up on a slow member, that member stays as a learner.
  absl::StatusOr<ClusterStatus> AddMember(TextArg name, TextArg address,
                                          DurationArg timeout = absl::Seconds(30)) const;
  void AddMember(TextArg name, TextArg address, DurationArg timeout, StatusCallback done) const;
  // Adds a member in place of `replaced`, which can be down. `replaced` stays a member until the
  // new member has caught up.
  absl::StatusOr<ClusterStatus> ReplaceMember(TextArg replaced, TextArg name, TextArg address,
                                              DurationArg timeout = absl::Seconds(30)) const;
  void ReplaceMember(TextArg replaced, TextArg name, TextArg address, DurationArg timeout,
                     StatusCallback done) const;
  // Removes a member, which can be down.
  absl::StatusOr<ClusterStatus> RemoveMember(TextArg name,
                                             DurationArg timeout = absl::Seconds(30)) const;
  void RemoveMember(TextArg name, DurationArg timeout, StatusCallback done) const;
  // Returns when the member votes.
  absl::StatusOr<ClusterStatus> PromoteMember(TextArg name,
                                              DurationArg timeout = absl::Seconds(30)) const;
  void PromoteMember(TextArg name, DurationArg timeout, StatusCallback done) const;
  // Makes `name` the leader. An empty `name` chooses the voter that lags least.
  absl::StatusOr<ClusterStatus> TransferLeadership(TextArg name = "",
                                                   DurationArg timeout = absl::Seconds(30)) const;
  void TransferLeadership(TextArg name, DurationArg timeout, StatusCallback done) const;
  // The last resort after a majority of the voters lost its data (docs/operate/recovering.md). The
  // member `name` starts a new cluster from its own data. The other members join that cluster when
  // they start. Outcomes of operations are kept, and all sessions end. Safe to repeat.
  //
  // This coordinator's only endpoint must be that member. kInvalidArgument: the recovery is
  // refused, for example because a majority may still exist. The message says why.
  absl::StatusOr<ClusterStatus> RecoverMember(TextArg name, RecoverOptions options = {}) const;
  void RecoverMember(TextArg name, RecoverOptions options, StatusCallback done) const;
  // For administrators: takes a lock, or a semaphore's permits, from the holder with `token` (see
  // Mutex::Inspect). kNotFound: no holder has that token.
  //
  // The holder's guards stop being Valid() as soon as its client hears of the break. Until then,
  // only a fencing gate stops the holder's writes. The guards' status() says who broke the lock and
  // why. Observers and Inspect show the break. A break counts as a loss, so the holder's lock_delay
  // starts.
  //
  // With the token of a lock_delay (LockDescription::delay), this call ends the delay. Do that only
  // when you know that the lost holder has stopped writing.
  //
  // With the revision of a reservation (LockDescription::reserved), it ends that reservation, and
  // a holder keeps the lock. The break of a holder leaves the reservation.
  absl::Status BreakLock(TextArg name, Revision token, TextArg reason,
                         DurationArg timeout = absl::Seconds(5)) const;
  void BreakLock(TextArg name, Revision token, TextArg reason, DurationArg timeout,
                 absl::AnyInvocable<void(absl::Status) &&> done) const;
  // Like BreakLock, for the leader of an election with the term `term`.
  absl::Status BreakLeadership(TextArg name, Revision term, TextArg reason,
                               DurationArg timeout = absl::Seconds(5)) const;
  void BreakLeadership(TextArg name, Revision term, TextArg reason, DurationArg timeout,
                       absl::AnyInvocable<void(absl::Status) &&> done) const;
  // Like BreakLock, for an attempt.
  absl::Status BreakAttempt(TextArg scope, TextArg key, Revision token, TextArg reason,
                            DurationArg timeout = absl::Seconds(5)) const;
  void BreakAttempt(TextArg scope, TextArg key, Revision token, TextArg reason, DurationArg timeout,
                    absl::AnyInvocable<void(absl::Status) &&> done) const;
  // Sets the quota of a client or of a prefix of names (docs/operate/security.md). A quota
  // without any limit removes that quota. Clients keep what they already hold. kUnimplemented: the
  // coordinator is `memory:`.
  absl::Status SetQuota(Quota quota, DurationArg timeout = absl::Seconds(5)) const;
  void SetQuota(Quota quota, DurationArg timeout,
                absl::AnyInvocable<void(absl::Status) &&> done) const;
  // All quotas, and how much of them is used.
  absl::StatusOr<QuotaList> ListQuotas(DurationArg timeout = absl::Seconds(5)) const;
  void ListQuotas(DurationArg timeout,
                  absl::AnyInvocable<void(absl::StatusOr<QuotaList>) &&> done) const;
  // Changes the cluster's limits (docs/operate/operating.md), all or none, and returns all limits
  // with their use. Status shows them too. Needs no session, and is safe to repeat.
  //   kInvalidArgument  A value is not allowed; the message says why
  // A `ttl_max_ns` above the leader's MemberOptions::ttl_max is not allowed.
  absl::StatusOr<LimitList> SetLimits(ClusterLimits limits,
                                      DurationArg timeout = absl::Seconds(5)) const;
  void SetLimits(ClusterLimits limits, DurationArg timeout,
                 absl::AnyInvocable<void(absl::StatusOr<LimitList>) &&> done) const;
  // Lists the locks that are held or waited for, sorted by name. Returns up to `limit` locks whose
  // names follow `after`. For the next page, pass the last name as `after`. Linearizable.
  absl::StatusOr<LockList> ListLocks(TextArg after = "", std::uint32_t limit = 1000,
                                     DurationArg timeout = absl::Seconds(5)) const;
  void ListLocks(TextArg after, std::uint32_t limit, DurationArg timeout,
                 absl::AnyInvocable<void(absl::StatusOr<LockList>) &&> done) const;
  // Lists the holders of one lock or semaphore, or of all whose names begin with a prefix. Each
  // sharer is one entry. Each page is linearizable by itself.
  absl::StatusOr<HolderList> ListHolders(HolderQuery query,
                                         DurationArg timeout = absl::Seconds(5)) const;
  void ListHolders(HolderQuery query, DurationArg timeout,
                   absl::AnyInvocable<void(absl::StatusOr<HolderList>) &&> done) const;
  // Like ListLocks, for elections that have a leader or candidates.
  absl::StatusOr<ElectionList> ListElections(TextArg after = "", std::uint32_t limit = 1000,
                                             DurationArg timeout = absl::Seconds(5)) const;
  void ListElections(TextArg after, std::uint32_t limit, DurationArg timeout,
                     absl::AnyInvocable<void(absl::StatusOr<ElectionList>) &&> done) const;
  // Like ListLocks, for sessions, sorted by id.
  absl::StatusOr<SessionList> ListSessions(SessionId after = 0, std::uint32_t limit = 1000,
                                           DurationArg timeout = absl::Seconds(5)) const;
  void ListSessions(SessionId after, std::uint32_t limit, DurationArg timeout,
                    absl::AnyInvocable<void(absl::StatusOr<SessionList>) &&> done) const;
  // Reads one page of the cluster's history (history.h). For the next page, set `query.after` to
  // the page's `next`. Linearizable, except that what a new leader does first appears a moment
  // later.
  absl::StatusOr<HistoryPage> ReadHistory(HistoryQuery query = {},
                                          DurationArg timeout = absl::Seconds(5)) const;
  void ReadHistory(HistoryQuery query, DurationArg timeout,
                   absl::AnyInvocable<void(absl::StatusOr<HistoryPage>) &&> done) const;
  // Replaces the history's settings, and returns them. Needs no session, and is safe to repeat.
  //   kInvalidArgument  A value is not allowed; the message says why
  absl::StatusOr<HistorySettings> SetHistory(HistorySettings settings,
                                             DurationArg timeout = absl::Seconds(5)) const;
  void SetHistory(HistorySettings settings, DurationArg timeout,
                  absl::AnyInvocable<void(absl::StatusOr<HistorySettings>) &&> done) const;
  // Like SetHistory, but changes only what `change` names. So callers that act at the same time do
  // not undo each other's changes.
  absl::StatusOr<HistorySettings> ChangeHistory(HistoryChange change,
                                                DurationArg timeout = absl::Seconds(5)) const;
  void ChangeHistory(HistoryChange change, DurationArg timeout,
                     absl::AnyInvocable<void(absl::StatusOr<HistorySettings>) &&> done) const;

 protected:
  explicit Admin(std::shared_ptr<client_internal::CoordinatorCore> core) : core_(std::move(core)) {}

  std::shared_ptr<client_internal::CoordinatorCore> core_;

 private:
  friend const std::shared_ptr<client_internal::CoordinatorCore>& client_internal::CoreOf(
      const Admin& handle);
};

}  // namespace tenure

#endif  // TENURE_ADMIN_H_
