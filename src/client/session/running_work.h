// Marks a user's function as running under a grant. A shutdown closes no session until the mark
// has ended (src/client/README.md, Work under a grant).
#ifndef TENURE_CLIENT_SESSION_RUNNING_WORK_H_
#define TENURE_CLIENT_SESSION_RUNNING_WORK_H_

#include <atomic>
#include <memory>

#include "client/session/grant.h"
#include "client/session/session_group.h"
#include "client/session/work_list.h"
#include "client/waiting/blocking_caller.h"

namespace tenure::client_internal {

// Make it before the function begins. End it after the grant's release has been started, so that
// the session's close follows that release. It may outlive the grant. Thread-safe.
class RunningWork {
 public:
  // `thread` runs the function. It is 0 if the work is not bound to a thread.
  RunningWork(const Grant& grant, ThreadNumber thread)
      : group_(grant.core()->group()->shared_from_this()), thread_(thread) {
    if (group_->InForkedChild()) return;
    const char* const kind = grant.kind() == GrantKind::kLock ? "the lock " : grant.kind_prefix();
    place_ = group_->work().Add({group_.get(), thread, kind, grant.name()},
                                [this] { return !group_->is_ending(); });
    may_begin_ = place_.has_value();
  }
  RunningWork(const RunningWork&) = delete;
  RunningWork& operator=(const RunningWork&) = delete;
  ~RunningWork() { End(); }

  // False if a shutdown has begun first. The function must not run then, because that shutdown may
  // already have released the grant.
  bool may_begin() const { return may_begin_; }
  void BindToThisThread() { Bind(thread_ = ThisThreadNumber()); }
  // Call it when the release or the outcome starts. The work then ends with the cluster's answer,
  // which needs nothing from the work's thread, so a shutdown on that thread waits for it too.
  void Unbind() { Bind(0); }
  // Undoes Unbind(), if the cluster has refused the outcome and the function goes on.
  void Rebind() { Bind(thread_); }
  // It may be repeated. Call it without a mutex held, because it can close sessions.
  void End() {
    if (!group_->InForkedChild()) group_->work().Remove(place_);
  }

 private:
  void Bind(ThreadNumber thread) {
    if (!group_->InForkedChild()) group_->work().SetThread(place_, thread);
  }

  const std::shared_ptr<const SessionGroup> group_;
  std::atomic<ThreadNumber> thread_;
  WorkList::Place place_;
  bool may_begin_ = false;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_RUNNING_WORK_H_
