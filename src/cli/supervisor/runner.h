// Runs COMMAND under a lease.
#ifndef CLI_SUPERVISOR_RUNNER_H_
#define CLI_SUPERVISOR_RUNNER_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "cli/io/signals.h"
#include "cli/supervisor/kept_output.h"
#include "cli/supervisor/watchdog.h"

namespace tenure::cli {

struct RunOptions {
  // Variables for COMMAND, "NAME=value".
  std::vector<std::string> environment;
  // The granted TTL, and the time between SIGTERM and SIGKILL that the user wants.
  absl::Duration ttl = absl::Seconds(10);
  absl::Duration grace = absl::Seconds(5);
  // How long the lease certainly lasts without another renewal. Uses the clock and not the network.
  std::function<absl::Duration()> remaining;
  // Returns the reason for a loss other than the lease's expiry. May be null.
  std::function<std::string()> why_lost;
  // Also waits for all descendants of COMMAND, as long as the lease lasts.
  bool until_idle = false;
  // Collects COMMAND's output. Null if COMMAND writes to standard output itself.
  KeptOutput* output = nullptr;
};

struct RunResult {
  int exit_status = 0;
  // True if the lease was being lost and COMMAND was ended.
  bool lost = false;
  // True if a descendant of COMMAND may still be running.
  bool outlived = false;
  // True if a signal ended COMMAND.
  bool signalled = false;
  // True if `tenure` received a termination signal and forwarded it.
  bool interrupted = false;
  // False if COMMAND could not be run or was not found.
  bool ran = true;
};

// The signals that RunCommand needs: those that it forwards, and those of job control.
Signals CommandSignals();

// Runs the command for which `watchdog` was forked, until it exits. Forwards signals, and lends
// COMMAND the terminal when COMMAND needs it. ^Z stops both processes if a shell can continue them.
// The lease is then not renewed and ends at its deadline. After a termination signal, waits for
// COMMAND's whole process group. Call QueueStandardError first, or a full pipe blocks this
// function.
RunResult RunCommand(Watchdog& watchdog, Signals& signals, const RunOptions& options);

}  // namespace tenure::cli

#endif  // CLI_SUPERVISOR_RUNNER_H_
