// The snapshot of a member without a disk. It shares the memory of finished keys with the state
// machine, so it costs little.
#ifndef TENURE_MEMBER_SNAPSHOTS_SHARED_SNAPSHOT_H_
#define TENURE_MEMBER_SNAPSHOTS_SHARED_SNAPSHOT_H_

#include <cstdint>
#include <deque>
#include <map>

#include "absl/status/statusor.h"
#include "machine/snapshot/shared_chunk.h"
#include "tenure/raft_types.h"

namespace tenure::member {

class SharedSnapshot {
 public:
  // Adds the next chunk of a new snapshot. Offset 0 begins one.
  void Add(std::uint64_t offset, machine::SharedChunk chunk);
  // Makes the new snapshot the one that can be read.
  void Complete(Index index);
  // These drop the new snapshot, and the complete one.
  void DropUnfinished() { Drop(unfinished_); }
  void DropComplete();

  // The index of the complete snapshot; 0: there is none.
  Index index() const { return index_; }
  // As Storage::ReadSnapshot.
  absl::StatusOr<raft::Payload> Read(Index index, std::uint64_t offset) const;

  // Frees a few chunks of dropped snapshots. Freeing all at once would block the Loop.
  void FreeSome();
  bool has_garbage() const { return !dropped_.empty(); }

 private:
  using Chunks = std::map<std::uint64_t, machine::SharedChunk>;  // by offset
  void Drop(Chunks& chunks);

  Index index_ = 0;
  Chunks complete_;
  Chunks unfinished_;
  std::deque<Chunks> dropped_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_SNAPSHOTS_SHARED_SNAPSHOT_H_
