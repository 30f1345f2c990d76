// Members that form a cluster only on an operator's order.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <utility>
#include <vector>

#include "machine/codec.h"
#include "protocol/conditions/lists.h"
#include "tests/member/cluster.h"

namespace tenure::member {
namespace {

using ::testing::HasSubstr;

class FormOrderTest : public ::testing::Test {
 protected:
  void Pass() { world_.RunFor(absl::Seconds(15)); }
  std::vector<std::uint64_t> Running() const {
    return {cluster_.id(0).incarnation, cluster_.id(1).incarnation, cluster_.id(2).incarnation};
  }
  void Order(int at, std::vector<std::uint64_t> incarnations) {
    const ChangeMembers order = {.action = MemberAction::kForm,
                                 .incarnations = std::move(incarnations)};
    const auto port = Caller::Port(cluster_, at);
    port->AwaitReply(port->Send(
        {.kind = RequestKind::kMember, .command = machine::EncodeCommand({.operation = order})}));
  }
  int InClusters() const {
    int count = 0;
    for (int i = 0; i < 3; ++i) count += !cluster_.Status(i).cluster.empty();
    return count;
  }
  void StartAndWait() {
    cluster_.StartAll();
    Pass();
    ASSERT_EQ(InClusters(), 0);
  }

  testing::World world_{1};
  Cluster cluster_{world_,
                   {.change = [](MemberOptions& options) { options.form_on_order = true; }}};
};

TEST_F(FormOrderTest, MembersPassTheProbeOnlyUntilAllRunAndNewDoesNotLiftTheSetting) {
  ASSERT_TRUE(cluster_.options().assert_new);
  for (int started = 0; started < 3; ++started) {
    cluster_.Start(started);
    Pass();
    for (int i = 0; i <= started; ++i) {
      const ClusterStatus status = cluster_.Status(i);
      EXPECT_EQ(status.waits_for_start, started < 2);
      EXPECT_EQ(conditions::Has(status.conditions, ConditionKind::kAwaitsOrder), started == 2);
    }
  }
  EXPECT_TRUE(cluster_.Logged(1, "At a first start, run `tenure init`"));
}

TEST_F(FormOrderTest, T10_OrderAtAnyMemberFormsAClusterThatWaitsForEarlierHolders) {
  cluster_.options().assert_new = false;
  StartAndWait();
  Order(2, Running());
  ASSERT_TRUE(cluster_.AwaitConverged());
  EXPECT_GT(cluster_.Status(cluster_.Leader()).held_back_ns, 0);
}

TEST_F(FormOrderTest, JoiningNeedsNoOrderAndAnotherOrderChangesNothing) {
  StartAndWait();
  Order(0, Running());
  Pass();
  const ClusterId first = cluster_.Status(0).cluster;
  cluster_.Restart(1);
  Pass();
  EXPECT_TRUE(IsHealthyVoter(cluster_, cluster_.Leader(), 1));
  Order(1, Running());
  Pass();
  for (int i = 0; i < 3; ++i) EXPECT_EQ(cluster_.Status(i).cluster, first);
}

TEST_F(FormOrderTest, T17_RestartOfAnotherMemberVoidsTheOrderAndItsLateCopies) {
  StartAndWait();
  const std::vector<std::uint64_t> earlier = Running();
  cluster_.Kill(2);
  Order(0, earlier);
  cluster_.Start(2);
  Pass();
  Order(1, earlier);
  Pass();
  EXPECT_EQ(InClusters(), 0);
  Order(0, Running());
  EXPECT_TRUE(cluster_.AwaitConverged());
}

TEST_F(FormOrderTest, OneMemberWithTheSettingHoldsAllBack) {
  cluster_.options().change = [](MemberOptions& options) {
    options.form_on_order = options.id == "n3";
  };
  StartAndWait();
  EXPECT_THAT(cluster_.Status(0).message, HasSubstr("tenure init --form"));
  Order(1, Running());
  EXPECT_TRUE(cluster_.AwaitConverged());
}

TEST_F(FormOrderTest, NoOrderLiftsExistingCluster) {
  cluster_.options().change = [](MemberOptions& options) {
    options.form_on_order = true;
    options.existing_cluster = options.id == "n2";
  };
  StartAndWait();
  for (int i = 0; i < 3; ++i) Order(i, Running());
  Pass();
  EXPECT_EQ(InClusters(), 0);
}

}  // namespace
}  // namespace tenure::member
