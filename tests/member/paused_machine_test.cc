// A hypervisor pauses a client's virtual machine, and the machine's clocks stop too
// (docs/reference/guarantees.md).
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "backends/remote/remote_backend.h"
#include "tenure/coordinator.h"
#include "tenure/mutex.h"
#include "tenure/session.h"
#include "tenure/testing/world.h"
#include "testing/virtual_link.h"
#include "tests/member/cluster.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using testing::Clock;
using testing::World;

// The holder's clocks stood still, so its lease still looks valid after the pause. It learns of the
// loss only when the cluster's event arrives.
TEST(PausedMachine, HolderLearnsOfItsLostLockFromTheCluster) {
  for (const bool connection_breaks : {false, true}) {
    SCOPED_TRACE(connection_breaks);
    World world(71);
    Cluster cluster(world);
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    testing::VirtualNode& machine = world.AddNode("client");
    backends::RemoteBackendOptions options{.linger = absl::ZeroDuration()};
    for (int i = 0; i < cluster.size(); ++i) options.endpoints.push_back(cluster.address(i));
    Coordinator coordinator(
        backends::NewRemoteBackend(std::shared_ptr<Loop>(std::shared_ptr<void>(), &machine.loop()),
                                   testing::VirtualLinks(world, machine), options));
    std::optional<absl::StatusOr<LockGuard>> guard;
    coordinator.mutex("x").Lock({}, [&](absl::StatusOr<LockGuard> g) { guard = std::move(g); });
    ASSERT_TRUE(world.RunUntil([&] { return guard.has_value(); }, absl::Seconds(5)));
    ASSERT_OK(*guard);

    machine.Pause();
    for (const Clock clock : {Clock::kBoottime, Clock::kMonotonicRaw}) {
      machine.SetClockDrift(clock, -1);
    }
    auto port = Caller::Port(cluster, cluster.Leader());
    Session rival = OpenSessionOn(*port, absl::Seconds(60), 1);
    port->Await(port->Listen(rival.id));
    port->Write(rival.Acquire("x", absl::InfiniteDuration()));
    ASSERT_TRUE(world.RunUntil([&] { return !port->events.empty(); }, absl::Seconds(30)));
    if (connection_breaks) {
      const int leader = cluster.Leader();
      port.reset();
      cluster.Restart(leader);
      ASSERT_TRUE(cluster.AwaitConverged());
    }
    for (const Clock clock : {Clock::kBoottime, Clock::kMonotonicRaw}) {
      machine.SetClockDrift(clock, 0);
    }
    machine.Resume();
    EXPECT_TRUE((*guard)->Valid())
        << "the guard noticed the loss without the cluster: update docs/reference/guarantees.md";
    const absl::Duration soon =
        connection_breaks ? absl::Milliseconds(500) : absl::Milliseconds(10);
    EXPECT_TRUE(world.RunUntil([&] { return !(*guard)->Valid(); }, soon));
    EXPECT_TRUE((*guard)->lost().stop_requested());
    guard.reset();
    coordinator = Coordinator();
    world.RunFor(absl::Seconds(1));
  }
}

}  // namespace
}  // namespace tenure::member
