// Members whose transports report the leader as down, rightly or wrongly.
#include "gtest/gtest.h"
#include "member/actor/actor.h"
#include "tenure/coordinator.h"
#include "tests/member/cluster.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

struct Failover {
  explicit Failover(std::uint64_t seed, int size = 3)
      : world(seed), cluster(world, {.size = size}) {
    cluster.StartAll();
    EXPECT_TRUE(cluster.AwaitConverged());
    world.RunFor(absl::Seconds(2));
  }
  void Report(int at, int down) {
    cluster.machine(at).loop().Post(
        [=, this] { static_cast<Actor&>(cluster.node(at)).OnPeerDown(cluster.name(down)); });
  }
  // Each of the others gets its report within `spread`, after the last messages.
  void ReportToAll(int down, absl::Duration spread = absl::Milliseconds(1)) {
    for (int i = 0; i < cluster.size(); ++i) {
      if (i != down)
        world.After(absl::Milliseconds(3) + world.RandomDuration({}, spread),
                    [=, this] { Report(i, down); });
    }
  }

  testing::World world;
  Cluster cluster;
};

TEST(FailoverTest, ClientIsServedWithinHalfAnElectionTimeout) {
  for (std::uint64_t seed = 1; seed <= 24; ++seed) {
    Failover scene(seed, seed % 3 == 0 ? 5 : 3);
    Mutex mutex = scene.world.AddNode("user").Open("tenure://n1:1,n2:1,n3:1")->mutex("x");
    ASSERT_OK(mutex.Lock()->Unlock());  // some followers now lag
    const int leader = scene.cluster.Leader();
    scene.cluster.Kill(leader);
    scene.ReportToAll(leader, absl::Milliseconds(seed % 2 == 0 ? 1 : 15));
    EXPECT_OK(mutex.Lock({.wait = absl::Milliseconds(150)})) << seed;
  }
}

TEST(FailoverTest, NobodyIsElectedWhileTheLeaseOfALeaderThatIsCutOffRuns) {
  Failover scene(1);
  const int leader = scene.cluster.Leader();
  Node& node = scene.cluster.node(leader);
  node.WatchLead();
  ASSERT_TRUE(
      scene.world.RunUntil([&] { return node.lead()->Leads() != 0; }, absl::Milliseconds(20)));
  scene.cluster.Isolate(leader, true);
  scene.ReportToAll(leader);
  ASSERT_TRUE(
      scene.world.RunUntil([&] { return scene.cluster.Leader() != leader; }, absl::Seconds(1)));
  EXPECT_EQ(node.lead()->Leads(), 0u);
}

TEST(FailoverTest, OneWrongReportCostsNoElectionAndFlappingLinksFew) {
  Failover scene(1);
  const Term first = scene.cluster.Status(0).term;
  scene.Report((scene.cluster.Leader() + 1) % 3, scene.cluster.Leader());
  scene.world.RunFor(absl::Seconds(10));
  EXPECT_EQ(scene.cluster.Status(0).term, first);
  for (int flap = 0; flap < 50; ++flap) {
    const int leader = scene.cluster.Leader();
    ASSERT_GE(leader, 0);
    scene.cluster.Isolate(leader, true);
    scene.ReportToAll(leader);
    scene.world.RunFor(absl::Milliseconds(50));
    scene.cluster.Isolate(leader, false);
    scene.world.RunFor(absl::Milliseconds(450));
  }
  EXPECT_LE(scene.cluster.Status(0).term, first + 3);
}

TEST(FailoverTest, HeldRequestIsAnsweredIfNobodyIsElected) {
  Failover scene(1);
  const int leader = scene.cluster.Leader(), last = (leader + 1) % 3;
  for (const int gone : {leader, (leader + 2) % 3}) scene.cluster.Kill(gone);
  scene.world.RunFor(absl::Milliseconds(10));
  scene.Report(last, leader);
  const Coordinator user =
      *scene.world.AddNode("user").Open("tenure://" + scene.cluster.address(last));
  EXPECT_FALSE(user.Status(absl::Milliseconds(300)).ok());
  EXPECT_OK(user.Status(absl::Seconds(1)));
}

}  // namespace
}  // namespace tenure::member
