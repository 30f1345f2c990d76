// What the backend knows about one session.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_SHARED_SESSION_H_
#define TENURE_BACKENDS_ETCD_BACKEND_SHARED_SESSION_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backends/etcd/backend/context.h"
#include "backends/etcd/backend/holdings.h"
#include "backends/etcd/backend/session_opener.h"
#include "backends/etcd/rpc/keyed_mutex.h"
#include "backends/etcd/rules/decision.h"
#include "base/require.h"
#include "tenure/own_backend.h"

namespace tenure::etcd {

// The state that a session's LeaseKeeper, Transactor, Requests and Deadlines share.
class SharedSession {
 public:
  SharedSession(Context& context, const OpenedSession& opened);

  // A turn for the Txns of one command. Concurrent requests to etcd have no order, so the commands
  // of a session run one at a time for each name.
  // What changes or grants a hold is `urgent`: it passes new requests, of which there can be many.
  // A request and its cancel also pass the request's sequence. So they take turns even if the
  // cancel comes first, and cannot know the names.
  std::unique_ptr<KeyedMutex::Turn> Enter(const std::vector<Name>& names, bool urgent,
                                          Sequence request = 0);
  // A turn for renewing, granting or revoking leases. Do not wait for another turn during it.
  // Renewals are `urgent`, because thousands of requests may wait for their leases.
  std::unique_ptr<KeyedMutex::Turn> EnterLeases(bool urgent) {
    return leases_mutex_.Enter({"leases"}, urgent);
  }
  // Sets `retry` up for work that must end before the lease does, such as a renewal. Its requests
  // overtake queued ones, and its first tries wait at most an eighth of the TTL for a member.
  void Hurry(RetryState& retry) const;

  // The compare that each write of the session has.
  Compare IsAlive() const;
  KeyRange OwnKeys() const { return context.keys.SessionAndNotices(caller.instance); }

  // Runs `txn`, and ends the session if the answer shows that etcd was restored.
  Task<absl::StatusOr<TxnResponse>> Run(const Txn& txn, RetryState& retry);
  // Learns from a linearizable read of OwnKeys(): the lease, the floor, notices, or the end.
  void OnOwnKeys(const std::vector<KeyValue>& kvs);
  // Learns from a key that was put, if it is one of the session's notices.
  void OnPut(const KeyValue& kv);
  void End(SessionEnd reason, absl::string_view why);

  bool ended() const { return end_.has_value(); }
  const Reply& end() const {
    Require(ended(), "the session has ended");
    return *end_;
  }
  Revision RevisionOf(EtcdRevision revision) const {
    return meta.base + static_cast<Revision>(revision);
  }

  Context& context;
  Caller caller;  // its lease is that of the session's key, as far as is known
  const Meta meta;
  const std::int64_t ttl_s;
  Holdings holdings{context.keys, caller.instance, context.claims_per_lease};
  EventOutbox events{caller.session};
  KeyedMutex mutex{context.loop};
  Sequence floor = 0;
  Sequence acknowledged = 0;  // the floor can rise to this
  Sequence last_receipt = 0;  // the highest sequence number that may have a receipt
  bool closing = false;
  bool revoking = false;  // End does nothing, because the close still has leases to revoke

  std::function<void(const std::string& key, const Notice& notice)>
      on_lost;  // after the LockLostEvent
  std::function<void()> on_end;

 private:
  KeyedMutex leases_mutex_{context.loop};
  EtcdRevision seen_;  // the highest revision in an answer
  EtcdRevision key_modified_ = 0;
  std::optional<Reply> end_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_SHARED_SESSION_H_
