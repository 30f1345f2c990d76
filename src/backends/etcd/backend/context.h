// What all parts of the backend use to reach etcd.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_CONTEXT_H_
#define TENURE_BACKENDS_ETCD_BACKEND_CONTEXT_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "backends/etcd/rpc/client.h"
#include "backends/etcd/rpc/one_cluster.h"
#include "backends/etcd/rpc/watcher.h"
#include "backends/etcd/schema/key_space.h"
#include "tenure/loop.h"

namespace tenure::etcd {

struct BackendOptions {
  ClientOptions client;
  std::string prefix;        // of all keys
  bool etcd_tokens = false;  // as in ConnectOptions
  std::function<absl::Time()> wall_clock;
  // The most holds and waits on one lease. With their tickets, they move in one Txn.
  std::size_t claims_per_lease = 32;
};

struct Context {
  Context(Loop& own_loop, BackendOptions options)
      : loop(own_loop),
        keys(std::move(options.prefix)),
        etcd_tokens(options.etcd_tokens),
        wall_clock(std::move(options.wall_clock)),
        claims_per_lease(options.claims_per_lease),
        client(loop, std::move(options.client)) {}

  std::int64_t UnixMs() const { return absl::ToUnixMillis(wall_clock()); }

  Loop& loop;
  const KeySpace keys;
  const bool etcd_tokens;
  const std::function<absl::Time()> wall_clock;
  const std::size_t claims_per_lease;
  Client client;
  Watcher watcher{loop, client};
  // For reads. SessionOpener has another, which compares a key of its own.
  OneCluster one_cluster{loop, client};
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_CONTEXT_H_
