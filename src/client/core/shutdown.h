// Coordinator::Shutdown, for callers that have more to do within the same limit.
#ifndef TENURE_CLIENT_CORE_SHUTDOWN_H_
#define TENURE_CLIENT_CORE_SHUTDOWN_H_

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tenure/coordinator.h"

namespace tenure::client_internal {

// With `member_leaves`, the sessions' close gets only half of the time that the work has left.
absl::Status ShutDown(const Coordinator& coordinator, absl::Duration limit,
                      absl::FunctionRef<void()> finish, bool member_leaves);

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_CORE_SHUTDOWN_H_
