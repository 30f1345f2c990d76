#include "machine/locks/free_seats.h"

#include <algorithm>

namespace tenure::machine {

std::vector<SeatRange> FreeSeats::Allocate(std::uint64_t count) {
  std::vector<SeatRange> taken;
  while (count > 0) {
    const auto& [first, free] = *ranges_.begin();
    const SeatRange lowest{first, std::min(count, free)};
    Allocate(lowest);
    taken.push_back(lowest);
    count -= lowest.count;
  }
  return taken;
}

bool FreeSeats::Allocate(const SeatRange& seats) {
  auto range = ranges_.upper_bound(seats.first);
  if (range == ranges_.begin()) return false;
  --range;
  const auto [first, free] = *range;
  const std::uint64_t before = seats.first - first;
  if (seats.count == 0 || before >= free || seats.count > free - before) return false;
  ranges_.erase(range);
  if (before > 0) ranges_.emplace(first, before);
  const std::uint64_t after = free - before - seats.count;
  if (after > 0) ranges_.emplace(seats.first + seats.count, after);
  return true;
}

void FreeSeats::Release(const SeatRange& seats) {
  SeatRange joined = seats;
  const auto next = ranges_.find(seats.first + seats.count);
  if (next != ranges_.end()) {
    joined.count += next->second;
    ranges_.erase(next);
  }
  auto before = ranges_.lower_bound(seats.first);
  if (before != ranges_.begin() && (--before)->first + before->second == seats.first) {
    before->second += joined.count;
  } else {
    ranges_.emplace(joined.first, joined.count);
  }
}

}  // namespace tenure::machine
