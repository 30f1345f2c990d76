// Who can hold beside whom.
#ifndef TENURE_BACKENDS_ETCD_RULES_ROOM_H_
#define TENURE_BACKENDS_ETCD_RULES_ROOM_H_

#include <cstdint>
#include <vector>

#include "backends/etcd/rules/queue.h"
#include "backends/etcd/schema/values.h"

namespace tenure::etcd {

// What the holders and the chosen of a queue leave for others. An overdue attempt takes no room.
class Room {
 public:
  explicit Room(const Queue& queue);

  bool Admits(const Claim& claim) const;
  void Add(const Claim& claim);

 private:
  bool closed_ = false;
  const Claim* first_ = nullptr;
  std::uint64_t permits_ = 0;
};

// The waiters that can hold beside the holders, the chosen, and all waiters ahead of them.
std::vector<const Claim*> AdmittedWaiters(const Queue& queue);

// The lowest `permits` seats that no holder has.
std::vector<SeatRange> FreeSeats(const Queue& queue, std::uint64_t permits);

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RULES_ROOM_H_
