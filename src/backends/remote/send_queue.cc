#include "backends/remote/send_queue.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

#include "protocol/refusals.h"

namespace tenure::backends {

// Only the calls that wait for their own lane's places may be passed.
bool SendQueue::HasQueued(Lane lane) const {
  return !lanes_[std::to_underlying(Lane::kUrgent)].empty() ||
         !lanes_[std::to_underlying(lane)].empty();
}

void SendQueue::Add(PendingCall& call) {
  call.queued = true;
  lanes_[std::to_underlying(call.lane)].push_back(call.request.id);
  ++queued_;
}

PendingCall* SendQueue::Pop(const NumberedTable<PendingPtr>& calls) {
  if (queued_ == 0) return nullptr;
  for (const Lane lane : {Lane::kUrgent, Lane::kLongReply, Lane::kOrdinary}) {
    std::deque<std::uint64_t>& ids = lanes_[std::to_underlying(lane)];
    while (!ids.empty() && HasRoom(lane)) {
      PendingCall* const call = calls.Find(ids.front()).get();
      ids.pop_front();
      --queued_;
      if (call == nullptr) continue;
      call->queued = false;
      return call;
    }
  }
  return nullptr;
}

void SendQueue::Clear() {
  lanes_ = {};
  queued_ = 0;
}

void SendQueue::OnLongReply(std::size_t bytes) {
  long_in_flight_max_ = std::max<std::size_t>(1, kLongRepliesBytesMax / bytes);
}

}  // namespace tenure::backends
