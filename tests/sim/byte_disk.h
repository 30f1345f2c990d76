// A member's disk, simulated at the level of bytes. The real SQLite storage writes and reads it.
#ifndef TENURE_TESTS_SIM_BYTE_DISK_H_
#define TENURE_TESTS_SIM_BYTE_DISK_H_

#include <cstdint>
#include <memory>
#include <string>

#include "testing/disk_medium.h"
#include "tests/sim/marks.h"

namespace tenure::sim {

// A DiskMedium on which faults can be injected into single writes, syncs and bytes. It also checks
// the data that Open finds. After a crash, Open must find all durable data, and may also find the
// interrupted write. The first Open after Damage may lack the last transaction. Any other data
// makes Open fail with kInternal, which the simulator reports as a violation.
class ByteDisk : public testing::DiskMedium {
 public:
  virtual void FailNextWrite() = 0;
  virtual void FailNextSync() = 0;
  virtual void FailNothing() = 0;
  virtual void set_full(bool full) = 0;
  // Makes the power fail at a random point of the next Open. Open may finish before that point.
  virtual void InterruptNextOpen() = 0;
  // Corrupts or misplaces some data, even while a process has the disk open. Returns a description
  // of the damage.
  virtual std::string Damage() = 0;

  // About the last Open: the injected fault that made it fail (empty: none), whether it reported
  // damage, and whether the last transaction was missing.
  virtual std::string fault() const = 0;
  virtual bool reported_damage() const = 0;
  virtual bool lost_last() const = 0;
};

// Whether NewByteDisk can be used. False in a build without SQLite.
bool HaveByteDisks();
std::unique_ptr<ByteDisk> NewByteDisk(std::uint64_t seed, Marks& marks);

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_BYTE_DISK_H_
