// The entry points of the two forked processes: the watchdog, and its child that becomes COMMAND.
#ifndef CLI_SUPERVISOR_CHILD_H_
#define CLI_SUPERVISOR_CHILD_H_

#include <signal.h>

#include <string>
#include <vector>

#include "base/descriptor.h"

namespace tenure::cli {

// Renames this process to "lease-watchdog", also in its command line. So it survives `killall
// tenure` and `pkill tenure`, and can then end COMMAND and its descendants.
void SetWatchdogProcessName();

// Runs in the child of Watchdog::Fork or of a WatchdogSpawner, with all signals blocked. Forks the
// process that will run COMMAND, closes the descriptors inherited from `tenure`, and enforces the
// lease's deadline. `caller_mask` is the original signal mask of `tenure`, which COMMAND gets.
[[noreturn]] void BecomeWatchdog(Descriptor control, const std::vector<std::string>& command,
                                 const sigset_t& caller_mask, volatile int* exec_failed);

// Runs in the watchdog's child. Reads environment variables from the pipe `go`, then executes
// COMMAND. If exec fails, sets `exec_failed`, which is in memory shared with `tenure`.
[[noreturn]] void BecomeCommand(Descriptor go, const std::vector<std::string>& command,
                                const sigset_t& caller_mask, volatile int* exec_failed);

}  // namespace tenure::cli

#endif  // CLI_SUPERVISOR_CHILD_H_
