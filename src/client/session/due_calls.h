// The unsent calls of a session whose deadlines are near. They share one timer, because under
// overload a timer for each would take most of the Loop's time.
#ifndef TENURE_CLIENT_SESSION_DUE_CALLS_H_
#define TENURE_CLIENT_SESSION_DUE_CALLS_H_

#include <memory>
#include <queue>
#include <utility>

#include "client/session/call.h"
#include "tenure/types.h"

namespace tenure::client_internal {

// A call that ends earlier stays until its deadline, so add only calls that are due soon. Not
// thread-safe.
class DueCalls {
 public:
  // Adds the call, unless it was added before. True if it is now the first to be due.
  bool Add(const CallPtr& call) {
    if (std::exchange(call->is_due_soon, true)) return false;
    const bool is_first = heap_.empty() || !call->deadline.Reached(earliest());
    heap_.push({call->deadline, call});
    return is_first;
  }

  bool empty() const { return heap_.empty(); }
  Instant earliest() const { return heap_.top().deadline; }  // requires !empty()

  // Removes and returns a call whose deadline has come. Null if there is none.
  CallPtr PopOverdue(Instant now) {
    CallPtr call;
    for (; call == nullptr && !empty() && now.Reached(earliest()); heap_.pop())
      call = heap_.top().call.lock();
    return call;
  }

 private:
  struct Entry {
    // The heap's top is its greatest entry.
    bool operator<(const Entry& other) const {
      return deadline.boottime_ns() > other.deadline.boottime_ns();
    }

    Instant deadline;
    std::weak_ptr<Call> call;
  };

  std::priority_queue<Entry> heap_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_DUE_CALLS_H_
