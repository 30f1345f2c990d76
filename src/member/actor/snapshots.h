// The snapshots of a member's machine: taken piece by piece between other work, read for members
// that lag behind the log, and made into a machine again. The core decides when they are stored,
// sent and installed.
#ifndef TENURE_MEMBER_ACTOR_SNAPSHOTS_H_
#define TENURE_MEMBER_ACTOR_SNAPSHOTS_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "machine/machine.h"
#include "machine/snapshot.h"
#include "raft/core.h"
#include "tenure/raft_types.h"
#include "tenure/storage.h"

namespace tenure::member {

class Snapshots {
 public:
  struct Options {
    std::size_t log_bytes_max = 0;  // of the log: see MemberOptions
    std::size_t snapshot_log_bytes = 0;
    std::uint32_t machine_version = 0;  // the newest that this program has
  };
  Snapshots(Storage* storage, const Options& options) : storage_(storage), options_(options) {}

  // ---- Taking

  // The next piece for the core, when a snapshot is due and the piece before it is durable.
  // `applied`: how far the machine is.
  std::optional<raft::SnapshotPiece> Next(const raft::Core& core, machine::Machine& machine,
                                          Index applied, raft::WriteId durable);
  // The core took that piece, with this write. It may have dropped the snapshot, for example
  // because a leader's has arrived.
  void Took(const raft::Core& core, raft::WriteId write);
  bool HasNext(raft::WriteId durable) const {
    return encoder_ != nullptr && durable >= written_by_;
  }
  // Whether the stored snapshot is unreadable. The member can take a new one from its machine.
  bool Damaged(const raft::Core& core) const {
    return damaged_ != 0 && damaged_ == core.snapshot().index;
  }

  // ---- Sending

  // Reads the request's chunk from storage. After an error, the next heartbeat tries again.
  // kNotFound: a newer snapshot replaces the requested one. Any other error means damage.
  absl::Status Fill(raft::SnapshotRequest& request);

  // ---- Restoring

  // The machine that the stored snapshot holds.
  absl::StatusOr<machine::Machine> Restore(const raft::SnapshotInfo& snapshot) const;
  // Decodes a piece of the leader's snapshot. Returns the machine after the last piece.
  absl::StatusOr<std::optional<machine::Machine>> Install(const raft::InstallPiece& piece);
  // The machine was replaced. Abandons any unfinished snapshot of the old one.
  void OnNewMachine() { encoder_.reset(); }

 private:
  bool Due(const raft::Core& core, Index applied) const;
  absl::StatusOr<raft::Payload> ReadFrom(Index index, std::uint64_t offset) const;

  Storage* const storage_;
  const Options options_;

  std::unique_ptr<machine::SnapshotEncoder> encoder_;
  Index through_ = 0;             // the applied index of the state being encoded
  std::uint64_t read_bytes_ = 0;  // the bytes that Next() has returned
  std::string read_ahead_;        // the next piece, read early to recognize the last one
  raft::WriteId written_by_ = 0;  // the write that carries the latest piece
  Index damaged_ = 0;             // the index of an unreadable snapshot; 0: none
  std::optional<machine::SnapshotDecoder> decoder_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACTOR_SNAPSHOTS_H_
