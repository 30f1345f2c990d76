// Checks that all endpoints lead to one etcd cluster. Two clusters would each grant every lock.
#ifndef TENURE_BACKENDS_ETCD_RPC_ONE_CLUSTER_H_
#define TENURE_BACKENDS_ETCD_RPC_ONE_CLUSTER_H_

#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "backends/etcd/rpc/client.h"
#include "backends/etcd/rpc/keyed_mutex.h"
#include "backends/etcd/rpc/task.h"
#include "tenure/loop.h"

namespace tenure::etcd {

// For the Loop only.
class OneCluster {
 public:
  // `key` is any that the user may read.
  OneCluster(Loop& loop, const Client& client, std::string key)
      : loop_(loop), client_(client), key_(std::move(key)) {}

  // Call it with the cluster id in an answer. For a new id, as after a restore, it asks each
  // endpoint. One that fails or is silent does not count. kFailedPrecondition if one answers for
  // another cluster.
  Task<absl::Status> Check(std::uint64_t cluster_id);

 private:
  Loop& loop_;
  const Client& client_;
  const std::string key_;
  KeyedMutex checks_{loop_};
  std::uint64_t checked_id_ = 0;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RPC_ONE_CLUSTER_H_
