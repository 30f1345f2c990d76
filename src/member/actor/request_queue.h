// A first-in, first-out queue of the client requests that the actor has not handled yet. It keeps
// each arriving vector of requests whole, to avoid moving them one by one.
#ifndef TENURE_MEMBER_ACTOR_REQUEST_QUEUE_H_
#define TENURE_MEMBER_ACTOR_REQUEST_QUEUE_H_

#include <cstddef>
#include <deque>
#include <utility>
#include <vector>

#include "member/replies/requesters.h"
#include "tenure/transport.h"

namespace tenure::member {

class RequestQueue {
 public:
  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  void Add(RequesterRef requester, std::vector<ClientRequest> requests) {
    size_ += requests.size();
    if (!requests.empty()) batches_.push_back({requester, std::move(requests)});
  }

  // Calls `handle(requester, request)` with the oldest request, and removes it. `handle` may add
  // more requests.
  void PopFirst(auto handle) {
    Batch& batch = batches_.front();
    --size_;
    handle(batch.requester, batch.requests[batch.popped++]);
    if (batch.popped == batch.requests.size()) batches_.pop_front();
  }

  // Removes the newest request. Returns its requester and its id.
  std::pair<RequesterRef, std::uint64_t> DropLast() {
    Batch& batch = batches_.back();
    const std::pair dropped(batch.requester, batch.requests.back().id);
    --size_;
    batch.requests.pop_back();
    if (batch.popped == batch.requests.size()) batches_.pop_back();
    return dropped;
  }

 private:
  struct Batch {
    RequesterRef requester;
    std::vector<ClientRequest> requests;
    std::size_t popped = 0;
  };

  std::deque<Batch> batches_;
  std::size_t size_ = 0;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACTOR_REQUEST_QUEUE_H_
