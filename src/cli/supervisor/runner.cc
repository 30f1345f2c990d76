#include "cli/supervisor/runner.h"

#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/escape.h"
#include "cli/io/standard_error.h"
#include "cli/io/terminal.h"
#include "cli/supervisor/process_tree.h"
#include "tenure/loop.h"

namespace tenure::cli {
namespace {

constexpr absl::Duration kQuietWait = absl::Seconds(2);

class Run {
 public:
  Run(Watchdog& watchdog, Signals& signals, const RunOptions& options)
      : watchdog_(watchdog),
        signals_(signals),
        options_(options),
        supervisor_(watchdog, options.ttl, options.remaining),
        terminal_(watchdog.group()) {}

  RunResult RunUntilExit() {
    if (!supervisor_.Start(options_.environment, options_.grace, options_.until_idle).ok())
      return Abandon();
    while (true) {
      pollfd ready[] = {{watchdog_.descriptor(), POLLIN, 0},
                        {signals_.descriptor(), POLLIN, 0},
                        options_.output == nullptr ? pollfd{-1, 0, 0} : options_.output->awaited()};
      poll(ready, 3, static_cast<int>(absl::ToInt64Milliseconds(supervisor_.period())));
      if (ready[2].revents != 0) options_.output->Proceed();
      if (!supervisor_.Feed().ok()) return Abandon();
      ForwardSignals();
      ExplainWait();
      while (true) {
        absl::StatusOr<std::optional<Report>> report = supervisor_.Read();
        if (!report.ok()) return Abandon();
        if (!report->has_value()) break;
        if (const std::optional<RunResult> result = OnReport(**report)) return *result;
      }
    }
  }

 private:
  std::optional<RunResult> OnReport(Report report) {
    switch (report.kind) {
      case Report::Kind::kStopped:
        OnStopped(report.value);
        return std::nullopt;
      case Report::Kind::kAwaitingDescendants:
        had_terminal_ |= terminal_.lent();
        terminal_.TakeBack();
        command_exited_ = true;
        if (!options_.until_idle) explain_at_ = ReadMonotonicClocks() + kQuietWait;
        return std::nullopt;
      case Report::Kind::kEnding: {
        const std::string why = options_.why_lost ? options_.why_lost() : "";
        WriteErrorLine(
            absl::StrCat("tenure: ", why.empty() ? "the lease is being lost" : Printable(why),
                         "; ending COMMAND"));
        return std::nullopt;
      }
      case Report::Kind::kEnded:
        had_terminal_ |= terminal_.lent();
        terminal_.TakeBack();
        // If the lease has run out by now, the run is reported as lost, even if COMMAND exited by
        // itself before the watchdog acted.
        report.lost |= options_.remaining() <= absl::ZeroDuration();
        RunResult result = supervisor_.ResultOf(report);
        result.interrupted = interrupted_;
        result.had_terminal = had_terminal_;
        return result;
    }
    return std::nullopt;
  }

  // A process may ignore the signal that has ended COMMAND, as a daemon ignores SIGINT.
  void ExplainWait() {
    if (!ReadMonotonicClocks().Reached(explain_at_)) return;
    explain_at_ = Instant::InfiniteFuture();
    std::set<pid_t> awaited = Descendants(watchdog_.process(), Nested::kIncluded);
    awaited.erase(watchdog_.group());
    WriteErrorLine(
        absl::StrCat("tenure: COMMAND has ended; waiting for the processes that it started",
                     awaited.empty() ? "" : ": ", absl::StrJoin(awaited, " ")));
  }

  void ForwardSignals() {
    while (const int signal = signals_.Next()) {
      if ((signal == SIGTTIN || signal == SIGTTOU) && terminal_.lent()) {
        terminal_.TakeBack();
        continue;
      }
      interrupted_ |= IsTerminationSignal(signal);
      watchdog_.ForwardSignal(signal);
      // After COMMAND has exited, its group may be empty. The watchdog then reports no stop, so
      // this process stops itself here.
      if (command_exited_ && IsJobStopSignal(signal)) StopBy(signal);
      // Also sends SIGCONT, because a stopped process would never act on the forwarded signal.
      if (command_exited_ || IsTerminationSignal(signal)) watchdog_.ForwardSignal(SIGCONT);
    }
  }

  // Handles a job-control stop of COMMAND. If COMMAND needs the terminal, lends it. Otherwise, or
  // if that fails, stops this process too, until the shell continues both.
  void OnStopped(int signal) {
    if (!IsJobStopSignal(signal)) return;  // SIGSTOP stops only COMMAND, not the whole job
    const bool wants_terminal = signal != SIGTSTP;
    if (command_exited_ && !wants_terminal && !terminal_.lent())
      return;  // ForwardSignals handled this stop
    if (!(wants_terminal && terminal_.Lend())) {
      const bool had_terminal = terminal_.lent();
      terminal_.TakeBack();
      const bool continued = StopBy(signal, /*whole_group=*/had_terminal);
      const bool lent = (wants_terminal || had_terminal) && terminal_.Lend();
      // If COMMAND cannot get the terminal and no shell manages this job, COMMAND would stop again
      // and again. So it gets SIGHUP. The kernel treats a stopped, orphaned process group the same
      // way (setpgid(2)).
      if (wants_terminal && !lent && !continued) kill(-watchdog_.group(), SIGHUP);
    }
    watchdog_.ForwardSignal(SIGCONT);
  }

  // Kills COMMAND and its descendants, and reports a loss. Called when the watchdog is gone or does
  // not react, because COMMAND must not run unwatched.
  RunResult Abandon() {
    WriteErrorLine("tenure: the watchdog is gone; ending COMMAND");
    kill(-watchdog_.group(), SIGKILL);
    const RunResult result = KillUnwatched();
    terminal_.TakeBack();
    return result;
  }

  Watchdog& watchdog_;
  Signals& signals_;
  const RunOptions& options_;
  Supervisor supervisor_;
  Terminal terminal_;
  bool command_exited_ = false;  // COMMAND has exited, but processes that it started still run
  Instant explain_at_ = Instant::InfiniteFuture();
  bool interrupted_ = false;
  bool had_terminal_ = false;
};

}  // namespace

Signals CommandSignals() {
  return Signals({SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGTSTP, SIGTTIN, SIGTTOU,
                  SIGCONT, SIGWINCH});
}

RunResult RunCommand(Watchdog& watchdog, Signals& signals, const RunOptions& options) {
  return Run(watchdog, signals, options).RunUntilExit();
}

}  // namespace tenure::cli
