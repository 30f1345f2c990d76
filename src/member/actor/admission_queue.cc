#include "member/actor/admission_queue.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "absl/time/time.h"

namespace tenure::member {
namespace {

// The most requests that one turn admits, so that heartbeats and timers stay on time.
constexpr std::size_t kRequestsPerTurnMax = 8192;
// A full queue lasts for this many turns, which gives 1,024 requests a turn by default. A busy lock
// changes hands once in about three turns, so longer turns would slow it.
constexpr std::size_t kTurnsPerQueue = 64;
// A surplus that lasts this long is a standing queue, and no burst. It is the interval of CoDel
// (RFC 8289, 4.2).
constexpr absl::Duration kBurstMax = absl::Milliseconds(100);

// The order trusts the client's flag `reserved`. Admission to the reserved room decodes the
// command.
bool IsNewWork(const ClientRequest& request) {
  return !request.reserved &&
         (request.kind == RequestKind::kWrite || request.kind == RequestKind::kRead);
}

}  // namespace

AdmissionQueue::AdmissionQueue(std::size_t size_max)
    : size_max_(size_max),
      per_turn_(std::clamp<std::size_t>(size_max / kTurnsPerQueue, 1, kRequestsPerTurnMax)) {}

void AdmissionQueue::Add(RequesterRef requester, std::vector<ClientRequest> requests) {
  if (!surplus_.empty() || next_.size() + requests.size() > per_turn_) {
    const auto work = std::ranges::stable_partition(requests, std::not_fn(IsNewWork)).begin();
    surplus_.Add(requester, {std::move_iterator(work), std::move_iterator(requests.end())});
    requests.erase(work, requests.end());
  }
  next_.Add(requester, std::move(requests));
}

void AdmissionQueue::DropExcess(Instant now, absl::FunctionRef<void(const RequestRef&)> push_back) {
  if (surplus_.empty()) {
    surplus_since_.reset();
  } else if (!surplus_since_.has_value()) {
    surplus_since_ = now;
  }
  const bool stands = surplus_since_.has_value() && now.Reached(*surplus_since_ + kBurstMax);
  while (size() > size_max_ || (stands && surplus_.size() > per_turn_)) {
    const auto [requester, id] = (surplus_.empty() ? next_ : surplus_).DropLast();
    push_back({requester, id});
  }
}

}  // namespace tenure::member
