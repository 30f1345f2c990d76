#include "member/actor/snapshots.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>

namespace tenure::member {
namespace {

// The size of a snapshot piece: quick to encode in one turn, and far below the 4 MiB limit of a
// message between members.
constexpr std::size_t kChunkBytes = 256 << 10;
// The approximate size of a snapshot message to another member. The transport's limit is 4 MiB.
constexpr std::size_t kSentBytes = 1 << 20;

// A snapshot is due when the log is this many times the last snapshot's size, and at least
// kLogAtLeast. Snapshots then add a quarter to the disk's writes. The limits in Options can make a
// snapshot due earlier.
constexpr std::size_t kLogPerSnapshot = 4;
constexpr std::size_t kLogAtLeast = 8 << 20;

}  // namespace

// ---- Taking

bool Snapshots::Due(const raft::Core& core, Index applied) const {
  if (applied <= core.snapshot().index) return false;
  if (core.snapshot_wanted() || Damaged(core)) return true;
  const std::size_t bytes = core.log_bytes_after_snapshot();
  // A new snapshot would make a follower that is receiving the last one start over. So the leader
  // waits, until the log is half full.
  if (core.sending_snapshot()) return bytes >= options_.log_bytes_max / 2;
  const std::size_t worth = std::max(kLogAtLeast, kLogPerSnapshot * core.snapshot().bytes);
  return bytes >= std::min({worth, options_.snapshot_log_bytes, options_.log_bytes_max / 2});
}

std::optional<raft::SnapshotPiece> Snapshots::Next(const raft::Core& core,
                                                   machine::Machine& machine, Index applied,
                                                   raft::WriteId durable) {
  // Waits until the previous piece is durable. That includes a snapshot's final piece: until then
  // Due() is still true, and would begin a second snapshot.
  if (durable < written_by_) return std::nullopt;
  if (encoder_ == nullptr) {
    if (!Due(core, applied)) return std::nullopt;
    encoder_ = machine.Freeze();
    through_ = applied;
    read_bytes_ = 0;
    if (encoder_ == nullptr || !encoder_->Next(kChunkBytes, &read_ahead_)) {
      encoder_.reset();
      return std::nullopt;
    }
  }
  raft::SnapshotPiece piece;
  piece.through = through_;
  piece.offset = read_bytes_;
  piece.data = std::make_shared<const std::string>(std::move(read_ahead_));
  read_bytes_ += piece.data->size();
  read_ahead_.clear();
  piece.last = !encoder_->Next(kChunkBytes, &read_ahead_);
  if (piece.last) {
    const absl::Status status = encoder_->status();
    encoder_.reset();
    if (!status.ok()) return std::nullopt;
  }
  return piece;
}

void Snapshots::OnPieceWritten(const raft::Core& core, raft::WriteId write) {
  written_by_ = write;
  if (core.making_snapshot() != through_) encoder_.reset();
}

// ---- Sending

// Joins several stored pieces into one message. Only one message is in flight at a time, and each
// takes a round trip. With small messages, the log could grow faster than the snapshot arrives.
absl::StatusOr<raft::Payload> Snapshots::ReadFrom(Index index, std::uint64_t offset) const {
  absl::StatusOr<raft::Payload> first = storage_->ReadSnapshot(index, offset);
  if (!first.ok() || (*first)->size() >= kSentBytes) return first;
  std::string all(**first);
  while (all.size() < kSentBytes) {
    const absl::StatusOr<raft::Payload> next = storage_->ReadSnapshot(index, offset + all.size());
    // An error usually just means that the snapshot ends here. If it is damage, the next request
    // fails on its first piece.
    if (!next.ok()) break;
    all += **next;
  }
  return std::make_shared<const std::string>(std::move(all));
}

absl::Status Snapshots::Fill(raft::SnapshotRequest& request) {
  absl::StatusOr<raft::Payload> data = ReadFrom(request.snapshot.index, request.offset);
  if (!data.ok()) {
    if (!absl::IsNotFound(data.status())) damaged_ = request.snapshot.index;
    return data.status();
  }
  request.data = *std::move(data);
  return absl::OkStatus();
}

// ---- Restoring

absl::StatusOr<machine::Machine> Snapshots::Restore(const raft::SnapshotInfo& snapshot) const {
  machine::SnapshotDecoder decoder(options_.machine_version);
  for (std::uint64_t at = 0; at < snapshot.bytes;) {
    absl::StatusOr<raft::Payload> chunk = storage_->ReadSnapshot(snapshot.index, at);
    if (!chunk.ok()) return chunk.status();
    if (absl::Status status = decoder.Add(**chunk); !status.ok()) return status;
    at += (*chunk)->size();
  }
  return decoder.Finish();
}

absl::StatusOr<std::optional<machine::Machine>> Snapshots::Install(
    const raft::InstallPiece& piece) {
  if (piece.offset == 0) decoder_.emplace(options_.machine_version);
  absl::Status status = decoder_->Add(*piece.data);
  if (status.ok() && !piece.last) return std::nullopt;
  absl::StatusOr<machine::Machine> machine =
      status.ok() ? decoder_->Finish() : absl::StatusOr<machine::Machine>(std::move(status));
  decoder_.reset();
  if (!machine.ok()) return machine.status();
  return *std::move(machine);
}

}  // namespace tenure::member
