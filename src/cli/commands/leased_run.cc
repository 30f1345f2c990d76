#include "cli/commands/leased_run.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/escape.h"
#include "cli/commands/wait_notice.h"
#include "cli/flags/exit_status.h"
#include "cli/io/standard_error.h"
#include "cli/io/terminal.h"
#include "client/session/session_group.h"
#include "tenure/errors.h"

namespace tenure::cli {
namespace {

// How long --try waits for the cluster to answer.
constexpr absl::Duration kTryTimeout = absl::Seconds(5);
// The timeout for closing the session after a failure to acquire. It is short, because the session
// expires by itself anyway.
constexpr absl::Duration kCloseAfterFailureTimeout = absl::Milliseconds(300);

}  // namespace

LeasedRun::LeasedRun(const char* subcommand, const LeaseFlags& flags,
                     std::unique_ptr<Watchdog> watchdog)
    : subcommand_(subcommand),
      flags_(flags),
      watchdog_(std::move(watchdog)),
      signals_(CommandSignals()),
      started_(ReadMonotonicClocks()) {}

int LeasedRun::Run() {
  // A full standard error pipe must not keep this process from ending COMMAND or releasing the
  // lock.
  if (const absl::Status queued = QueueStandardError(); !queued.ok()) return Fail(queued);
  if (flags_.until_idle && !CanListChildren()) {
    PrintError("--until-idle: needs /proc to find the processes that COMMAND starts; mount it");
    return kExitUsage;
  }
  absl::StatusOr<Coordinator> coordinator = ConnectTo(flags_.endpoints);
  if (!coordinator.ok()) return Fail(coordinator.status());
  coordinator_ = *std::move(coordinator);
  std::optional<WaitNotice> notice(std::in_place, coordinator_, subcommand_,
                                   absl::StrCat("its turn at '", flags_.name, "'"), TimeLeft());
  while (true) {
    const absl::Status status = OpenAndAcquire();
    if (status.ok()) break;
    if (signal_ != 0) {
      Close().IgnoreError();
      return signal_ == SIGINT ? kEndBySigint : kExitSignalBase + signal_;
    }
    // If the session ended during the wait, its place in the queue is lost. Retry with a new
    // session.
    const bool again = session_.id() != 0 && !session_.Valid() &&
                       (status.code() == absl::StatusCode::kFailedPrecondition ||
                        status.code() == absl::StatusCode::kUnknown);
    if (!again || TimeLeft() <= absl::ZeroDuration()) return Fail(status);
    session_ = Session();
  }
  notice.reset();
  const int exit_status = Hold();
  if (exit_status != kExitSignalBase + SIGINT || !result_.signalled) return exit_status;
  if (result_.interrupted) return kEndBySigint;
  if (!result_.had_terminal) return exit_status;
  kill(0, SIGINT);  // the terminal would have sent it to the calling script too
  return kEndBySigint;
}

RunResult LeasedRun::RunUnderLease(std::vector<std::string> environment,
                                   const std::function<absl::Status()>& held, KeptOutput* output) {
  environment.push_back(absl::StrCat("TENURE_NAME=", flags_.name));
  const RunResult result = RunCommand(
      *watchdog_, signals_,
      {.environment = std::move(environment),
       .ttl = ttl_,
       .grace = flags_.grace,
       // `tenure break` can take the lock away while the session is still valid. So the remaining
       // time is zero once `held` fails.
       .remaining = [this,
                     &held] { return held().ok() ? session_.remaining() : absl::ZeroDuration(); },
       .why_lost = [&held] { return Printable(held().message()); },
       .until_idle = flags_.until_idle,
       .output = output});
  watchdog_.reset();
  // The watchdog ends COMMAND before the lease ends, so the session may still be valid.
  if (result.lost && !result.unwatched && !absl::IsAborted(held()))
    client_internal::SessionsOf(coordinator_)->ReportLapses();
  return result_ = result;
}

void LeasedRun::PrintLoss(absl::string_view what, const RunResult& result,
                          const absl::Status& status) const {
  // A lease that runs out does not say why its renewals failed. The backend may know.
  Outcome<absl::Status> asked;
  coordinator_.backend()->loop().Post([backend = coordinator_.backend(),
                                       answer = asked.callback()] { answer(backend->Trouble()); });
  const absl::Status trouble = asked.Pop(100).value_or(absl::OkStatus());
  PrintError(absl::StrCat("lost ", what, ", while COMMAND was running; COMMAND was ended",
                          result.outlived ? ", but what it had started may run on" : "",
                          status.ok() ? "" : absl::StrCat(": ", status.message()),
                          trouble.ok() ? "" : absl::StrCat(" (", trouble.message(), ")")));
}

absl::Duration LeasedRun::TimeLeft() const {
  const absl::Duration limit = flags_.wait > absl::ZeroDuration() ? flags_.wait : kTryTimeout;
  if (limit == absl::InfiniteDuration()) return limit;
  const absl::Duration elapsed = ReadMonotonicClocks().HolderElapsed(started_);
  // Rounded up to 10 ms, so that error messages show a round duration.
  return absl::Ceil(std::max(limit - elapsed, absl::ZeroDuration()), absl::Milliseconds(10));
}

absl::Status LeasedRun::OpenAndAcquire() {
  Outcome<absl::StatusOr<Session>> opened;
  coordinator_.OpenSession({.ttl = flags_.ttl, .open_timeout = TimeLeft()}, opened.callback());
  std::optional<absl::StatusOr<Session>> session = Await(opened);
  if (!session.has_value()) return absl::CancelledError("interrupted");
  if (!session->ok()) return session->status();
  session_ = **std::move(session);
  ttl_ = session_.ttl();
  if (ttl_ != flags_.ttl) {
    PrintError(absl::StrCat("the cluster grants leases of ", absl::FormatDuration(ttl_),
                            ttl_ < flags_.ttl ? " at most" : "", "; using that instead of --ttl"));
  }
  absl::Status status = Acquire();
  const absl::Duration silence = RetryAfter(status);
  if (!try_only() || !absl::IsAborted(status) || silence <= absl::ZeroDuration()) return status;
  if (coordinator_.backend()->features().reservations) return status;  // the time is that of one
  // Only a process that has watched a dead holder's Lease may take it, and each try is a new one.
  PrintError(absl::StrCat(status.message(), "; trying once more after that"));
  Outcome<bool> watched;
  Loop& loop = coordinator_.backend()->loop();
  // Timers follow the faster of two clocks, and the backend the slower one.
  const TimerHandle timer =
      loop.At(loop.Now() + 1.03 * silence, [done = watched.callback()] { done(true); });
  return Await(watched).has_value() ? Acquire() : absl::CancelledError("interrupted");
}

bool LeasedRun::PollOnce(int descriptor) {
  pollfd ready[] = {{descriptor, POLLIN, 0},
                    {signals_.descriptor(), POLLIN, 0},
                    {watchdog_ == nullptr ? -1 : watchdog_->descriptor(), POLLIN, 0}};
  poll(ready, 3, -1);
  while (const int signal = signals_.Next()) {
    if (IsJobStopSignal(signal)) {
      StopBy(signal);
    } else if (signal != SIGCONT && signal != SIGWINCH) {
      signal_ = signal;
      return false;
    }
  }
  if (watchdog_ != nullptr && ready[2].revents != 0) {
    PrintError("the watchdog process has died; giving up");
    signal_ = SIGKILL;
    return false;
  }
  return true;
}

int LeasedRun::Fail(const absl::Status& status) {
  PrintError(status.message());
  // With a valid session, kFailedPrecondition means that other clients use the name differently,
  // for example as a semaphore.
  const bool conflict = status.code() == absl::StatusCode::kFailedPrecondition && session_.Valid();
  Close(kCloseAfterFailureTimeout).IgnoreError();
  return conflict ? kExitUsage : ExitStatusFor(status);
}

absl::Status LeasedRun::Close(absl::Duration timeout) {
  if (session_.id() == 0) return absl::OkStatus();
  Outcome<absl::Status> closed;
  session_.Close(timeout, closed.callback());
  std::optional<absl::Status> status =
      closed.Pop(static_cast<int>(absl::ToInt64Milliseconds(timeout)));
  return status.has_value() ? *std::move(status) : absl::UnavailableError("no answer");
}

}  // namespace tenure::cli
