#include "member/snapshots/snapshots.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "member/snapshot_due.h"

namespace tenure::member {
namespace {

// The size of a snapshot piece: quick to encode in one turn. While the log grows fast, a piece has
// kPiecePerLog times the log's growth since the last piece, so that the snapshot ends before the
// log is full. The greatest piece, after kSentBytes of others, still fits into a message.
constexpr std::size_t kPieceBytesMin = 256 << 10;
constexpr std::size_t kPieceBytesMax = 1792 << 10;
constexpr std::size_t kPiecePerLog = 32;
// The greatest snapshot message to another member. The transport's limit is 4 MiB.
constexpr std::size_t kSentBytesMax = 3 << 20;

}  // namespace

// ---- Taking

bool Snapshots::Due(const raft::Core& core, Index applied) const {
  if (core.snapshot_wanted()) return true;
  // The core refuses a snapshot of this member while it receives the leader's.
  if (applied <= core.snapshot().index || core.receiving_snapshot()) return false;
  if (Damaged(core)) return true;
  const std::size_t bytes = core.log_bytes_after_snapshot();
  // A new snapshot would make a follower that is receiving the last one start over. So the leader
  // waits, until the log is half full, or as long as its disk allows.
  if (core.sending_snapshot())
    return bytes >= std::min<std::uint64_t>(options_.log_bytes_max / 2, LogRoomOn(disk_bytes_));
  return bytes >= SnapshotDueAt(core.snapshot().bytes, disk_bytes_, options_.snapshot_log_bytes,
                                options_.log_bytes_max);
}

std::optional<raft::SnapshotPiece> Snapshots::Next(const raft::Core& core,
                                                   machine::Machine& machine, Index applied,
                                                   raft::WriteId durable) {
  // No follower can continue from a snapshot that is older than the log.
  if (shared_.index() != 0 && shared_.index() < core.trimmed_through()) shared_.DropComplete();
  shared_.FreeSome();
  // Waits until the previous piece is durable. That includes a snapshot's final piece: until then
  // Due() is still true, and would begin a second snapshot.
  if (durable < written_by_) return std::nullopt;
  if (encoder_ == nullptr) {
    if (!Due(core, applied)) return std::nullopt;
    encoder_ = machine.Freeze();
    through_ = applied;
    read_bytes_ = 0;
    log_bytes_ = core.log_bytes();
    if (encoder_ == nullptr || !ReadAhead(kPieceBytesMin)) {
      encoder_.reset();
      return std::nullopt;
    }
  }
  raft::SnapshotPiece piece;
  piece.through = through_;
  piece.offset = read_bytes_;
  piece.data = std::make_shared<const std::string>(std::move(read_ahead_));
  read_bytes_ += piece.data->size();
  if (shares_) shared_.Add(piece.offset, std::move(shared_ahead_));
  const std::size_t before = std::exchange(log_bytes_, core.log_bytes());
  const std::size_t grown = log_bytes_ - std::min(before, log_bytes_);
  piece.last = !ReadAhead(std::clamp(kPiecePerLog * grown, kPieceBytesMin, kPieceBytesMax));
  if (piece.last) {
    const absl::Status status = encoder_->status();
    encoder_.reset();
    if (!status.ok()) return std::nullopt;
  }
  return piece;
}

bool Snapshots::ReadAhead(std::size_t bytes) {
  return shares_ ? encoder_->NextShared(bytes, &read_ahead_, &shared_ahead_)
                 : encoder_->Next(bytes, &read_ahead_);
}

void Snapshots::OnPieceWritten(const raft::Core& core, raft::WriteId write) {
  written_by_ = write;
  if (core.making_snapshot() != through_) {
    Abandon();
  } else if (shares_ && encoder_ == nullptr) {
    shared_.Complete(through_);
  }
}

void Snapshots::Abandon() {
  encoder_.reset();
  shared_.DropUnfinished();
}

void Snapshots::OnNewMachine() {
  Abandon();
  shared_.DropComplete();
}

void Snapshots::RemoveBytes(raft::WriteBatch& batch) {
  if (batch.chunk.has_value()) {
    batch.chunk->offset = 0;
    batch.chunk->data = std::make_shared<const std::string>();
  }
  if (batch.snapshot.has_value()) batch.snapshot->bytes = 0;
}

// ---- Sending

absl::StatusOr<raft::Payload> Snapshots::ReadPart(Index index, std::uint64_t offset) const {
  return shares_ ? shared_.Read(index, offset) : storage_->ReadSnapshot(index, offset);
}

// Joins several stored pieces into one message. Only one message is in flight at a time, and each
// takes a round trip. With small messages, the log could grow faster than the snapshot arrives.
absl::StatusOr<raft::Payload> Snapshots::ReadFrom(Index index, std::uint64_t offset) const {
  absl::StatusOr<raft::Payload> first = ReadPart(index, offset);
  if (!first.ok() || (*first)->size() >= kSentBytes) return first;
  std::string all(**first);
  while (all.size() < kSentBytes) {
    const absl::StatusOr<raft::Payload> next = ReadPart(index, offset + all.size());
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
    // Without a disk, a snapshot that is not found may have been dropped.
    if (shares_ || !absl::IsNotFound(data.status())) damaged_ = request.snapshot.index;
    return data.status();
  }
  request.data = *std::move(data);
  // A shared piece ends with a whole record, which can have megabytes.
  if (request.data->size() > kSentBytesMax) {
    request.data = std::make_shared<const std::string>(*request.data, 0, kSentBytesMax);
  }
  return absl::OkStatus();
}

}  // namespace tenure::member
