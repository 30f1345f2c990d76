// SPDX-License-Identifier: Apache-2.0
// The Storage interface: it keeps a member's log, vote and snapshot. To write your own, see
// docs/internals/own_parts.md. tenure/storage_image.h does most of S2 to S13 for you.
// tenure/testing/storage_contract.h checks the rules S1 to S19 below.
#ifndef TENURE_STORAGE_H_
#define TENURE_STORAGE_H_

#include "tenure/internal/toolchain.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "tenure/raft_types.h"
#include "tenure/types.h"

namespace tenure {

// What a storage held when it was opened. If the member has not joined a cluster yet
// (raft::WriteBatch::entered), `cluster` is empty and nothing else is set. The member then starts
// as a new incarnation.
struct Recovered {
  ClusterId cluster;
  MemberId self;
  raft::HardState hard_state;
  // The log begins after the entry `trimmed_through`. That entry had this term and stamp, and this
  // configuration was in force.
  Index trimmed_through = 0;
  Term trimmed_term = 0;
  std::int64_t trimmed_stamp_ns = 0;
  std::shared_ptr<const raft::Configuration> trimmed_configuration;
  std::vector<raft::Entry> entries;
  // The snapshot, if there is one. The state machine is restored from it and the log after it.
  raft::SnapshotInfo snapshot;
  // What the other members had reported to this member: the last raft::WriteBatch::attested.
  std::vector<raft::Attested> attested;
};

// The disk that a storage lies on.
struct DiskSpace {
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;  // that this storage may still take
  std::uint64_t own_bytes = 0;   // that it has taken, with the parts that it can use again
  // Two parts of `own_bytes`, or 0 if unknown: what holds data now, and what never can, such as a
  // journal.
  std::uint64_t used_bytes = 0;
  std::uint64_t overhead_bytes = 0;
  // The storage still works on open files, but the next Open would not find them.
  bool files_missing = false;
};

// Keeps a member's log, vote and snapshot.
//
// A member calls Open once, in Member::Start. It calls the other functions on its Loop. So a
// storage has one caller at a time, but that may be another thread each time. Read and ReadSnapshot
// block the Loop, so they must be quick: see PrefetchSnapshot. No function may throw.
//
// Completion
// S1   Write calls each `done` exactly once, in the order of the writes, also for an empty batch.
//      It needs no further call for that. `done` may run on any thread. On another thread than the
//      Loop's, it only posts to the Loop. On the Loop it runs the member's code, so hold no mutex
//      there. An error stops the member.
//
// Opening
// S2   Open returns what earlier batches have written, with every field. A new storage returns an
//      empty Recovered, and remembers `self`. Later calls return that first `self`, although the
//      caller passes a new incarnation. Only raft::Server::medium, and the fields of
//      raft::HardState after `vote`, may be dropped. That weakens some guarantees:
//      - Without `medium`, half of the voters may go on without the others' disks. If those disks
//        return, the cluster can go back in time.
//      - Without `promise_max_ns`, keep a member stopped for its old `election_timeout_max` before
//        you start it with a lower election timeout. Otherwise two members can have leadership().
//      - Without `diverged_at`, a member whose state differs can lead until a majority contradicts
//        it again.
//      - Without `abstains`, members that refused a recovery can elect a leader, unless they reach
//        the recovered cluster.
// S3   If the data belongs to a member with another name, Open fails with kFailedPrecondition and
//      changes nothing. The message names that member.
// S4   If no batch has set `entered`, Open discards all data, and acts as on a new storage.
//
// The parts of a raft::WriteBatch take effect in this order. An absent part changes nothing. Ignore
// `id`: it can be 0, and can repeat.
// S5   `entered`, `hard_state` and `attested` each replace the earlier value. An empty list does so
//      too.
// S6   `chunk` adds bytes to the unfinished snapshot, and may be empty. A chunk at offset 0 begins
//      a new one. `snapshot` completes it, with or without a chunk in the same batch, and replaces
//      the earlier snapshot. Only a complete snapshot can be read. Open drops an unfinished one.
// S7   If the log has an entry with the index and term of `snapshot`, the log stays. The last
//      trimmed entry counts as such an entry. Otherwise the whole log is dropped, and the four
//      fields Recovered::trimmed_* get the snapshot's values.
// S8   `truncate_from` drops the entries from that index on, if there are any. Then `entries` are
//      appended.
// S9   `trim_through` drops the entries up to that index, if there are any. Recovered::trimmed_*
//      then describe the last dropped entry, with the newest configuration that was dropped. The
//      storage may free their space later.
// S10  `forget` deletes all data, including `self`. It comes alone, and the next call is Open.
// S11  A batch that does not fit fails with kInternal, and changes nothing. All later writes fail
//      too. A batch does not fit if
//      - an entry's index is not the next one in the log;
//      - `truncate_from` names a trimmed entry;
//      - a chunk with an offset above 0 does not continue the unfinished snapshot;
//      - `snapshot` differs from the unfinished snapshot in index or bytes;
//      - `entered` changes the cluster, without `snapshot` or an entry that BeginsCluster().
//
// Reading. Both functions see a batch as soon as Write has returned, even before it is durable.
// S12  Read returns the entries from `first` to `last`, inclusive. It stops before the entry whose
//      payload would bring the sum above `max_bytes`, but returns at least one entry.
//      kOutOfRange: the log does not have them all.
// S13  ReadSnapshot returns a part of the snapshot with that index, starting at any `offset`. The
//      part has at least one byte. It is sent in one message, so it may exceed 1 MiB only if it
//      lies within one chunk. kNotFound: this is not the index of the complete snapshot.
//      kOutOfRange: `offset` is at the end.
//
// Threads
// S14  Write never waits for the disk. So a durable storage calls `done` later, on a thread of its
//      own. A storage in memory may call `done` inside Write. If too many bytes wait for the disk,
//      fail the write instead of blocking. Allow more than MemberOptions::log_bytes_max.
// S15  When the destructor returns, each `done` has run or has been destroyed. Batches whose `done`
//      has not run may be lost.
//
// Durability, if durable() is true
// S16  `done` gets OK only when the batch survives a kill and a power failure. For a file, that is
//      after fsync.
// S17  Batches become durable atomically and in order. After a crash, Open succeeds, and returns
//      the effect of all batches up to some point. That may include unacknowledged batches.
// S18  If the disk fails or is full, `done` gets an error, such as kUnavailable. All later writes
//      fail too. Do not retry a failed fsync, because the kernel may have dropped the data.
// S19  If acknowledged data is damaged, Open fails with kDataLoss, and the message says where.
//      Damage to the last sync's data may instead count as a crash during that sync.
class Storage {
 public:
  virtual ~Storage() = default;

  // Opens the storage for the member of this name (S2 to S4, S19). It may block. Member::Start
  // returns its errors. If the storage is not durable, the contract suite calls Open again on the
  // same object, in place of a restart.
  virtual absl::StatusOr<Recovered> Open(const MemberId& self) = 0;

  // Applies the batch (S5 to S11), and calls `done` when it is durable or has failed (S1, S14). The
  // member does not wait for `done` before it writes the next batch.
  virtual void Write(raft::WriteBatch batch, absl::AnyInvocable<void(absl::Status) &&> done) = 0;

  // Returns entries of the log (S12).
  virtual absl::StatusOr<std::vector<raft::Entry>> Read(Index first, Index last,
                                                        std::size_t max_bytes) = 0;

  // Returns a part of the snapshot (S13).
  virtual absl::StatusOr<raft::Payload> ReadSnapshot(Index index, std::uint64_t offset) = 0;

  // True if the data survives the process. Otherwise the member starts as a new incarnation each
  // time, and keeps the bytes of its snapshots itself: the storage gets empty snapshots. The answer
  // is always the same, also before Open.
  virtual bool durable() const = 0;

  // Like Open, and the function that a member calls. Override it if opening can take seconds. Then
  // call `progress` now and then, on the calling thread, with a line for the member's log.
  virtual absl::StatusOr<Recovered> OpenWithProgress(
      const MemberId& self, absl::FunctionRef<void(absl::string_view line)> /*progress*/) {
    return Open(self);
  }

  // Announces calls of ReadSnapshot for about `bytes` bytes from `offset` on. Override it if those
  // calls could wait for the disk: read the bytes on another thread, and then call `ready` once, as
  // Write calls `done` (S1, S15). Call it after an error too, which ReadSnapshot then reports.
  virtual void PrefetchSnapshot(Index /*index*/, std::uint64_t /*offset*/, std::size_t /*bytes*/,
                                absl::AnyInvocable<void() &&> ready) {
    std::move(ready)();
  }

  // Override it to have the member warn of a disk that fills, and refuse new keys in time
  // (docs/operate/storage.md, Key capacity). The member calls it about once a second, and for each
  // part of a snapshot. It must not wait for the disk, so it may return what was measured after the
  // last call. Absent: unknown.
  virtual std::optional<DiskSpace> Space() { return std::nullopt; }
};

// A storage that keeps everything in memory. Give each member a new one.
std::unique_ptr<Storage> NewMemoryStorage();

}  // namespace tenure

#endif  // TENURE_STORAGE_H_
