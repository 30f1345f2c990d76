// MemberOptions::machine_version_hold.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>

#include "tests/member/cluster.h"

namespace tenure::member {
namespace {

class VersionHoldTest : public ::testing::Test {
 protected:
  ClusterStatus Settled() {
    world_.RunFor(absl::Seconds(10));
    EXPECT_TRUE(cluster_.AwaitConverged());
    return cluster_.Status(cluster_.Leader());
  }
  void RestartInTurn() {
    for (int i = 0; i < 3; ++i) {
      cluster_.Restart(i);
      Settled();
    }
  }

  std::map<std::string, std::uint32_t> holds_;  // from each member's next start on
  testing::World world_{1};
  Cluster cluster_{world_, {.durable = true, .change = [this](MemberOptions& options) {
                              options.machine_version_hold = holds_[options.id];
                              options.priority = options.id == "n1" ? 1 : 0;
                            }}};
};

TEST_F(VersionHoldTest, HoldOfOneFollowerCapsANewClusterUntilItIsLifted) {
  holds_ = {{"n3", 5}};
  cluster_.StartAll();
  const ClusterStatus held = Settled();
  EXPECT_EQ(held.leader.name, "n1");
  EXPECT_EQ(held.machine_version, 5);
  EXPECT_EQ(held.machine_version_hold, 5);
  EXPECT_EQ(held.message, "");
  holds_ = {};
  cluster_.Restart(2);
  EXPECT_EQ(Settled().machine_version, kNewestMachineVersion);
  EXPECT_EQ(Settled().machine_version_hold, 0);
}

TEST_F(VersionHoldTest, UpgradeStopsAtTheHoldAndTheProgramOfThatVersionCanReturn) {
  cluster_.options().machine_versions = {{0, 3}, {1, 3}, {2, 3}};
  cluster_.StartAll();
  EXPECT_EQ(Settled().machine_version, 3);
  holds_ = {{"n1", 5}, {"n2", 5}, {"n3", 5}};
  cluster_.options().machine_versions = {};
  RestartInTurn();
  EXPECT_EQ(Settled().machine_version, 5);
  holds_ = {};
  cluster_.options().machine_versions = {{0, 5}, {1, 5}, {2, 5}};
  RestartInTurn();
  EXPECT_TRUE(Settled().may_stop_one);
}

TEST_F(VersionHoldTest, DataBelowTheLowestHoldServesAtItsOwnVersionWhileAMemberIsDown) {
  cluster_.options().machine_versions = {{0, 3}, {1, 3}, {2, 3}};
  cluster_.StartAll();
  Settled();
  holds_ = {{"n1", 5}, {"n2", 5}};
  cluster_.options().machine_versions = {};
  cluster_.Kill(2);
  cluster_.Restart(0);
  cluster_.Restart(1);
  world_.RunFor(absl::Seconds(10));
  ASSERT_GE(cluster_.Leader(), 0);
  const auto port = Caller::Port(cluster_, cluster_.Leader());
  EXPECT_NE(OpenSessionOn(*port, absl::Seconds(10), 1).id, 0u);
  EXPECT_EQ(cluster_.Status(cluster_.Leader()).machine_version, 3);
}

TEST_F(VersionHoldTest, HoldBelowTheVersionInForceLowersNothingAndStopsNobody) {
  cluster_.options().in_memory = {2};
  cluster_.StartAll();
  Settled();
  holds_ = {{"n1", 5}, {"n2", 5}, {"n3", 5}};
  RestartInTurn();
  EXPECT_EQ(Settled().machine_version, kNewestMachineVersion);
  EXPECT_TRUE(IsHealthyVoter(cluster_, cluster_.Leader(), 2));
}

}  // namespace
}  // namespace tenure::member
