// Keeps a session's commands behind its unanswered changes of the same name
// (src/client/session/README.md, Order). Not thread-safe.
#ifndef TENURE_CLIENT_SESSION_NAME_ORDER_H_
#define TENURE_CLIENT_SESSION_NAME_ORDER_H_

#include <cstddef>
#include <list>
#include <map>

#include "absl/functional/function_ref.h"
#include "client/session/call.h"

namespace tenure::client_internal {

class NameOrder {
 public:
  using Visit = absl::FunctionRef<void(const CallPtr&)>;

  // True if no change blocks the names of this new call. Otherwise keeps the call, until Finish()
  // passes it on.
  bool Admit(const CallPtr& call) {
    return (queues_.empty() && !call->blocks_name) || Advance(call);
  }
  // Makes later calls wait for a change that has been given to Admit(), and has not ended.
  void Block(Call& change);
  // Ends a call that blocks its name. `admit` gets the reads that have waited for it, and then the
  // calls that may now be sent, oldest first.
  void Finish(const Call& change, Visit admit);
  // Drops a call that waits here.
  void Remove(const Call& call);
  // True if a change blocks the first name of `operation`.
  bool IsBlocked(const Operation& operation) const;

  // The calls that wait here.
  std::size_t size() const { return size_; }
  void ForEach(Visit visit) const;

 private:
  struct Queue {
    std::size_t blockers = 0;  // the admitted changes of this name that are unanswered
    std::list<CallPtr> waiting;
    std::list<CallPtr> reads;  // they pass the waiting calls

    std::list<CallPtr>& ListOf(const Call& call) { return call.is_read() ? reads : waiting; }
  };

  // Checks the call's remaining names, and queues it at the first that is blocked. True if none is.
  bool Advance(const CallPtr& call);
  void AddBlocker(const Operation& change);
  void AdmitWaiting(std::size_t name, Visit admit);

  // By the hash of the name. A collision only orders more calls than necessary.
  std::map<std::size_t, Queue> queues_;
  std::size_t size_ = 0;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_NAME_ORDER_H_
