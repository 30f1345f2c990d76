// Whether a member leads, as its own process sees it through the LeadBoard.
#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <variant>
#include <vector>

#include "member/lead_board.h"
#include "tests/member/cluster.h"
#include "tests/member/solo.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using testing::Clock;
using testing::World;

class LeadTest : public ::testing::Test {
 protected:
  LeadTest() {
    cluster_.StartAll();
    EXPECT_TRUE(cluster_.AwaitConverged());
    for (int i = 0; i < cluster_.size(); ++i) Watch(i);
  }

  void Watch(int i) {
    cluster_.node(i).WatchLead();
    boards_.resize(static_cast<std::size_t>(cluster_.size()));
    boards_[static_cast<std::size_t>(i)] = cluster_.node(i).lead();
  }
  Term Leads(int i) const { return boards_[static_cast<std::size_t>(i)]->Leads(); }
  // The member whose board says that it leads; -1: none. Two leaders at once fail the test.
  int WhoLeads() const {
    int who = -1;
    for (int i = 0; i < cluster_.size(); ++i) {
      if (Leads(i) == 0) continue;
      EXPECT_EQ(who, -1) << "members " << who << " and " << i << " lead at once, in terms "
                         << Leads(who) << " and " << Leads(i);
      who = i;
    }
    return who;
  }
  // Runs until `condition` holds, and checks for two leaders every millisecond.
  bool Await(const std::function<bool()>& condition, absl::Duration limit = absl::Seconds(10)) {
    for (absl::Duration over; over < limit; over += absl::Milliseconds(1)) {
      WhoLeads();
      if (condition()) return true;
      world_.RunFor(absl::Milliseconds(1));
    }
    return false;
  }
  bool AwaitOther(int than) {
    return Await([&] { return WhoLeads() != -1 && WhoLeads() != than; });
  }

  World world_{7};
  Cluster cluster_{world_};
  std::vector<std::shared_ptr<LeadBoard>> boards_;
};

TEST_F(LeadTest, OnlyTheRaftLeaderReportsLeadershipToItsOwnProcess) {
  ASSERT_TRUE(Await([&] { return WhoLeads() != -1; }));
  const int leader = WhoLeads();
  EXPECT_EQ(leader, cluster_.Leader());
  EXPECT_EQ(Leads(leader), cluster_.Status(leader).term);
  EXPECT_FALSE(boards_[static_cast<std::size_t>(leader)]->lost().stop_requested());
  const int other = (leader + 1) % 3;
  EXPECT_TRUE(boards_[static_cast<std::size_t>(other)]->lost().stop_requested());
  // The leader stays the same while the cluster is idle.
  EXPECT_FALSE(AwaitOther(leader));
  EXPECT_EQ(WhoLeads(), leader);
}

// E1: the reader's clock ends the leadership, although the paused actor cannot publish anything.
TEST_F(LeadTest, E1_PausedLeaderLeadsNoLongerThanItsLease) {
  ASSERT_TRUE(Await([&] { return WhoLeads() != -1; }));
  const int paused = WhoLeads();
  const Term term = Leads(paused);
  const std::stop_token lost = boards_[static_cast<std::size_t>(paused)]->lost();
  cluster_.machine(paused).Pause();
  ASSERT_TRUE(AwaitOther(paused));
  EXPECT_EQ(Leads(paused), 0u);
  EXPECT_GT(Leads(WhoLeads()), term);
  EXPECT_FALSE(lost.stop_requested()) << "the paused member's thread fired lost()";
  cluster_.machine(paused).Resume();
  ASSERT_TRUE(Await([&] { return lost.stop_requested(); }));
  EXPECT_EQ(Leads(paused), 0u);
}

// E3: heartbeats that the followers do not answer must not extend the lease.
TEST_F(LeadTest, E3_IsolatedLeaderLeadsNoLongerThanItsLease) {
  for (int round = 0; round < 5; ++round) {
    ASSERT_TRUE(Await([&] { return WhoLeads() != -1; }));
    const int cut = WhoLeads();
    const std::stop_token lost = boards_[static_cast<std::size_t>(cut)]->lost();
    cluster_.Isolate(cut, true);
    ASSERT_TRUE(AwaitOther(cut));
    cluster_.Isolate(cut, false);
    ASSERT_TRUE(Await([&] { return lost.stop_requested(); }));
  }
}

// The members' clocks drift by nearly the allowed maximum, and the leader's clock is the slowest.
TEST_F(LeadTest, ClockDriftWithinTheBoundNeverGivesTwoLeaders) {
  for (int round = 0; round < 6; ++round) {
    ASSERT_TRUE(Await([&] { return WhoLeads() != -1; }));
    const int cut = WhoLeads();
    for (int i = 0; i < 3; ++i) {
      const double drift = i == cut ? -0.0099 : 0.0099;
      cluster_.machine(i).SetClockDrift(Clock::kBoottime, drift);
      cluster_.machine(i).SetClockDrift(Clock::kMonotonicRaw, drift);
    }
    world_.RunFor(absl::Milliseconds(700));
    cluster_.Isolate(cut, true);
    ASSERT_TRUE(AwaitOther(cut));
    cluster_.Isolate(cut, false);
    ASSERT_TRUE(cluster_.AwaitConverged());
  }
}

// T13, C4: a leader that hands over gives up leadership, and fires lost(), before it tells the
// target to campaign.
TEST_F(LeadTest, T13_HandOverEndsLeadershipBeforeTheSuccessorLeads) {
  for (int round = 0; round < 5; ++round) {
    ASSERT_TRUE(Await([&] { return WhoLeads() != -1; }));
    const int leader = WhoLeads();
    bool notified = false;
    const std::stop_callback on_lost(boards_[static_cast<std::size_t>(leader)]->lost(), [&] {
      notified = true;
      EXPECT_EQ(Leads(leader), 0u);
      EXPECT_EQ(WhoLeads(), -1) << "the successor leads before lost() has fired";
    });
    cluster_.node(leader).HandOver([](const absl::Status& status) { EXPECT_OK(status); });
    ASSERT_TRUE(AwaitOther(leader));
    EXPECT_TRUE(notified);
  }
}

TEST_F(LeadTest, StoppedMemberLosesLeadership) {
  ASSERT_TRUE(Await([&] { return WhoLeads() != -1; }));
  const int leader = WhoLeads();
  const std::stop_token lost = boards_[static_cast<std::size_t>(leader)]->lost();
  cluster_.Kill(leader);
  EXPECT_TRUE(lost.stop_requested());
  EXPECT_EQ(Leads(leader), 0u);
  ASSERT_TRUE(AwaitOther(leader));
}

// The target dies before it can obey TimeoutNow, and a new incarnation replaces it. So no process
// can obey that message any more. The leader must publish its leadership again in the same term,
// because a next term may never come.
TEST(Lead, T13_LeaderPublishesLeadershipAgainAfterHandOverTargetDies) {
  World world(8);
  bool asked = false;
  Cluster cluster(world, {.on_send = [&](int, const Envelope& envelope) {
                    const auto* message = std::get_if<raft::Message>(&envelope.body);
                    asked |=
                        message != nullptr && std::holds_alternative<raft::TimeoutNow>(*message);
                  }});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  const int target = Other(cluster, leader);
  cluster.node(leader).WatchLead();
  const std::shared_ptr<LeadBoard> lead = cluster.node(leader).lead();
  ASSERT_TRUE(world.RunUntil([&] { return lead->Leads() != 0; }, absl::Seconds(2)));
  auto port = Caller::Port(cluster, leader);
  port->Change(MemberAction::kTransfer, cluster.name(target));
  ASSERT_TRUE(world.RunUntil([&] { return asked; }, absl::Seconds(1)));
  cluster.Restart(target);
  world.RunFor(absl::Minutes(10));
  ASSERT_EQ(cluster.Leader(), leader);
  ASSERT_TRUE(cluster.Status(leader).may_stop_one) << cluster.Status(leader).message;
  EXPECT_NE(lead->Leads(), 0u) << "the healthy leader has not published its leadership again";
}

// A member that has just started ignores TimeoutNow. So the leader withdraws the hand-over, and the
// target acknowledges that. Then the target restarts again, and gets only late duplicates of the
// leader's old messages.
TEST(Lead, T13_WithdrawnHandOverGivesNoSecondLeaderDespiteTargetRestartAndDuplicates) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(seed);
    World world(seed);
    Cluster cluster(world, {.size = 3, .durable = true});
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    const int leader = cluster.Leader();
    const int target = Other(cluster, leader);
    for (int i = 0; i < 3; ++i) cluster.node(i).WatchLead();
    cluster.Restart(target);
    ASSERT_TRUE(cluster.AwaitConverged());
    testing::LinkOptions replayed;
    replayed.duplication = 1;
    replayed.duplicate_delay = absl::Seconds(3);
    const std::string from = cluster.address(leader);
    const std::string to = cluster.address(target);
    world.network().SetLinkOptions(from, to, replayed);
    auto port = Caller::Port(cluster, leader);
    const std::uint64_t transfer = port->Change(MemberAction::kTransfer, cluster.name(target));
    while (!port->Has(transfer)) {  // each read causes a heartbeat round
      port->Read(GetLock{"x"});
      world.RunFor(absl::Milliseconds(5));
    }
    world.network().SetLinkOptions(from, to, {});
    world.RunFor(absl::Milliseconds(250));
    if (cluster.Leader() != leader || cluster.node(leader).lead()->Leads() == 0) continue;
    cluster.Restart(target);
    cluster.node(target).WatchLead();
    testing::LinkOptions broken;
    broken.loss = 1;
    world.network().SetLinkOptions(from, to, broken);
    world.network().SetLinkOptions(to, from, broken);
    for (int ms = 0; ms < 4000; ++ms) {
      world.RunFor(absl::Milliseconds(1));
      int leaders = 0;
      for (int i = 0; i < 3; ++i) leaders += cluster.node(i).lead()->Leads() != 0 ? 1 : 0;
      ASSERT_LE(leaders, 1) << ms << " ms after the restart";
    }
  }
}

TEST(Node, LeaderAnswersStatusWithoutWaitingForAHeartbeat) {
  testing::World world(3);
  Cluster cluster(world, {.size = 1});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  int answers = 0;
  for (int asked = 1; asked <= 3; ++asked) {
    cluster.machine(0).loop().Post(
        [&] { cluster.node(0).AskStatus([&](const ClusterStatus&) { ++answers; }); });
    world.RunFor(absl::Milliseconds(1));
    EXPECT_EQ(answers, asked);
  }
}

TEST_F(LeadTest, SomebodyLeadsAgainAfterAHandOverToAMemberWithAHungDisk) {
  const int target = Other(cluster_, cluster_.Leader());
  world_.RunFor(absl::Seconds(1));
  cluster_.machine(target).disk().Stall();
  auto port = Caller::Port(cluster_, cluster_.Leader());
  port->Change(MemberAction::kTransfer, cluster_.name(target));
  ASSERT_TRUE(Await([&] { return WhoLeads() == -1; }));
  EXPECT_TRUE(AwaitOther(target));
}

using PublishedLeaseTest = SoloTest;

// n3 answers, but promises nearly nothing. So the lease rests on n2, which is then removed.
TEST_F(PublishedLeaseTest, LeaseThatAChangeOfVotersEndsLapsesWithoutFiringLost) {
  silent_ = {"n3"};
  LeadWithLease();
  const std::stop_token lost = node_->lead()->lost();
  const auto n3_promises = [this](std::int64_t ns) {
    Pass(100);
    Hear(Id(3), raft::AppendResponse{.term = 2,
                                     .accepted = true,
                                     .round = LastTo<raft::AppendRequest>(2).round,
                                     .promise_ns = ns});
  };
  n3_promises(1);
  ASSERT_EQ(node_->lead()->Leads(), 2u);
  Ask({.operation = ChangeMembers{MemberAction::kRemove, "n2"}});
  ASSERT_TRUE(core_->configuration().joint());
  EXPECT_EQ(node_->lead()->Leads(), 0u);
  n3_promises(300'000'000);
  EXPECT_EQ(node_->lead()->Leads(), 2u);
  EXPECT_FALSE(lost.stop_requested());
}

}  // namespace
}  // namespace tenure::member
