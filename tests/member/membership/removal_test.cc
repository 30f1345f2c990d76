// Removed members are notified, stop, and may be added again.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "tests/member/cluster.h"
#include "tests/member/solo.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using testing::World;

using RemovedLeaderTest = SoloTest;

TEST_F(RemovedLeaderTest, RefusesCommandsAndSaysWhy) {
  Lead();
  silent_ = {"n2", "n3"};
  Ask({.operation = ChangeMembers{MemberAction::kRemove, "n1"}});
  Ask({.key = {1, 2}, .operation = OpenSession{1}});
  ASSERT_FALSE(wire_.replies.empty());
  EXPECT_EQ(wire_.replies.back().refusal, Refusal::kNotLeader);
  EXPECT_EQ(wire_.replies.back().message, "n1 is giving up its leadership");
}

TEST(Node, C27_RemovedMemberIsNotifiedAndStops) {
  for (const bool away : {false, true}) {
    World world(32);
    Cluster cluster(world, {.size = 3, .durable = true});
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    const int leader = cluster.Leader();
    const int removed = Other(cluster, leader);
    auto port = Caller::Port(cluster, leader);
    if (away) cluster.Isolate(removed, true);
    const Reply reply = port->AwaitReply(port->Change(MemberAction::kRemove, cluster.name(removed)),
                                         absl::Seconds(20));
    ASSERT_NE(As<ClusterStatus>(reply), nullptr) << reply.message;
    EXPECT_EQ(VotersOf(cluster, leader).size(), 2u);
    if (away) {
      world.RunFor(absl::Seconds(5));
      EXPECT_OK(cluster.stopped(removed));
      cluster.Isolate(removed, false);
    }
    // A reachable member is notified at once, without asking.
    ASSERT_TRUE(world.RunUntil([&] { return !cluster.stopped(removed).ok(); },
                               away ? absl::Seconds(10) : absl::Milliseconds(50)));
    EXPECT_TRUE(absl::StrContains(cluster.stopped(removed).message(), "removed from the cluster"))
        << cluster.stopped(removed);
    EXPECT_EQ(cluster.Leader(), leader);  // the leader was not disturbed
    // A restart of the removed member does not disturb the leader either.
    cluster.Restart(removed);
    ASSERT_TRUE(world.RunUntil([&] { return !cluster.stopped(removed).ok(); }, absl::Seconds(10)));
    EXPECT_EQ(cluster.Leader(), leader);
    // Both remaining members are needed now.
    EXPECT_FALSE(cluster.Status(leader).may_stop_one);
  }
}

// The member's log says that it was removed. It has yet to receive the entries that add it again.
TEST(Node, RemovedMemberCanBeAddedAgainWithItsData) {
  for (const bool heard : {true, false}) {
    SCOPED_TRACE(heard);
    World world(34);
    Cluster cluster(world, {.size = 3, .durable = true});
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    const int leader = cluster.Leader();
    const int removed = Other(cluster, leader);
    auto port = Caller::Port(cluster, leader);
    if (!heard) cluster.Kill(removed);
    ASSERT_EQ(port->AwaitReply(port->Change(MemberAction::kRemove, cluster.name(removed)),
                               absl::Seconds(20))
                  .code,
              ReplyCode::kOk);
    if (heard) {
      ASSERT_TRUE(
          world.RunUntil([&] { return !cluster.stopped(removed).ok(); }, absl::Seconds(10)));
      cluster.Kill(removed);
    }
    const std::uint64_t added =
        port->Change(MemberAction::kAdd, cluster.name(removed), cluster.address(removed));
    world.RunFor(absl::Milliseconds(100));  // the leader now expects the member
    cluster.Start(removed);
    EXPECT_EQ(port->AwaitReply(added, absl::Seconds(30)).code, ReplyCode::kOk);
    EXPECT_EQ(VotersOf(cluster, leader).size(), 3u);
    // Losing the leader must not make the member stop as removed.
    for (int i = 0; i < 3; ++i) {
      if (i != removed) cluster.Kill(i);
    }
    world.RunFor(absl::Seconds(10));
    for (int i = 0; i < 3; ++i) {
      if (i != removed) cluster.Start(i);
    }
    EXPECT_OK(cluster.stopped(removed));
    ASSERT_TRUE(cluster.AwaitConverged());
    cluster.Restart(removed);
    ASSERT_TRUE(cluster.AwaitConverged());
  }
}

// The network may repeat the old notice of removal after the member was added again.
TEST(Node, LateRemovalNoticeDoesNotStopAMemberThatWasAddedAgain) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    World world(seed);
    Cluster cluster(world, {.size = 3, .durable = true});
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    const int leader = cluster.Leader();
    const int removed = Other(cluster, leader);
    auto port = Caller::Port(cluster, leader);
    testing::LinkOptions replayed;
    replayed.duplication = 1;
    replayed.duplicate_delay = absl::Seconds(6);
    world.network().SetLinkOptions(cluster.address(leader), cluster.address(removed), replayed);
    ASSERT_EQ(port->AwaitReply(port->Change(MemberAction::kRemove, cluster.name(removed)),
                               absl::Seconds(20))
                  .code,
              ReplyCode::kOk);
    ASSERT_TRUE(world.RunUntil([&] { return !cluster.stopped(removed).ok(); }, absl::Seconds(10)));
    world.network().SetLinkOptions(cluster.address(leader), cluster.address(removed), {});
    cluster.Kill(removed);
    const std::uint64_t added =
        port->Change(MemberAction::kAdd, cluster.name(removed), cluster.address(removed));
    world.RunFor(absl::Milliseconds(100));
    cluster.Start(removed);
    EXPECT_EQ(port->AwaitReply(added, absl::Seconds(30)).code, ReplyCode::kOk);
    world.RunFor(absl::Seconds(10));
    EXPECT_EQ(VotersOf(cluster, leader).size(), 3u);
    ASSERT_OK(cluster.stopped(removed));
  }
}

TEST(Node, LeaderAskedToRemoveItselfHandsOverAndTheNextLeaderRemovesIt) {
  World world(33);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  {
    auto port = Caller::Port(cluster, leader);
    const ClientReply reply =
        port->Await(port->Change(MemberAction::kRemove, cluster.name(leader)), absl::Seconds(10));
    EXPECT_EQ(reply.refusal, Refusal::kUncertain);  // the client must ask the next leader
  }
  ASSERT_TRUE(cluster.AwaitConverged());
  const int next = cluster.Leader();
  ASSERT_NE(next, leader);
  auto port = Caller::Port(cluster, next);
  port->AwaitReply(port->Change(MemberAction::kRemove, cluster.name(leader)), absl::Seconds(10));
  ASSERT_TRUE(world.RunUntil([&] { return !cluster.stopped(leader).ok(); }, absl::Seconds(10)));
  EXPECT_EQ(VotersOf(cluster, next).size(), 2u);
  // The last voter is not removed.
  port->AwaitReply(port->Change(MemberAction::kRemove, cluster.name(3 - next - leader)),
                   absl::Seconds(10));
  EXPECT_EQ(port->AwaitReply(port->Change(MemberAction::kRemove, cluster.name(next))).code,
            ReplyCode::kInvalid);
}

// The added member is only in the configuration. The other members' static lists lack it.

TEST(Node, C27_AddedMemberIsAlsoNotifiedOfItsRemoval) {
  World world(39);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  auto port = Caller::Port(cluster, leader);
  const int fourth = cluster.AddMachine();
  cluster.Start(fourth);
  port->AwaitReply(port->Change(MemberAction::kAdd, "n4", cluster.address(fourth)),
                   absl::Seconds(20));
  port->AwaitReply(port->Change(MemberAction::kRemove, "n4"), absl::Seconds(20));
  ASSERT_TRUE(world.RunUntil([&] { return !cluster.stopped(fourth).ok(); }, absl::Seconds(10)));
  EXPECT_EQ(cluster.Leader(), leader);
}

// The next leader keeps leadership until the removal is done, although the removed member has a
// greater priority.
TEST(Node, LeaderWithTheGreatestPriorityIsRemovedWithOneHandOver) {
  for (const int size : {2, 3, 5}) {
    SCOPED_TRACE(size);
    World world(1);
    Cluster cluster(world, {.size = size,
                            .durable = true,
                            .disk_latency_max = absl::Milliseconds(5),
                            .change = [](MemberOptions& member) {
                              member.priority = member.id == "n1" ? 2 : 0;
                            }});
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    ASSERT_TRUE(world.RunUntil([&] { return cluster.Leader() == 0; }, absl::Minutes(1)));
    const Term before = cluster.Status(0).term;
    // Retries at once at the current leader, as a client does.
    ASSERT_TRUE(world.RunUntil(
        [&] {
          const int leader = cluster.Leader();
          if (leader < 0) return false;
          auto port = Caller::Port(cluster, leader);
          const ClientReply reply =
              port->Await(port->Change(MemberAction::kRemove, "n1"), absl::Seconds(2));
          return leader != 0 && reply.id != 0 && reply.refusal == Refusal::kNone;
        },
        absl::Minutes(1)));
    const int leader = cluster.Leader();
    ASSERT_GT(leader, 0);
    EXPECT_EQ(cluster.Status(leader).term, before + 1);
    EXPECT_EQ(VotersOf(cluster, leader).size(), static_cast<std::size_t>(size) - 1);
  }
}

// Two of three members are healthy. A removal of one of them could never be committed while the
// third is down, and would block all later entries.
TEST(Node, RemovingAHealthyMemberWhileAnotherIsDeadDoesNotBlockTheCluster) {
  for (const bool durable : {false, true}) {
    SCOPED_TRACE(durable);
    World world(41);
    Cluster cluster(world, {.size = 3, .durable = durable});
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    const int leader = cluster.Leader();
    const int dead = Other(cluster, leader);
    cluster.Kill(dead);
    world.RunFor(absl::Seconds(1));
    {
      auto port = Caller::Port(cluster, leader);
      port->Await(port->Change(MemberAction::kRemove, cluster.name(3 - leader - dead)),
                  absl::Seconds(10));
    }
    world.RunFor(absl::Minutes(10));
    ASSERT_GE(cluster.Leader(), 0) << cluster.Status(leader).message;
    auto port = Caller::Port(cluster, cluster.Leader());
    OpenSessionOn(*port, absl::Seconds(30), 1);
  }
}

// An operator gives up on a learner and removes it.
class RemovedLearner : public ::testing::Test {
 protected:
  void AddAndGiveUp() {
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.AwaitConverged());
    const int leader = cluster_.Leader();
    learner_ = cluster_.AddMachine();
    {
      auto port = Caller::Port(cluster_, leader);
      for (std::uint64_t key = 1; key <= 80; ++key) OpenSessionOn(*port, absl::Seconds(10), key);
      port->Change(MemberAction::kAdd, cluster_.name(learner_), cluster_.address(learner_));
      // The learner has the log, but is cut off before it acknowledges. So it is not promoted.
      cluster_.machine(learner_).disk().SetLatency(absl::Milliseconds(20), absl::Milliseconds(20));
      cluster_.Start(learner_);
      ASSERT_TRUE(world_.RunUntil([&] { return cluster_.Status(learner_).log_bytes > 0; },
                                  absl::Seconds(20)));
      cluster_.Isolate(learner_, true);
    }
    world_.RunFor(absl::Seconds(2));
    ASSERT_EQ(cluster_.Status(leader).members.back().role, "learner");
  }
  void Remove() {
    auto port = Caller::Port(cluster_, cluster_.Leader());
    EXPECT_EQ(port->AwaitReply(port->Change(MemberAction::kRemove, cluster_.name(learner_))).code,
              ReplyCode::kOk);
  }
  bool AwaitStop(absl::Duration limit = absl::Minutes(1)) {
    return world_.RunUntil([&] { return !cluster_.stopped(learner_).ok(); }, limit);
  }

  World world_{5};
  Cluster cluster_{world_, {.size = 3, .durable = true, .change = [](MemberOptions& member) {
                              member.snapshot_log_bytes = 20'000;
                            }}};
  int learner_ = -1;
};

TEST_F(RemovedLearner, C27_StopsAlthoughTheFirstNoticeWasLost) {
  ASSERT_NO_FATAL_FAILURE(AddAndGiveUp());
  Remove();
  world_.RunFor(absl::Seconds(1));
  cluster_.Isolate(learner_, false);
  EXPECT_TRUE(AwaitStop());
  cluster_.Restart(learner_);
  EXPECT_TRUE(AwaitStop());
}

// The leader has restarted from a snapshot, so it knows the learner only from the snapshot's
// configuration.
TEST_F(RemovedLearner, C27_IsNotifiedByALeaderThatStartedFromASnapshot) {
  ASSERT_NO_FATAL_FAILURE(AddAndGiveUp());
  {
    auto port = Caller::Port(cluster_, cluster_.Leader());
    for (std::uint64_t key = 1; key <= 1500; ++key) OpenSessionOn(*port, absl::Seconds(10), key);
  }
  for (int i = 0; i < 3; ++i) cluster_.Kill(i);
  for (int i = 0; i < 3; ++i) cluster_.Start(i);
  ASSERT_TRUE(cluster_.AwaitLeader());
  world_.RunFor(absl::Seconds(2));
  cluster_.Isolate(learner_, false);
  Remove();
  EXPECT_TRUE(AwaitStop(absl::Milliseconds(200)))
      << "the leader did not notify the learner unasked";
}

}  // namespace
}  // namespace tenure::member
