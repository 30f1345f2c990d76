// After a disaster, old volumes return on other machines. Their members must hear of a recovery
// there too, or they would serve beside the recovered cluster.
#include <initializer_list>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "member/majority.h"
#include "tenure/coordinator.h"
#include "tests/member/cluster.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using ::testing::HasSubstr;

// n2 is the survivor. The parameter is the seed.
class RecoveryWithMoves : public ::testing::TestWithParam<int> {
 protected:
  void SetUp() override {
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.AwaitConverged());
    world_.RunFor(absl::Seconds(1));
  }
  ~RecoveryWithMoves() override { user_.Kill(); }

  void RecoverSurvivor() {
    cluster_.Kill(0);
    cluster_.Kill(2);
    cluster_.Restart(1);
    world_.RunFor(absl::Seconds(2));  // it gives the dead leader up
    Coordinator survivor = *user_.Open("tenure://" + cluster_.address(1));
    const auto status = survivor.RecoverMember("n2", {.lost = {"n1", "n3"}});
    ASSERT_OK(status);
    recovered_ = status->cluster;
    world_.RunFor(absl::Milliseconds(1250));  // no probe is in transit then
  }
  void StartMoved(std::initializer_list<int> members) {
    for (const int i : members) cluster_.Move(i);
    for (const int i : members) cluster_.Start(i);
  }
  bool Joins(int i) {
    const auto votes = [&] {
      return cluster_.Status(i).cluster == recovered_ &&
             IsVoter(cluster_.Status(1), cluster_.id(i));
    };
    return world_.RunUntil(votes, absl::Seconds(20));
  }
  bool OldClusterElects() {
    const auto elected = [this] {
      const ClusterStatus status = cluster_.Status(0);
      return status.cluster != recovered_ && !status.leader.empty();
    };
    return world_.RunUntil(elected, absl::Seconds(20));
  }

  testing::World world_{static_cast<unsigned>(GetParam())};
  Cluster cluster_{world_, {.durable = true}};
  testing::VirtualNode& user_ = world_.AddNode("user");
  ClusterId recovered_;
};

TEST_P(RecoveryWithMoves, MovedMemberJoinsAndItsAddressIsRecorded) {
  ASSERT_NO_FATAL_FAILURE(RecoverSurvivor());
  StartMoved({2});
  ASSERT_TRUE(Joins(2)) << cluster_.Status(2).message;
  EXPECT_TRUE(
      world_.RunUntil([&] { return cluster_.Logged(1, "n3 is at n3:2"); }, absl::Seconds(20)));
}

TEST_P(RecoveryWithMoves, MovedMajorityJoinsInsteadOfElecting) {
  ASSERT_NO_FATAL_FAILURE(RecoverSurvivor());
  StartMoved({0, 2});
  EXPECT_FALSE(OldClusterElects());
  EXPECT_TRUE(Joins(0));
  EXPECT_TRUE(Joins(2));
}

TEST_P(RecoveryWithMoves, MajorityThatTheSurvivorCannotDialYetElectsNobody) {
  cluster_.options().stale_caches = {1};
  ASSERT_NO_FATAL_FAILURE(RecoverSurvivor());
  cluster_.Start(0);
  cluster_.Start(2);
  EXPECT_FALSE(OldClusterElects());
  EXPECT_FALSE(IsVoter(cluster_.Status(1), cluster_.id(0)));
  cluster_.options().stale_caches.clear();
  EXPECT_TRUE(Joins(0));
  EXPECT_TRUE(Joins(2));
}

TEST_P(RecoveryWithMoves, MovedMajorityWithNewerDataAbstains) {
  cluster_.Kill(1);
  ASSERT_TRUE(cluster_.AwaitLeader());
  OpenSessionOn(*Caller::Port(cluster_, cluster_.Leader()), absl::Seconds(30), 1);
  ASSERT_NO_FATAL_FAILURE(RecoverSurvivor());
  StartMoved({0, 2});
  EXPECT_FALSE(OldClusterElects());
  EXPECT_NE(cluster_.Status(0).cluster, recovered_);
  EXPECT_THAT(cluster_.Status(1).message, HasSubstr("--endpoints=n1:2"));
}

TEST_P(RecoveryWithMoves, MemberWithItsOldListJoinsAMovedSurvivor) {
  const auto old_list = cluster_.list();
  cluster_.Move(1);
  ASSERT_NO_FATAL_FAILURE(RecoverSurvivor());
  cluster_.options().change = [old_list](MemberOptions& options) { options.cluster = old_list; };
  cluster_.Start(2);
  EXPECT_TRUE(Joins(2)) << cluster_.Status(2).message;
}

TEST_P(RecoveryWithMoves, SurvivorReportsAMovedMajorityThatElectedWhileItWasCutOff) {
  ASSERT_NO_FATAL_FAILURE(RecoverSurvivor());
  for (const int i : {0, 2}) cluster_.Move(i);
  cluster_.Isolate(1, true);
  for (const int i : {0, 2}) cluster_.Start(i);
  ASSERT_TRUE(OldClusterElects());
  world_.RunFor(absl::Seconds(5));
  cluster_.Isolate(1, false);
  world_.RunFor(absl::Seconds(20));
  EXPECT_THAT(cluster_.Status(1).message, HasSubstr("runs at the same time"));
}

INSTANTIATE_TEST_SUITE_P(Seeds, RecoveryWithMoves, ::testing::Range(1, 4));

}  // namespace
}  // namespace tenure::member
