// Renews and ends a session's leases.
//
// A lease is renewed only in the Raft term that granted it. An etcd leader that was stalled wakes
// up with the deadlines that it knew, and can revoke leases that its successor has renewed
// (https://github.com/etcd-io/etcd/issues/15247). So in each new term, the session moves its keys
// to a new lease. The old lease then ends no sooner than the client's last renewal of it promised.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_LEASE_KEEPER_H_
#define TENURE_BACKENDS_ETCD_BACKEND_LEASE_KEEPER_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/etcd/backend/further_leases.h"
#include "backends/etcd/backend/shared_session.h"
#include "backends/etcd/rpc/task.h"
#include "backends/etcd/rpc/tasks.h"
#include "backends/etcd/rpc/watcher.h"
#include "tenure/reply.h"

namespace tenure::etcd {

class LeaseKeeper {
 public:
  // `term` is that of the session's lease.
  LeaseKeeper(SharedSession& session, FurtherLeases& further, std::uint64_t term);

  Task<absl::StatusOr<Reply>> Renew(std::uint64_t attempt, RetryState& retry);
  // Waits for the session's earlier commands.
  Task<absl::StatusOr<Reply>> Close(RetryState& retry);
  // Reads the session's keys and the meta key. Returns etcd's Raft term.
  Task<absl::StatusOr<std::uint64_t>> Check(RetryState& retry);

  // Raises the floor in the background, and deletes the receipts below it, if there are `at_least`.
  void DropReceipts(Sequence at_least);
  // Deletes a notice in the background.
  void DropNotice(const std::string& key);

 private:
  Task<absl::Status> Move(std::uint64_t term, RetryState& retry);
  // Moves all keys but the session's own to `lease`, or to the further leases beside it.
  Task<absl::Status> MoveKeys(LeaseId lease, const std::vector<KeyValue>& receipts,
                              RetryState& retry);
  // Runs each operation, in few Txns. Those of a group share a Txn. kUnavailable if the session's
  // key is not on `lease` any more.
  Task<absl::Status> RunGroups(LeaseId lease, const std::vector<std::vector<Op>>& groups,
                               RetryState& retry);
  Task<absl::Status> Send(const Txn& txn, RetryState& retry);
  Task<absl::StatusOr<Reply>> Revoke(RetryState& retry);
  Task<> RaiseFloor();
  Task<> CheckInBackground();
  Task<> RunInBackground(Txn txn);
  void OnEvents(const std::vector<Event>& events);

  SharedSession& session_;
  FurtherLeases& further_;
  std::uint64_t settled_term_;  // no lease with a key of the session is older than this term
  // All but the further leases that may have a key. More than one while a move is not finished.
  std::set<LeaseId> leases_;
  std::uint64_t renewals_ = 0;  // how many were asked for
  const Watcher::Watch watch_;
  Tasks floors_;  // at most one
  Tasks tasks_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_LEASE_KEEPER_H_
