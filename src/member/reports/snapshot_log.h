// The lines that a member logs while it takes, receives and loads snapshots.
#ifndef TENURE_MEMBER_REPORTS_SNAPSHOT_LOG_H_
#define TENURE_MEMBER_REPORTS_SNAPSHOT_LOG_H_

#include <cstdint>

#include "absl/strings/string_view.h"
#include "member/member_view.h"
#include "raft/core.h"

namespace tenure::member {

class SnapshotLog final : private ReadingPart {
 public:
  explicit SnapshotLog(const MemberView* host) : ReadingPart(host) {}

  void OnPieceTaken(const raft::SnapshotPiece& piece);
  void OnPieceReceived(const raft::InstallPiece& piece);
  void OnLoadingBegun() { loading_since_ = progress_logged_at_ = Now(); }
  void OnPieceLoaded(const raft::SnapshotInfo& snapshot, std::uint64_t done_bytes) {
    LogProgress("loads its snapshot", snapshot, done_bytes);
  }
  void OnLoaded(const raft::SnapshotInfo& snapshot, bool from_leader) const;

 private:
  void LogProgress(absl::string_view what, const raft::SnapshotInfo& snapshot,
                   std::uint64_t done_bytes);

  Term receiving_term_ = 0;  // the term in which an unfinished snapshot was arriving; 0: none
  Instant taking_since_;
  Instant loading_since_;
  Instant progress_logged_at_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_REPORTS_SNAPSHOT_LOG_H_
