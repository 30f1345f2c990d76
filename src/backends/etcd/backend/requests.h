// A session's requests, from their arrival until they are granted or have left.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_REQUESTS_H_
#define TENURE_BACKENDS_ETCD_BACKEND_REQUESTS_H_

#include <list>
#include <map>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/etcd/backend/deadlines.h"
#include "backends/etcd/backend/mirrors.h"
#include "backends/etcd/backend/shared_session.h"
#include "backends/etcd/backend/transactor.h"
#include "backends/etcd/rpc/task.h"
#include "backends/etcd/rpc/tasks.h"
#include "backends/etcd/rules/request.h"

namespace tenure::etcd {

class Requests {
 public:
  Requests(SharedSession& session, Mirrors& mirrors, Transactor& transactor, Deadlines& deadlines)
      : session_(session), mirrors_(mirrors), transactor_(transactor), deadlines_(deadlines) {}

  Task<absl::StatusOr<Reply>> Arrive(Request request, RetryState& retry);
  // `sequence` is that of the CancelWait, and `cancelled` that of the request.
  Task<absl::StatusOr<Reply>> Cancel(Sequence sequence, Sequence cancelled, RetryState& retry);
  void OnLost(const Notice& notice);

 private:
  struct Wait {
    Request request;
    bool queued = false;
    bool expired = false;
    bool due = false;        // something has changed since the last decision began
    bool advancing = false;  // Advance() runs for it
    std::vector<Notice> lost = {};
    TimerHandle deadline = {};
    std::list<Mirrors::Subscription> subscriptions = {};
    std::list<Watcher::Watch> foreigners = {};  // while it is chosen
  };

  Wait* Find(Sequence sequence);
  void BeginToWait(Wait& wait);
  void Wake(Sequence sequence);
  Task<> Advance(Sequence sequence);
  void WatchForeigners(Wait& wait);
  // Forgets the request. If `reply` starts an attempt, its deadline begins.
  Request End(Sequence sequence, const Reply& reply);

  SharedSession& session_;
  Mirrors& mirrors_;
  Transactor& transactor_;
  Deadlines& deadlines_;
  // A task erases a queued Wait only while it holds the turn (SharedSession::Enter) for the names
  // of that request. So a task that holds this turn may keep a pointer to the Wait across co_await.
  std::map<Sequence, Wait> waits_;
  Tasks tasks_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_REQUESTS_H_
