// Tests of appends and their answers, of probing a follower's log, and of delayed appends to the
// spare voters that a majority does not need.
#include <gtest/gtest.h>

#include <cstddef>
#include <string>

#include "raft/core.h"
#include "tests/raft/one_core.h"

namespace tenure::raft {
namespace {

using AppendingTest = OneCoreTest;

TEST_F(AppendingTest, FollowerDropsAppendThatContradictsItsLastCommittedEntry) {
  From(kB, Append(2, 1, 1, {Command(2, 2, 0)}, 2));
  for (const AppendRequest& wrong : {Append(3, 2, 3, {Command(3, 3, 0)}),
                                     Append(3, 1, 1, {Command(2, 3, 0), Command(3, 3, 0)})}) {
    EXPECT_FALSE(From(kC, wrong).write.has_value());
    EXPECT_TRUE(SentNothing());
  }
}

TEST_F(AppendingTest, FollowerWithStalledDiskAnswersTrimmingHeartbeatAtOnceWithDurableIndex) {
  Entry large = Command(2, 2, 0);
  large.payload = Bytes(std::string(100'000, 'x'));
  From(kB, Append(2, 1, 1, {large}, 2));
  Step(Applied{2});
  disk_stalls_ = true;
  From(kB, Append(2, 2, 2, {Command(3, 2, 0)}));
  AppendRequest heartbeat = Append(2, 3, 2, {});
  heartbeat.trim_through = 2;
  const Output out = From(kB, heartbeat);
  EXPECT_TRUE(out.write.has_value());
  EXPECT_EQ(out.messages.size(), 1u);
  EXPECT_EQ(Sent<AppendResponse>(kB).at(0).match_index, 2u);
}

TEST_F(AppendingTest, LogWithOnlyEmptyEntriesHoldsNoCommands) {
  Lead();
  Step(Propose{nullptr, 5});
  EXPECT_FALSE(core_->HoldsCommands());
  Step(Propose{Bytes("x"), 5});
  EXPECT_TRUE(core_->HoldsCommands());
}

TEST_F(AppendingTest, LeaderTrimsLogWhenItIsTheLastMemberToApply) {
  Lead();
  Step(Propose{Bytes(std::string(100'000, 'x'))});
  AppendResponse applied = Ack();
  applied.applied = 3;
  for (const MemberId& follower : {kB, kC}) From(follower, applied);
  EXPECT_EQ(Step(Applied{3}).write.value().trim_through, 3u);
}

TEST_F(AppendingTest, LateRefusalOfAcknowledgedEntryCausesNoResend) {
  Lead();
  Step(Propose{Bytes("x")});
  From(kB, Refusal(2, 1));
  EXPECT_TRUE(SentNothing());
}

// The core leads term 2 and then term 3, and numbers its rounds from 1 in each. A follower refuses
// a delayed append of term 2. That refusal must not count as an answer to the round of the same
// number in term 3.
TEST_F(AppendingTest, RefusalOfEarlierTermsAppendConfirmsNoReadAndNoLease) {
  Lead();
  Beat();
  const AppendRequest late = Sent<AppendRequest>(kB).at(0);
  TimeOut();
  Lead();
  Initial initial = Fresh(Voters({kA, kB, kC}));
  initial.hard_state = {3, kA, /*promise_max_ns=*/600 * kMs};
  Core b({.self = kB}, initial, now_);
  b.Step(now_, Received{kA, Append(3, 1, 1, {})});
  const Message refusal = b.Step(now_, Received{kA, late}).messages.at(0).message;
  // A second passes, in which the other members could have elected another leader.
  Pass(1000);
  Step(Read{7});
  EXPECT_TRUE(From(kB, refusal).reads_ready.empty());
  EXPECT_FALSE(core_->HasLease(now_));
}

TEST_F(AppendingTest, OnlyAnAnswerWithAPromiseConfirmsARead) {
  Lead();
  Step(Read{7});
  for (AppendResponse answer : {Refusal(1, 1), Ack()}) {
    answer.promise_ns = 0;
    EXPECT_TRUE(From(kB, answer).reads_ready.empty());
  }
  EXPECT_EQ(From(kB, Ack()).reads_ready.size(), 1u);
}

// The core has just been elected, with its log trimmed through entry 10. It has sent entry 13 to
// each follower as a probe, to find where their logs agree.
class ProbingTest : public OneCoreTest {
 protected:
  ProbingTest() {
    Start({.hard_state = {1, {}},
           .trimmed_through = 10,
           .trimmed_term = 1,
           .trimmed_configuration = Voters({kA, kB, kC}),
           .entries = {Command(11, 1, 0), Command(12, 1, 0)}});
    Win();
  }
};

TEST_F(ProbingTest, ProbingLeaderSendsNothingOnLateAnswersToEarlierAppends) {
  From(kB, Refusal(11, 10));
  EXPECT_TRUE(SentNothing());
  From(kB, Accept(2, 10, round_));
  EXPECT_TRUE(SentNothing());
}

TEST_F(ProbingTest, RefusedProbeIsRepeatedOneEntryEarlierEvenIfFollowersHintIsNotLower) {
  From(kB, Refusal(12, 12));
  EXPECT_EQ(Sent<AppendRequest>(kB).at(0).prev_index, 11u);
}

TEST_F(ProbingTest, FollowerWhoseLogEndsAtLeadersLastTrimmedEntryGetsEntriesNotSnapshot) {
  From(kB, Refusal(12, 10));
  EXPECT_EQ(Sent<AppendRequest>(kB).at(0).prev_index, 10u);
}

TEST_F(ProbingTest, ProbeResumesAtFollowersAppliedIndexIfItsHintIsLower) {
  AppendResponse refusal = Refusal(12, 5);
  refusal.applied = 10;
  From(kB, refusal);
  EXPECT_EQ(core_->progress(kB)->match_index, 10u);
  EXPECT_EQ(Sent<AppendRequest>(kB).at(0).prev_index, 10u);
}

class SpareVotersTest : public OneCoreTest {
 protected:
  SpareVotersTest() {
    options_.spare_delay = absl::Milliseconds(5);
    Start();
    Win();
  }
  // Follower b acknowledges after `b_ms`, and c after `c_ms`. At the next heartbeat the leader
  // chooses the spare voter: the one that the majority does not need, and whose entries are
  // therefore delayed.
  void AnswerAfter(int b_ms, int c_ms) {
    Pass(b_ms);
    From(kB, Ack());
    Pass(c_ms - b_ms);
    From(kC, Ack());
    Beat();
  }
  // Proposes an entry. Returns the names of the members that get it at once.
  std::string Receivers(std::size_t bytes = 1) {
    std::string names;
    const Output out = Step(Propose{Bytes(std::string(bytes, 'x'))});
    for (const Outgoing& outgoing : out.messages) names += outgoing.to.name;
    return names;
  }
};

TEST_F(SpareVotersTest, SlowerVoterGetsDelayedEntriesAtOnceWhenTheyReach32KiB) {
  AnswerAfter(1, 4);
  EXPECT_EQ(Receivers(31 << 10), "b");
  EXPECT_EQ(Receivers(1 << 10), "bc");
}

TEST_F(SpareVotersTest, OfTwoEquallyFastVotersOnlyFirstByNameGetsEntriesAtOnce) {
  AnswerAfter(1, 1);
  EXPECT_EQ(Receivers(), "b");
}

TEST_F(SpareVotersTest, AllVotersGetEntriesAtOnceBeforeRoundTripsAreMeasured) {
  AnswerAfter(0, 0);
  EXPECT_EQ(Receivers(), "bc");
}

TEST_F(SpareVotersTest, AllVotersGetEntriesAtOnceIfRoundTripsExceedTheSpareDelay) {
  AnswerAfter(1, 4);
  AnswerAfter(6, 20);
  EXPECT_EQ(Receivers(), "bc");
}

TEST_F(SpareVotersTest, AllVotersGetEntriesAtOnceAtTheStartOfANewTerm) {
  AnswerAfter(1, 4);
  TimeOut();
  Lead();
  EXPECT_EQ(Receivers(), "bc");
}

TEST_F(SpareVotersTest, AllVotersGetEntriesAtOnceInJointConfiguration) {
  AnswerAfter(1, 4);
  Step(Configure{Servers({kA, kB, kC, kD})});
  From(kD, Accept(2, 3, round_));
  Beat();
  EXPECT_EQ(Receivers(), "bcd");
}

TEST_F(SpareVotersTest, SlowVoterGetsEntriesAtOnceWhileFastVoterRefusesThem) {
  Pass(1);
  From(kB, Refusal(1, 0));
  Pass(3);
  From(kC, Ack());
  Beat();
  EXPECT_EQ(Receivers(), "c");
}

TEST_F(SpareVotersTest, SlowVoterGetsEntriesAtOnceAfterItReportsGreaterPriority) {
  AnswerAfter(1, 4);
  const AppendResponse lagging = Ack(/*priority=*/5);
  EXPECT_EQ(Receivers(), "b");
  From(kB, Ack());
  From(kC, lagging);
  Beat();
  EXPECT_EQ(Receivers(), "c");
}

}  // namespace
}  // namespace tenure::raft
