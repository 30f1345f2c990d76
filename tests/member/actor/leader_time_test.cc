// How a leader keeps time, and whom it notifies when its leadership ends.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>

#include "member/lead_board.h"
#include "tests/member/solo.h"

namespace tenure::member {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class LeaderTimingTest : public SoloTest {
 protected:
  void Listen() {
    const Session session = Open();
    wire_.sink->OnClientRequests(
        kConnection, {{.id = ++last_id_, .kind = RequestKind::kListen, .session = session.id}});
    Pass(10);
  }
  // Begins a leadership transfer. Returns how many log entries that call appends.
  Index HandOver() {
    const Index before = core_->last_index();
    node_->HandOver([this](absl::Status status) { handed_over_ = status.code(); });
    return core_->last_index() - before;
  }
  // Lets time pass while the member is paused.
  void Hang(int milliseconds) {
    machine_.Pause();
    Pass(milliseconds);
    machine_.Resume();
  }

  std::optional<absl::StatusCode> handed_over_;
};

// ---- Options

TEST_F(LeaderTimingTest, HeartbeatsUseTheConfiguredInterval) {
  Lead({.heartbeat_interval = absl::Milliseconds(20)});
  wire_.sent.clear();
  Pass(200);
  EXPECT_EQ(SentTo<raft::AppendRequest>(2).size(), 10u);
}

TEST_F(LeaderTimingTest, ElectionTimeoutsSpreadOverTheConfiguredRange) {
  Follow({.election_timeout_min = absl::Seconds(2), .election_timeout_max = absl::Seconds(4)});
  int long_ones = 0;
  for (int i = 0; i < 20; ++i) {
    Append({});
    const absl::Duration heard = world_.now();
    Await([this] { return Status().leader.empty(); });
    EXPECT_GE(world_.now() - heard, absl::Seconds(2));
    EXPECT_LE(world_.now() - heard, absl::Seconds(4));
    if (world_.now() - heard > absl::Seconds(3)) ++long_ones;
  }
  EXPECT_GE(long_ones, 4);
}

TEST_F(LeaderTimingTest, LeaseIsShortenedByTheConfiguredDrift) {
  LeadWithLease({.clock_drift_max = 0.2});  // lease = 300 ms * (1 - 0.2) / (1 + 0.2) = 200 ms
  Hang(190);
  EXPECT_EQ(node_->lead()->Leads(), 2u);
  Hang(10);
  EXPECT_EQ(node_->lead()->Leads(), 0u);
}

TEST_F(LeaderTimingTest, WithLeaseReadsTheLeaderAnswersWithoutARoundTrip) {
  Lead({.lease_reads = true});
  Ask({.operation = GetLock{"x"}});
  ASSERT_EQ(wire_.replies.size(), 1u);
  EXPECT_EQ(wire_.replies[0].refusal, Refusal::kNone);
}

// ---- Time

TEST_F(LeaderTimingTest, SoleVoterStillLeadsAfterAPause) {
  voters_ = {1};
  Lead();
  const Term term = Status().term;
  Hang(1000);
  node_->WatchLead();
  Pass(0);
  EXPECT_EQ(node_->lead()->Leads(), term);
}

TEST_F(LeaderTimingTest, HeartbeatsCarryClusterTimeOnlyWhileASessionCanExpire) {
  Lead();
  Pass(200);
  EXPECT_EQ(LastTo<raft::AppendRequest>(2).time_ns, 0);
  Open();
  Pass(200);
  EXPECT_GT(LastTo<raft::AppendRequest>(2).time_ns, 0);
}

TEST_F(LeaderTimingTest, NewLeaderAppendsAnEmptyEntryAfterTwoSecondsToRecordClusterTime) {
  Follow();
  Append(EntryOf(Opening()));
  Elect();
  Pass(1900);
  const Index wall_clock = core_->term_start_index() + 1;
  EXPECT_EQ(Status().commit, wall_clock);
  Pass(200);
  EXPECT_EQ(Status().commit, wall_clock + 1);
}

TEST_F(LeaderTimingTest, ClusterTimeKeepsFullSpeedWhenCommitsTakeOverAnElectionTimeout) {
  Lead();
  const Session session = Open();
  for (const int milliseconds : {150, 300, 500}) {
    round_trip_ = absl::Milliseconds(milliseconds);
    Pass(1000);
  }
  Call(session.Renew(1));
  const std::int64_t before = Status().cluster_time_ns;
  const absl::Duration begin = world_.now();
  for (std::uint64_t attempt = 2; attempt < 6; ++attempt) Call(session.Renew(attempt));
  EXPECT_EQ(absl::Nanoseconds(Status().cluster_time_ns - before), world_.now() - begin);
}

// ---- Handing over

TEST_F(LeaderTimingTest, HandOverWritesClusterTimeToLogOnlyIfASessionIsOpenAndTimeAdvanced) {
  Lead();
  Pass(50);
  EXPECT_EQ(HandOver(), 0u);
  Pass(400);  // the hand-over times out
  const Session session = Open();
  Pass(50);
  EXPECT_EQ(HandOver(), 1u);
  Pass(400);
  Ask(session.Renew(1));
  EXPECT_EQ(HandOver(), 0u);
}

TEST_F(LeaderTimingTest, HandOverTimesOutOneElectionTimeoutAfterTheCall) {
  Lead();
  Pass(50);
  HandOver();
  Pass(299);
  EXPECT_EQ(handed_over_, std::nullopt);
  Pass(2);
  EXPECT_EQ(handed_over_, absl::StatusCode::kUnavailable);
}

TEST_F(LeaderTimingTest, LeaderStopsReportingLeadershipOnceAHandOverBegins) {
  LeadWithLease();
  ASSERT_EQ(node_->lead()->Leads(), 2u);
  HandOver();
  EXPECT_EQ(node_->lead()->Leads(), 0u);
}

// ---- The end of leadership

TEST_F(LeaderTimingTest, DeposedLeaderRedirectsItsListeners) {
  Lead();
  Listen();
  Append({}, /*term=*/3);
  EXPECT_THAT(wire_.notices, ElementsAre("n2 leads, not n1"));
}

TEST_F(LeaderTimingTest, DeposedLeaderAnswersForwardedRequestsAndRestartsReplyNumbersIfReelected) {
  Lead();
  Hear(Id(3), ForwardedRequests{5, {RequestFor(Opening())}});
  Append({}, /*term=*/3);
  ASSERT_EQ(SentTo<ForwardedReplies>(3).size(), 1u);
  Elect();
  Hear(Id(3), ForwardedRequests{5, {RequestFor(Opening())}});
  Pass(10);
  ASSERT_EQ(SentTo<ForwardedReplies>(3).size(), 2u);
  EXPECT_EQ(LastTo<ForwardedReplies>(3).number, 1u);
}

TEST_F(LeaderTimingTest, FollowersClientIsNotifiedOnceThatTheLeaderIsGone) {
  Follow();
  Ask(Opening());
  Pass(700);
  for (const int i : {2, 3})
    Hear(Id(i), raft::VoteResponse{.term = 2, .request_term = 3, .pre_vote = true});
  Pass(700);
  EXPECT_THAT(wire_.notices, ElementsAre("no leader is known"));
}

TEST_F(LeaderTimingTest, LeaderWhoseOnlyPeerIsLostStopsReportingLeadershipAndDropsListeners) {
  voters_ = {1, 2};
  LeadWithLease();
  Listen();
  EXPECT_THAT(wire_.notices, IsEmpty());
  Hear(Id(2, 2), Lost{Id(2)});
  EXPECT_EQ(node_->lead()->Leads(), 0u);
  EXPECT_THAT(wire_.notices, ElementsAre("a lost member is being replaced"));
  EXPECT_EQ(Logged("too few members are left"), 1);
}

TEST_F(LeaderTimingTest, MemberThatLeftIsPromotedAfterItIsRemovedAndAddedAgain) {
  Lead();
  ClientRequest leave = RequestFor({.operation = ChangeMembers{MemberAction::kLeave, "n3"}});
  leave.forward = false;
  Hear(Id(3), ForwardedRequests{5, {leave}});
  Pass(500);
  ASSERT_EQ(Status().members.at(2).role, "learner");
  Call({.operation = ChangeMembers{MemberAction::kRemove, "n3"}});
  Ask({.operation = ChangeMembers{MemberAction::kAdd, "n3", "n3:1"}});
  Hear(Id(3), Hello{.in = true, .machine_version = kNewestMachineVersion});
  Pass(500);
  EXPECT_EQ(Status().members.at(2).role, "follower");
}

}  // namespace
}  // namespace tenure::member
