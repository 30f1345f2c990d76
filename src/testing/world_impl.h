#ifndef TENURE_TESTING_WORLD_IMPL_H_
#define TENURE_TESTING_WORLD_IMPL_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "raft/prng.h"
#include "tenure/testing/world.h"
#include "testing/disk_impl.h"
#include "testing/event_queue.h"
#include "testing/network_impl.h"
#include "testing/threads.h"
#include "testing/trace.h"
#include "testing/virtual_clocks.h"
#include "testing/virtual_loop.h"
#include "testing/virtual_transport.h"

namespace tenure::for_testing {

class WorldImpl {
 public:
  explicit WorldImpl(std::uint64_t seed)
      : random(seed), test_random(random.Next()), network(events, trace, random.Next()) {}

  EventQueue events;
  Threads threads{events};
  Trace trace;
  raft::Prng random;  // seeds all other generators
  raft::Prng test_random;
  NetworkImpl network;
  VirtualNetwork network_handle{network};
  std::vector<std::unique_ptr<VirtualNode>> nodes;
};

class NodeImpl {
 public:
  NodeImpl(WorldImpl& owner, absl::string_view node_name, std::uint64_t number);

  WorldImpl& world;
  const std::string name;
  const std::uint64_t index;
  const Address address;  // the source address of this node's clients
  VirtualClocks clocks;
  std::shared_ptr<DiskImpl> disk;
  VirtualDisk disk_handle{*disk};
  // The last loop belongs to the running process. The other loops belong to killed processes, whose
  // objects may still ask for the time.
  std::vector<std::unique_ptr<VirtualLoop>> loops;
  std::shared_ptr<Endpoint> endpoint;  // of this process's newest transport
  std::int64_t turn_cost_ns = 0;
  bool suspended = false;
  std::int64_t drift_before_suspend = 0;

  VirtualLoop& loop() { return *loops.back(); }
  void NewLoop();
  VirtualClock& clock(Clock which) {
    return which == Clock::kBoottime ? clocks.boottime : clocks.monotonic_raw;
  }
};

}  // namespace tenure::for_testing

#endif  // TENURE_TESTING_WORLD_IMPL_H_
