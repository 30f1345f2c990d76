// Readiness and `may_stop_one` while one follower is slow, hung, or cut off in one direction.
#include <optional>
#include <utility>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tenure/coordinator.h"
#include "tests/member/cluster.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using ::testing::HasSubstr;

// The parameter is the election timeout in milliseconds. With the longer one, reads use the lease.
class SickFollower : public ::testing::TestWithParam<int> {
 protected:
  static constexpr absl::Duration kAtOnce = absl::Milliseconds(20);
  static constexpr absl::Duration kAfterGrace = absl::Milliseconds(420);

  ~SickFollower() override { user_.Kill(); }

  void SetUp() override {
    cluster_.options().change = [](MemberOptions& options) {
      options.election_timeout_min = absl::Milliseconds(GetParam());
      options.election_timeout_max = 2 * options.election_timeout_min;
      options.lease_reads = GetParam() > 1000;
    };
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.AwaitConverged());
    world_.RunFor(absl::Seconds(5));
    leader_ = cluster_.Leader();
    healthy_ = Other(cluster_, leader_);
    sick_ = Other(cluster_, healthy_);
  }
  void DelayAnswers(int follower, int milliseconds) {
    const absl::Duration delay = absl::Milliseconds(milliseconds);
    world_.network().SetLinkOptions(cluster_.address(follower), cluster_.address(leader_),
                                    {.latency_min = delay, .latency_max = delay});
  }
  // Asks as the HTTP probes and gRPC's health service do.
  ClusterStatus StatusWithin(absl::Duration limit, int member) {
    answer_.reset();
    cluster_.node(member).AskStatus([this](ClusterStatus status) { answer_ = std::move(status); });
    EXPECT_TRUE(world_.RunUntil([this] { return answer_.has_value(); }, limit));
    return answer_.value_or(ClusterStatus());
  }
  void ExpectReadyWithin(absl::Duration limit, bool may_stop_one) {
    for (const int member : {leader_, healthy_}) {
      SCOPED_TRACE(member == leader_ ? "leader" : "follower");
      const ClusterStatus status = StatusWithin(limit, member);
      EXPECT_EQ(WhyNotReady(status), "");
      EXPECT_EQ(status.may_stop_one, may_stop_one);
      // Replica::readiness() makes both calls, and `tenure status` the first.
      Coordinator client = *user_.Open("tenure://" + cluster_.address(member));
      EXPECT_OK(client.Status(limit));
      EXPECT_OK(client.CheckReady(limit));
    }
  }

  std::optional<ClusterStatus> answer_;
  testing::World world_{7};
  Cluster cluster_{world_};
  testing::VirtualNode& user_ = world_.AddNode("user");
  int leader_ = 0;
  int healthy_ = 0;
  int sick_ = 0;
};
INSTANTIATE_TEST_SUITE_P(Timeouts, SickFollower, ::testing::Values(300, 2000));

TEST_P(SickFollower, SlowOneDelaysNoProbeAndDoesNotCountForAStop) {
  for (const int delay : {600, 1300, 2500}) {
    SCOPED_TRACE(delay);
    DelayAnswers(sick_, delay);
    ExpectReadyWithin(kAfterGrace, /*may_stop_one=*/false);
    world_.RunFor(absl::Seconds(5));
    ExpectReadyWithin(kAtOnce, /*may_stop_one=*/false);
    EXPECT_THAT(StatusWithin(kAtOnce, leader_).message,
                HasSubstr(cluster_.name(sick_) + " answers late"));
  }
}

TEST_P(SickFollower, HungOneDelaysOnlyTheFirstProbeUntilItResumes) {
  cluster_.machine(sick_).Pause();
  EXPECT_FALSE(StatusWithin(kAfterGrace, leader_).may_stop_one);
  world_.RunFor(absl::Milliseconds(100));  // the grace counts from its first missed heartbeat
  ExpectReadyWithin(kAtOnce, /*may_stop_one=*/false);
  cluster_.machine(sick_).Resume();
  world_.RunFor(absl::Seconds(1));
  ExpectReadyWithin(kAtOnce, /*may_stop_one=*/true);
}

TEST_P(SickFollower, OneWayLinkLeavesTheOthersReady) {
  for (const auto& [from, to] : {std::pair(leader_, sick_), std::pair(sick_, leader_)}) {
    world_.network().SetLink(cluster_.address(from), cluster_.address(to), false);
    ExpectReadyWithin(kAfterGrace, /*may_stop_one=*/false);
    world_.RunFor(absl::Seconds(5));
    ExpectReadyWithin(kAtOnce, /*may_stop_one=*/false);
    world_.network().SetLink(cluster_.address(from), cluster_.address(to), true);
    world_.RunFor(absl::Seconds(2));
  }
}

TEST_P(SickFollower, DistantOneCountsForAStop) {
  DelayAnswers(sick_, 350);
  world_.RunFor(absl::Seconds(5));
  ExpectReadyWithin(kAfterGrace, /*may_stop_one=*/true);
}

TEST_P(SickFollower, OneThatIsLittleSlowerThanASlowQuorumCountsForAStop) {
  DelayAnswers(sick_, 700);
  world_.RunFor(absl::Seconds(5));
  DelayAnswers(healthy_, 600);
  world_.RunFor(absl::Seconds(5));
  EXPECT_TRUE(StatusWithin(absl::Seconds(1), leader_).may_stop_one);
}

// The slow follower has made the leader patient, so the leader keeps its role for seconds.
TEST_P(SickFollower, LeaderThatNoQuorumConfirmsIsNotReady) {
  DelayAnswers(sick_, 1300);
  world_.RunFor(absl::Seconds(5));
  cluster_.Isolate(leader_, true);
  EXPECT_EQ(WhyNotReady(StatusWithin(absl::Seconds(10), leader_)), "no leader is known");
}

}  // namespace
}  // namespace tenure::member
