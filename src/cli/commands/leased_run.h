// The base class of `tenure lock`, `elect` and `once`. Runs COMMAND, the user's program, only while
// the session's lease lasts.
#ifndef CLI_COMMANDS_LEASED_RUN_H_
#define CLI_COMMANDS_LEASED_RUN_H_

#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "cli/commands/connection.h"
#include "cli/flags/flags.h"
#include "cli/io/signals.h"
#include "cli/supervisor/outcome.h"
#include "cli/supervisor/runner.h"
#include "cli/supervisor/watchdog.h"
#include "tenure/coordinator.h"
#include "tenure/loop.h"
#include "tenure/session.h"

namespace tenure::cli {

// Connects, opens a session, lets the derived class acquire its lock, leadership or key and run
// COMMAND, and closes the session. A signal such as SIGINT that arrives before the grant ends the
// wait, and COMMAND is not run.
class LeasedRun {
 public:
  LeasedRun(const char* subcommand, const LeaseFlags& flags, std::unique_ptr<Watchdog> watchdog);
  virtual ~LeasedRun() = default;

  // Returns the program's exit status.
  int Run();

 protected:
  // Acquires the lock, leadership or idempotency key under session(), waiting at most TimeLeft().
  // Returns kCancelled if Await was interrupted. After kFailedPrecondition or kUnknown with a lost
  // session, Run retries with a new session.
  virtual absl::Status Acquire() = 0;
  // Called after Acquire succeeded. Normally runs COMMAND and then closes the session. Returns the
  // program's exit status.
  virtual int Hold() = 0;

  // Runs COMMAND with `environment` and TENURE_NAME added to its environment. Ends COMMAND, and
  // says so on standard error, if `held` returns an error or the lease runs out. `output`, if not
  // null, collects COMMAND's standard output.
  RunResult RunUnderLease(std::vector<std::string> environment,
                          const std::function<absl::Status()>& held, KeptOutput* output = nullptr);

  // Reports that `what` was lost while COMMAND ran, what became of COMMAND, and why.
  void PrintLoss(absl::string_view what, const RunResult& result, const absl::Status& status) const;

  // The part of --wait that has not elapsed yet. With --try, the time left for the cluster to
  // answer.
  absl::Duration TimeLeft() const;
  bool try_only() const { return flags_.wait <= absl::ZeroDuration(); }
  // How long to wait for the grant. Zero with --try. Otherwise positive, even if opening the
  // session used up all of --wait.
  absl::Duration Wait() const {
    return try_only() ? absl::ZeroDuration() : std::max(TimeLeft(), absl::Milliseconds(1));
  }

  // Waits for the result of an asynchronous call. Returns nullopt if a signal asks `tenure` to exit
  // first, or if the watchdog process dies.
  template <typename T>
  std::optional<T> Await(Outcome<T>& outcome) {
    while (!outcome.ready()) {
      if (!PollOnce(outcome.descriptor())) return std::nullopt;
    }
    return outcome.Pop(0);
  }

  // Closes the session, which releases all its locks and cancels its waits. Waits at most
  // `timeout` for the answer.
  absl::Status Close(absl::Duration timeout = absl::Seconds(2));

  const LeaseFlags& flags() const { return flags_; }
  Coordinator& coordinator() { return coordinator_; }
  Session& session() { return session_; }
  Signals& signals() { return signals_; }
  Watchdog& watchdog() { return *watchdog_; }
  absl::Duration ttl() const { return ttl_; }
  void PrintError(absl::string_view text) const { Complain(subcommand_, text); }

 private:
  absl::Status OpenAndAcquire();
  // Waits until `descriptor` is readable, a signal arrives or the watchdog exits. Returns false if
  // a signal asks `tenure` to exit, or if the watchdog is gone.
  bool PollOnce(int descriptor);
  int Fail(const absl::Status& status);

  const char* const subcommand_;
  const LeaseFlags& flags_;
  std::unique_ptr<Watchdog> watchdog_;
  Signals signals_;
  Instant started_;
  int signal_ = 0;
  RunResult result_;
  Coordinator coordinator_;
  absl::Duration ttl_;
  Session session_;
};

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_LEASED_RUN_H_
