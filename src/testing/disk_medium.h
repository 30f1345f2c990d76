// The medium of a simulated disk.
#ifndef TENURE_TESTING_DISK_MEDIUM_H_
#define TENURE_TESTING_DISK_MEDIUM_H_

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "storage/log_image.h"
#include "tenure/storage.h"
#include "tenure/testing/disk.h"
#include "tenure/types.h"

namespace tenure::for_testing {

// Holds the durable data of a disk. The default medium is an image in memory. Tests can use a
// medium that fails in more ways. The disk decides when a write becomes durable.
class DiskMedium {
 public:
  virtual ~DiskMedium() = default;

  // Opens the data for a process of member `self`. Returns the same errors as Storage::Open.
  virtual absl::StatusOr<LogImage> Open(const MemberId& self) = 0;
  // Makes these batches durable together, in their order. An error is final: the process writes
  // nothing more.
  virtual absl::Status Commit(absl::Span<const raft::WriteBatch* const> batches) = 0;
  // Reads a part of a snapshot that the opened image does not contain.
  virtual absl::StatusOr<raft::Payload> ReadPiece(std::uint64_t number, std::uint64_t begin) = 0;
  // Simulates a crash while `next` is being written. Null: no write was in progress.
  virtual void Crash(const raft::WriteBatch* next) = 0;

  // See the functions of the same names in VirtualDisk.
  virtual void Wipe() = 0;
  virtual void Copy() = 0;
  virtual void GoBack() = 0;
};

// Replaces the disk's default medium. Call it before anything is written, and only for a durable
// disk.
void SetMedium(VirtualDisk& disk, std::unique_ptr<DiskMedium> medium);

}  // namespace tenure::for_testing

#endif  // TENURE_TESTING_DISK_MEDIUM_H_
