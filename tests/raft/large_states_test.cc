// What the core does for a large state machine: it commits and trims in steps, goes on while a
// snapshot is loaded, and keeps the log for a member that would otherwise need a snapshot.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <vector>

#include "raft/log.h"
#include "tests/raft/one_core.h"
#include "tests/support/status.h"

namespace tenure::raft {
namespace {

class LargeStatesTest : public OneCoreTest {
 protected:
  static std::vector<Entry> Commands(Index first, Index last, Term term = 2) {
    std::vector<Entry> entries;
    for (Index i = first; i <= last; ++i) entries.push_back(Command(i, term, 0));
    return entries;
  }
  // A log of term 1 up to index `last`, which the state machine has applied.
  static Initial AppliedLog(const std::vector<MemberId>& voters, Index last) {
    Initial initial = Fresh(Voters(voters));
    for (Entry& entry : Commands(2, last, 1)) initial.entries.push_back(std::move(entry));
    initial.applied = last;
    return initial;
  }
  // Restarts the core, so that each step commits one entry.
  void CommitOneAtATime(Initial initial = Fresh(Voters({kA, kB, kC}))) {
    options_.apply_bytes_max = 1;
    Start(std::move(initial));
  }
  // Applies what is committed, and fires the timer without advancing the clock.
  Output ApplyAndGoOn() {
    Step(Applied{core_->commit_index()});
    return Step(Timer{});
  }
  void CommitTheRest() {
    while (!ApplyAndGoOn().committed.empty()) {
    }
  }
  bool Campaigns() {
    TimeOut();
    return !Sent<VoteRequest>(kB).empty();
  }
  void InstallSnapshotAt(Index index) {
    From(kB, Chunk(index, 0));
    ASSERT_TRUE(From(kB, Chunk(index, 4)).install.value().last);
  }
};

// ---- Options::apply_bytes_max

TEST_F(LargeStatesTest, FollowerCommitsInStepsAndWantsATimerAtOnceUntilItIsDone) {
  options_.apply_bytes_max = 3 * Log::Charge(Command(2, 2, 0));
  Start();
  From(kB, Append(2, 1, 1, {}, 1));
  Step(Applied{1});
  Output out = From(kB, Append(2, 1, 1, Commands(2, 9), 8));
  EXPECT_EQ(Sent<AppendResponse>(kB).at(0).match_index, 9u);
  EXPECT_EQ(out.committed.size(), 3u);
  EXPECT_TRUE(now_.Reached(out.deadline));
  EXPECT_TRUE(Step(Timer{}).committed.empty()) << "nothing was applied";
  Step(Applied{2});
  EXPECT_EQ(Step(Timer{}).committed.size(), 1u);
  out = ApplyAndGoOn();
  EXPECT_EQ(out.committed.size(), 3u);
  EXPECT_EQ(core_->commit_index(), 8u);
  EXPECT_FALSE(now_.Reached(out.deadline));
  EXPECT_TRUE(ApplyAndGoOn().committed.empty());
}

TEST_F(LargeStatesTest, NewLeaderServesNoReadUntilItHasCommittedTheLogOfEarlierTerms) {
  CommitOneAtATime();
  From(kB, Append(2, 1, 1, Commands(2, 5)));
  Lead();
  Step(Read{1});
  for (Index commit = 2; commit <= 6; ++commit) {
    EXPECT_TRUE(From(kB, Ack()).reads_ready.empty());
    EXPECT_TRUE(ApplyAndGoOn().reads_ready.empty());
    ASSERT_EQ(core_->commit_index(), commit);
  }
  const Output out = From(kB, Ack());
  ASSERT_EQ(out.reads_ready.size(), 1u);
  EXPECT_EQ(out.reads_ready[0].index, 6u);
}

TEST_F(LargeStatesTest, JointConfigurationThatATimerCommitsIsCompleted) {
  CommitOneAtATime(WithLearnerD());
  Lead();
  CommitTheRest();
  for (int i = 0; i < 3; ++i) Step(Propose{Bytes("x"), 0});
  ASSERT_OK(Step(Configure{Servers({kA, kB, kD}), {}}).refused);
  BothAck();
  ASSERT_TRUE(core_->configuration().joint());
  CommitTheRest();
  EXPECT_FALSE(core_->configuration().joint());
}

// Only the leader of a recovered cluster can replace entries that an earlier leader had committed.
TEST_F(LargeStatesTest, EntriesThatReplaceTruncatedOnesAreNotTakenForCommitted) {
  CommitOneAtATime();
  From(kB, Append(2, 1, 1, Commands(2, 6), 6));
  From(kC, Append(3, 3, 2, Commands(4, 7, 3)));
  CommitTheRest();
  EXPECT_EQ(core_->commit_index(), 3u);
}

TEST_F(LargeStatesTest, MemberThatFollowsAnotherClusterCommitsNoMoreOfTheOldLog) {
  CommitOneAtATime();
  From(kB, Append(2, 1, 1, Commands(2, 6), 6));
  EXPECT_FALSE(now_.Reached(Step(Follow{}).deadline));
  CommitTheRest();
  EXPECT_EQ(core_->commit_index(), 1u);
}

TEST_F(LargeStatesTest, FollowerMoreThan16StepsBehindOffersNoCandidacyAndDoesNotCampaign) {
  options_.process = 9;
  options_.apply_bytes_max = Log::Charge(Command(2, 2, 0));
  Start();
  From(kB, Append(2, 1, 1, Commands(2, 20), 20));
  const auto candidacy = [this] {
    From(kB, Append(2, 20, 2, {}, 20));
    return Sent<AppendResponse>(kB).at(0).candidacy;
  };
  EXPECT_EQ(candidacy(), 0u);
  EXPECT_FALSE(Campaigns());
  while (core_->commit_index() < 3) ApplyAndGoOn();
  EXPECT_EQ(candidacy(), 0u) << "17 steps are left";
  ApplyAndGoOn();
  EXPECT_EQ(candidacy(), 9u);
  EXPECT_TRUE(Campaigns());
}

// ---- Loading

TEST_F(LargeStatesTest, LoadingFollowerStoresEntriesAndCommitsThemAfterwards) {
  Step(Loading{true});
  const Output out = From(kB, Append(2, 1, 1, Commands(2, 4), 4));
  EXPECT_EQ(out.write.value().entries.size(), 3u);
  EXPECT_EQ(Sent<AppendResponse>(kB).at(0).match_index, 4u);
  EXPECT_FALSE(now_.Reached(out.deadline));
  Beat();
  EXPECT_EQ(core_->commit_index(), 0u);
  EXPECT_TRUE(now_.Reached(Step(Loading{false}).deadline));
  EXPECT_EQ(Step(Timer{}).committed.size(), 4u);
}

TEST_F(LargeStatesTest, LoadingFollowerVotesButCampaignsOnlyAfterwards) {
  Step(Loading{true});
  EXPECT_FALSE(Campaigns());
  From(kC, VoteRequest{.term = 2, .last_index = 1, .last_term = 1});
  EXPECT_TRUE(Sent<VoteResponse>(kC).at(0).granted);
  EXPECT_FALSE(Campaigns());
  Step(Loading{false});
  EXPECT_TRUE(Campaigns());
}

TEST_F(LargeStatesTest, LoadingFollowerOffersNoCandidacyAndIgnoresAHandOver) {
  options_.priority = 5;
  options_.process = 9;
  Start();
  AppendRequest heartbeat = Append(2, 1, 1, {});
  heartbeat.transfer = 1;
  for (const bool loading : {true, false}) {
    Step(Loading{loading});
    From(kB, heartbeat);
    EXPECT_EQ(Sent<AppendResponse>(kB).at(0).priority, loading ? 0u : 5u);
    EXPECT_EQ(Sent<AppendResponse>(kB).at(0).candidacy, loading ? 0u : 9u);
    From(kB, TimeoutNow{2, 1, 9});
    EXPECT_EQ(core_->role() == Role::kFollower, loading);
  }
}

TEST_F(LargeStatesTest, AnswerToTheLastChunkOffersNoCandidacyBecauseLoadingMayFollow) {
  options_.priority = 5;
  options_.process = 9;
  Start();
  InstallSnapshotAt(10);
  EXPECT_EQ(Sent<AppendResponse>(kB).at(0).candidacy, 0u);
  EXPECT_EQ(Sent<AppendResponse>(kB).at(0).priority, 0u);
  From(kB, Append(2, 10, 2, {}, 10));
  EXPECT_EQ(Sent<AppendResponse>(kB).at(0).candidacy, 9u);
}

TEST_F(LargeStatesTest, LoadingFollowerInstallsANewerSnapshotAndStillCommitsNothing) {
  Step(Loading{true});
  From(kB, Append(2, 1, 1, Commands(2, 4), 4));
  InstallSnapshotAt(10);
  EXPECT_TRUE(From(kB, Append(2, 10, 2, Commands(11, 11), 11)).committed.empty());
  Step(Loading{false});
  EXPECT_EQ(Step(Timer{}).committed.at(0).index, 11u);
}

// ---- Snapshots and trimming

TEST_F(LargeStatesTest, ReceivingEndsWhenTheLogBringsWhatTheSnapshotCovers) {
  From(kB, Chunk(4, 0));
  EXPECT_TRUE(core_->receiving_snapshot());
  From(kC, Append(3, 1, 1, Commands(2, 4), 4));
  EXPECT_FALSE(core_->receiving_snapshot());
}

TEST_F(LargeStatesTest, LeaderThatDidNotKeepAReceivedSnapshotSendsANewOne) {
  for (const bool keeps : {true, false}) {
    options_.keeps_received_snapshots = keeps;
    Start();
    InstallSnapshotAt(10);
    Win();
    From(kB, Ack());
    From(kC, Refusal(10, 1));
    EXPECT_EQ(Sent<SnapshotRequest>(kC).size(), keeps ? 1u : 0u);
    EXPECT_EQ(core_->snapshot_wanted(), !keeps);
    ASSERT_TRUE(TakesSnapshot());
    EXPECT_EQ(Sent<SnapshotRequest>(kC).at(0).snapshot.index, 11u);
  }
}

// b is silent, so the leader's first entry cannot commit until c has a snapshot.
TEST_F(LargeStatesTest, LeaderThatDidNotKeepAReceivedSnapshotTakesOneAtTheSameIndex) {
  options_.keeps_received_snapshots = false;
  Start();
  InstallSnapshotAt(10);
  Win();
  From(kC, Refusal(10, 1));
  ASSERT_TRUE(core_->snapshot_wanted());
  ASSERT_TRUE(TakesSnapshot());
  EXPECT_EQ(Sent<SnapshotRequest>(kC).at(0).snapshot.index, 10u);
  EXPECT_FALSE(TakesSnapshot()) << "this one can be read";
}

TEST_F(LargeStatesTest, LeaderKeepsTheLogForALaggingMemberIfThatIsCheaperThanTheSnapshot) {
  const auto keeps = [this](std::size_t catch_up_bytes_max, std::size_t snapshot_bytes,
                            bool answers) {
    options_.append_bytes_max = 20'000;
    options_.catch_up_bytes_max = catch_up_bytes_max;
    Start();
    Lead();
    for (int i = 0; i < 10; ++i) Step(Propose{Bytes(std::string(10'000, 'x')), 0});
    for (int i = 0; i < (answers ? 1 : 20); ++i) {
      Beat();
      From(kB, Ack());
    }
    Step(Applied{core_->commit_index()});
    Step(SnapshotPiece{core_->last_index(), 0, Bytes(std::string(snapshot_bytes, 's')), true});
    EXPECT_EQ(core_->snapshot().index, core_->last_index());
    return core_->trimmed_through() < core_->last_index();
  };
  EXPECT_TRUE(keeps(110'000, 110'000, true));
  EXPECT_FALSE(keeps(90'000, 110'000, true));
  EXPECT_FALSE(keeps(110'000, 90'000, true));
  EXPECT_FALSE(keeps(110'000, 110'000, false));
}

TEST_F(LargeStatesTest, LongLogIsTrimmedInStepsWithAPauseBetweenThem) {
  constexpr Index kLast = 10'000;
  Start(AppliedLog({kA, kB, kC}, kLast));
  AppendRequest heartbeat = Append(2, kLast, 1, {}, kLast);
  heartbeat.trim_through = kLast;
  for (const Index trimmed : {Index{4096}, Index{8192}, kLast}) {
    EXPECT_EQ(From(kB, heartbeat).write.value().trim_through, trimmed);
    // One turn of a member can have many messages.
    From(kB, heartbeat);
    EXPECT_EQ(core_->trimmed_through(), trimmed);
    Pass(10);
  }
}

TEST_F(LargeStatesTest, StepTrimsFewerEntriesIfTheyAreLargeButAtLeastOne) {
  constexpr Index kLast = 6;
  Initial initial = AppliedLog({kA, kB, kC}, kLast);
  const Payload large = Bytes(std::string(3 << 20, 'x'));
  for (std::size_t i = 1; i < kLast; ++i) initial.entries[i].payload = large;
  initial.entries[3].payload = Bytes(std::string(9 << 20, 'x'));
  Start(std::move(initial));
  AppendRequest heartbeat = Append(2, kLast, 1, {}, kLast);
  heartbeat.trim_through = kLast;
  for (const Index trimmed : {Index{3}, Index{4}, kLast}) {
    EXPECT_EQ(From(kB, heartbeat).write.value().trim_through, trimmed);
    Pass(10);
  }
}

// Without a disk, each write is durable at once. That must not start the next step.
TEST_F(LargeStatesTest, IdleLeaderTrimsTheRestOfALongLogOnItsTimer) {
  Start(AppliedLog({kA}, 10'000));
  Step(Timer{});
  ASSERT_EQ(core_->role(), Role::kLeader);
  for (const Index trimmed : {4096, 8192, 10'000}) {
    EXPECT_EQ(core_->trimmed_through(), trimmed);
    Beat();
  }
}

// A follower with a small disk takes its snapshots before the leader does.
TEST_F(LargeStatesTest, FollowerTrimsAllThatItsSnapshotCoversThoughTheLeaderKeepsIt) {
  constexpr Index kLast = 40'000;
  options_.trim_without_snapshot = false;
  Start(AppliedLog({kA, kB, kC}, kLast));
  ASSERT_TRUE(TakesSnapshot());
  ASSERT_LT(core_->trimmed_through(), kLast);
  for (int i = 0; i < 10; ++i) {
    Pass(100);
    From(kB, Append(2, kLast, 1, {}, kLast));
  }
  EXPECT_EQ(core_->trimmed_through(), kLast);
}

}  // namespace
}  // namespace tenure::raft
