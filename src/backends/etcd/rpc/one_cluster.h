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

// The cluster id does not tell two etcds apart, because it is a hash of the first peer URLs and of
// a token that has a default (genID in etcdserver/api/membership/cluster.go). So this also compares
// linearizable reads. For the Loop only.
class OneCluster {
 public:
  OneCluster(Loop& loop, Client& client) : loop_(loop), client_(client) {}

  // What the endpoint in use has answered about a key.
  struct Seen {
    Header header;
    std::string key;
    EtcdRevision created = 0;  // 0: the key is absent
  };
  // Asks each endpoint for that key, unless an earlier call had the same cluster id and `epoch`.
  // One that fails or is silent does not count. kFailedPrecondition if one answers for another
  // cluster. Only a key with a random name tells two etcds apart that have the same id and
  // revision.
  Task<absl::Status> Check(const Seen& seen, std::uint64_t epoch, RetryState& retry);

 private:
  Loop& loop_;
  Client& client_;
  KeyedMutex checks_{loop_};
  std::pair<std::uint64_t, std::uint64_t> checked_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RPC_ONE_CLUSTER_H_
