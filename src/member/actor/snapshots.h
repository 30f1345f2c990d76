// Takes snapshots of a member's machine in pieces, between other work. Reads snapshots for members
// that lag behind the log, and restores a machine from a snapshot. The core decides when snapshots
// are stored, sent and installed.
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
    std::size_t log_bytes_max = 0;  // see MemberOptions
    std::size_t snapshot_log_bytes = 0;
    std::uint32_t machine_version = 0;  // the newest version of this program
  };
  Snapshots(Storage* storage, const Options& options) : storage_(storage), options_(options) {}

  // ---- Taking

  // Returns the next piece for the core, if a snapshot is due and the previous piece is durable.
  // `applied`: the machine's last applied index.
  std::optional<raft::SnapshotPiece> Next(const raft::Core& core, machine::Machine& machine,
                                          Index applied, raft::WriteId durable);
  // Call after the core got a piece. `write` carries the piece. The core may have dropped the
  // snapshot, for example because a leader's snapshot has arrived.
  void OnPieceWritten(const raft::Core& core, raft::WriteId write);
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
