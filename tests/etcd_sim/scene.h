// A world with a fake etcd, its auditor, and clients on the real backend.
#ifndef TENURE_TESTS_ETCD_SIM_SCENE_H_
#define TENURE_TESTS_ETCD_SIM_SCENE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "backends/etcd/backend/context.h"
#include "backends/etcd/schema/key_space.h"
#include "tenure/coordinator.h"
#include "tenure/testing/world.h"
#include "tests/etcd_sim/auditor.h"
#include "tests/etcd_sim/fake_etcd.h"

namespace tenure::etcd {

struct ClientSetup {
  absl::Duration ttl = absl::Seconds(30);
  std::vector<std::string> endpoints = {"0", "1", "2"};
  absl::Duration wall_clock_error = absl::ZeroDuration();
  std::size_t claims_per_lease = BackendOptions().claims_per_lease;
};

// With TENURE_ETCD_SIM_TRACE in the environment, it prints each fault and each changed key.
class Scene {
 public:
  explicit Scene(std::uint64_t seed = 1);
  ~Scene();

  // A client in the process of `node`, whose name it has.
  Coordinator Connect(for_testing::VirtualNode& node, const ClientSetup& setup = {});
  Coordinator Connect(const std::string& name, const ClientSetup& setup = {}) {
    return Connect(world.AddNode(name), setup);
  }

  absl::Time WallClock() const;
  // The keys that contain `part`.
  std::vector<std::string> KeysWith(absl::string_view part) const;
  // The keys of all holders, chosen requests and waiters, and their tickets.
  std::vector<std::string> Claims() const;
  void Trace(const std::string& what) const;

  for_testing::World world;
  const KeySpace keys{"app/"};
  FakeEtcd etcd{world};
  Auditor auditor{world, etcd.store(), keys};
};

}  // namespace tenure::etcd

#endif  // TENURE_TESTS_ETCD_SIM_SCENE_H_
