// The state that all copies of a Coordinator share: the backend and the implicit session.
#ifndef TENURE_CLIENT_CORE_COORDINATOR_CORE_H_
#define TENURE_CLIENT_CORE_COORDINATOR_CORE_H_

#include <memory>
#include <random>
#include <stop_token>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/threads/adaptive_mutex.h"
#include "base/threads/scoped_lock.h"
#include "client/session/session_core.h"
#include "client/session/session_group.h"
#include "client/tracing/call_watch.h"
#include "client/waiting/blocking_caller.h"
#include "client/waiting/stop_hook.h"
#include "tenure/backend.h"
#include "tenure/coordinator.h"

namespace tenure::client_internal {

// Opens and tracks the sessions of a Coordinator. Thread-safe. Callbacks run outside its mutex.
// Code that calls this class must first check that HandleCore::Refusal() is OK.
class CoordinatorCore : public std::enable_shared_from_this<CoordinatorCore> {
 public:
  using SessionDone = absl::AnyInvocable<void(absl::StatusOr<SessionPtr>) &&>;

  CoordinatorCore(std::shared_ptr<Backend> backend, CoordinatorOptions options);
  // Creates a core that shares the backend and the SessionGroup of `shared`. Only WithTtl() uses
  // this constructor.
  CoordinatorCore(const CoordinatorCore& shared, CoordinatorOptions options);
  // Callers that still wait for a session to open get kCancelled.
  ~CoordinatorCore();

  Backend& backend() const { return *backend_; }
  const std::shared_ptr<Backend>& shared_backend() const { return backend_; }
  CallbackRunner& callbacks() const { return *callbacks_; }
  bool InForkedChild() const { return group_->InForkedChild(); }
  const std::shared_ptr<SessionGroup>& sessions() const { return group_; }
  const std::shared_ptr<ClientMetrics>& metrics() const { return metrics_; }  // may be null
  CallWatch& watch() const { return *watch_; }

  // Returns a coordinator with an implicit session of its own, whose TTL is `ttl`. It shares
  // everything else with this one.
  std::shared_ptr<CoordinatorCore> WithTtl(absl::Duration ttl);

  // Returns the implicit session if it is open and valid, and no earlier caller still waits for it.
  // Otherwise returns null. With a session, it also stores the present time in `now`.
  SessionPtr UsableSession(Instant& now) const;
  // Passes the implicit session to `done`, and opens it first if necessary. Concurrent callers
  // share one Opening, which continues while any of them waits. A caller gets kUnavailable after
  // its `limit`, or kCancelled when its `cancel` is stopped. Callers get the session in their
  // order.
  void WithSession(absl::Duration limit, std::stop_token cancel, SessionDone done);
  // Opens an explicit session. Fails with kCancelled if options.cancel is stopped first.
  void OpenSession(SessionOptions options, SessionDone done);

 private:
  struct Waiter {
    SessionDone done;
    TimerHandle timer;
    // Only FailWaiterOnStop() and ~Waiter touch these two hooks, so they need no mutex.
    StopHook on_stop;
    StopHook on_ending;
  };
  // A session that is being opened, and the callers that wait for it. The session is dropped when
  // the last of them times out or cancels.
  struct Opening {
    SessionPtr session;
    std::vector<std::shared_ptr<Waiter>> waiters;  // oldest first
    // Callers that have come since the implicit session opened, and before all waiters had it.
    std::vector<SessionDone> latecomers;
    ThreadNumber handing_out = 0;  // the thread that passes the session to callers now, or 0
  };
  using OpeningPtr = std::shared_ptr<Opening>;

  InstanceKey NewKey() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  SessionPtr NewSession(SessionOptions options) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  SessionPtr NewImplicitSession() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::shared_ptr<Waiter> AddWaiter(const OpeningPtr& opening, absl::Duration limit,
                                    SessionDone done) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Open(const OpeningPtr& opening);
  void OnOpened(const OpeningPtr& opening, absl::StatusOr<SessionPtr> session);
  // True while a new call would overtake one that has waited for the implicit session. A callback
  // that runs inside such a call may go ahead, because on `memory:` it may block.
  bool MustQueue() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return just_opened_ != nullptr && just_opened_->handing_out != ThisThreadNumber();
  }
  void EndHandingOut(const OpeningPtr& opening);
  void ServeLatecomers(const OpeningPtr& opening);
  // Fails `waiter` with kCancelled when `cancel` is stopped or the coordinator shuts down.
  void FailWaiterOnStop(const OpeningPtr& opening, const std::shared_ptr<Waiter>& waiter,
                        std::stop_token cancel);
  void FailWaiter(const OpeningPtr& opening, const std::shared_ptr<Waiter>& waiter,
                  absl::Status why);

  const std::shared_ptr<Backend> backend_;
  const std::shared_ptr<CallbackRunner> callbacks_;
  const std::shared_ptr<SessionGroup> group_;
  const CoordinatorOptions options_;
  const std::shared_ptr<ClientMetrics> metrics_;
  const std::shared_ptr<CallWatch> watch_;

  mutable AdaptiveMutex mutex_;
  std::mt19937_64 random_ ABSL_GUARDED_BY(mutex_);
  // Logs why calls wait. Null until the first session is created, and if the coordinator has no log
  // sink.
  std::shared_ptr<WaitWatch> wait_watch_ ABSL_GUARDED_BY(mutex_);
  SessionPtr implicit_ ABSL_GUARDED_BY(mutex_);
  OpeningPtr next_implicit_ ABSL_GUARDED_BY(mutex_);
  OpeningPtr just_opened_ ABSL_GUARDED_BY(mutex_);  // of implicit_, until all its callers have it
  // All sessions being opened, including next_implicit_.
  std::vector<OpeningPtr> openings_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_CORE_COORDINATOR_CORE_H_
