// Descriptors that no forked child keeps. fork() copies all, and a flock(2) lock or a listening
// port is in use as long as one copy is open. Linux has no O_CLOFORK (POSIX.1-2024).
#ifndef GROUND_CLOSE_ON_FORK_H_
#define GROUND_CLOSE_ON_FORK_H_

#include "absl/functional/function_ref.h"

namespace tenure {

// Returns what `open` does. If that is a descriptor, each process that is forked from now on closes
// it. No fork comes in between, so `open` must be brief and must not fork.
int OpenCloseOnFork(absl::FunctionRef<int()> open);
// Closes such a descriptor. Does nothing for -1, and in a child, where its number may be in use
// again.
void CloseCloseOnFork(int descriptor);

}  // namespace tenure

#endif  // GROUND_CLOSE_ON_FORK_H_
