// A change of members can take effect after its leader has stepped down. So its caller must not
// hear that nothing happened.
#include "gtest/gtest.h"
#include "tests/member/cluster.h"

namespace tenure::member {
namespace {

// The parameter says whether a follower forwards the request.
class InterruptedChange : public ::testing::TestWithParam<bool> {};

TEST_P(InterruptedChange, IsAnsweredAsUncertain) {
  testing::World world(7);
  Cluster cluster(world, {.durable = true});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  world.RunFor(absl::Seconds(1));
  const bool forwarded = GetParam();
  const int leader = cluster.Leader();
  const int down = Other(cluster, leader);
  const int removed = Other(cluster, down);
  {
    const auto caller = Caller::Port(cluster, forwarded ? removed : leader);
    cluster.Kill(down);
    const auto asked = caller->Change(MemberAction::kRemove, cluster.name(removed));
    world.RunFor(absl::Milliseconds(50));
    if (forwarded) cluster.Restart(leader);
    EXPECT_EQ(caller->Await(asked).refusal, Refusal::kUncertain);
  }
  cluster.Start(down);
  EXPECT_TRUE(world.RunUntil([&] { return !cluster.stopped(removed).ok(); }, absl::Seconds(20)));
}

INSTANTIATE_TEST_SUITE_P(Forwarded, InterruptedChange, ::testing::Bool());

}  // namespace
}  // namespace tenure::member
