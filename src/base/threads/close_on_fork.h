// File descriptors that are closed in forked children. fork() copies all descriptors, and a
// flock(2) lock or a listening port is in use as long as one copy is open. Linux has no O_CLOFORK
// (POSIX.1-2024).
#ifndef TENURE_BASE_THREADS_CLOSE_ON_FORK_H_
#define TENURE_BASE_THREADS_CLOSE_ON_FORK_H_

#include "absl/functional/function_ref.h"

namespace tenure {

// Calls `open` and returns its result. Every child forked from now on closes that descriptor.
// fork() blocks while `open` runs, so `open` must be brief and must not fork.
int OpenCloseOnFork(absl::FunctionRef<int()> open);
// Closes a descriptor from OpenCloseOnFork(). Does nothing for -1. In a forked child it also does
// nothing for a descriptor of the parent: that was closed at the fork, and its number may be
// reused.
void CloseCloseOnFork(int descriptor);

}  // namespace tenure

#endif  // TENURE_BASE_THREADS_CLOSE_ON_FORK_H_
