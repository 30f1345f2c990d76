// Leadership transfers: before a stop, to a member that an operator names, and by priority.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "machine/codec.h"
#include "tests/member/cluster.h"
#include "tests/support/sanitized.h"

namespace tenure::member {
namespace {

using testing::World;

TEST(Node, C5_TransferToADeadMemberFailsAndTheLeaderKeepsServing) {
  World world(34);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  const int dead = Other(cluster, leader);
  auto port = Caller::Port(cluster, leader);
  const Session session = OpenSessionOn(*port, absl::Seconds(30), 1);
  cluster.Kill(dead);
  const Reply reply =
      port->AwaitReply(port->Change(MemberAction::kTransfer, cluster.name(dead)), absl::Seconds(5));
  EXPECT_EQ(reply.code, ReplyCode::kLimit);
  EXPECT_EQ(cluster.Leader(), leader);
  EXPECT_EQ(port->AwaitReply(port->Write(session.Renew(1))).code, ReplyCode::kOk);
  // A transfer to the running follower succeeds.
  const Reply moved = port->AwaitReply(port->Change(MemberAction::kTransfer, ""), absl::Seconds(5));
  ASSERT_NE(As<ClusterStatus>(moved), nullptr) << moved.message;
  EXPECT_EQ(As<ClusterStatus>(moved)->leader.name, cluster.name(3 - leader - dead));
}

TEST(Node, HandOverBeforeAStopGivesANewLeaderWithin50Ms) {
  World world(35);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  absl::Status handed = absl::UnknownError("not yet");
  cluster.machine(leader).loop().Post([&] {
    cluster.node(leader).HandOver([&](absl::Status status) { handed = std::move(status); });
  });
  ASSERT_TRUE(world.RunUntil(
      [&] { return handed.ok() && cluster.Leader() >= 0 && cluster.Leader() != leader; },
      absl::Milliseconds(50)))
      << handed;
  cluster.Kill(leader);
  EXPECT_GE(cluster.Leader(), 0);
}

TEST(Node, HandOverOfAnIsolatedLeaderCallsBackWithinASecond) {
  World world(36);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  cluster.Isolate(leader, true);
  int ended = 0;
  cluster.machine(leader).loop().Post(
      [&] { cluster.node(leader).HandOver([&](const absl::Status&) { ++ended; }); });
  EXPECT_TRUE(world.RunUntil([&] { return ended == 1; }, absl::Seconds(1)));
}

// The leader's disk stalls while its heartbeats continue.
TEST(Node, C21_LeaderWhoseDiskStallsHandsOver) {
  World world(37);
  Cluster cluster(world, {.size = 3, .durable = true, .disk_latency_max = absl::Milliseconds(2)});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  auto port = Caller::Port(cluster, leader);
  const Session session = OpenSessionOn(*port, absl::Seconds(30), 1);
  cluster.machine(leader).disk().Stall();
  port->Write(session.Renew(1));  // a write for the stalled disk
  ASSERT_TRUE(world.RunUntil([&] { return cluster.Leader() >= 0 && cluster.Leader() != leader; },
                             absl::Seconds(5)));
  auto next = Caller::Port(cluster, cluster.Leader());
  EXPECT_EQ(next->AwaitReply(next->Write(session.Renew(2))).code, ReplyCode::kOk);
  cluster.machine(leader).disk().Resume();
  ASSERT_TRUE(cluster.AwaitConverged());
  cluster.CheckHashes();
}

// Members that have replayed a long log write snapshots, so each disk pauses now and then.
TEST(Node, LeaderWhoseDiskEveryMajorityNeedsKeepsTheLeadThroughAPause) {
  World world(38);
  Cluster cluster(world, {.size = 3, .durable = true});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  const int third = (leader + 1) % 3;
  auto port = Caller::Port(cluster, leader);
  const Session session = OpenSessionOn(*port, absl::Seconds(60), 1);
  cluster.Kill(third);
  world.RunFor(absl::Seconds(2));
  const Term term = cluster.Status(leader).term;
  cluster.machine(leader).disk().Stall();
  const auto renewal = port->Write(session.Renew(1));
  world.RunFor(absl::Seconds(3));
  cluster.machine(leader).disk().Resume();
  EXPECT_EQ(port->Await(renewal).refusal, Refusal::kNone);
  world.RunFor(absl::Seconds(3));
  ASSERT_EQ(cluster.Status(leader).term, term);

  // In the end it makes way, because it cannot know whom the others reach.
  cluster.machine(leader).disk().Stall();
  port->Write(session.Renew(2));
  world.RunFor(absl::Seconds(10));
  EXPECT_NE(cluster.Leader(), leader);
  EXPECT_TRUE(cluster.Logged(leader, "its disk stalls"));
}

// With --strict-restart, restarted members do not vote while another member is down. The leader
// must not step down for a higher priority then, because no other member could be elected.
TEST(Node, LeaderDoesNotYieldToAHigherPriorityMemberThatCannotBeElected) {
  for (const std::uint32_t priority : {0, 5}) {
    SCOPED_TRACE(priority);
    World world(39);
    Cluster cluster(world,
                    {.size = 5, .durable = true, .change = [priority](MemberOptions& options) {
                       options.strict_restart = true;
                       options.priority = options.id == "n1" ? priority : 0;
                     }});
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    world.RunFor(absl::Seconds(5));
    const int first = cluster.Leader();
    ASSERT_TRUE(first == 0 || priority == 0);
    cluster.Isolate(first, true);
    ASSERT_TRUE(world.RunUntil([&] { return cluster.Leader() >= 0 && cluster.Leader() != first; },
                               absl::Seconds(5)));
    world.RunFor(absl::Seconds(1));
    const int leader = cluster.Leader();
    std::vector<int> others;
    for (int i = 0; i < 5; ++i) {
      if (i != leader && i != first) others.push_back(i);
    }
    cluster.Kill(others[2]);
    for (const int i : {others[0], others[1]}) {  // restarts too quick for the leader to notice
      cluster.Restart(i);
      world.RunFor(absl::Seconds(1));
    }
    ASSERT_EQ(cluster.Leader(), leader);
    cluster.Isolate(first, false);
    world.RunFor(absl::Minutes(5));
    EXPECT_GE(cluster.Leader(), 0)
        << "no leader, although four of five members run: " << cluster.Status(leader).message;
  }
}

// All members can reach only one member, the hub. So only the hub can lead, whatever the
// priorities, and it has to stay the leader.
TEST(Node, C18_OnlyWellConnectedMemberKeepsLeadingDespiteAnothersHigherPriority) {
  for (const std::uint32_t priority : {0, 5}) {
    SCOPED_TRACE(priority);
    World world(40);
    Cluster cluster(world, {.size = 5, .change = [priority](MemberOptions& options) {
                              options.priority = options.id == "n1" ? priority : 0;
                            }});
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    world.RunFor(absl::Seconds(5));
    const int hub = 1;
    for (int i = 0; i < 5; ++i) {
      for (int j = 0; j < i; ++j) {
        if (i != hub && j != hub)
          world.network().SetLinks(cluster.address(i), cluster.address(j), false);
      }
    }
    world.RunFor(absl::Seconds(20));
    const Term before = cluster.Status(hub).term;
    int led = 0;
    for (int i = 0; i < 6000; ++i) {
      world.RunFor(absl::Milliseconds(10));
      led += cluster.Leader() == hub;
    }
    EXPECT_GE(led, 5900) << "the hub led in too few of the 6000 samples";
    EXPECT_LE(cluster.Status(hub).term, before + 2);
  }
}

TEST(Node, LeadershipGoesToTheMemberWithTheHighestPriority) {
  World world(38);
  Cluster cluster(world);
  cluster.options().change = [](MemberOptions& options) {
    options.priority = options.id == "n2" ? 5 : 0;
  };
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  EXPECT_TRUE(world.RunUntil([&] { return cluster.Leader() == 1; }, absl::Seconds(5)));
  cluster.Kill(1);
  EXPECT_TRUE(world.RunUntil([&] { return cluster.Leader() >= 0; }, absl::Seconds(5)));
  cluster.Start(1);
  EXPECT_TRUE(world.RunUntil([&] { return cluster.Leader() == 1; }, absl::Seconds(10)));
}

TEST(Node, HandOverOnAFollowerSucceedsAtOnce) {
  World world(37);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int follower = Other(cluster, cluster.Leader());
  absl::Status handed = absl::UnknownError("not yet");
  cluster.machine(follower).loop().Post([&] {
    cluster.node(follower).HandOver([&](absl::Status status) { handed = std::move(status); });
  });
  world.RunFor(absl::Milliseconds(1));
  EXPECT_EQ(handed, absl::OkStatus());
}

}  // namespace
}  // namespace tenure::member
