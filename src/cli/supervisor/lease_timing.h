// When COMMAND is ended before its lease is over, and how its end is reported.
#ifndef CLI_SUPERVISOR_LEASE_TIMING_H_
#define CLI_SUPERVISOR_LEASE_TIMING_H_

#include <sys/wait.h>

#include <algorithm>

#include "absl/time/time.h"
#include "cli/flags/exit_status.h"

namespace tenure::cli {

// COMMAND gets SIGTERM this long before the lease ends.
inline absl::Duration TermWindow(absl::Duration grace, absl::Duration ttl) {
  return std::min(grace, ttl / 4);
}

// COMMAND gets SIGKILL this long before the lease ends, so that it is dead when the lease does end.
inline absl::Duration KillMargin(absl::Duration ttl) {
  return std::clamp(ttl / 20, absl::Milliseconds(50), absl::Milliseconds(250));
}

// How often the watchdog gets a new deadline. The period is well below the time between SIGTERM and
// the deadline (up to a quarter of the TTL), but long enough to cost little CPU time.
inline absl::Duration FeedPeriod(absl::Duration ttl) {
  return std::clamp(ttl / 40, absl::Milliseconds(20), absl::Milliseconds(250));
}

inline int ExitStatusOf(int status) {
  return WIFSIGNALED(status) ? kExitSignalBase + WTERMSIG(status) : WEXITSTATUS(status);
}

}  // namespace tenure::cli

#endif  // CLI_SUPERVISOR_LEASE_TIMING_H_
