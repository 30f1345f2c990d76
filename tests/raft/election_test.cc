// Votes, adaptive election timeouts, and the cluster time from which a new leader continues.
#include <gtest/gtest.h>

#include <cstdint>

#include "raft/core.h"
#include "tests/raft/one_core.h"

namespace tenure::raft {
namespace {

using VotingTest = OneCoreTest;

TEST_F(VotingTest, PreVoteForCurrentTermIsGrantedUnlessVotedForAnother) {
  for (const MemberId& vote : {MemberId{}, kB, kC}) {
    Initial initial = Fresh(Voters({kA, kB, kC}));
    initial.hard_state = {2, vote};
    Start(initial);
    From(kB, VoteRequest{2, true, 1, 1});
    EXPECT_EQ(Sent<VoteResponse>(kB).at(0).granted, vote != kC) << vote.name;
  }
}

TEST_F(VotingTest, GrantedPreVoteIsIgnoredIfForOtherTermOrIfReceiverIsFollower) {
  From(kB, Append(2, 1, 1, {}));
  TimeOut();
  From(kC, VoteResponse{1, 2, true, true});
  EXPECT_EQ(core_->role(), Role::kPreCandidate);
  From(kB, Append(2, 1, 1, {}));
  From(kC, VoteResponse{2, 3, true, true});
  EXPECT_EQ(core_->role(), Role::kFollower);
}

TEST_F(VotingTest, CandidateStartsFreshElectionTimeoutAfterSlowPreVote) {
  TimeOut();
  Pass(300);
  const Output out = From(kB, VoteResponse{1, 2, true, true});
  ASSERT_EQ(core_->role(), Role::kCandidate);
  EXPECT_FALSE(now_.PlusNs(300 * kMs).Reached(out.deadline));
}

TEST_F(VotingTest, LateVoteWinsDuringTheNextPreVoteUnlessALeaderWasHeard) {
  for (const bool leader_heard : {false, true}) {
    Start();
    TimeOut();
    From(kB, VoteResponse{1, 2, true, true});
    ASSERT_EQ(core_->role(), Role::kCandidate);
    if (leader_heard) From(kC, Append(2, 1, 1, {}));
    TimeOut();
    ASSERT_EQ(core_->role(), Role::kPreCandidate);
    From(kB, VoteResponse{2, 2, false, true});
    EXPECT_EQ(core_->role(), leader_heard ? Role::kPreCandidate : Role::kLeader);
    EXPECT_EQ(core_->term(), 2u);
  }
}

TEST_F(VotingTest, OnlyALeaderRaisesItsTermAndItLosesItsLeaseFirst) {
  Step(RaiseTerm{1000});
  EXPECT_EQ(core_->term(), 1u);
  Step(RaiseTerm{0});  // or it would campaign in that term
  Lead();
  ASSERT_TRUE(core_->HasLease(now_));
  Step(RaiseTerm{1000});
  EXPECT_FALSE(core_->HasLease(now_));
  EXPECT_TRUE(Sent<VoteRequest>(kB).at(0).transfer);
  From(kB, VoteResponse{1000, 1000, false, true});
  EXPECT_EQ(core_->role(), Role::kLeader);
  EXPECT_EQ(core_->term(), 1000u);
}

using VotingDeathTest = OneCoreTest;

TEST_F(VotingDeathTest, WinningElectionForTermThatAlreadyHasLogEntriesAbortsProcess) {
  Initial initial = Fresh(Voters({kA, kB, kC}));
  initial.entries.push_back(Command(2, 2, 0));
  Start(initial);
  EXPECT_DEATH(Win(), "a term has one leader");
}

using AdaptiveTimeoutTest = OneCoreTest;

TEST_F(AdaptiveTimeoutTest, ElectionTimeoutIsThreeRoundTripsOfTheFastestQuorum) {
  Win();
  Pass(200);
  From(kB, Ack());
  EXPECT_EQ(core_->base_timeout_ns(), 600 * kMs);
  Step(Timer{});
  Pass(1);
  From(kC, Ack());
  EXPECT_EQ(core_->base_timeout_ns(), 300 * kMs);
}

TEST_F(AdaptiveTimeoutTest, RoundTripOfZeroOrOverTenTimeoutsLeavesElectionTimeoutUnchanged) {
  Win();
  Pass(200);
  From(kB, Ack());
  for (const int ms : {0, 3001}) {
    Beat();
    Pass(ms);
    From(kB, Ack());
    EXPECT_EQ(core_->base_timeout_ns(), 600 * kMs) << ms;
  }
}

TEST_F(AdaptiveTimeoutTest, ShorterTimeoutInLaterHeartbeatDoesNotShortenFollowersRefusalToVote) {
  for (const Instant later : {At(400, 700), At(700, 400)}) {
    now_ = At(0);
    Start();
    AppendRequest heartbeat = Append(2, 1, 1, {});
    for (const int ms : {600, 300}) {
      heartbeat.patience_ns = ms * kMs;
      From(kB, heartbeat);
    }
    now_ = later;
    From(kC, VoteRequest{3, false, 1, 1});
    EXPECT_FALSE(Sent<VoteResponse>(kC).at(0).granted);
  }
}

TEST_F(AdaptiveTimeoutTest, AckWithoutPromiseDurationGivesLeaderLeaseOfMinimumElectionTimeout) {
  Lead();
  EXPECT_TRUE(core_->HasLease(now_.PlusNs(290 * kMs)));
  EXPECT_FALSE(core_->HasLease(now_.PlusNs(300 * kMs)));
}

// The core follows b, the leader of term 2. Its last entry has timestamp 700, and b's heartbeat
// reported cluster time 5000.
class ClusterTimeTest : public OneCoreTest {
 protected:
  ClusterTimeTest() {
    From(kB, Append(2, 1, 1, {Command(2, 2, 700)}));
    Hear(kB, 2, 5000);
  }
  void Hear(const MemberId& leader, Term term, std::int64_t time_ns) {
    AppendRequest heartbeat = Append(term, 2, 2, {});
    heartbeat.time_ns = time_ns;
    From(leader, heartbeat);
  }
};

TEST_F(ClusterTimeTest, ReorderedHeartbeatDoesNotLowerTimeFromWhichNextLeaderContinues) {
  Hear(kB, 2, 4000);
  EXPECT_EQ(Win().stamp_ns, 5000);
}

TEST_F(ClusterTimeTest, TimeFromLeaderWithNoEntryInThisLogIsIgnored) {
  Hear(kC, 3, 9000);
  EXPECT_EQ(Win().stamp_ns, 5000);
}

TEST_F(ClusterTimeTest, NewLeadersHeartbeatsDoNotRepeatClusterTimeHeardFromOldLeader) {
  Lead();
  Beat();
  EXPECT_EQ(Sent<AppendRequest>(kB).at(0).time_ns, 0);
}

TEST_F(ClusterTimeTest, VoteAfterDisasterRecoveryCarriesNoTimeOfTheOldCluster) {
  Step(Recover{{7, 7}, "a:7400", Bytes("anew")});
  Pass(600);
  From(kC, VoteRequest{9, false, 9, 8});
  EXPECT_TRUE(Sent<VoteResponse>(kC).at(0).granted);
  EXPECT_EQ(Sent<VoteResponse>(kC).at(0).time_ns, 0);
}

TEST_F(ClusterTimeTest, TimeHeardInOldClusterIsNotUsedInSameTermOfRecoveredCluster) {
  Step(Follow{{7, 7}, {}});
  Entry first = Change(3, 2, Voters({kA, kB, kC}));
  first.payload = Bytes("anew");
  first.stamp_ns = 700;
  From(kC, Append(2, 2, 2, {first}));
  EXPECT_EQ(Win().stamp_ns, 700);
}

}  // namespace
}  // namespace tenure::raft
