// The actor's part in taking, receiving and loading snapshots.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "member/actor/actor.h"
#include "protocol/conditions/texts.h"

namespace tenure::member {

bool Actor::HasSnapshotWork() const {
  return !failed() && (snapshots_.HasNext(writes_.reported()) || backups_.busy() ||
                       (loader_.busy() && !prefetching_));
}

// ---- Taking

void Actor::AdvanceSnapshot() {
  if (closed() || !core_.has_value() || failed()) return;
  if (loader_.receiving() && !core_->receiving_snapshot()) loader_.DiscardDecoder();
  // Another program may fill the disk at this moment.
  if (durable() && snapshots_.HasNext(writes_.reported())) disks_.Measure();
  snapshots_.SetDiskBytes(disks_.usable_bytes());
  // The member would stop, and again after each start. A growing log lasts much longer.
  if (!disks_.SnapshotFits()) {
    if (snapshots_.taking()) Step(raft::SnapshotPiece{});
    return snapshots_.Abandon();
  }
  std::optional<raft::SnapshotPiece> piece =
      snapshots_.Next(*core_, machine_, applied_, writes_.reported());
  if (!piece.has_value()) return;
  if (piece->last && metrics_ != nullptr) metrics_->OnSnapshotTaken();
  snapshot_log_.OnPieceTaken(*piece);
  Step(*std::move(piece));
  snapshots_.OnPieceWritten(*core_, writes_.last());
  ReportProgress();
}

// ---- Sending

// To Raft, the wait for the disk is only a delay of the message.
void Actor::PrefetchAndSend(Envelope envelope) {
  const auto& request = std::get<raft::SnapshotRequest>(std::get<raft::Message>(envelope.body));
  const Index index = request.snapshot.index;
  const std::uint64_t offset = request.offset;
  storage_->PrefetchSnapshot(index, offset, Snapshots::kSentBytes,
                             [anchor = anchor_, envelope = std::move(envelope)]() mutable {
                               EnterFromAnywhere(
                                   anchor, [envelope = std::move(envelope)](Actor& actor) mutable {
                                     actor.FillAndSend(std::move(envelope));
                                   });
                             });
}

void Actor::FillAndSend(Envelope envelope) {
  if (failed()) return;
  auto& request = std::get<raft::SnapshotRequest>(std::get<raft::Message>(envelope.body));
  const bool known = snapshots_.Damaged(*core_);
  const absl::Status filled = snapshots_.Fill(request);
  if (filled.ok()) return SendToPeer(std::move(envelope));
  if (known || absl::IsNotFound(filled)) return;
  Log(LogLevel::kWarning,
      absl::StrCat("cannot read its snapshot ", request.snapshot.index,
                   ", and takes another: ", filled.message()),
      {{"event", "snapshot_unreadable"}, {"index", absl::StrCat(request.snapshot.index)}});
}

// ---- Receiving and loading

void Actor::Install(const raft::InstallPiece& piece) {
  if (failed()) return;
  const raft::SnapshotInfo& snapshot = piece.snapshot;
  snapshot_log_.OnPieceReceived(piece);
  if (storage_->durable() && !piece.last) return;
  installing_ = true;
  if (piece.last) AdoptSnapshot(snapshot);
  if (!storage_->durable()) return OnLoaded(loader_.Receive(piece, machine_));
  BeginLoading(snapshot);
  if (!failed()) Step(raft::Loading{loader_.loading()});
}

void Actor::AdoptSnapshot(const raft::SnapshotInfo& snapshot) {
  // Assumes that the snapshot contains clients' commands, because it does not record whether it
  // does.
  held_commands_ = true;
  OnConfiguration(snapshot.configuration);
}

void Actor::BeginLoading(const raft::SnapshotInfo& snapshot) {
  ReplaceMachine(machine::Machine(), 0);
  snapshot_log_.OnLoadingBegun();
  loader_.Load(snapshot);
  OnLoaded(loader_.Advance());  // a small snapshot is complete at once
}

void Actor::AdvanceLoading() {
  if (failed() || prefetching_) return;
  const bool loading = loader_.loading();
  OnLoaded(loader_.Advance());
  if (!loading || failed()) return;
  if (!loader_.loading()) {
    Step(raft::Loading{false});
    return;
  }
  snapshot_log_.OnPieceLoaded(loader_.snapshot(), loader_.offset());
  prefetching_ = true;
  storage_->PrefetchSnapshot(loader_.snapshot().index, loader_.read_offset(),
                             environment_.turn_bytes, [anchor = anchor_] {
                               EnterFromAnywhere(anchor, [](Actor& actor) {
                                 actor.prefetching_ = false;
                                 actor.Schedule();
                               });
                             });
}

void Actor::OnLoaded(SnapshotLoader::Result machine) {
  const raft::SnapshotInfo& snapshot = loader_.snapshot();
  if (!machine.ok()) {
    const absl::Status& why = machine.status();
    if (!installing_) return FailAndStop(why);
    return FailAndStop(
        absl::Status(why.code(), absl::StrCat("the leader's snapshot ", snapshot.index,
                                              " cannot be installed: ", why.message())));
  }
  if (!machine->has_value()) return;
  ReplaceMachine(**std::move(machine), snapshot.index);
  versions_.Publish();
  snapshot_log_.OnLoaded(snapshot, /*from_leader=*/installing_);
  if (installing_ && metrics_ != nullptr) metrics_->OnSnapshotInstalled();
}

void Actor::ReplaceMachine(machine::Machine machine, Index applied) {
  snapshots_.OnNewMachine();
  backups_.DropAll();
  loader_.Discard(std::exchange(machine_, std::move(machine)));
  applied_ = applied_reported_ = applied;
  state_check_.Reset();
}

std::optional<Condition> Actor::Loading() const {
  if (failed() || !core_.has_value() || !core_->catching_up()) return std::nullopt;
  if (!loader_.loading())
    return conditions::AppliesLog(self_.name, core_->commit_known_index() - applied_);
  return conditions::LoadsSnapshot(
      self_.name, 100 * loader_.offset() / std::max<std::uint64_t>(loader_.snapshot().bytes, 1));
}

}  // namespace tenure::member
