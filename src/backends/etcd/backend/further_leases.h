// The leases that a session with many keys has beside its own.
//
// For each Put of a user with a role, etcd checks every key of the Put's lease (checkLeasePuts in
// etcdserver/apply_auth.go, for Txns since 3.4.44, 3.5.30 and 3.6.11). One lease would make the
// cost of a session's locks quadratic. So each *shard* of the session's keys has a lease.
//
// A further lease belongs to one lease of the session's key. Each write compares that one, so no
// write reaches a further lease once the session has moved.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_FURTHER_LEASES_H_
#define TENURE_BACKENDS_ETCD_BACKEND_FURTHER_LEASES_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/etcd/backend/shared_session.h"
#include "backends/etcd/rpc/task.h"
#include "backends/etcd/rpc/watcher.h"
#include "backends/etcd/schema/api.h"

namespace tenure::etcd {

class FurtherLeases {
 public:
  explicit FurtherLeases(SharedSession& session) : session_(session) {}

  // Gives each Put on the session's lease `own` the lease of its shard. May wait for a renewal.
  Task<absl::Status> Spread(LeaseId own, Txn& txn, RetryState& retry);
  Shard ShardOfReceipt(Sequence sequence) const;

  // ---- In the turn of SharedSession::EnterLeases

  // Gives each of the shards a lease beside `own`, unless it has one.
  Task<absl::Status> Provide(LeaseId own, std::vector<Shard> shards, RetryState& retry);
  // 0 if the shard has no lease beside `own`.
  LeaseId Find(LeaseId own, Shard shard) const;
  // Sends a keep-alive for each lease beside `own`. kNotFound if etcd does not renew one.
  Task<absl::Status> KeepAlive(LeaseId own, RetryState& retry);
  // Forgets the leases of all but `own`, because no key is on them any more.
  void KeepOnly(LeaseId own);
  // True if a move would leave most leases behind.
  bool AreMostlyUnused() const;
  Task<absl::Status> RevokeAll(RetryState& retry);

  // ---- The end of one lease ends the session

  // All leases that may have a key.
  std::vector<LeaseId> all() const;
  // `kvs` is a linearizable read of KeySpace::LeaseKeys that began after all() returned `expected`.
  void OnLeaseKeys(const std::vector<LeaseId>& expected, const std::vector<KeyValue>& kvs);

 private:
  Shard ShardOfKey(const std::string& key) const;
  // Provides the lease, unless the session moves first.
  Task<absl::Status> Await(LeaseId own, Shard shard, const RetryState& retry);
  Task<absl::Status> Grant(LeaseId own, Shard shard, RetryState& retry);
  Task<absl::Status> Ask(Method method, LeaseId lease, RetryState& retry);
  void OnGone(const std::string& lease_key);

  SharedSession& session_;
  std::map<std::pair<LeaseId, Shard>, LeaseId> leases_;  // by the session's lease and the shard
  std::set<Shard> awaited_;
  std::optional<Watcher::Watch> watch_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_FURTHER_LEASES_H_
