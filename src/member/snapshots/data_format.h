// Tells which data format a write needs (docs/operate/storage.md).
#ifndef TENURE_MEMBER_SNAPSHOTS_DATA_FORMAT_H_
#define TENURE_MEMBER_SNAPSHOTS_DATA_FORMAT_H_

#include <cstdint>

#include "machine/codec.h"
#include "machine/snapshot/snapshot.h"
#include "tenure/raft_types.h"

namespace tenure::member {

// Whether the batch has an entry or a snapshot that brings a later machine version than `version`.
inline bool BringsVersionAbove(std::uint32_t version, const raft::WriteBatch& batch) {
  bool newer = batch.chunk.has_value() && batch.chunk->offset == 0 &&
               absl::IsUnimplemented(machine::SnapshotDecoder(version).Add(*batch.chunk->data));
  for (const raft::Entry& entry : batch.entries) {
    if (entry.BeginsCluster()) {
      newer |= absl::IsUnimplemented(machine::DecodeGenesis(*entry.payload, version).status());
    } else if (entry.kind == raft::EntryKind::kVersion && entry.payload != nullptr) {
      newer |= absl::IsUnimplemented(machine::DecodeVersionRaise(*entry.payload, version).status());
    }
  }
  return newer;
}

// Format 2 begins with machine version 4, and no KeyRoom comes before that. Format 3 begins with
// version 5, and no voter's medium comes before that. Until then the operator may go back to a
// program that reads only the earlier format.
inline std::uint32_t DataFormatOf(const raft::WriteBatch& batch) {
  static_assert(raft::kLastEntryKind == raft::EntryKind::kKeyRoom,
                "older programs take a new kind of entry for damage, so it needs a new format");
  if (!BringsVersionAbove(3, batch)) return 1;
  return BringsVersionAbove(4, batch) ? 3 : 2;
}

}  // namespace tenure::member

#endif  // TENURE_MEMBER_SNAPSHOTS_DATA_FORMAT_H_
