// The leader's lease after a failed hand-over, and with timeouts that differ or change.
#include <gtest/gtest.h>

#include <cstdint>

#include "raft/core.h"
#include "tests/raft/one_core.h"

namespace tenure::raft {
namespace {

class LeaderLeaseTest : public OneCoreTest {
 protected:
  void SendTimeoutNowToB() {
    Lead();
    Step(Transfer{kB});
    AppendResponse ack = Ack();
    ack.transfer = 1;
    From(kB, ack);
    ASSERT_EQ(Sent<TimeoutNow>(kB).size(), 1u);
  }
  // Only c answers, for up to two seconds or until the term ends. The lease must not return.
  void BeatWithC(std::uint64_t candidacy) {
    for (int i = 0; i < 20 && core_->role() == Role::kLeader; ++i) {
      AppendResponse ack = Ack();
      ack.candidacy = candidacy;
      From(kC, ack);
      EXPECT_FALSE(core_->HasLease(now_));
      Beat();
    }
  }
  void RestartAfterPromising(std::int64_t promise_max_ms) {
    Initial initial = Fresh(Voters({kA, kB, kC}));
    initial.hard_state.promise_max_ns = promise_max_ms * kMs;
    Start(initial);
  }
  void UseLongTimeouts() {
    options_.election_timeout_min = absl::Seconds(300);
    options_.election_timeout_max = absl::Seconds(600);
  }
  static std::int64_t StoredBoundMs(const Output& out) {
    return out.write.value().hard_state.value().promise_max_ns / kMs;
  }
  bool GrantsPreVote() {
    From(kC, VoteRequest{9, true, 9, 9});
    return Sent<VoteResponse>(kC).at(0).granted;
  }
};

TEST_F(LeaderLeaseTest, ReportDropsOnlyAPromiseOnWhichNoLeaseRests) {
  for (const bool needless : {true, false}) {
    Start();
    From(kB, AppendRequest{.term = 2, .without_lease = needless});
    From(kB, AppendRequest{.term = 2, .without_lease = true});
    Step(PeerDown{kC.name});
    EXPECT_FALSE(GrantsPreVote());
    Step(PeerDown{kB.name});
    EXPECT_EQ(GrantsPreVote(), needless);
  }
}

TEST_F(LeaderLeaseTest, LeaseThatIsWantedLateRestsOnLaterRoundsOnly) {
  options_.wants_lease = false;
  Start();
  Lead();
  Beat();
  EXPECT_TRUE(Sent<AppendRequest>(kB).at(0).without_lease);
  const AppendResponse late = Ack();
  From(kC, late);
  Step(WantLease{});
  EXPECT_FALSE(Sent<AppendRequest>(kB).at(0).without_lease);
  const AppendResponse fresh = Ack();
  From(kB, late);
  EXPECT_FALSE(core_->HasLease(now_));
  From(kB, fresh);
  EXPECT_TRUE(core_->HasLease(now_));
}

TEST_F(LeaderLeaseTest, SilentOrLostTargetOfAHandOverCostsANewTerm) {
  for (const bool lost : {false, true}) {
    Start();
    SendTimeoutNowToB();
    if (lost) Step(AttestLost{kB});
    BeatWithC(/*candidacy=*/1);
    From(kC, VoteResponse{3, 3, false, true});
    From(kC, Ack());
    EXPECT_EQ(core_->term(), 3u);
    EXPECT_TRUE(core_->HasLease(now_));
  }
}

TEST_F(LeaderLeaseTest, LeaderKeepsItsTermWhileNobodyCouldElectItAgain) {
  SendTimeoutNowToB();
  BeatWithC(/*candidacy=*/0);
  EXPECT_EQ(core_->role(), Role::kLeader);
}

TEST_F(LeaderLeaseTest, AnswerToASnapshotNeitherRenewsNorEndsTheLease) {
  Lead();
  for (const bool holds : {true, true, false}) {
    Beat();
    From(kB, SnapshotResponse{2, 1, 0, round_});
    EXPECT_EQ(core_->HasLease(now_), holds);
  }
  From(kB, Ack());
  EXPECT_TRUE(core_->HasLease(now_)) << "the same round's promise counts";
}

TEST_F(LeaderLeaseTest, RestartWithShorterTimeoutsWaitsOutTheStoredPromise) {
  RestartAfterPromising(5000);
  EXPECT_EQ(From(kB, Append(2, 1, 1, {})).write.value().hard_state.value().promise_max_ns,
            5000 * kMs);
  Pass(4999);
  EXPECT_FALSE(GrantsPreVote());
  Pass(1);
  EXPECT_TRUE(GrantsPreVote());
  EXPECT_EQ(From(kB, Append(2, 1, 1, {})).write.value().hard_state.value().promise_max_ns,
            600 * kMs);
}

TEST_F(LeaderLeaseTest, LongerPromiseIsSentOnlyOnceItsBoundIsDurable) {
  RestartAfterPromising(100);
  const Output out = From(kB, Append(1, 1, 1, {}));
  EXPECT_EQ(out.write.value().hard_state.value().promise_max_ns, 600 * kMs);
  EXPECT_TRUE(out.messages.empty());
  EXPECT_EQ(out.after_write.size(), 1u);
}

TEST_F(LeaderLeaseTest, LongBoundIsStoredOnlyForAnAppendThatAsksForALease) {
  UseLongTimeouts();
  Start();
  EXPECT_EQ(StoredBoundMs(From(kB, VoteRequest{2, false, 9, 1})), 600);
  EXPECT_EQ(StoredBoundMs(From(kB, AppendRequest{.term = 3, .without_lease = true})), 600);
  const Output asked = From(kB, AppendRequest{.term = 3});
  EXPECT_EQ(StoredBoundMs(asked), 600'000);
  EXPECT_TRUE(asked.messages.empty()) << "the answer waits for the write";
  EXPECT_EQ(Sent<AppendResponse>(kB).at(0).promise_ns, 300'000 * kMs);
  EXPECT_FALSE(From(kB, AppendRequest{.term = 3}).write.has_value());
  EXPECT_FALSE(From(kB, AppendRequest{.term = 3, .without_lease = true}).write.has_value());
  EXPECT_EQ(StoredBoundMs(From(kC, AppendRequest{.term = 4, .without_lease = true})), 600'000);
}

// A snapshot does not say whether its sender wants a lease.
TEST_F(LeaderLeaseTest, SnapshotStoresNoLongBoundAndGetsNoLongPromise) {
  UseLongTimeouts();
  Start();
  EXPECT_EQ(StoredBoundMs(From(kB, Chunk(5, 0))), 600);
  From(kB, Chunk(5, 4));
  EXPECT_EQ(Sent<AppendResponse>(kB).at(0).promise_ns, 600 * kMs);
}

TEST_F(LeaderLeaseTest, StoredBoundOutlastsARestartUnderALeaderWithoutALease) {
  UseLongTimeouts();
  for (const std::int64_t stored_ms : {5000, 600'000, 900'000}) {
    RestartAfterPromising(stored_ms);
    EXPECT_EQ(StoredBoundMs(From(kB, AppendRequest{.term = 2, .without_lease = true})), stored_ms);
  }
}

TEST_F(LeaderLeaseTest, FirstLeaseNeedsNoWriteWithTheDefaultTimeouts) {
  Start();
  From(kB, AppendRequest{.term = 2, .without_lease = true});
  EXPECT_FALSE(From(kB, AppendRequest{.term = 2}).write.has_value());
}

TEST_F(LeaderLeaseTest, SoleVoterStoresNoBoundUntilItFollowsAnotherMember) {
  Start(Fresh(Voters({kA})));
  EXPECT_EQ(TimeOut().write.value().hard_state.value().promise_max_ns, 0);
  EXPECT_EQ(From(kB, Append(3, 1, 1, {})).write.value().hard_state.value().promise_max_ns,
            600 * kMs);
}

}  // namespace
}  // namespace tenure::raft
