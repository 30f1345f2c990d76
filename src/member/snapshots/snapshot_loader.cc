#include "member/snapshots/snapshot_loader.h"

#include <algorithm>
#include <utility>

#include "base/require.h"

namespace tenure::member {
namespace {

// How many keys of a discarded machine one step frees: a few milliseconds of work.
constexpr std::size_t kKeysFreedPerStep = 16'384;

}  // namespace

void SnapshotLoader::Load(const raft::SnapshotInfo& snapshot) {
  DiscardDecoder();
  decoder_.emplace(machine_version_);
  loading_ = true;
  snapshot_ = snapshot;
  offset_ = 0;
  unread_ = {};
}

SnapshotLoader::Result SnapshotLoader::Advance() {
  while (!discarded_.empty()) {
    if (!discarded_.front().Dismantle(kKeysFreedPerStep)) return std::nullopt;
    discarded_.pop_front();
  }
  if (!loading_) return std::nullopt;
  if (absl::Status status = DecodeStep(); !status.ok()) return status;
  if (offset_ < snapshot_.bytes) return std::nullopt;
  loading_ = false;
  part_ = nullptr;
  return Finish();
}

absl::Status SnapshotLoader::DecodeStep() {
  const std::uint64_t end = std::min<std::uint64_t>(snapshot_.bytes, offset_ + step_bytes_);
  while (offset_ < end) {
    if (unread_.empty()) {
      absl::StatusOr<raft::Payload> part = storage_->ReadSnapshot(snapshot_.index, offset_);
      if (!part.ok()) return part.status();
      part_ = *std::move(part);
      unread_ = *part_;
    }
    const absl::string_view bytes = unread_.substr(0, end - offset_);
    if (absl::Status status = decoder_->Add(bytes); !status.ok()) return status;
    unread_.remove_prefix(bytes.size());
    offset_ += bytes.size();
  }
  return absl::OkStatus();
}

SnapshotLoader::Result SnapshotLoader::Receive(const raft::InstallPiece& piece,
                                               const machine::Machine& current) {
  Require(!loading_, "only a member with a disk loads a stored snapshot");
  if (piece.offset == 0) {
    DiscardDecoder();
    decoder_.emplace(machine_version_, &current);
    snapshot_ = piece.snapshot;
  }
  Require(decoder_.has_value(), "the pieces of a snapshot arrive from offset 0");
  if (absl::Status status = decoder_->Add(*piece.data); !status.ok()) return status;
  return piece.last ? Finish() : Result(std::nullopt);
}

void SnapshotLoader::DiscardDecoder() {
  if (decoder_.has_value()) Discard(decoder_->Abandon());
  decoder_.reset();
}

SnapshotLoader::Result SnapshotLoader::Finish() {
  absl::StatusOr<machine::Machine> machine = decoder_->Finish();
  decoder_.reset();
  if (!machine.ok()) return machine.status();
  return *std::move(machine);
}

}  // namespace tenure::member
