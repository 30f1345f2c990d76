// A leader sends new entries to a majority first. These tests check the effect on callers and on
// the remaining voters.
#include <gtest/gtest.h>

#include <cstdint>

#include "tests/member/cluster.h"

namespace tenure::member {
namespace {

class SpareVoters : public ::testing::TestWithParam<bool> {  // parameter: members have disks
 protected:
  SpareVoters() {
    cluster_.StartAll();
    EXPECT_TRUE(cluster_.AwaitConverged());
    world_.RunFor(absl::Seconds(1));  // heartbeats show which voters are fast
  }

  // Sends one command to the leader, and returns how long its answer takes.
  absl::Duration TimeCommand() {
    auto port = Caller::Port(cluster_, cluster_.Leader());
    const absl::Duration asked = world_.now();
    OpenSessionOn(*port, absl::Seconds(30), ++last_key_);
    return world_.now() - asked;
  }

  testing::World world_{5};
  Cluster cluster_{world_, {.durable = GetParam()}};
  std::uint64_t last_key_ = 0;
};

TEST_P(SpareVoters, PausedFollowerDelaysACommandByLessThan8Ms) {
  const int leader = cluster_.Leader();
  for (int i = 0; i < cluster_.size(); ++i) {
    if (i == leader) continue;
    cluster_.machine(i).Pause();
    for (int times = 0; times < 3; ++times) EXPECT_LT(TimeCommand(), absl::Milliseconds(8));
    cluster_.machine(i).Resume();
    ASSERT_TRUE(cluster_.AwaitConverged());
    world_.RunFor(absl::Seconds(1));
  }
  EXPECT_EQ(cluster_.Leader(), leader);
}

TEST_P(SpareVoters, OneFollowerAppliesACommandLongBeforeTheNextHeartbeat) {
  TimeCommand();
  const Index applied = cluster_.Status(cluster_.Leader()).applied;
  world_.RunFor(absl::Milliseconds(8));  // long before the next heartbeat
  int have_it = 0;
  for (int i = 0; i < cluster_.size(); ++i) have_it += cluster_.Status(i).applied == applied;
  EXPECT_EQ(have_it, 2) << "the leader and one follower should have applied the command";
}

INSTANTIATE_TEST_SUITE_P(Member, SpareVoters, ::testing::Bool(),
                         [](const auto& which) { return which.param ? "OnDisk" : "InMemory"; });

}  // namespace
}  // namespace tenure::member
