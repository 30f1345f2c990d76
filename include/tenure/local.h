// Coordination inside one process: the same handles and state machine, without a network.
#ifndef TENURE_LOCAL_H_
#define TENURE_LOCAL_H_

#include "absl/status/statusor.h"
#include "tenure/coordinator.h"

namespace tenure {

// What "memory:" opens: a coordinator that shares nothing with others. Starts one thread, for
// timers. Commands run on their caller's thread. Leases expire by this machine's clock, as in a
// cluster. kResourceExhausted if the system refuses the thread.
absl::StatusOr<Coordinator> OpenLocal(CoordinatorOptions options = {});

}  // namespace tenure

#endif  // TENURE_LOCAL_H_
