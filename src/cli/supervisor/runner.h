// Runs one COMMAND, the user's program, as a shell's job: with signals, job control and the
// terminal. A Supervisor ends it before the lease runs out.
#ifndef CLI_SUPERVISOR_RUNNER_H_
#define CLI_SUPERVISOR_RUNNER_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "cli/io/signals.h"
#include "cli/supervisor/kept_output.h"
#include "cli/supervisor/supervisor.h"
#include "cli/supervisor/watchdog.h"

namespace tenure::cli {

struct RunOptions {
  // Environment variables to add for COMMAND, each as "NAME=value".
  std::vector<std::string> environment;
  // `ttl` is the lease length that the cluster granted. `grace` is how long before the lease ends
  // COMMAND gets SIGTERM; at most a quarter of `ttl` is used.
  absl::Duration ttl = absl::Seconds(10);
  absl::Duration grace = absl::Seconds(5);
  // How long the lease certainly lasts without another renewal. Uses the clock and not the network.
  std::function<absl::Duration()> remaining;
  // Returns why the grant was lost, such as a break, for the message to the user. An empty result
  // means that the lease is running out. May be null.
  std::function<std::string()> why_lost;
  // If true, RunCommand also waits for all descendants of COMMAND, as long as the lease lasts.
  bool until_idle = false;
  // Collects COMMAND's output. Null if COMMAND writes to standard output itself.
  KeptOutput* output = nullptr;
};

// Blocks and returns the signals that RunCommand handles: those that it forwards to COMMAND, and
// those of job control.
Signals CommandSignals();

// Runs the COMMAND for which `watchdog` was forked, until COMMAND exits. Forwards signals, and
// lends COMMAND the terminal when COMMAND needs it. ^Z stops both `tenure` and COMMAND if a shell
// can continue them. The lease is then not renewed and ends at its deadline. After a termination
// signal, waits for all of COMMAND's processes. Call QueueStandardError first, or a full
// standard error pipe blocks this function.
RunResult RunCommand(Watchdog& watchdog, Signals& signals, const RunOptions& options);

}  // namespace tenure::cli

#endif  // CLI_SUPERVISOR_RUNNER_H_
