// The Storage interface: it keeps a member's log, vote and snapshot. tests/storage/contract_test.cc
// tests the rules below. To test your own storage, add it to Kinds() there.
#ifndef TENURE_STORAGE_H_
#define TENURE_STORAGE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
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

// Each batch becomes durable atomically, and batches become durable in order. An error is final:
// all later writes fail too, and the member stops. Not thread-safe: one caller at a time. The
// destructor returns only when no `done` can run any more.
class Storage {
 public:
  virtual ~Storage() = default;

  // Opens the storage for the member of this name. kFailedPrecondition: it holds another member's
  // data. kDataLoss: the data is damaged, and the message says where.
  virtual absl::StatusOr<Recovered> Open(const MemberId& self) = 0;

  virtual void Write(raft::WriteBatch batch, absl::AnyInvocable<void(absl::Status) &&> done) = 0;

  // Returns the entries from `first` to `last`, inclusive. Stops early at `max_bytes`, but returns
  // at least one entry. Also returns entries that are not durable yet.
  virtual absl::StatusOr<std::vector<raft::Entry>> Read(Index first, Index last,
                                                        std::size_t max_bytes) = 0;

  // Returns a part of the snapshot with that index, starting at `offset`. The part has at least one
  // byte. It may end where a written chunk ended. kNotFound: another snapshot has replaced this
  // one. kOutOfRange: `offset` is at the end.
  virtual absl::StatusOr<raft::Payload> ReadSnapshot(Index index, std::uint64_t offset) = 0;

  // True if the data survives the process. Otherwise the member starts as a new incarnation each
  // time.
  virtual bool durable() const = 0;
};

// A storage that keeps everything in memory. A second member that starts on the same object finds
// the first member's data. Only tests should do that.
std::unique_ptr<Storage> NewMemoryStorage();

}  // namespace tenure

#endif  // TENURE_STORAGE_H_
