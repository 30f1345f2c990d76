// Records the locks under which a thread runs a function, as in WithLock. An endless wait of that
// thread for one of these locks could never end.
#ifndef TENURE_CLIENT_SESSION_LOCK_SCOPE_H_
#define TENURE_CLIENT_SESSION_LOCK_SCOPE_H_

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "tenure/backend.h"
#include "tenure/command.h"

namespace tenure::client_internal {

class Grant;

// The error of a call that would wait for a scope of its own thread.
absl::Status NestedWaitStatus(absl::string_view name);

// Lives on the stack of the function's thread. Scopes nest.
class LockScope {
 public:
  // `grant` holds the lock `name` in `mode`. Both must outlive this object.
  LockScope(const Grant& grant, absl::string_view name, LockMode mode);
  LockScope(const LockScope&) = delete;
  LockScope& operator=(const LockScope&) = delete;
  ~LockScope();

  // An error if `request` to `backend` can be granted only after this scope or an outer one has
  // ended. Any thread may call it while the scope's thread blocks. Call it without a mutex held.
  absl::Status CheckEndlessWait(const Backend& backend, const Operation& request) const;
  // Whether this scope or an outer one shares the lock. A further share then waits for itself only
  // if a writer is queued.
  bool Shares(const Backend& backend, absl::string_view name) const;

 private:
  bool Holds(const Backend& backend, absl::string_view name) const;
  bool Blocks(const Backend& backend, absl::string_view name, LockMode wanted) const;
  bool BlocksPermits(const Backend& backend, const AcquireLock& wanted) const;

  const Grant& grant_;
  const absl::string_view name_;
  const LockMode mode_;
  const LockScope* const outer_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_LOCK_SCOPE_H_
