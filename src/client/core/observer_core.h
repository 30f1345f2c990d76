// The state of an Observer: the revision up to which it has fetched changes, and the fetched
// changes that Next() has not returned yet.
#ifndef TENURE_CLIENT_CORE_OBSERVER_CORE_H_
#define TENURE_CLIENT_CORE_OBSERVER_CORE_H_

#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/threads/scoped_lock.h"
#include "client/core/handle_core.h"
#include "client/waiting/stop_hook.h"
#include "tenure/command.h"
#include "tenure/observer.h"

namespace tenure::client_internal {

// Thread-safe. Callbacks run outside its mutex.
class ObserverCore : public std::enable_shared_from_this<ObserverCore> {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<News>) &&>;

  ObserverCore(const std::shared_ptr<HandleCore>& handle, ObjectKind kind, Revision after,
               bool by_prefix = false)
      : handle_(HandleCore::Of(handle)),
        kind_(kind),
        by_prefix_(by_prefix),
        needs_initial_(after == 0),
        after_(after) {}

  const HandleCore& handle() const { return *handle_; }
  Revision revision() const;
  // Passes the next change to `done`. `cancel` ends only this call: the observer stays usable.
  void Next(absl::Duration wait, const std::stop_token& cancel, Done done);
  // Cancels a pending Next().
  void Stop() { stop_.request_stop(); }

 private:
  struct Request {
    EitherStop ends;  // stopped by the caller's cancel token, or by Stop()
    Instant deadline;
    Done done;
  };
  void Ask(absl::Duration wait, Request request);
  absl::Duration TimeLeft(const Request& request) const;
  void OnAnswer(const Call& call, absl::StatusOr<Reply>& answer, Request request);
  // If after_ is above the cluster's `present` revision, lowers after_ to `present` and returns
  // true. Such an after_ comes from another cluster, so the observer reports a gap (News::gap). The
  // exception is a revision too high for any cluster to reach, which means "from now on" and causes
  // no gap.
  bool NoteIfAhead(Revision present);
  // Pop() removes and returns the oldest change in fetched_. Enqueue() appends the changes of a
  // reply to fetched_.
  std::optional<News> Pop() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Enqueue(Revision revision, Observed& observed) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::shared_ptr<HandleCore> handle_;
  const ObjectKind kind_;
  const bool by_prefix_;
  std::stop_source stop_;

  mutable AnnotatedMutex mutex_;
  bool busy_ ABSL_GUARDED_BY(mutex_) = false;
  // True if the next News is the initial one, with the current state.
  bool needs_initial_ ABSL_GUARDED_BY(mutex_);
  Revision after_ ABSL_GUARDED_BY(mutex_);  // changes up to this revision have been fetched
  // True if the next News must report a gap (News::gap) and carry the current state.
  bool was_ahead_ ABSL_GUARDED_BY(mutex_) = false;
  Revision returned_revision_ ABSL_GUARDED_BY(mutex_) = 0;
  std::deque<News> fetched_ ABSL_GUARDED_BY(mutex_);
};

// An Observer of the locks whose names begin with the handle's name.
inline Observer PrefixObserver(const std::shared_ptr<HandleCore>& handle, Revision after) {
  return Observer(
      std::make_shared<ObserverCore>(handle, ObjectKind::kLock, after, /*by_prefix=*/true));
}

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_CORE_OBSERVER_CORE_H_
