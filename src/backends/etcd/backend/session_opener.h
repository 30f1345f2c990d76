// Makes a session's lease and key, and the meta key of a new prefix.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_SESSION_OPENER_H_
#define TENURE_BACKENDS_ETCD_BACKEND_SESSION_OPENER_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "backends/etcd/backend/context.h"
#include "backends/etcd/rpc/task.h"
#include "backends/etcd/rules/decision.h"
#include "backends/etcd/schema/values.h"
#include "tenure/command.h"

namespace tenure::etcd {

struct OpenedSession {
  Caller caller;
  Meta meta;
  std::int64_t ttl_s = 0;
  std::uint64_t term = 0;  // etcd's Raft term before the lease was granted; 0: not known
  EtcdRevision revision = 0;
};

// The meta key's value, or one with format 0 if `kv` is null. kUnimplemented for another format.
absl::StatusOr<Meta> MetaOf(const KeyValue* kv);
inline bool IsSameMeta(const Meta& a, const Meta& b) {
  return a.created == b.created && a.base == b.base;
}

class SessionOpener {
 public:
  explicit SessionOpener(Context& context) : context_(context) {}

  // A repeated call with the same key gives the same session.
  Task<absl::StatusOr<OpenedSession>> Open(const InstanceKey& key, const OpenSession& open,
                                           RetryState& retry);

 private:
  // Reads the meta key, and makes it if the prefix is new.
  Task<absl::StatusOr<TxnResponse>> ReadMeta(RetryState& retry);
  absl::Status Admit(const Meta& meta, EtcdRevision revision, Revision seen);

  Context& context_;
  OneCluster one_cluster_{context_.loop, context_.client};
  Meta meta_;  // of the last session
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_SESSION_OPENER_H_
