// SPDX-License-Identifier: Apache-2.0
// Reports each change of a lock, an election or a shared value, or of all locks under a prefix.
#ifndef TENURE_OBSERVER_H_
#define TENURE_OBSERVER_H_

#include "tenure/internal/toolchain.h"

#include <memory>
#include <stop_token>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/command.h"
#include "tenure/types.h"

namespace tenure {

namespace client_internal {
class ObserverCore;  // src/client/core/observer_core.h
}

struct News {
  // True for the first result of Next, which reports the current state. In `change`, only
  // `revision` is set then.
  bool initial = false;
  // True if changes before this one were missed. The cluster keeps only the last 32 of a lock
  // or election, the last one of a value, and about 32 KiB of a prefix. It keeps the changes of
  // only 1,024 names that nobody uses any more. Also true after a new start, recovery or restore.
  bool gap = false;
  Change change;
  // The holder or leader after this change. Session 0 means that there is none. For a shared lock,
  // this is the first holder. `held_ns` is set only if `initial` is true. For a prefix, this is the
  // holder that `change` granted the lock to, if any.
  LockHolder holder;
  // True if the next call of Next has its result at once, with a change that the Observer has
  // already fetched. A callback then runs inside that call. So a caller can apply all these changes
  // before it acts on them.
  bool more = false;
};

// Reports each change once and in order, even after a change of the cluster's leader or the loss of
// a session. The cluster keeps no queue for an Observer between two calls of Next. So an Observer
// that calls Next rarely may miss changes, which News::gap reports. Move-only. Destroying the
// Observer ends a pending Next with kCancelled.
class Observer {
 public:
  Observer() noexcept;  // creates an empty Observer, whose Next fails with kFailedPrecondition
  explicit Observer(std::shared_ptr<client_internal::ObserverCore> core);
  Observer(Observer&&) noexcept;
  Observer& operator=(Observer&&) noexcept;
  ~Observer();

  // Waits for the next change. The first call returns the current state without waiting. Costs one
  // round trip and one round of replication; the cluster then pushes the change. Only one call may
  // be pending at a time.
  //   kAborted             Nothing happened within `wait`
  //   kCancelled           `cancel` was stopped; the next call continues at the same revision. Or
  //                        the Observer was destroyed, or the backend was shut down
  //   kFailedPrecondition  Another Next is pending, or the session has ended. The implicit session
  //                        reopens instead
  //   kInvalidArgument     The name is empty or too long
  //   kUnavailable         No cluster answered within `wait`, or it is overloaded (retry-safe)
  //   kResourceExhausted   A limit or quota is reached (retry-safe)
  absl::StatusOr<News> Next(DurationArg wait = absl::InfiniteDuration(),
                            const std::stop_token& cancel = {});
  void Next(DurationArg wait, absl::AnyInvocable<void(absl::StatusOr<News>) &&> done);
  void Next(DurationArg wait, const std::stop_token& cancel,
            absl::AnyInvocable<void(absl::StatusOr<News>) &&> done);

  // The revision of the last result. Pass it to Observe to continue with another Observer. Under a
  // prefix, the grants of one AcquireAll share a revision, so do that only while News::more is
  // false.
  Revision revision() const;

 private:
  std::shared_ptr<client_internal::ObserverCore> core_;
};

}  // namespace tenure

#endif  // TENURE_OBSERVER_H_
