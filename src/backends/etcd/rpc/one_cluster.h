// Checks that all endpoints lead to one etcd cluster. Two clusters would each grant every lock.
#ifndef TENURE_BACKENDS_ETCD_RPC_ONE_CLUSTER_H_
#define TENURE_BACKENDS_ETCD_RPC_ONE_CLUSTER_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "backends/etcd/rpc/client.h"
#include "backends/etcd/rpc/task.h"
#include "tenure/loop.h"

namespace tenure::etcd {

// Reads `key` at each endpoint, and returns when most of them have answered for `cluster_id`. An
// endpoint that fails, or is silent for a second, does not count. kFailedPrecondition if one
// answers for another cluster before that.
Task<absl::Status> CheckOneCluster(Loop& loop, const ClientOptions& options, std::string key,
                                   std::uint64_t cluster_id);

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RPC_ONE_CLUSTER_H_
