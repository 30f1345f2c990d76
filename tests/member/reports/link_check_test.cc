// A restarted member and a running voter that do not reach each other yet.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <tuple>
#include <utility>

#include "protocol/conditions/readiness.h"
#include "tests/member/cluster.h"

namespace tenure::member {
namespace {

using ::testing::HasSubstr;

// The parameters: the number of members, and whether they have disks.
class LinkCheckTest : public ::testing::TestWithParam<std::tuple<int, bool>> {
 protected:
  void SetUp() override {
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.AwaitConverged());
    leader_ = cluster_.Leader();
    restarted_ = Other(cluster_, leader_);
    third_ = Other(cluster_, restarted_);
    world_.RunFor(absl::Seconds(1));
  }
  void SetLink(int from, int to, bool up) {
    world_.network().SetLink(cluster_.address(from), cluster_.address(to), up);
  }
  ClusterStatus Ask(int i) {
    std::optional<ClusterStatus> answer;
    cluster_.node(i).AskStatus([&answer](ClusterStatus status) { answer = std::move(status); });
    while (!answer.has_value()) world_.RunFor(absl::Milliseconds(10));
    return *answer;
  }
  void Restart() {
    cluster_.Restart(restarted_);
    world_.RunFor(absl::Seconds(5));
  }
  void ExpectAllReady() {
    EXPECT_TRUE(Ask(leader_).may_stop_one);
    EXPECT_EQ(ReadinessOf(Ask(restarted_)), MemberReadiness::kGrants);
  }

  testing::World world_{1};
  Cluster cluster_{world_, {.size = std::get<0>(GetParam()), .durable = std::get<1>(GetParam())}};
  int leader_ = 0, restarted_ = 0, third_ = 0;
};
INSTANTIATE_TEST_SUITE_P(, LinkCheckTest,
                         ::testing::Combine(::testing::Values(3, 5), ::testing::Bool()));

TEST_P(LinkCheckTest, RestartedMemberFailsItsProbeUntilBothLinksWork) {
  for (const auto& [from, to] : {std::pair(third_, restarted_), std::pair(restarted_, third_)}) {
    SetLink(from, to, false);
    Restart();
    EXPECT_EQ(ReadinessOf(Ask(restarted_)), MemberReadiness::kLacksLink);
    const ClusterStatus of_leader = Ask(leader_);
    EXPECT_FALSE(of_leader.may_stop_one);
    EXPECT_THAT(of_leader.message, HasSubstr("its link with " + cluster_.name(third_)));
    EXPECT_EQ(ReadinessOf(of_leader), MemberReadiness::kGrants);
    EXPECT_EQ(ReadinessOf(Ask(third_)), MemberReadiness::kGrants);
    SetLink(from, to, true);
    world_.RunFor(absl::Seconds(1));
    ExpectAllReady();
  }
}

TEST_P(LinkCheckTest, LinkThatStaysBrokenCostsAMinute) {
  SetLink(third_, restarted_, false);
  Restart();
  world_.RunFor(absl::Seconds(50));
  EXPECT_FALSE(Ask(leader_).may_stop_one);
  world_.RunFor(absl::Seconds(6));
  ExpectAllReady();
}

TEST_P(LinkCheckTest, MemberThatHangsDelaysNoProbeNorFailsOneLater) {
  if (cluster_.size() == 3 && !cluster_.options().durable) return;  // no majority would be left
  cluster_.machine(third_).Pause();
  Restart();
  EXPECT_EQ(ReadinessOf(Ask(restarted_)), MemberReadiness::kGrants);
  SetLink(third_, restarted_, false);
  cluster_.machine(third_).Resume();
  world_.RunFor(absl::Seconds(2));
  EXPECT_EQ(ReadinessOf(Ask(restarted_)), MemberReadiness::kGrants);
  EXPECT_FALSE(Ask(third_).may_stop_one);
  EXPECT_THAT(Ask(third_).message, HasSubstr("its link with"));
}

}  // namespace
}  // namespace tenure::member
