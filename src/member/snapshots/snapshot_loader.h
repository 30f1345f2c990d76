// Builds a member's state machine from a snapshot, and frees the machine that it replaces. Both
// happen in short steps between other work, because a large state takes many seconds.
#ifndef TENURE_MEMBER_SNAPSHOTS_SNAPSHOT_LOADER_H_
#define TENURE_MEMBER_SNAPSHOTS_SNAPSHOT_LOADER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "machine/machine.h"
#include "machine/snapshot/snapshot.h"
#include "raft/core.h"
#include "tenure/raft_types.h"
#include "tenure/storage.h"

namespace tenure::member {

// A member never holds two whole states. With a disk, it stores the leader's snapshot first, frees
// its machine, and then loads the snapshot. Without a disk, it decodes the snapshot as it arrives,
// and the two machines share their equal keys.
class SnapshotLoader {
 public:
  // The new machine, or nothing while it is not complete. After an error the member must stop.
  using Result = absl::StatusOr<std::optional<machine::Machine>>;

  // `machine_version`: the newest version of this program. `step_bytes`: how much of a snapshot one
  // Advance() decodes.
  SnapshotLoader(Storage* storage, std::uint32_t machine_version, std::size_t step_bytes)
      : storage_(storage), machine_version_(machine_version), step_bytes_(step_bytes) {}

  // Begins to load the stored snapshot, in place of any earlier one.
  void Load(const raft::SnapshotInfo& snapshot);
  // Frees a part of the discarded machines. If none is left, decodes a part of the stored snapshot.
  Result Advance();
  // Decodes a piece of the leader's snapshot, which is to replace `current`.
  Result Receive(const raft::InstallPiece& piece, const machine::Machine& current);
  // Gives up the snapshot that is being decoded, if there is one.
  void DiscardDecoder();
  void Discard(machine::Machine machine) { discarded_.push_back(std::move(machine)); }

  // The snapshot that is being loaded, or was loaded last.
  const raft::SnapshotInfo& snapshot() const { return snapshot_; }
  bool loading() const { return loading_; }
  std::uint64_t offset() const { return offset_; }
  // Where the next read from the storage begins.
  std::uint64_t read_offset() const { return offset_ + unread_.size(); }
  bool receiving() const { return decoder_.has_value() && !loading_; }
  // True while Advance() has work.
  bool busy() const { return loading_ || !discarded_.empty(); }

 private:
  absl::Status DecodeStep();
  Result Finish();

  Storage* const storage_;
  const std::uint32_t machine_version_;
  const std::size_t step_bytes_;

  std::optional<machine::SnapshotDecoder> decoder_;
  std::deque<machine::Machine> discarded_;
  bool loading_ = false;
  raft::SnapshotInfo snapshot_;
  std::uint64_t offset_ = 0;  // the bytes of `snapshot_` that are decoded
  raft::Payload part_;        // the part that was read last
  absl::string_view unread_;  // its bytes from `offset_` on
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_SNAPSHOTS_SNAPSHOT_LOADER_H_
