// Runs the commands of one session. Destroying it ends them all.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_SESSION_RUNNER_H_
#define TENURE_BACKENDS_ETCD_BACKEND_SESSION_RUNNER_H_

#include <functional>
#include <map>
#include <memory>

#include "absl/status/statusor.h"
#include "backends/etcd/backend/call.h"
#include "backends/etcd/backend/deadlines.h"
#include "backends/etcd/backend/feeds.h"
#include "backends/etcd/backend/further_leases.h"
#include "backends/etcd/backend/lease_keeper.h"
#include "backends/etcd/backend/mirrors.h"
#include "backends/etcd/backend/requests.h"
#include "backends/etcd/backend/retention_clock.h"
#include "backends/etcd/backend/shared_session.h"
#include "backends/etcd/backend/transactor.h"
#include "backends/etcd/rpc/tasks.h"

namespace tenure::etcd {

class SessionRunner {
 public:
  // `on_end` runs once, when the session has ended. It must not destroy the runner.
  SessionRunner(Context& context, Mirrors& mirrors, Feeds& feeds, RetentionClock& clock,
                const OpenedSession& opened, std::function<void()> on_end);

  SharedSession& session() { return session_; }
  void Start(std::unique_ptr<Call> call) { tasks_.Spawn(Serve(std::move(call))); }

 private:
  Task<> Serve(std::unique_ptr<Call> call);
  Task<absl::StatusOr<Reply>> Dispatch(Call& call);
  Task<absl::StatusOr<Reply>> RunObserve(Call& call);
  Task<absl::StatusOr<Reply>> RunChange(Call& call, Name name);

  Feeds& feeds_;
  SharedSession session_;
  FurtherLeases further_{session_};
  LeaseKeeper keeper_;
  Transactor transactor_;
  Deadlines deadlines_{session_, transactor_};
  Requests requests_;
  std::map<Sequence, Feeds::Subscription> observers_;
  Tasks tasks_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_SESSION_RUNNER_H_
