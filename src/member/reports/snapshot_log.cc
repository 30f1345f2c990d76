#include "member/reports/snapshot_log.h"

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace tenure::member {
namespace {

// The log mentions snapshots of at least this size. Smaller ones take no noticeable time.
constexpr std::uint64_t kLoggedSnapshotBytes = 16 << 20;
constexpr absl::Duration kProgressEvery = absl::Seconds(2);

std::string TimeSince(Instant since, Instant now) {
  return absl::FormatDuration(absl::Ceil(now.HolderElapsed(since), absl::Milliseconds(1)));
}

}  // namespace

void SnapshotLog::OnPieceTaken(const raft::SnapshotPiece& piece) {
  if (piece.offset == 0) taking_since_ = Now();
  const std::uint64_t bytes = piece.offset + piece.data->size();
  const bool large = bytes >= kLoggedSnapshotBytes;
  if (large && piece.offset < kLoggedSnapshotBytes) {
    Log(LogLevel::kInfo, absl::StrCat("takes a snapshot through ", piece.through),
        {{"event", "snapshot_progress"}, {"index", absl::StrCat(piece.through)}});
  }
  if (piece.last && (large || host_.options().log_record != nullptr)) {
    Log(large ? LogLevel::kInfo : LogLevel::kDebug,
        absl::StrCat("took a snapshot of ", bytes, " bytes in ", TimeSince(taking_since_, Now())),
        {{"event", "snapshot_taken"},
         {"index", absl::StrCat(piece.through)},
         {"bytes", absl::StrCat(bytes)}});
  }
}

void SnapshotLog::OnPieceReceived(const raft::InstallPiece& piece) {
  const raft::SnapshotInfo& snapshot = piece.snapshot;
  if (piece.offset == 0) {
    progress_logged_at_ = Now();
    if (receiving_term_ == core().term()) {
      Log(LogLevel::kWarning,
          "starts over with a newer snapshot of the leader. If this repeats, the log grows faster "
          "than the snapshot arrives: restart the members with a larger --log-bytes-max",
          {{"event", "snapshot_restarted"}, {"index", absl::StrCat(snapshot.index)}});
    }
  }
  receiving_term_ = piece.last ? 0 : core().term();
  if (!piece.last) LogProgress("receives the leader's snapshot", snapshot, piece.offset);
}

void SnapshotLog::OnLoaded(const raft::SnapshotInfo& snapshot, bool from_leader) const {
  if (host_.durable() && snapshot.bytes >= kLoggedSnapshotBytes) {
    Log(LogLevel::kInfo,
        absl::StrCat("loaded a snapshot of ", snapshot.bytes, " bytes in ",
                     TimeSince(loading_since_, Now())),
        {{"event", "snapshot_loaded"},
         {"index", absl::StrCat(snapshot.index)},
         {"bytes", absl::StrCat(snapshot.bytes)}});
  }
  if (!from_leader) return;
  Log(LogLevel::kInfo,
      absl::StrCat("installed the leader's snapshot of ", snapshot.bytes, " bytes, through ",
                   snapshot.index),
      {{"event", "snapshot_installed"},
       {"index", absl::StrCat(snapshot.index)},
       {"bytes", absl::StrCat(snapshot.bytes)}});
}

void SnapshotLog::LogProgress(absl::string_view what, const raft::SnapshotInfo& snapshot,
                              std::uint64_t done_bytes) {
  if (snapshot.bytes < kLoggedSnapshotBytes || !Now().Reached(progress_logged_at_ + kProgressEvery))
    return;
  progress_logged_at_ = Now();
  Log(LogLevel::kInfo, absl::StrCat(what, ": ", 100 * done_bytes / snapshot.bytes, " %"),
      {{"event", "snapshot_progress"}, {"index", absl::StrCat(snapshot.index)}});
}

}  // namespace tenure::member
