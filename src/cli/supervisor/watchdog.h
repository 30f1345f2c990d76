// The watchdog is a process that ends COMMAND when its lease is over, even if `tenure` is killed.
//
//   tenure ── watchdog ── COMMAND
//
// The watchdog and COMMAND's process are forked before `tenure` has threads or sockets, so they
// inherit none. The watchdog is COMMAND's parent, in a process group of its own. It closes the
// descriptors that `tenure` was started with, so that a shell pipeline ends when COMMAND does.
// COMMAND's process has another group and keeps those descriptors. It executes COMMAND only after
// Start().
//
// `tenure` sends the watchdog each new deadline. Before the deadline, the watchdog sends SIGTERM to
// COMMAND's group, and later SIGKILL. It also kills what COMMAND started outside the group, because
// it is the subreaper of those processes. If `tenure` is gone, it sends SIGTERM at once. If the
// watchdog is gone, the kernel kills COMMAND (PR_SET_PDEATHSIG), and `tenure`, the next subreaper,
// kills the rest.
//
// The leader of COMMAND's group is not reaped until `tenure` closes the connection. So its pid is
// not reused, and both `tenure` and the watchdog can safely signal the group.
//
// Limits: a process that changes its user cannot be signalled. The watchdog reports that. After the
// whole machine was paused (suspended, or a frozen container), COMMAND may run for a moment before
// it is ended. Only the fencing token protects the resource then.
#ifndef CLI_SUPERVISOR_WATCHDOG_H_
#define CLI_SUPERVISOR_WATCHDOG_H_

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/descriptor.h"
#include "cli/supervisor/forked_process.h"
#include "tenure/types.h"

namespace tenure::cli {

// A message from the watchdog to `tenure`.
struct Report {
  enum class Kind : int {
    kStopped,  // COMMAND, or after its exit a process of its group, was stopped by signal `value`
    kEnding,   // the watchdog sent SIGTERM to COMMAND: the lease is about to end
    kAwaitingDescendants,  // COMMAND has exited, and the watchdog waits for processes that it
                           // started
    kEnded,                // COMMAND has exited; `value` is its wait status
  };
  Kind kind = Kind::kEnded;
  int value = 0;
  // For kEnded: true if the watchdog ended COMMAND because the lease ran out.
  bool lost = false;
  // With `lost`: descendants may survive, because they changed their user or /proc is missing.
  bool outlived = false;
};

class Watchdog {
 public:
  // Call this before the process has threads. COMMAND is not looked up or run until Start().
  static absl::StatusOr<std::unique_ptr<Watchdog>> Fork(const std::vector<std::string>& command);
  // Takes over `child`, which runs BecomeWatchdog.
  static absl::StatusOr<std::unique_ptr<Watchdog>> Adopt(ForkedProcess child);
  // Closes the connection, and so ends COMMAND if it still runs. Waits a moment for the watchdog to
  // end.
  ~Watchdog();

  // Runs COMMAND with these additional variables ("NAME=value"). COMMAND gets SIGTERM `window`
  // before a deadline, and SIGKILL `margin` before it. With `until_idle`, kEnded is reported only
  // when all descendants of COMMAND have exited too; see CanListChildren.
  absl::Status Start(const std::vector<std::string>& environment, absl::Duration window,
                     absl::Duration margin, Instant deadline, bool until_idle = false);
  // Sends the watchdog the time at which the lease now ends. That may be earlier than the previous
  // deadline.
  absl::Status Feed(Instant deadline);
  // Sends `signal` to COMMAND's group. A termination signal also goes to the descendants outside
  // the group, as does a later SIGCONT, and each signal with `until_idle`. After a termination
  // signal, kEnded waits for all descendants. So it does if such a signal ends COMMAND directly, as
  // ^C does while COMMAND has the terminal. Without /proc, only the group counts.
  void ForwardSignal(int signal);
  // Sends SIGKILL to COMMAND and its descendants. Works also while the watchdog is stopped.
  void KillCommand();
  // Sends the watchdog SIGCONT.
  void Continue();

  // Readable when there is a report, or when the watchdog is gone.
  int descriptor() const { return control_.get(); }
  // Returns the watchdog's next report, or nullopt if none is waiting. Does not block. Returns
  // kDataLoss if the watchdog process is gone.
  absl::StatusOr<std::optional<Report>> Read();

  // True if exec failed, so that COMMAND never ran. Valid after the kEnded report.
  bool exec_failed() const { return *exec_failed_ != 0; }
  // COMMAND's process group.
  pid_t group() const { return group_; }
  // The watchdog's process id.
  pid_t process() const { return process_; }

 private:
  Watchdog() = default;

  Descriptor control_;
  std::shared_ptr<volatile int> exec_failed_;  // in memory that is shared with COMMAND's process
  pid_t process_ = 0;
  pid_t group_ = 0;
  bool until_idle_ = false;
  bool terminating_ = false;  // a termination signal has been forwarded
};

// Whether /proc lists child processes, which is needed to find COMMAND's descendants.
bool CanListChildren();

// Kills and reaps all descendants of this process except `keep` (0: none). Returns true when they
// are all gone and `keep` has exited. Returns false if `limit` passes first or there is no /proc.
// This process must be a subreaper.
bool KillDescendants(pid_t keep, absl::Duration limit);

}  // namespace tenure::cli

#endif  // CLI_SUPERVISOR_WATCHDOG_H_
