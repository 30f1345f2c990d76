// The replicated state of a fake etcd: keys with their history, and leases. It has no clock.
// fake_store_test.cc compares it with a real etcd.
#ifndef TENURE_TESTS_ETCD_SIM_FAKE_STORE_H_
#define TENURE_TESTS_ETCD_SIM_FAKE_STORE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/etcd/schema/api.h"

namespace tenure::etcd {

bool Contains(const KeyRange& range, const std::string& key);

// The changes of one revision.
struct Committed {
  EtcdRevision revision = 0;
  std::vector<Event> events;
  bool by_lease = false;  // a lease has expired, or was revoked
};

class FakeStore {
 public:
  // The errors have etcd's codes and texts. The header has only the revision.
  absl::StatusOr<TxnResponse> Run(const Txn& txn);
  void Grant(LeaseId lease, std::int64_t ttl_s) { leases_[lease] = ttl_s; }
  // False if there is no such lease.
  bool Revoke(LeaseId lease);
  // Reads and watches before `revision` fail from now on.
  void Compact(EtcdRevision revision);

  EtcdRevision revision() const { return revision_; }
  EtcdRevision compacted() const { return compacted_; }
  const std::map<std::string, KeyValue>& keys() const { return keys_; }
  // The granted TTL of each lease.
  const std::map<LeaseId, std::int64_t>& leases() const { return leases_; }
  const std::map<EtcdRevision, Committed>& log() const { return log_; }
  std::vector<KeyValue> Find(const KeyRange& range) const;

  std::function<void(const Committed&)> on_commit;

 private:
  bool Holds(const Compare& compare) const;
  // Appends the operations that will run, and returns whether the compares hold. etcd evaluates the
  // compares of nested Txns before any write too.
  bool Choose(const Txn& txn, std::vector<const Op*>& chosen) const;
  absl::Status CheckAgainstState(const Op& op) const;
  RangeResponse Get(const Range& range) const;
  void Set(const Put& put);
  void Remove(const std::string& key);
  void Publish(bool by_lease);

  EtcdRevision revision_ = 1;
  EtcdRevision compacted_ = 0;
  std::map<std::string, KeyValue> keys_;
  std::map<std::string, std::vector<Event>> history_;
  std::map<LeaseId, std::int64_t> leases_;
  std::map<EtcdRevision, Committed> log_;
  std::vector<Event> changes_;  // of the next revision
};

}  // namespace tenure::etcd

#endif  // TENURE_TESTS_ETCD_SIM_FAKE_STORE_H_
