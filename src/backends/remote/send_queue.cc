#include "backends/remote/send_queue.h"

#include <algorithm>
#include <utility>

#include "protocol/refusals.h"

namespace tenure::backends {

// Only the requests that wait for their own lane's places may be passed.
bool SendQueue::HasQueued(Lane lane) const {
  if (QueueOf(Lane::kUrgent).size > 0 || QueueOf(lane).size > 0) return true;
  if (lane == Lane::kRead) return QueueOf(Lane::kOrdinary).size > 0;
  return lane == Lane::kOrdinary && has_queued_reads() && reads_.HasRoom();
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
    if (request.lane == Lane::kRead) gave_up_after_ = absl::ZeroDuration();
  } else if (queue.ids.front() == request.id()) {
    queue.ids.pop_front();
  } else if (queue.ids.back() == request.id()) {
    queue.ids.pop_back();
  }
}

Request* SendQueue::FindNext(const RequestsById& requests) {
  std::array order = {Lane::kUrgent, Lane::kLongReply, Lane::kOrdinary, Lane::kRead};
  if (is_turn_of_reads_) std::swap(order[2], order[3]);
  for (const Lane lane : order) {
    if (QueueOf(lane).size == 0 || !HasRoom(lane)) continue;
    is_turn_of_reads_ = lane != Lane::kRead;
    return NextIn(lane, requests);
  }
  return nullptr;
}

Request* SendQueue::NextIn(Lane lane, const RequestsById& requests) {
  std::deque<std::uint64_t>& ids = QueueOf(lane).ids;
  while (!requests.contains(ids.front())) ids.pop_front();
  Request* const oldest = requests.at(ids.front()).get();
  if (lane != Lane::kRead) return oldest;
  while (!requests.contains(ids.back())) ids.pop_back();
  Request* const newest = requests.at(ids.back()).get();
  // If reads time out in the queue, the oldest will probably be next, and a reply to it would come
  // too late. The exception is a patient read, which may wait twice as long as those.
  if (oldest->timeout < 2 * gave_up_after_) return newest;
  // A read with an earlier deadline takes turns with the patient ones before it.
  is_turn_of_newest_ = !is_turn_of_newest_ && !newest->deadline.Reached(oldest->deadline);
  return is_turn_of_newest_ ? newest : oldest;
}

void SendQueue::OnLongReply(std::size_t bytes) {
  long_in_flight_max_ =
      std::max<std::size_t>(1, kLongRepliesBytesMax / std::max(bytes, kLongReplyBytes));
}

}  // namespace tenure::backends
