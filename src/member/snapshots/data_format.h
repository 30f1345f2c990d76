// Tells which data format a write needs (docs/operate/storage.md).
#ifndef TENURE_MEMBER_SNAPSHOTS_DATA_FORMAT_H_
#define TENURE_MEMBER_SNAPSHOTS_DATA_FORMAT_H_

#include <cstdint>

#include "machine/codec.h"
#include "machine/snapshot/snapshot.h"
#include "tenure/raft_types.h"

namespace tenure::member {

// Format 2 begins with the entry or the snapshot that brings machine version 4. Until then the
// operator may go back to a program that reads only format 1. No KeyRoom comes before that.
inline std::uint32_t DataFormatOf(const raft::WriteBatch& batch) {
  static_assert(raft::kLastEntryKind == raft::EntryKind::kKeyRoom,
                "older programs take a new kind of entry for damage, so it needs a new format");
  constexpr std::uint32_t kLastOfFormat1 = 3;
  bool newer =
      batch.chunk.has_value() && batch.chunk->offset == 0 &&
      absl::IsUnimplemented(machine::SnapshotDecoder(kLastOfFormat1).Add(*batch.chunk->data));
  for (const raft::Entry& entry : batch.entries) {
    if (entry.BeginsCluster()) {
      newer |=
          absl::IsUnimplemented(machine::DecodeGenesis(*entry.payload, kLastOfFormat1).status());
    } else if (entry.kind == raft::EntryKind::kVersion && entry.payload != nullptr) {
      newer |= absl::IsUnimplemented(
          machine::DecodeVersionRaise(*entry.payload, kLastOfFormat1).status());
    }
  }
  return newer ? 2 : 1;
}

}  // namespace tenure::member

#endif  // TENURE_MEMBER_SNAPSHOTS_DATA_FORMAT_H_
