// Chooses where the next connection to etcd goes.
#ifndef TENURE_BACKENDS_ETCD_RPC_TARGETS_H_
#define TENURE_BACKENDS_ETCD_RPC_TARGETS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "backends/etcd/rpc/channel.h"
#include "backends/etcd/rpc/task.h"
#include "tenure/loop.h"

namespace tenure::etcd {

// The addresses of an endpoint. Never empty.
using Addresses = absl::StatusOr<std::vector<std::string>>;
// Calls `done` at once, or later on the Loop. While the name server fails, it should give the last
// addresses, as net::Resolver does.
using Lookup =
    std::function<void(const std::string& endpoint, std::function<void(const Addresses&)> done)>;

// The endpoints stand in a queue, and so do the addresses of each. A target that fails goes to the
// end of both. So the next try reaches another member, also if one name stands for all members. For
// the Loop only.
class Targets {
 public:
  // Without `lookup`, each endpoint is its own address. `seed` chooses the first target.
  Targets(Loop& loop, std::vector<std::string> endpoints, Lookup lookup, std::uint64_t seed);

  // Looks up the first endpoint, which must exist. If it has no address within `timeout`, it goes
  // to the end, and the result is kUnavailable.
  Task<absl::StatusOr<Target>> First(absl::Duration timeout);
  void MoveToEnd(const Target& failed);
  void Remove(const std::string& endpoint) { std::erase(endpoints_, endpoint); }

  const std::vector<std::string>& endpoints() const { return endpoints_; }
  // How many targets there are, but at least 1. A name without known addresses counts once.
  std::size_t count() const;

 private:
  struct Host {
    std::vector<std::string> addresses;
    std::string failure = "the name server does not answer";  // why there are none
  };

  void LookUpAll();

  Loop& loop_;
  const Lookup lookup_;
  const std::uint64_t seed_;
  std::vector<std::string> endpoints_;
  // By endpoint. A lookup shares its Host, because it can outlive this object.
  std::map<std::string, std::shared_ptr<Host>> hosts_;
  std::optional<TimerHandle> next_lookups_;  // from the first target on
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RPC_TARGETS_H_
