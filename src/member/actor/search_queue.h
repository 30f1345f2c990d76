// The requests that wait in the leader until the SearchBudget has room for their deadlock searches.
#ifndef TENURE_MEMBER_ACTOR_SEARCH_QUEUE_H_
#define TENURE_MEMBER_ACTOR_SEARCH_QUEUE_H_

#include <cstddef>
#include <deque>
#include <map>
#include <utility>

#include "base/require.h"
#include "member/replies/requesters.h"
#include "tenure/transport.h"
#include "tenure/types.h"

namespace tenure::member {

// Each session's requests leave in their order of arrival, and the sessions take turns. So one
// session's thousands of searches delay another session's search by one search. Not thread-safe.
class SearchQueue {
 public:
  struct Waiting {
    RequesterRef requester;
    ClientRequest request;
  };

  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  void Add(SessionId session, Waiting waiting) {
    by_session_[session].push_back(std::move(waiting));
    ++size_;
  }

  Waiting Pop() {
    Require(!empty(), "a search is waiting");
    auto next = by_session_.upper_bound(last_served_);
    if (next == by_session_.end()) next = by_session_.begin();
    last_served_ = next->first;
    Waiting first = std::move(next->second.front());
    next->second.pop_front();
    if (next->second.empty()) by_session_.erase(next);
    --size_;
    return first;
  }

 private:
  std::map<SessionId, std::deque<Waiting>> by_session_;
  SessionId last_served_ = 0;
  std::size_t size_ = 0;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACTOR_SEARCH_QUEUE_H_
