// Takes snapshots of a member's machine in pieces, between other work. Reads snapshots for members
// that lag behind the log. The core decides when snapshots are stored and sent.
#ifndef TENURE_MEMBER_SNAPSHOTS_SNAPSHOTS_H_
#define TENURE_MEMBER_SNAPSHOTS_SNAPSHOTS_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "machine/machine.h"
#include "machine/snapshot/snapshot.h"
#include "member/snapshots/shared_snapshot.h"
#include "raft/core.h"
#include "tenure/raft_types.h"
#include "tenure/storage.h"

namespace tenure::member {

class Snapshots {
 public:
  struct Options {
    std::size_t log_bytes_max = 0;  // see MemberOptions
    std::size_t snapshot_log_bytes = 0;
  };
  Snapshots(Storage* storage, const Options& options)
      : storage_(storage), options_(options), shares_(!storage->durable()) {}

  // ---- Taking

  // How much of its disk the member may use. On a small disk, snapshots are due earlier.
  void SetDiskBytes(std::uint64_t bytes) { disk_bytes_ = bytes; }
  bool taking() const { return encoder_ != nullptr; }
  // Returns the next piece of the snapshot in progress, or begins a snapshot if one is due. Returns
  // nothing until the previous piece is durable. `applied`: the machine's last applied index.
  // `durable`: the id of the last durable write.
  std::optional<raft::SnapshotPiece> Next(const raft::Core& core, machine::Machine& machine,
                                          Index applied, raft::WriteId durable);
  // Call after passing a piece from Next() to the core. `write`: the id of the write that stores
  // it. Abandons the snapshot if the core has dropped it, for example because a leader's snapshot
  // has arrived.
  void OnPieceWritten(const raft::Core& core, raft::WriteId write);
  // True while Next() has work that waits for nothing.
  bool HasNext(raft::WriteId durable) const {
    return (encoder_ != nullptr && durable >= written_by_) || shared_.has_garbage();
  }
  // A member without a disk keeps its snapshot here. This takes the bytes out of a batch for its
  // storage, which then only learns the snapshot's place in the log.
  static void RemoveBytes(raft::WriteBatch& batch);
  // Whether Fill() has found the snapshot unreadable. A new snapshot from the state machine
  // in memory is then due.
  bool Damaged(const raft::Core& core) const {
    return damaged_ != 0 && damaged_ == core.snapshot().index;
  }

  // ---- Sending

  // Fill() reads parts until it has at least this many bytes.
  static constexpr std::size_t kSentBytes = 1 << 20;
  // Fills `request.data` with the requested part of the stored snapshot. After an error, a later
  // heartbeat tries again. kNotFound: a newer snapshot has replaced the requested one. Any other
  // error marks the snapshot as damaged.
  absl::Status Fill(raft::SnapshotRequest& request);

  // Call when the state machine is replaced. Drops all snapshots of the old one that are kept here.
  void OnNewMachine();
  // Gives up the snapshot in progress, if there is one.
  void Abandon();

 private:
  bool Due(const raft::Core& core, Index applied) const;
  // Encodes `read_ahead_`. False at the end of the snapshot.
  bool ReadAhead(std::size_t bytes);
  absl::StatusOr<raft::Payload> ReadPart(Index index, std::uint64_t offset) const;
  absl::StatusOr<raft::Payload> ReadFrom(Index index, std::uint64_t offset) const;

  Storage* const storage_;
  const Options options_;
  std::uint64_t disk_bytes_ = kNoLimit;

  std::unique_ptr<machine::SnapshotEncoder> encoder_;
  Index through_ = 0;             // the applied index of the state being encoded
  std::uint64_t read_bytes_ = 0;  // the bytes of this snapshot that Next() has returned so far
  // The next piece. It is encoded early, so that Next() knows whether the current piece is the
  // last.
  std::string read_ahead_;
  raft::WriteId written_by_ = 0;  // the id of the write that stores the latest piece
  Index damaged_ = 0;             // the index of an unreadable snapshot; 0: none
  std::size_t log_bytes_ = 0;     // the log's size at the latest piece
  // Without a disk: the snapshot, and the second form of `read_ahead_`.
  const bool shares_;
  SharedSnapshot shared_;
  machine::SharedChunk shared_ahead_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_SNAPSHOTS_SNAPSHOTS_H_
