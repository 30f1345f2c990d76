// SPDX-License-Identifier: Apache-2.0
// The disk of a simulated machine. Its content survives a killed process only if
// DiskOptions::durable is set.
#ifndef TENURE_TESTING_DISK_H_
#define TENURE_TESTING_DISK_H_

#include "tenure/internal/toolchain.h"

#include <cstddef>
#include <memory>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/storage.h"
#include "tenure/testing/namespace.h"

namespace tenure::for_testing {

class DiskImpl;
class DiskMedium;

struct DiskOptions {
  // True if the data survives the process. Otherwise it is lost when the node is killed.
  bool durable = false;
  // The range of the time from a Write to the call of its `done`. With zero, `done` runs before
  // Write returns, as it does in memory.
  DurationArg latency_min = absl::ZeroDuration();
  DurationArg latency_max = absl::ZeroDuration();
};

// A simulated disk.
//
// Each node has one disk. Writes complete in order, and writes that are due together complete
// together. `done` runs on the node's loop, or inside Write if there is no latency. The disk of a
// paused node keeps working, and the process gets the results when it resumes.
class VirtualDisk {
 public:
  explicit VirtualDisk(DiskImpl& impl) : impl_(impl) {}  // called by VirtualNode

  // Sets the latency of future writes.
  void SetLatency(DurationArg min, DurationArg max);

  // Completes no write until Resume.
  void Stall();
  void Resume();
  // Makes the next Write fail with `why`. All later writes fail too, until the process is
  // restarted.
  void FailNextWrite(absl::Status why);

  // The number of writes that are not durable yet.
  std::size_t pending_writes() const;
  // At the node's next Kill, the oldest `writes` pending writes survive. Applies once. By default,
  // none survives.
  void KeepAtNextCrash(std::size_t writes);
  // Empties the disk, like that of a replaced machine. No storage may be open on it.
  void Wipe();
  // Copy takes a backup of the durable data, and replaces any earlier backup. GoBack restores that
  // backup, and does nothing if there is none. No storage may be open on the disk during GoBack.
  void Copy();
  void GoBack();

 private:
  friend void SetMedium(VirtualDisk& disk, std::unique_ptr<DiskMedium> medium);
  DiskImpl& impl_;
};

}  // namespace tenure::for_testing

#endif  // TENURE_TESTING_DISK_H_
