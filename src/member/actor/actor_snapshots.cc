// The actor's part in taking, receiving and loading snapshots, and its log lines about them.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "member/actor/actor.h"

namespace tenure::member {
namespace {

// The log mentions snapshots of at least this size. Smaller ones take no noticeable time.
constexpr std::uint64_t kLoggedSnapshotBytes = 16 << 20;
constexpr absl::Duration kProgressEvery = absl::Seconds(2);

std::string TimeSince(Instant since, Instant now) {
  return absl::FormatDuration(
      absl::Ceil(absl::Nanoseconds(now.HolderElapsedNs(since)), absl::Milliseconds(1)));
}

}  // namespace

bool Actor::HasSnapshotWork() const {
  return failed_.ok() &&
         (snapshots_.HasNext(durable_) || backups_.busy() || (loader_.busy() && !prefetching_));
}

// ---- Taking

void Actor::AdvanceSnapshot() {
  if (closed_ || !core_.has_value() || !failed_.ok()) return;
  if (loader_.receiving() && !core_->receiving_snapshot()) loader_.DiscardDecoder();
  // Another program may fill the disk at this moment.
  if (durable() && snapshots_.HasNext(durable_)) disks_.Measure();
  snapshots_.SetDiskBytes(disks_.usable_bytes());
  // The member would stop, and again after each start. A growing log lasts much longer.
  if (!disks_.SnapshotFits()) {
    if (snapshots_.taking()) Step(raft::SnapshotPiece{});
    return snapshots_.Abandon();
  }
  std::optional<raft::SnapshotPiece> piece = snapshots_.Next(*core_, machine_, applied_, durable_);
  if (!piece.has_value()) return;
  if (piece->offset == 0) taking_since_ = now_;
  if (piece->last && metrics_ != nullptr) metrics_->OnSnapshotTaken();
  const std::uint64_t bytes = piece->offset + piece->data->size();
  const bool large = bytes >= kLoggedSnapshotBytes;
  if (large && piece->offset < kLoggedSnapshotBytes) {
    Log(LogLevel::kInfo, absl::StrCat("takes a snapshot through ", piece->through),
        {{"event", "snapshot_progress"}, {"index", absl::StrCat(piece->through)}});
  }
  if (piece->last && (large || logs_debug())) {
    Log(large ? LogLevel::kInfo : LogLevel::kDebug,
        absl::StrCat("took a snapshot of ", bytes, " bytes in ", TimeSince(taking_since_, now_)),
        {{"event", "snapshot_taken"},
         {"index", absl::StrCat(piece->through)},
         {"bytes", absl::StrCat(bytes)}});
  }
  Step(*std::move(piece));
  snapshots_.OnPieceWritten(*core_, last_write_);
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
  if (!failed_.ok()) return;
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
  if (!failed_.ok()) return;
  const raft::SnapshotInfo& snapshot = piece.snapshot;
  if (piece.offset == 0) {
    progress_logged_at_ = now_;
    if (receiving_term_ == core_->term()) {
      Log(LogLevel::kWarning,
          "starts over with a newer snapshot of the leader. If this repeats, the log grows faster "
          "than the snapshot arrives: restart the members with a larger --log-bytes-max",
          {{"event", "snapshot_restarted"}, {"index", absl::StrCat(snapshot.index)}});
    }
  }
  receiving_term_ = piece.last ? 0 : core_->term();
  if (!piece.last) LogProgress("receives the leader's snapshot", snapshot, piece.offset);
  if (storage_->durable() && !piece.last) return;
  installing_ = true;
  if (piece.last) AdoptSnapshot(snapshot);
  if (!storage_->durable()) return OnLoaded(loader_.Receive(piece, machine_));
  BeginLoading(snapshot);
  if (failed_.ok()) Step(raft::Loading{loader_.loading()});
}

void Actor::AdoptSnapshot(const raft::SnapshotInfo& snapshot) {
  // Assumes that the snapshot contains clients' commands, because it does not record whether it
  // does.
  held_commands_ = true;
  OnConfiguration(snapshot.configuration);
}

void Actor::BeginLoading(const raft::SnapshotInfo& snapshot) {
  ReplaceMachine(machine::Machine(), 0);
  loading_since_ = progress_logged_at_ = now_;
  loader_.Load(snapshot);
  OnLoaded(loader_.Advance());  // a small snapshot is complete at once
}

void Actor::AdvanceLoading() {
  if (!failed_.ok() || prefetching_) return;
  const bool loading = loader_.loading();
  OnLoaded(loader_.Advance());
  if (!loading || !failed_.ok()) return;
  if (!loader_.loading()) {
    Step(raft::Loading{false});
    return;
  }
  LogProgress("loads its snapshot", loader_.snapshot(), loader_.offset());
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
  if (storage_->durable() && snapshot.bytes >= kLoggedSnapshotBytes) {
    Log(LogLevel::kInfo,
        absl::StrCat("loaded a snapshot of ", snapshot.bytes, " bytes in ",
                     TimeSince(loading_since_, now_)),
        {{"event", "snapshot_loaded"},
         {"index", absl::StrCat(snapshot.index)},
         {"bytes", absl::StrCat(snapshot.bytes)}});
  }
  if (!installing_) return;
  Log(LogLevel::kInfo,
      absl::StrCat("installed the leader's snapshot of ", snapshot.bytes, " bytes, through ",
                   snapshot.index),
      {{"event", "snapshot_installed"},
       {"index", absl::StrCat(snapshot.index)},
       {"bytes", absl::StrCat(snapshot.bytes)}});
  if (metrics_ != nullptr) metrics_->OnSnapshotInstalled();
}

void Actor::ReplaceMachine(machine::Machine machine, Index applied) {
  snapshots_.OnNewMachine();
  backups_.DropAll();
  loader_.Discard(std::exchange(machine_, std::move(machine)));
  applied_ = applied_reported_ = applied;
  state_check_.Reset();
}

void Actor::LogProgress(absl::string_view what, const raft::SnapshotInfo& snapshot,
                        std::uint64_t done_bytes) {
  if (snapshot.bytes < kLoggedSnapshotBytes || !now_.Reached(progress_logged_at_ + kProgressEvery))
    return;
  progress_logged_at_ = now_;
  Log(LogLevel::kInfo, absl::StrCat(what, ": ", 100 * done_bytes / snapshot.bytes, " %"),
      {{"event", "snapshot_progress"}, {"index", absl::StrCat(snapshot.index)}});
}

std::string Actor::Loading() const {
  if (!failed_.ok() || !core_.has_value() || !core_->catching_up()) return "";
  if (!loader_.loading()) {
    return absl::StrCat(self_.name, " applies its log: ", core_->commit_known_index() - applied_,
                        " entries are left");
  }
  return absl::StrCat(self_.name, " loads its snapshot: ",
                      100 * loader_.offset() / std::max<std::uint64_t>(loader_.snapshot().bytes, 1),
                      " %");
}

}  // namespace tenure::member
