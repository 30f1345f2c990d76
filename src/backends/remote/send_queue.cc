#include "backends/remote/send_queue.h"

#include <algorithm>

#include "protocol/refusals.h"

namespace tenure::backends {

// Only the requests that wait for their own lane's places may be passed.
bool SendQueue::HasQueued(Lane lane) const {
  return QueueOf(Lane::kUrgent).size > 0 || QueueOf(lane).size > 0;
}

void SendQueue::Add(const Request& request) {
  Queue& queue = QueueOf(request.lane);
  queue.ids.push_back(request.id());
  ++queue.size;
  ++queued_;
}

void SendQueue::Remove(const Request& request) {
  Queue& queue = QueueOf(request.lane);
  Require(queue.size > 0, "each queued request is counted");
  --queued_;
  if (--queue.size == 0) {
    queue.ids.clear();
  } else if (queue.ids.front() == request.id()) {
    queue.ids.pop_front();
  }
}

Request* SendQueue::FindNext(const NumberedTable<RequestPtr>& requests) {
  for (const Lane lane : {Lane::kUrgent, Lane::kLongReply, Lane::kOrdinary}) {
    Queue& queue = QueueOf(lane);
    if (queue.size == 0 || !HasRoom(lane)) continue;
    while (requests.Find(queue.ids.front()) == nullptr) queue.ids.pop_front();
    return requests.Find(queue.ids.front()).get();
  }
  return nullptr;
}

void SendQueue::OnLongReply(std::size_t bytes) {
  long_in_flight_max_ = std::max<std::size_t>(1, kLongRepliesBytesMax / bytes);
}

}  // namespace tenure::backends
