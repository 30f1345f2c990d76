// How a core writes, sends and installs the parts of a snapshot.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "raft/core.h"
#include "tests/raft/cluster.h"
#include "tests/raft/one_core.h"
#include "tests/raft/values.h"

namespace tenure::raft {
namespace {

// A follower gets the first chunk of a snapshot, and then the leader dies. The follower catches up
// from the next leader's log. The unfinished snapshot must not block the follower's own.
TEST(SnapshotChunksTest, AbandonedIncomingSnapshotDoesNotBlockOwnSnapshots) {
  auto voters = Voters({kA, kB, kC});
  Options options;
  options.self = kA;
  Initial initial;
  initial.hard_state.term = 1;
  initial.entries.push_back(FirstEntry(voters));
  Core core(options, std::move(initial), At(0));
  core.Step(At(0), Timer{});

  const auto durable = [&](Instant now, const Output& out) {
    if (out.write.has_value()) core.Step(now, WriteDurable{out.write->id});
  };

  // b leads term 2, has trimmed its log, and sends a snapshot of entry 10 in two chunks.
  SnapshotRequest chunk;
  chunk.term = 2;
  chunk.snapshot.index = 10;
  chunk.snapshot.term = 2;
  chunk.snapshot.stamp_ns = 10;
  chunk.snapshot.configuration = voters;
  chunk.snapshot.bytes = 8;
  chunk.offset = 0;
  chunk.data = Bytes("1234");
  chunk.round = 1;
  durable(At(10), core.Step(At(10), Received{kB, chunk}));

  // b dies. c leads term 3 and has the log from entry 2 on.
  AppendRequest append;
  append.term = 3;
  append.prev_index = 1;
  append.prev_term = 1;
  for (Index i = 2; i <= 20; ++i) append.entries.push_back(Command(i, i <= 19 ? 2 : 3, 10));
  append.commit = 20;
  append.round = 1;
  Output out = core.Step(At(500), Received{kC, append});
  durable(At(500), out);
  ASSERT_EQ(core.commit_index(), 20u);
  core.Step(At(501), Applied{20});

  // The core must still be able to take its own snapshot: to bound its log while b is down, and to
  // send it to b if the core becomes leader.
  Output piece = core.Step(At(502), SnapshotPiece{20, 0, Bytes("state"), true});
  EXPECT_TRUE(piece.write.has_value()) << "the snapshot was not taken";
  durable(At(502), piece);
  EXPECT_EQ(core.snapshot().index, 20u);
  // A snapshot is ignored if it is not newer, or if it covers entries that are not applied yet.
  for (const Index through : {20, 21}) {
    piece = core.Step(At(503), SnapshotPiece{through, 0, Bytes("state"), true});
    EXPECT_FALSE(piece.write.has_value()) << through;
  }
}

Initial WithSnapshot() {
  auto voters = Voters({kA, kB, kC});
  Initial initial;
  initial.hard_state.term = 1;
  initial.trimmed_through = 100;
  initial.trimmed_term = 1;
  initial.trimmed_stamp_ns = 100;
  initial.trimmed_configuration = voters;
  initial.applied = 100;
  initial.snapshot.index = 100;
  initial.snapshot.term = 1;
  initial.snapshot.stamp_ns = 100;
  initial.snapshot.configuration = voters;
  initial.snapshot.bytes = 10 << 20;
  return initial;
}

// c is down and needs the snapshot. Each read starts a round of heartbeats, which b answers. These
// rounds must not resend the snapshot chunk to c.
TEST(SnapshotChunksTest, HeartbeatsForReadsDoNotResendChunkToSilentFollower) {
  Options options;
  options.self = kA;
  Core core(options, WithSnapshot(), At(0));
  core.Step(At(0), Timer{});
  core.Step(At(700), Timer{});
  Term term = core.term() + 1;
  Output out = core.Step(At(700), Received{kB, VoteResponse{core.term(), term, true, true}});
  core.Step(At(700), WriteDurable{out.write->id});
  out = core.Step(At(700), Received{kB, VoteResponse{term, term, false, true}});
  ASSERT_EQ(core.role(), Role::kLeader);
  core.Step(At(700), WriteDurable{out.write->id});
  std::uint64_t round = 1;
  int chunks = 0;
  const auto look = [&](const Output& o) {
    for (const Outgoing& m : o.messages) {
      if (const auto* append = std::get_if<AppendRequest>(&m.message); append && m.to == kB)
        round = append->round;
      if (std::holds_alternative<SnapshotRequest>(m.message) && m.to == kC) ++chunks;
    }
  };
  const auto answer = [&] {
    return core.Step(At(701), Received{kB, Accept(term, core.last_index(), round)});
  };
  look(answer());
  // c reports an empty log once, and is silent afterwards.
  AppendResponse refusal;
  refusal.term = term;
  refusal.rejected_prev = core.last_index() - 1;
  refusal.match_index = 0;
  refusal.round = round;
  look(core.Step(At(701), Received{kC, refusal}));
  ASSERT_EQ(chunks, 1);
  std::size_t served = 0;
  for (ReadId id = 1; id <= 1000; ++id) {  // all within one millisecond
    look(core.Step(At(701), Read{id}));
    Output o = answer();
    look(o);
    served += o.reads_ready.size();
  }
  EXPECT_EQ(served, 1000u);
  EXPECT_LE(chunks, 3) << "chunks (of 256 KiB) sent to a member that has not answered the first";
}

// The core follows b in term 2. It holds five entries and has applied three.
class FollowerSnapshotTest : public OneCoreTest {
 protected:
  FollowerSnapshotTest() {
    for (Index i = 2; i <= 5; ++i)
      From(kB, Append(2, i - 1, core_->TermAt(i - 1), {Command(i, 2, 0)}, 3));
    Step(Applied{3});
  }
  // Offers the core four bytes, at `offset`, of a snapshot of its own state at index `through`.
  // True if the core accepts them and outputs a write.
  bool Writes(Index through, std::uint64_t offset, bool last = false) {
    return Step(SnapshotPiece{through, offset, Bytes("1234"), last}).write.has_value();
  }
};

TEST_F(FollowerSnapshotTest, PartsOfOwnSnapshotAreWrittenOnlyInOrder) {
  disk_stalls_ = true;
  EXPECT_TRUE(Writes(3, 0));
  EXPECT_FALSE(Writes(2, 4));
  EXPECT_FALSE(Writes(3, 8));
  EXPECT_TRUE(Writes(3, 4, /*last=*/true));
  EXPECT_FALSE(Writes(3, 8));
}

TEST_F(FollowerSnapshotTest, FirstPartOfNewOwnSnapshotDiscardsUnfinishedOne) {
  Writes(2, 0);
  Writes(3, 0, /*last=*/true);
  EXPECT_EQ(core_->snapshot().index, 3u);
  EXPECT_EQ(core_->snapshot().bytes, 4u);
}

TEST_F(FollowerSnapshotTest, ChunkFromLeaderCancelsFollowersUnfinishedOwnSnapshot) {
  Writes(3, 0);
  From(kB, Chunk(10, 0));
  EXPECT_EQ(core_->making_snapshot(), 0u);
  EXPECT_FALSE(Writes(3, 4));
}

TEST_F(FollowerSnapshotTest, LeadersSnapshotReplacesOwnSnapshotThatIsNotDurable) {
  disk_stalls_ = true;
  Writes(3, 0, /*last=*/true);
  From(kB, Chunk(10, 0));
  Step(WriteDurable{From(kB, Chunk(10, 4)).write.value().id});
  EXPECT_EQ(core_->making_snapshot(), 0u);
  EXPECT_EQ(core_->snapshot().index, 10u);
}

TEST_F(FollowerSnapshotTest,
       FollowerMayTakeOwnSnapshotOnceItHasCommittedWhatPartlyReceivedOneCovers) {
  From(kB, Chunk(5, 0));
  From(kC, Append(3, 5, 2, {}, 5));
  EXPECT_TRUE(TakesSnapshot());
}

TEST_F(FollowerSnapshotTest,
       AlreadyCommittedSnapshotFromNextLeaderDropsPartlyReceivedOneAndUnblocksOwn) {
  From(kB, Chunk(10, 0));
  SnapshotRequest needless = Chunk(3, 0);
  needless.term = 3;
  From(kC, needless);
  EXPECT_TRUE(TakesSnapshot());
}

TEST_F(FollowerSnapshotTest, SnapshotOfAlreadyCommittedEntriesIsAnsweredWithDurableCommitIndex) {
  From(kB, Chunk(2, 0));
  EXPECT_EQ(Sent<AppendResponse>(kB).at(0).match_index, 3u);
  disk_stalls_ = true;
  From(kB, Append(2, 5, 2, {Command(6, 2, 0)}, 6));
  From(kB, Chunk(2, 0));
  EXPECT_EQ(Sent<AppendResponse>(kB).at(0).match_index, 5u);
}

TEST_F(FollowerSnapshotTest, ChunkFromEarlierTermIsRefusedWithCurrentTerm) {
  From(kC, Append(3, 5, 2, {}));
  From(kB, Chunk(10, 0));
  EXPECT_FALSE(Sent<AppendResponse>(kB).at(0).accepted);
  EXPECT_EQ(Sent<AppendResponse>(kB).at(0).term, 3u);
}

TEST_F(FollowerSnapshotTest, ChunkFromSecondLeaderOfTheTermIsDropped) {
  EXPECT_FALSE(From(kC, Chunk(10, 0)).install.has_value());
  EXPECT_EQ(core_->leader(), kB);
}

TEST_F(FollowerSnapshotTest, MalformedChunksAreDropped) {
  std::vector<SnapshotRequest> chunks(8, Chunk(10, 0));
  chunks[0].snapshot.index = 0;
  chunks[1].snapshot.term = 0;
  chunks[2].snapshot.term = 3;
  chunks[3].snapshot.configuration = nullptr;
  chunks[4].data = nullptr;
  chunks[5].data = Bytes("");
  chunks[6].data = Bytes("123456789");
  chunks[7].offset = 9;
  for (std::size_t i = 0; i < chunks.size(); ++i) {
    EXPECT_FALSE(From(kB, chunks[i]).write.has_value()) << i;
    EXPECT_TRUE(SentNothing()) << i;
  }
}

TEST_F(FollowerSnapshotTest, ChunkOfAnotherSnapshotIsNotAppendedAndFollowerAsksForOffsetZero) {
  From(kB, Chunk(10, 0));
  EXPECT_FALSE(From(kB, Chunk(11, 4)).install.has_value());
  EXPECT_EQ(Sent<SnapshotResponse>(kB).at(0).offset, 0u);
}

TEST_F(FollowerSnapshotTest, InstallingSnapshotOfALogPrefixKeepsTheLaterEntries) {
  From(kB, Chunk(4, 0));
  EXPECT_EQ(From(kB, Chunk(4, 4)).write.value().trim_through, 4u);
  EXPECT_EQ(core_->TermAt(3), 0u);
  EXPECT_EQ(core_->last_index(), 5u);
}

TEST_F(FollowerSnapshotTest, FollowerCampaignsAmongVotersOfInstalledSnapshot) {
  for (SnapshotRequest chunk : {Chunk(10, 0), Chunk(10, 4)}) {
    chunk.snapshot.configuration = Voters({kA, kB, kD});
    From(kB, chunk);
  }
  TimeOut();
  EXPECT_EQ(Sent<VoteRequest>(kC).size(), 0u);
  EXPECT_EQ(Sent<VoteRequest>(kD).size(), 1u);
}

class LeaderSnapshotTest : public OneCoreTest {
 protected:
  // Makes the core the leader of term 2. Follower c then reports an empty log, so it needs a
  // snapshot.
  void LeadEmptyC(Initial initial = WithSnapshot()) {
    Start(std::move(initial));
    Win();
    From(kB, Ack());
    From(kC, Refusal(100, 0));
  }
  SnapshotResponse Wants(std::uint64_t offset) const { return {2, 100, offset, round_}; }
};

TEST_F(LeaderSnapshotTest, LeaderWantsSnapshotTakenForEmptyFollowerAndSendsItOnceComplete) {
  Initial initial = WithSnapshot();
  initial.snapshot = {};
  LeadEmptyC(initial);
  EXPECT_TRUE(core_->snapshot_wanted());
  Step(SnapshotPiece{100, 0, Bytes("1234"), false});
  EXPECT_FALSE(core_->snapshot_wanted());
  EXPECT_FALSE(core_->sending_snapshot());
  Step(SnapshotPiece{100, 4, Bytes("5678"), true});
  EXPECT_EQ(Sent<SnapshotRequest>(kC).size(), 1u);
  EXPECT_TRUE(core_->sending_snapshot());
}

TEST_F(LeaderSnapshotTest, SnapshotToFollowerThatNeverAnsweredDoesNotCountAsBeingSent) {
  Win();
  Step(Propose{Bytes(std::string(2 << 20, 'x'))});
  From(kB, Ack());
  ASSERT_TRUE(TakesSnapshot());
  Beat();
  ASSERT_EQ(Sent<SnapshotRequest>(kC).size(), 1u);
  EXPECT_FALSE(core_->sending_snapshot());
}

TEST_F(LeaderSnapshotTest, AnswerWithLaterTermDeposesLeaderOnlyIfFromAMember) {
  LeadEmptyC();
  From(kD, SnapshotResponse{.term = 3});
  EXPECT_EQ(core_->role(), Role::kLeader);
  From(kC, SnapshotResponse{.term = 3});
  EXPECT_EQ(core_->role(), Role::kFollower);
  EXPECT_EQ(core_->term(), 3u);
}

TEST_F(LeaderSnapshotTest, AnswerWithWrongTermRoundIndexOrOffsetGetsNoChunk) {
  LeadEmptyC();
  std::vector<SnapshotResponse> answers(4, Wants(4));
  answers[0].term = 1;
  answers[1].round = round_ + 1;
  answers[2].index = 99;
  answers[3].offset = core_->snapshot().bytes;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    From(kC, answers[i]);
    EXPECT_TRUE(SentNothing()) << i;
  }
}

TEST_F(LeaderSnapshotTest, LateChunkRequestIsIgnoredAfterFollowerHasCaughtUp) {
  LeadEmptyC();
  From(kC, Ack());
  From(kC, Wants(4));
  EXPECT_TRUE(SentNothing());
}

TEST_F(LeaderSnapshotTest, RequestForEarlierChunkIsServedOnlyIfFromALaterRound) {
  LeadEmptyC();
  From(kC, Wants(8));
  From(kC, Wants(4));
  EXPECT_TRUE(SentNothing());
  Beat();
  From(kC, Wants(0));
  EXPECT_EQ(Sent<SnapshotRequest>(kC).at(0).offset, 0u);
}

TEST_F(LeaderSnapshotTest, ChunkIsResentOnlyOnceTheFollowerHasAnsweredALaterRound) {
  LeadEmptyC();
  From(kC, Wants(4));
  for (int loss = 0; loss < 2; ++loss) {
    for (int i = 0; i < 2; ++i) {
      Beat();
      EXPECT_TRUE(Sent<SnapshotRequest>(kC).empty());
      EXPECT_EQ(Sent<AppendRequest>(kC).size(), 1u);
      From(kB, Ack());
    }
    From(kC, Accept(2, 0, round_));
    Beat();
    EXPECT_EQ(Sent<SnapshotRequest>(kC).at(0).offset, 4u);
  }
}

TEST_F(LeaderSnapshotTest, AnswerToSnapshotChunkCountsTowardsReadQuorum) {
  LeadEmptyC();
  Step(Read{7});
  Beat();
  EXPECT_EQ(From(kC, Wants(4)).reads_ready.size(), 1u);
}

}  // namespace
}  // namespace tenure::raft
