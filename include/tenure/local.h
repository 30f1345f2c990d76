// SPDX-License-Identifier: Apache-2.0
// Coordination inside one process: the same handles and state machine, without a network.
#ifndef TENURE_LOCAL_H_
#define TENURE_LOCAL_H_

#include "tenure/internal/toolchain.h"

#include "absl/status/statusor.h"
#include "tenure/coordinator.h"

namespace tenure {

// Opens a coordinator with its own state in this process, as Open("memory:") does. Commands run on
// the calling thread. Leases expire by this machine's clock, as in a cluster. Starts one thread,
// for timers. kResourceExhausted if that thread cannot be started.
absl::StatusOr<Coordinator> OpenLocal(CoordinatorOptions options = {});

}  // namespace tenure

#endif  // TENURE_LOCAL_H_
