// The client requests that wait for the actor's turns, and the member's rules for overload
// (src/client/session/README.md, Overload).
#ifndef TENURE_MEMBER_ACTOR_ADMISSION_QUEUE_H_
#define TENURE_MEMBER_ACTOR_ADMISSION_QUEUE_H_

#include <algorithm>
#include <cstddef>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "member/actor/request_queue.h"
#include "member/replies/requesters.h"
#include "member/replies/responder.h"
#include "tenure/transport.h"
#include "tenure/types.h"

namespace tenure::member {

// *New work* is a read, or a write that is not reserved. Requests leave in their order of arrival
// while they fit into one turn. Beyond that, new work waits in the *surplus*, and the other
// requests pass it. So a renewal or a release waits behind one turn's new work at most. New work
// keeps its order, and so do the other requests. Not thread-safe.
class AdmissionQueue {
 public:
  // `size_max` is MemberOptions::commands_pending_max.
  explicit AdmissionQueue(std::size_t size_max);

  std::size_t size() const { return next_.size() + surplus_.size(); }
  bool empty() const { return size() == 0; }
  std::size_t per_turn() const { return per_turn_; }
  bool full() const { return size() >= size_max_; }

  void Add(RequesterRef requester, std::vector<ClientRequest> requests);

  // Removes one turn's requests, and calls `admit(requester, request)` with each. `admit` may add
  // more requests.
  void PopTurn(auto admit) {
    std::size_t left = per_turn_;
    for (; left > 0 && !next_.empty(); --left) next_.PopFirst(admit);
    passed_ = surplus_.empty() ? 0 : passed_ + per_turn_ - left;
    left = std::max(left, passed_ / kPassesPerNewWork);
    if (left > 0) passed_ = 0;
    for (; left > 0 && !surplus_.empty(); --left) surplus_.PopFirst(admit);
  }

  // Call it after each turn. Removes the newest requests beyond `size_max`, new work first. If each
  // turn has left a surplus for 0.1 s, also removes all but one turn's share of it.
  void DropExcess(Instant now, absl::FunctionRef<void(const RequestRef&)> push_back);

 private:
  // After so many requests have passed the surplus, one of its requests is admitted too. So
  // an endless stream of reserved commands, such as checkpoints, cannot starve new work, unless
  // it fills the whole queue.
  static constexpr std::size_t kPassesPerNewWork = 8;

  const std::size_t size_max_;
  const std::size_t per_turn_;
  RequestQueue next_;
  RequestQueue surplus_;
  std::size_t passed_ = 0;  // the requests that have passed the surplus since it last moved
  std::optional<Instant> surplus_since_;  // since when each turn has left a surplus
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACTOR_ADMISSION_QUEUE_H_
