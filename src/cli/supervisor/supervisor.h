// Ends one COMMAND before its lease is over. This is the part that runs in the `tenure` process;
// watchdog.h describes the other.
#ifndef TENURE_CLI_SUPERVISOR_SUPERVISOR_H_
#define TENURE_CLI_SUPERVISOR_SUPERVISOR_H_

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cli/supervisor/watchdog.h"
#include "tenure/types.h"

namespace tenure::cli {

struct RunResult {
  int exit_status = 0;
  // True if the grant was lost, or about to be, while COMMAND ran, or if the watchdog died. COMMAND
  // has then been ended.
  bool lost = false;
  // True if, after a loss, a descendant of COMMAND could not be killed and may still be running.
  bool outlived = false;
  // True if the loss was due to the watchdog, which died or did not react.
  bool unwatched = false;
  // True if a signal ended COMMAND.
  bool signalled = false;
  // True if `tenure` received a termination signal and forwarded it.
  bool interrupted = false;
  // True if COMMAND had the terminal at its end, so that ^C reached no other process.
  bool had_terminal = false;
  // False if COMMAND could not be run or was not found.
  bool ran = true;
};

// No method blocks. After an error the watchdog is gone or does not react, and COMMAND may still
// run. The caller must then kill COMMAND's group, and call KillUnwatched().
class Supervisor {
 public:
  // `remaining` returns how long COMMAND may still run. Once that is zero, it is not asked again.
  Supervisor(Watchdog& watchdog, absl::Duration ttl, std::function<absl::Duration()> remaining)
      : watchdog_(watchdog), ttl_(ttl), remaining_(std::move(remaining)) {}

  // Runs COMMAND. It gets SIGTERM `grace` before the deadline, but at most a quarter of the TTL
  // before it. Watchdog::Start describes the other arguments.
  absl::Status Start(const std::vector<std::string>& environment, absl::Duration grace,
                     bool until_idle);

  // Call Feed() and then Read() at least this often, and when the watchdog's descriptor is
  // readable.
  absl::Duration period() const;
  // Gives the watchdog the present deadline. Now and then, also continues it if it is stopped.
  absl::Status Feed();
  // Returns the watchdog's next report, or nullopt if none is waiting. Kills COMMAND if the
  // watchdog is late. A caller that has polled the descriptor saves a system call with `readable`.
  absl::StatusOr<std::optional<Report>> Read(bool readable = true);

  // `ended` is the report of the kind kEnded. The caller sets `interrupted`.
  RunResult ResultOf(const Report& ended) const;

 private:
  // Returns the present time.
  Instant UpdateDeadline();
  absl::Duration kill_margin() const;
  absl::Duration continue_period() const;

  Watchdog& watchdog_;
  const absl::Duration ttl_;
  const std::function<absl::Duration()> remaining_;
  Instant deadline_;
  bool expired_ = false;
  Instant feed_at_;
  Instant continue_at_;
};

// Kills all descendants of this process, including the watchdogs. This process is the next
// subreaper, so it inherits their orphans and can kill them too. Blocks for two seconds at most.
RunResult KillUnwatched();

}  // namespace tenure::cli

#endif  // TENURE_CLI_SUPERVISOR_SUPERVISOR_H_
