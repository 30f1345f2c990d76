// How the growth of the log sets the pace of snapshots, and a backlog the pace of entries.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "member/snapshots/snapshots.h"
#include "tests/member/snapshots/stored_keys.h"
#include "tests/member/solo.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

// The test plays the actor of a follower, between its core and its Snapshots.
class SnapshotPaceTest : public SoloTest {
 protected:
  static constexpr std::size_t kKib = 1 << 10;
  static constexpr std::size_t kMib = 1 << 20;

  void StartAfterASnapshotOf(std::uint64_t bytes) {
    raft::Initial initial;
    initial.hard_state.term = initial.trimmed_term = 2;
    initial.trimmed_through = initial.applied = 10;
    initial.trimmed_configuration = Voters(voters_);
    initial.snapshot = {10, 2, 0, Voters(voters_), bytes};
    follower_.emplace(raft::Options{.self = Id(1)}, std::move(initial), Instant());
  }
  void Give(raft::Event event) {
    const raft::Output out = follower_->Step(Instant(), std::move(event));
    if (out.write.has_value()) written_ = out.write->id;
  }
  // Appends, commits and applies one entry.
  void Grow(const raft::Payload& payload, Index trim_through = 0) {
    const Index last = follower_->last_index();
    const raft::Entry entry{
        .index = last + 1, .term = 2, .kind = raft::EntryKind::kCommands, .payload = payload};
    raft::AppendRequest request{2, last, 2, {entry}, last + 1, 1};
    request.trim_through = trim_through;
    Give(raft::Received{Id(2), std::move(request)});
    Give(raft::Applied{last + 1});
  }
  std::optional<raft::SnapshotPiece> WriteAPiece(Snapshots& snapshots) {
    std::optional<raft::SnapshotPiece> piece =
        snapshots.Next(*follower_, state_, follower_->last_index(), written_);
    if (!piece.has_value()) return piece;
    Give(*piece);
    snapshots.OnPieceWritten(*follower_, written_);
    Give(raft::WriteDurable{written_});
    return piece;
  }

  machine::Machine state_ = MachineWithKeys(1, 1);
  std::optional<raft::Core> follower_;
  raft::WriteId written_ = 0;
};

TEST_F(SnapshotPaceTest, PiecesGrowWhileTheLogGrowsFastAndShrinkAfterwards) {
  state_ = MachineWithKeys(400, 10'000);
  for (const bool durable : {true, false}) {
    disk_.claims_durable = durable;
    StartAfterASnapshotOf(1);
    Snapshots snapshots(&disk_, {.log_bytes_max = 64 * kMib, .snapshot_log_bytes = 1});
    Grow(Bytes("x"));
    // Each piece is encoded one call before it is returned.
    for (const auto& [grown_kib, piece_kib] :
         {std::pair(0, 256), {20, 256}, {500, 640}, {0, 1792}, {0, 256}}) {
      if (grown_kib > 0) Grow(Bytes(std::string(grown_kib * kKib, 'x')));
      const std::size_t kib = WriteAPiece(snapshots).value().data->size() / kKib;
      EXPECT_GE(kib, static_cast<std::size_t>(piece_kib));
      EXPECT_LT(kib, static_cast<std::size_t>(piece_kib) + 32);
    }
  }
}

TEST_F(SnapshotPaceTest, SnapshotOf256MibOrMoreWaitsForAsMuchLogAsMemoryAndDiskAllow) {
  const raft::Payload mebibyte = Bytes(std::string(kMib, 'x'));
  const auto log_mib_until_due = [&](std::uint64_t snapshot_bytes, std::size_t log_bytes_max,
                                     std::uint64_t disk_bytes = kNoLimit) {
    StartAfterASnapshotOf(snapshot_bytes);
    Snapshots snapshots(&disk_, {.log_bytes_max = log_bytes_max, .snapshot_log_bytes = 4 * kMib});
    snapshots.SetDiskBytes(disk_bytes);
    int mib = 0;
    for (; mib < 200 && !WriteAPiece(snapshots).has_value(); ++mib) Grow(mebibyte);
    return mib;
  };
  EXPECT_EQ(log_mib_until_due(256 * kMib - 1, 1024 * kMib), 4);
  EXPECT_EQ(log_mib_until_due(300 * kMib, 1024 * kMib), 150) << "half of the snapshot";
  EXPECT_EQ(log_mib_until_due(800 * kMib, 512 * kMib), 128) << "a quarter of the log's limit";
  EXPECT_EQ(log_mib_until_due(1200 * kMib, 512 * kMib), 150) << "an eighth of the snapshot";
  EXPECT_EQ(log_mib_until_due(256 * kMib, 512 * kMib, 4096 * kMib), 128);
  EXPECT_EQ(log_mib_until_due(256 * kMib, 512 * kMib, 4095 * kMib), 32) << "a small disk";
  EXPECT_EQ(log_mib_until_due(800 * kMib, 40 * kMib), 20) << "half of the log's limit";
}

TEST_F(SnapshotPaceTest, SnapshotWithoutADiskIsReadFromAnyOffsetUntilTheLogHasPassedIt) {
  disk_.claims_durable = false;
  state_ = MachineWithKeys(60, 10'000);
  const std::string whole = WholeSnapshotOf(state_);
  StartAfterASnapshotOf(1);
  Snapshots snapshots(&disk_, {.log_bytes_max = 64 * kMib, .snapshot_log_bytes = kMib});
  Grow(Bytes(std::string(kMib, 'x')));
  while (!WriteAPiece(snapshots).value().last) {
  }
  ASSERT_EQ(follower_->trimmed_through(), 11u);
  EXPECT_FALSE(WriteAPiece(snapshots).has_value());
  raft::SnapshotRequest request{.snapshot = follower_->snapshot()};
  for (const std::size_t offset : {std::size_t{0}, 300 * kKib, whole.size() - 1}) {
    request.offset = offset;
    ASSERT_OK(snapshots.Fill(request));
    EXPECT_TRUE(*request.data == whole.substr(offset)) << offset;
  }
  Grow(Bytes(std::string(100 * kKib, 'x')));
  Grow(Bytes("x"), /*trim_through=*/12);
  EXPECT_FALSE(WriteAPiece(snapshots).has_value());
  EXPECT_EQ(snapshots.Fill(request).code(), absl::StatusCode::kNotFound);
  EXPECT_FALSE(snapshots.HasNext(written_));
}

// The core refuses such a snapshot. Freeing it would ask for another turn, which would begin the
// next one, without end.
TEST_F(SnapshotPaceTest, MemberBeginsNoSnapshotWhileItReceivesOne) {
  disk_.claims_durable = false;
  StartAfterASnapshotOf(1);
  Snapshots snapshots(&disk_, {.log_bytes_max = 64 * kMib, .snapshot_log_bytes = 1});
  Give(raft::Received{
      Id(2), raft::SnapshotRequest{2, {12, 2, 0, Voters(voters_), 8}, 0, Bytes("1234"), 1}});
  Grow(Bytes("x"));
  for (int turn = 0; turn < 3; ++turn) {
    EXPECT_FALSE(WriteAPiece(snapshots).has_value());
    EXPECT_FALSE(snapshots.HasNext(written_));
  }
  Grow(Bytes("x"));  // the log now has all that the received snapshot would bring
  EXPECT_TRUE(WriteAPiece(snapshots).has_value());
  EXPECT_EQ(follower_->snapshot().index, 12u);
}

using BacklogPaceTest = SoloTest;

TEST_F(BacklogPaceTest, LeaderWorksOffExpiredKeysFasterThanItsHeartbeatsAndIsQuietAfterwards) {
  genesis_.limits.cleanup_per_entry = 1;
  Lead();
  const Session session = Open();
  std::vector<ClientRequest> requests;
  for (Sequence i = 1; i <= 40; ++i) {
    requests.push_back(
        RequestFor({.session = session.id,
                    .key = session.key,
                    .sequence = i,
                    .operation = Begin{.key = std::to_string(i), .retention_ns = 1}}));
  }
  wire_.sink->OnClientRequests(kConnection, std::move(requests));
  Pass(10);
  Call(session.Close());
  const Index closed = core_->last_index();
  Pass(100);
  EXPECT_THAT(core_->last_index() - closed, ::testing::AllOf(::testing::Ge(8), ::testing::Le(10)));
  Pass(900);
  const Index done = core_->last_index();
  EXPECT_GE(done - closed, 40u);
  Pass(5000);
  EXPECT_EQ(core_->last_index(), done);
}

}  // namespace
}  // namespace tenure::member
