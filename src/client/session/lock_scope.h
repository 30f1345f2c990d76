// Finds waits that could never end, because the waiting thread itself runs a function under the
// lock, as in WithLock. That function may belong to another fiber of the thread, because a blocking
// wait stops all of the thread's fibers.
#ifndef TENURE_CLIENT_SESSION_LOCK_SCOPE_H_
#define TENURE_CLIENT_SESSION_LOCK_SCOPE_H_

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "client/waiting/blocking_caller.h"
#include "tenure/backend.h"
#include "tenure/command.h"

namespace tenure::client_internal {

// The error of a call that would wait for a scope of its own thread.
absl::Status NestedWaitStatus(absl::string_view name);

// Call these two without a session's mutex held.

// An error if `request` to `backend` can be granted only after one of `scopes` has ended.
absl::Status CheckEndlessWait(const LockScope::List& scopes, const Backend& backend,
                              const Operation& request);
// Whether one of `scopes` shares the lock. A further share then waits for that scope only if a
// writer is queued.
bool SharesLock(const LockScope::List& scopes, const Backend& backend, absl::string_view name);

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_LOCK_SCOPE_H_
