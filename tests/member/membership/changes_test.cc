// Operators' membership changes other than a plain addition or removal.
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "gtest/gtest.h"
#include "machine/codec.h"
#include "tests/member/cluster.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using testing::World;

std::uint64_t Replace(Caller& caller, const Cluster& cluster, int replaced, int by) {
  ChangeMembers change;
  change.name = cluster.name(by);
  change.address = cluster.address(by);
  change.replaced = cluster.name(replaced);
  return caller.Read(std::move(change));
}

// The replacement is one change, so the cluster never has two or four voters.
TEST(Changes, ReplacingAMemberKeepsThreeVotersThroughout) {
  for (const bool lives : {true, false}) {
    SCOPED_TRACE(lives);
    World world(51);
    Cluster cluster(world);
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    const int leader = cluster.Leader();
    const int replaced = Other(cluster, leader);
    const int added = cluster.AddMachine();
    if (!lives) cluster.Kill(replaced);
    cluster.Start(added);
    auto port = Caller::Port(cluster, leader);
    const std::uint64_t asked = Replace(*port, cluster, replaced, added);
    std::set<std::size_t> sizes;
    ASSERT_TRUE(world.RunUntil(
        [&] {
          sizes.insert(VotersOf(cluster, leader).size());
          return port->Has(asked);
        },
        absl::Seconds(20)))
        << cluster.Status(leader).message;
    EXPECT_EQ(port->AwaitReply(asked).code, ReplyCode::kOk);
    EXPECT_EQ(sizes, std::set<std::size_t>{3});
    const std::vector<std::string> voters = VotersOf(cluster, leader);
    EXPECT_EQ(std::set<std::string>(voters.begin(), voters.end()).count(cluster.name(added)), 1u);
    EXPECT_EQ(std::set<std::string>(voters.begin(), voters.end()).count(cluster.name(replaced)),
              0u);
    if (lives) {
      EXPECT_TRUE(world.RunUntil([&] { return !cluster.stopped(replaced).ok(); }, absl::Seconds(5)))
          << "the replaced member was not told to stop";
    }
    // A repeated request succeeds, because the change is done.
    EXPECT_EQ(port->AwaitReply(Replace(*port, cluster, replaced, added)).code, ReplyCode::kOk);
  }
}

// The number of voters stays the same throughout, unless the leader is the only voter.
TEST(Changes, ReplacingTheLeaderSucceedsOnRetryAtTheNextLeader) {
  for (const int size : {1, 3}) {
    SCOPED_TRACE(size);
    World world(52);
    Cluster cluster(world, {.size = size});
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    const int replaced = cluster.Leader();
    const int added = cluster.AddMachine();
    cluster.Start(added);
    std::set<std::size_t> sizes;
    const auto look = [&] {
      if (cluster.Leader() >= 0) sizes.insert(VotersOf(cluster, cluster.Leader()).size());
      return false;
    };
    // The operator retries at the current leader after a short pause.
    ASSERT_TRUE(world.RunUntil(
        [&] {
          const int leader = cluster.Leader();
          if (leader < 0) return false;
          auto port = Caller::Port(cluster, leader);
          const std::uint64_t asked = Replace(*port, cluster, replaced, added);
          world.RunUntil([&] { return look() || port->Has(asked); }, absl::Seconds(5));
          if (port->Has(asked) && port->replies[asked].refusal == Refusal::kNone) {
            return port->AwaitReply(asked).code == ReplyCode::kOk;
          }
          world.RunUntil(look, absl::Milliseconds(500));
          return false;
        },
        absl::Seconds(30)));
    EXPECT_NE(cluster.Leader(), replaced);
    EXPECT_EQ(VotersOf(cluster, cluster.Leader()).size(), static_cast<std::size_t>(size));
    EXPECT_TRUE(size == 1 || sizes == std::set<std::size_t>{3})
        << "the cluster had " << *sizes.rbegin() << " voters for a moment";
  }
}

// An operator may ask to replace a member by itself after it has lost its disk. That must not
// remove the member.
TEST(Changes, RequestToReplaceAMemberByItselfLeavesItAVoter) {
  World world(54);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  const int other = Other(cluster, leader);
  auto port = Caller::Port(cluster, leader);
  const std::uint64_t asked = Replace(*port, cluster, other, other);
  EXPECT_EQ(port->Await(asked).id, asked) << "not answered";
  EXPECT_EQ(VotersOf(cluster, leader).size(), 3u);
  EXPECT_OK(cluster.stopped(other));
}

TEST(Changes, LearnerIsPromotedAfterTheRequesterIsGone) {
  World world(53);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  const int added = cluster.AddMachine();
  cluster.Start(added);
  {
    auto port = Caller::Port(cluster, leader);
    port->Change(MemberAction::kAdd, cluster.name(added), cluster.address(added));
    ASSERT_TRUE(world.RunUntil([&] { return cluster.Logged(leader, "joins as a learner"); },
                               absl::Seconds(20)));
  }
  EXPECT_TRUE(
      world.RunUntil([&] { return VotersOf(cluster, leader).size() == 4; }, absl::Seconds(5)));
}

}  // namespace
}  // namespace tenure::member
