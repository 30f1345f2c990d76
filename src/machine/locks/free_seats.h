// The free seats (numbered permits) of a semaphore.
#ifndef TENURE_MACHINE_LOCKS_FREE_SEATS_H_
#define TENURE_MACHINE_LOCKS_FREE_SEATS_H_

#include <cstdint>
#include <map>
#include <vector>

#include "tenure/types.h"

namespace tenure::machine {

// Stores the free seats as ranges. Allocating or releasing one range costs O(log n), where n is the
// number of free ranges: at most the number of held ranges plus one.
class FreeSeats {
 public:
  // All `total` seats start out free.
  explicit FreeSeats(std::uint64_t total) {
    if (total != 0) ranges_.emplace(0, total);
  }

  // Allocates the `count` lowest free seats. That many must be free.
  std::vector<SeatRange> Allocate(std::uint64_t count);
  // Allocates exactly `seats`. Returns false and changes nothing if one of them is not free.
  bool Allocate(const SeatRange& seats);
  void Release(const SeatRange& seats);

 private:
  std::map<std::uint64_t, std::uint64_t> ranges_;  // first seat -> count
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_LOCKS_FREE_SEATS_H_
