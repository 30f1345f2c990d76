// When a member takes a snapshot, how it sends it, and what it restores from it.
#include "member/snapshots/snapshots.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "machine/snapshot/snapshot.h"
#include "tests/member/solo.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

class MemberSnapshotTest : public SoloTest {
 protected:
  static constexpr Index kThrough = 10;
  static constexpr std::int64_t kStampNs = 5000;
  static constexpr std::size_t kPlenty = 1 << 30;

  MemberSnapshotTest() { EXPECT_OK(state_.Start(genesis_, 0)); }

  // The member starts, and gets a snapshot from n2 before it has applied anything.
  void Install() {
    Resume();
    std::string bytes;
    EXPECT_TRUE(state_.Freeze()->Next(kPlenty, &bytes));
    Hear(Id(2),
         raft::SnapshotRequest{.term = 2,
                               .snapshot = {kThrough, 2, kStampNs, Voters(voters_), bytes.size()},
                               .data = Bytes(bytes),
                               .round = 1});
    EXPECT_EQ(Status().applied, kThrough);
  }
  // Call after Install(). The member becomes the leader, and n3 reports an empty log.
  void LeadOneThatLags() {
    Pass(1);
    silent_ = {"n3"};
    Elect();
    Hear(Id(3),
         raft::AppendResponse{.term = 3, .rejected_prev = kThrough, .round = 1, .promise_ns = 1});
    Pass(1);  // n2 confirms the state
  }
  // The member leads alone. Its next turn acquires 300 locks of 4 kB each, and then a snapshot is
  // due.
  void QueueALargeState() {
    voters_ = {1};
    Lead({.snapshot_log_bytes = 1 << 20});
    Session session = Open();
    for (int i = 0; i < 300; ++i) {
      Command command = session.Acquire(std::to_string(i), absl::ZeroDuration());
      std::get<AcquireLock>(command.operation).value = std::string(4000, 'v');
      wire_.sink->OnClientRequests(kConnection, {RequestFor(command)});
    }
  }
  std::ptrdiff_t PiecesWritten() const {
    return std::count_if(disk_.batches.begin(), disk_.batches.end(),
                         [](const raft::WriteBatch& batch) { return batch.chunk.has_value(); });
  }
  bool IsDue(const Snapshots::Options& options) {
    return Snapshots(&disk_, options).Next(*core_, state_, Status().applied, 0).has_value();
  }
  bool SaysItHoldsCommands() {
    Hear(Id(3), Hello{.in = true, .answer_wanted = true});
    return LastTo<Hello>(3).holds_commands;
  }
  void ExpectToStopWhenRemoved() {
    Append({.kind = raft::EntryKind::kConfiguration,
            .stamp_ns = kStampNs,
            .configuration = Voters({2, 3})});
    Pass(1000);
    EXPECT_EQ(stopped_.code(), absl::StatusCode::kPermissionDenied);
  }

  machine::Machine state_;
};

// ---- Taking

TEST_F(MemberSnapshotTest, NextSnapshotWaitsUntilTheLastPieceIsDurable) {
  Install();
  Append({.stamp_ns = kStampNs});
  Snapshots snapshots(&disk_, {.log_bytes_max = kPlenty, .snapshot_log_bytes = 0});
  ASSERT_TRUE(snapshots.Next(*core_, state_, kThrough + 1, /*durable=*/6).value().last);
  snapshots.OnPieceWritten(*core_, /*write=*/7);
  EXPECT_FALSE(snapshots.Next(*core_, state_, kThrough + 1, 6).has_value());
  EXPECT_TRUE(snapshots.Next(*core_, state_, kThrough + 1, 7).has_value());
}

TEST_F(MemberSnapshotTest, SnapshotIsDueWhenTheLogHasGrownEnoughAndSomethingNewIsApplied) {
  Install();
  EXPECT_FALSE(IsDue({.log_bytes_max = kPlenty, .snapshot_log_bytes = 0}));
  Append({.stamp_ns = kStampNs});
  const std::size_t grown = Status().log_bytes;
  EXPECT_FALSE(IsDue({.log_bytes_max = kPlenty, .snapshot_log_bytes = grown + 1}));
  EXPECT_TRUE(IsDue({.log_bytes_max = kPlenty, .snapshot_log_bytes = grown}));
}

TEST_F(MemberSnapshotTest, NextSnapshotWaitsForAHalfFullLogWhileTheLastOneIsBeingSent) {
  Install();
  LeadOneThatLags();
  const std::size_t grown = Status().log_bytes;
  EXPECT_FALSE(IsDue({.log_bytes_max = 2 * grown + 2, .snapshot_log_bytes = 1}));
  EXPECT_TRUE(IsDue({.log_bytes_max = 2 * grown, .snapshot_log_bytes = 1}));
}

TEST_F(MemberSnapshotTest, NoPieceIsPendingAfterTheLastPieceOfASnapshot) {
  Follow();
  Snapshots snapshots(&disk_, {.log_bytes_max = kPlenty, .snapshot_log_bytes = 1});
  EXPECT_TRUE(snapshots.Next(*core_, state_, Status().applied, 0).value().last);
  EXPECT_FALSE(snapshots.HasNext(0));
}

TEST_F(MemberSnapshotTest, SlowDiskDoesNotCauseASecondSnapshot) {
  Follow({.snapshot_log_bytes = 50'000});
  disk_.stalled = true;
  Append(LongEntry());
  Append({});
  disk_.Resume();
  Pass(100);
  EXPECT_EQ(PiecesWritten(), 1);
}

// The Loop serves its sockets between two pieces.
TEST_F(MemberSnapshotTest, EachTurnOfTheLoopWritesOnePiece) {
  QueueALargeState();
  for (int turn = 1; turn <= 4; ++turn) {
    wire_.sink->OnClientRequests(kConnection, {RequestFor({.operation = GetLock{"x"}})});
    world_.Step();
    EXPECT_EQ(PiecesWritten(), turn);
  }
}

TEST_F(MemberSnapshotTest, LargeSnapshotIsWrittenWithoutDelayAndFullyRestored) {
  turn_bytes_ = kPlenty;  // one turn applies all commands, so the snapshot has them all
  QueueALargeState();
  Pass(0);
  const ClusterStatus before = Status();
  EXPECT_EQ(before.log_bytes, 0u);
  Start();
  EXPECT_EQ(Status().locks, 300u);
  EXPECT_EQ(Status().state_hash, before.state_hash);
}

// ---- Sending

TEST_F(MemberSnapshotTest, SnapshotRequestIsFilledWithStoredPiecesUpToOneMebibyte) {
  QueueALargeState();
  Pass(0);
  raft::SnapshotRequest request{.snapshot = core_->snapshot()};
  ASSERT_OK(Snapshots(&disk_, {}).Fill(request));
  EXPECT_EQ(request.data->size(), 1u << 20);
}

TEST_F(MemberSnapshotTest, PieceOfMoreThanThreeMebibytesIsSentInTwoRequests) {
  Resume();
  const std::string bytes = std::string(3 << 20, 'a') + "rest";
  raft::SnapshotRequest request{.snapshot = {1, 1, 0, Voters(voters_), bytes.size()}};
  disk_.Write({.chunk = raft::SnapshotChunk{1, 0, Bytes(bytes)}, .snapshot = request.snapshot},
              [](absl::Status) {});
  Snapshots snapshots(&disk_, {});
  ASSERT_OK(snapshots.Fill(request));
  ASSERT_EQ(request.data->size(), 3u << 20);
  request.offset = request.data->size();
  ASSERT_OK(snapshots.Fill(request));
  EXPECT_EQ(*request.data, "rest");
}

TEST_F(MemberSnapshotTest, LeaderGoesOnWhileItsStorageReadsTheNextPart) {
  Install();
  disk_.reads_stall = true;
  disk_.read_status = absl::InternalError("a read before the prefetch would block the Loop");
  LeadOneThatLags();
  Pass(1000);
  EXPECT_EQ(Status().leader, Id(1));
  EXPECT_EQ(Logged("cannot read its snapshot"), 0);
  EXPECT_EQ(disk_.prefetching.size(), 1u);
  disk_.read_status = absl::OkStatus();
  disk_.ResumeReads();
  Pass(0);
  EXPECT_EQ(LastTo<raft::SnapshotRequest>(3).snapshot.index, kThrough);
}

TEST_F(MemberSnapshotTest, ReadErrorIsLoggedOnceForADamagedSnapshotButNotForAReplacedOne) {
  Install();
  disk_.read_status = absl::NotFoundError("replaced");
  LeadOneThatLags();
  EXPECT_THAT(SentTo<raft::SnapshotRequest>(3), IsEmpty());
  EXPECT_EQ(Logged("cannot read its snapshot"), 0);
  disk_.read_status = absl::DataLossError("page 7");
  disk_.stalled = true;          // so the next snapshot takes a while
  for (int i = 0; i < 4; ++i) {  // n3 answers heartbeats, so the leader tries the chunk again
    Pass(100);
    Hear(Id(3), raft::AppendResponse{.term = 3,
                                     .accepted = true,
                                     .round = LastTo<raft::AppendRequest>(3).round,
                                     .promise_ns = 1});
  }
  EXPECT_EQ(Logged("cannot read its snapshot"), 1);
}

// ---- Restoring

TEST_F(MemberSnapshotTest, RestartedMemberTakesRaftTermAndTimeFromItsSnapshotAndCanSendIt) {
  Install();
  Start();
  LeadOneThatLags();
  EXPECT_EQ(LastTo<raft::VoteRequest>(2).last_term, 2u);
  EXPECT_EQ(LastTo<raft::AppendRequest>(2).entries.at(0).stamp_ns, kStampNs);
  EXPECT_EQ(LastTo<raft::SnapshotRequest>(3).snapshot.index, kThrough);
}

TEST_F(MemberSnapshotTest, MemberThatInstalledASnapshotStopsWhenItIsRemoved) {
  Install();
  ExpectToStopWhenRemoved();
}

TEST_F(MemberSnapshotTest, MemberThatRestartedFromASnapshotStopsWhenItIsRemoved) {
  Install();
  Start();
  ExpectToStopWhenRemoved();
}

TEST_F(MemberSnapshotTest, MachineVersionFromASnapshotKeepsOlderProgramsOut) {
  Install();
  Hear(Id(3, 2), Hello{.machine_version = 1}, ClusterId());
  EXPECT_THAT(LastTo<NotAMember>(3).reason, HasSubstr("needs machine version"));
}

// If the member denied holding commands, the other members could start a new, empty cluster, and
// the commands would be lost.
TEST_F(MemberSnapshotTest, MemberReportsHoldingCommandsEvenIfTheyAreOnlyInItsSnapshot) {
  Follow({.snapshot_log_bytes = 50'000});
  Append(LongEntry());
  ASSERT_EQ(Status().log_bytes, 0u);
  EXPECT_TRUE(SaysItHoldsCommands());
  Start();
  EXPECT_TRUE(SaysItHoldsCommands());
}

}  // namespace
}  // namespace tenure::member
