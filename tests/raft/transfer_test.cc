// Tests of leadership transfer (hand-over): on request, for a stalled disk, and to a voter of
// greater priority.
#include <gtest/gtest.h>

#include <cstdint>

#include "raft/core.h"
#include "tests/raft/one_core.h"
#include "tests/support/status.h"

namespace tenure::raft {
namespace {

class HandOverTest : public OneCoreTest {
 protected:
  HandOverTest() { Start(WithLearnerD()); }

  // A leader's heartbeat that announces hand-over number `transfer`. A follower obeys only a
  // TimeoutNow with the newest announced number.
  static AppendRequest Announcement(Term term, std::uint64_t transfer) {
    AppendRequest heartbeat = Append(term, 1, 1, {});
    heartbeat.transfer = transfer;
    return heartbeat;
  }
  // Runs `count` heartbeat intervals. Followers b and c acknowledge each heartbeat, but never
  // campaign.
  void Beats(int count) {
    for (int i = 0; i < count; ++i) {
      Beat();
      BothAck();
    }
  }
  // Runs heartbeats while b reports a greater priority. Returns the milliseconds until the leader
  // begins its next hand-over, or -1 after 30 s.
  int UntilOffer() {
    for (int ms = 100; ms < 30'000; ms += 100) {
      const bool before = core_->transferring();
      From(kB, Ack(/*priority=*/5));
      Beat();
      if (!before && core_->transferring()) return ms;
    }
    return -1;
  }
  bool OffersAfter(const MemberId& from, const AppendResponse& answer) {
    From(from, answer);
    Beat();
    return core_->transferring();
  }
};

TEST_F(HandOverTest, TransferIsRefusedOnFollowerAndIfTargetIsLostOrLearnerOrUnknown) {
  EXPECT_EQ(Step(Transfer{kB}).refused.code(), absl::StatusCode::kUnavailable);
  Lead();
  Step(AttestLost{kC});
  for (const MemberId& target : {kC, kD, MemberId{"e", 55}}) {
    EXPECT_EQ(Step(Transfer{target}).refused.code(), absl::StatusCode::kInvalidArgument)
        << target.name;
  }
}

TEST_F(HandOverTest, TransferToTheLeaderItselfSucceedsAndStartsNothing) {
  Lead();
  EXPECT_TRUE(core_->progress(kA)->may_lead);
  EXPECT_OK(Step(Transfer{kA}).refused);
  EXPECT_FALSE(core_->transferring());
}

TEST_F(HandOverTest, SecondTransferRequestIsRefusedOnlyIfItNamesAnotherVoter) {
  Lead();
  Step(Transfer{kB});
  EXPECT_OK(Step(Transfer{kB}).refused);
  EXPECT_OK(Step(Transfer{}).refused);
  EXPECT_EQ(Step(Transfer{kC}).refused.code(), absl::StatusCode::kFailedPrecondition);
}

TEST_F(HandOverTest, FailedDiskWriteEndsTransfer) {
  Lead();
  Step(Transfer{kB});
  Step(WriteFailed{});
  EXPECT_FALSE(core_->transferring());
}

TEST_F(HandOverTest, NewTermEndsTransferAndTransferNumbersRestartAtOne) {
  for (int i = 0; i < 2; ++i) {
    Lead();
    Step(Transfer{kB});
    EXPECT_EQ(Sent<AppendRequest>(kB).at(0).transfer, 1u);
    From(kB, Append(core_->term() + 1, 1, 1, {}));
    EXPECT_FALSE(core_->transferring());
  }
}

TEST_F(HandOverTest, TimedOutTransferFailsAndLeaderSendsCancellationToAllMembers) {
  Lead();
  Pass(50);
  Step(Transfer{kB});
  const Instant end = now_.PlusNs(300 * kMs);
  Pass(50);
  Beats(2);
  EXPECT_EQ(Step(Timer{}).deadline, end);
  now_ = end;
  EXPECT_TRUE(Step(Timer{}).transfer_failed);
  for (const MemberId& id : {kB, kC, kD}) EXPECT_EQ(Sent<AppendRequest>(id).at(0).transfer, 2u);
}

TEST_F(HandOverTest, FollowerObeysTimeoutNowOnlyFromItsLeaderInTheCurrentTerm) {
  From(kB, Announcement(3, 1));
  From(kB, TimeoutNow{2, 1, 1});
  From(kC, TimeoutNow{3, 1, 1});
  EXPECT_EQ(core_->role(), Role::kFollower);
  From(kB, TimeoutNow{3, 1, 1});
  EXPECT_EQ(core_->role(), Role::kCandidate);
}

TEST_F(HandOverTest, DefeatedCandidateObeysWinnersTimeoutNowDespiteLowerTransferNumber) {
  From(kB, Announcement(2, 5));
  From(kB, TimeoutNow{2, 5, 1});
  From(kC, Announcement(3, 1));
  From(kC, TimeoutNow{3, 1, 1});
  EXPECT_EQ(core_->term(), 4u);
}

TEST_F(HandOverTest, AppendRefusalEchoesTransferNumberOnlyToCurrentLeader) {
  From(kB, Announcement(3, 5));
  From(kB, Append(3, 9, 3, {}));
  EXPECT_EQ(Sent<AppendResponse>(kB).at(0).transfer, 5u);
  From(kC, Append(2, 1, 1, {}));
  EXPECT_EQ(Sent<AppendResponse>(kC).at(0).transfer, 0u);
}

TEST_F(HandOverTest, LeaderWhoseDiskLagsOneWriteButMakesProgressKeepsLeadership) {
  Lead();
  disk_stalls_ = true;
  for (int i = 0; i < 10; ++i) {
    Step(WriteDurable{Step(Propose{Bytes("x")}).write.value().id - 1});
    Beats(1);
    ASSERT_FALSE(core_->transferring());
  }
}

TEST_F(HandOverTest, LeaderWithStalledDiskStepsDownIfTransferFails) {
  Lead();
  disk_stalls_ = true;
  Step(Propose{Bytes("x")});
  Beats(6);
  ASSERT_TRUE(core_->transferring());
  Beats(3);
  EXPECT_EQ(core_->role(), Role::kFollower);
}

TEST_F(HandOverTest, RetryDelayOfTransferToHigherPriorityVoterDoublesWithEachFailure) {
  Lead();
  EXPECT_EQ(UntilOffer(), 100);
  EXPECT_EQ(UntilOffer(), 6000);
  EXPECT_EQ(UntilOffer(), 12'000);
}

TEST_F(HandOverTest, RetryDelayOfTransferDoesNotDoubleIfHigherPriorityVoterLedMeanwhile) {
  Lead();
  UntilOffer();
  From(kB, Append(3, 2, 2, {}));
  Lead();
  UntilOffer();
  EXPECT_EQ(UntilOffer(), 6000);
}

TEST_F(HandOverTest, TransferToNamedVoterIsNotRedirectedToHigherPriorityVoter) {
  Lead();
  Step(Transfer{kC});
  From(kB, Ack(/*priority=*/5));
  Beat();
  AppendResponse ready = Ack();
  ready.transfer = 1;
  From(kC, ready);
  EXPECT_EQ(Sent<TimeoutNow>(kC).size(), 1u);
}

TEST_F(HandOverTest, LeaderDoesNotTransferToHigherPriorityVoterInJointConfiguration) {
  Lead();
  Step(Configure{Servers({kA, kB, kC, kD})});
  EXPECT_FALSE(OffersAfter(kB, Ack(/*priority=*/5)));
}

TEST_F(HandOverTest, LeaderTransfersByPriorityOnlyToCaughtUpVoterThatIsNotLost) {
  Lead();
  const AppendResponse lagging = Ack(/*priority=*/5);
  Step(Propose{Bytes("x")});
  From(kC, Ack());
  EXPECT_FALSE(OffersAfter(kB, lagging));
  EXPECT_FALSE(OffersAfter(kD, Ack(/*priority=*/5)));
  Step(AttestLost{kC});
  EXPECT_FALSE(OffersAfter(kC, Ack(/*priority=*/5)));
  EXPECT_TRUE(OffersAfter(kB, Ack(/*priority=*/5)));
}

}  // namespace
}  // namespace tenure::raft
