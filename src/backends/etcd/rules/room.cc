#include "backends/etcd/rules/room.h"

#include <algorithm>

namespace tenure::etcd {

Room::Room(const Queue& queue) : closed_(queue.IsDelayed()) {
  for (const auto& [id, holder] : queue.holders()) {
    if (!holder.overdue) Add(holder);
  }
  for (const auto& [id, chosen] : queue.chosen()) Add(chosen);
}

bool Room::Admits(const Claim& claim) const {
  if (closed_) return false;
  if (first_ == nullptr) return true;
  return claim.mode == first_->mode && claim.total == first_->total &&
         (claim.mode == LockMode::kShared || permits_ + claim.permits <= claim.total);
}

void Room::Add(const Claim& claim) {
  closed_ |= claim.mode == LockMode::kExclusive;
  if (first_ == nullptr) first_ = &claim;
  permits_ += claim.permits;
}

std::vector<const Claim*> AdmittedWaiters(const Queue& queue) {
  Room room(queue);
  std::vector<const Claim*> admitted;
  for (const auto& [rank, waiter] : queue.waiters()) {
    if (!room.Admits(waiter)) break;
    room.Add(waiter);
    admitted.push_back(&waiter);
  }
  return admitted;
}

std::vector<SeatRange> FreeSeats(const Queue& queue, std::uint64_t permits) {
  std::vector<SeatRange> taken;
  for (const auto& [id, holder] : queue.holders())
    taken.insert(taken.end(), holder.seats.begin(), holder.seats.end());
  std::ranges::sort(taken, {}, &SeatRange::first);
  std::vector<SeatRange> free;
  std::uint64_t next = 0;
  for (const SeatRange& seats : taken) {
    const std::uint64_t count = seats.first > next ? std::min(permits, seats.first - next) : 0;
    if (count > 0) free.push_back({next, count});
    permits -= count;
    next = seats.first + seats.count;
  }
  if (permits > 0) free.push_back({next, permits});
  return free;
}

}  // namespace tenure::etcd
