// `tenure once`: runs COMMAND under an idempotency key, and stores its exit status and output.
// Later calls with that key replay them instead of running COMMAND.
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "cli/commands/commands.h"
#include "cli/commands/leased_run.h"
#include "cli/flags/exit_status.h"
#include "cli/io/print.h"
#include "cli/io/standard_error.h"
#include "cli/supervisor/kept_output.h"
#include "client/errors/describe.h"
#include "tenure/errors.h"
#include "tenure/idempotency.h"
#include "tenure/loop.h"

namespace tenure::cli {
namespace {

// True if standard output is a file or a pipe, whose reader would take a part for the whole. Some
// shells and runtimes make a pipe of sockets. systemd's journal is a socket too (systemd.exec(5)).
bool IsOutputKept() {
  struct stat output = {};
  if (fstat(STDOUT_FILENO, &output) != 0) return false;
  const absl::string_view journal = absl::NullSafeStringView(std::getenv("JOURNAL_STREAM"));
  if (S_ISSOCK(output.st_mode)) return journal != absl::StrCat(output.st_dev, ":", output.st_ino);
  return S_ISREG(output.st_mode) || S_ISFIFO(output.st_mode);
}

class OnceRun final : public LeasedRun {
 public:
  OnceRun(const OnceFlags& flags, std::unique_ptr<Watchdog> watchdog, KeptOutput output)
      : LeasedRun("once", flags, std::move(watchdog)), flags_(flags), output_(std::move(output)) {}

 private:
  absl::Status Acquire() override {
    Outcome<absl::StatusOr<Begun>> begun;
    std::stop_source cancel;
    const Instant asked = ReadMonotonicClocks();
    session()
        .idempotency(flags_.scope)
        .Begin(flags_.name, flags_.fingerprint.value_or(""),
               {.wait = Wait(),
                .cancel = cancel.get_token(),
                .retention = flags_.retention,
                .lock = flags_.lock},
               begun.callback());
    std::optional<absl::StatusOr<Begun>> answer = Await(begun);
    if (!answer.has_value()) {
      cancel.request_stop();
      begun.Pop(1000);
      return absl::CancelledError("interrupted");
    }
    if (!answer->ok()) return answer->status();
    begun_ = **std::move(answer);
    if (begun_.state != Begun::State::kInProgress) return absl::OkStatus();
    const std::string within = absl::FormatDuration(flags_.wait);
    // A new cluster's initial delay can also cause kInProgress, without any other attempt. The
    // reply has the delay that was left when the call began, so the time spent waiting is
    // subtracted.
    const std::int64_t held_back_ns =
        begun_.progress.held_back_ns - ReadMonotonicClocks().HolderElapsedNs(asked);
    if (held_back_ns > 0) {
      return absl::AbortedError(absl::StrCat(
          flags_.name, " could not begin within ", within,
          ": this cluster is new, and starts nothing for another ",
          absl::FormatDuration(absl::Ceil(absl::Nanoseconds(held_back_ns), absl::Seconds(1))),
          ", until the attempts of an earlier cluster have expired"));
    }
    if (!flags_.lock.empty()) {
      const std::string why = client_internal::DescribeHindrance(begun_.progress.hindrance);
      return absl::AbortedError(absl::StrCat(flags_.name, " has no outcome after ", within,
                                             ", because the lock ", flags_.lock, " is busy",
                                             why.empty() ? "" : ": ", why));
    }
    return absl::AbortedError(
        absl::StrCat(flags_.name, " is under way elsewhere, and was not done within ", within));
  }

  int Hold() override {
    // Ignores SIGPIPE, so that `tenure` still exits with COMMAND's status if its output pipe has no
    // reader. COMMAND's process is forked already, so it does not inherit this setting.
    std::signal(SIGPIPE, SIG_IGN);
    if (begun_.state == Begun::State::kDone) {
      Close().IgnoreError();
      return Replay(begun_.outcome.result);
    }
    Attempt& attempt = begun_.attempt;
    const RunResult result = RunUnderLease(
        {absl::StrCat("TENURE_ATTEMPT=", attempt.token()),
         absl::StrCat("TENURE_UNIQUE_KEY=", attempt.unique_key()),
         absl::StrCat("TENURE_FENCING_TOKEN=", attempt.token())},
        [&attempt] { return attempt.status(); }, &output_);
    CommandOutcome outcome = output_.Read(result.exit_status);
    outcome.command = command_;
    if (result.lost) {
      PrintLoss(absl::StrCat(flags_.name, ", attempt ", attempt.token()), result, attempt.status());
      Close().IgnoreError();
      PrintOwnOutput();
      return result.exit_status;
    }
    if (!result.ran) {
      Close().IgnoreError();
      return result.exit_status;
    }
    // Stores no outcome if COMMAND was signalled or asked to terminate, because it may have stopped
    // halfway even if it exited with 0.
    const std::vector<int>& outcomes = flags_.outcomes;
    const bool ended = result.interrupted || result.signalled;
    if (!ended && (outcomes.empty() || std::ranges::contains(outcomes, result.exit_status))) {
      return Complete(outcome);
    }
    Close().IgnoreError();
    if (ended) {
      PrintError(
          absl::StrCat(result.signalled ? "a signal ended COMMAND" : "COMMAND was asked to end",
                       ", so nothing is stored: the next caller runs it again"));
    }
    return StatusAfter(PrintOwnOutput(), outcome, "the next caller runs it again");
  }

  // Cuts the output, so that the cluster's limit admits the outcome. Assumes the default limit if
  // the cluster does not show one.
  void CutToLimit(CommandOutcome& outcome) {
    std::uint64_t room = kKeptOutputDefault;
    const absl::StatusOr<ClusterStatus> status =
        coordinator().Status(std::min(session().remaining() / 2, absl::Seconds(5)));
    if (status.ok()) {
      for (const LimitUse& use : status->limits) {
        if (use.name != "response_bytes") continue;
        room = use.limit - std::min<std::uint64_t>(use.limit, kOutcomeHeadBytes);
      }
    }
    if (outcome.output.size() > room) outcome.output.resize(room);
  }

  int Complete(CommandOutcome outcome) {
    if (outcome.output.size() > kKeptOutputDefault) CutToLimit(outcome);
    std::string encoded = EncodeOutcome(outcome);
    // Complete retries storing the outcome for as long as the lease lasts. After that, another
    // process may have taken over the key.
    absl::Status stored = begun_.attempt.Complete(encoded, session().remaining());
    if (absl::IsInvalidArgument(stored)) {  // the limit is below the default
      CutToLimit(outcome);
      encoded = EncodeOutcome(outcome);
      stored = begun_.attempt.Complete(encoded, session().remaining());
    }
    if (stored.ok()) {
      Close().IgnoreError();
      return StatusAfterStored(PrintOwnOutput(), outcome);
    }
    // Reads the key back: despite the error, this outcome may have been stored, or another process
    // may have stored its own.
    const absl::StatusOr<StoredOutcome> current =
        coordinator().idempotency(flags_.scope).Wait(flags_.name, {.wait = absl::Seconds(5)});
    if (current.ok() && current->result.ok() && *current->result == encoded) {
      return StatusAfterStored(PrintOwnOutput(), outcome);
    }
    const bool unknown = !current.ok() && KindOf(stored) == ErrorKind::kUncertain;
    PrintError(absl::StrCat("COMMAND is done, but its outcome ", unknown ? "may not be" : "was not",
                            " stored: ", stored.message()));
    if (current.ok() && current->result.ok() && DecodeOutcome(*current->result).ok()) {
      // All callers must print the same stored outcome on standard output. So the output of this
      // run goes to standard error.
      PrintError("another caller's outcome was stored instead; here COMMAND wrote:");
      FlushStandardError();
      WriteErrorLine(absl::StripSuffix(output_.DrainRest(), "\n"));
    } else {
      PrintOwnOutput();
    }
    return current.ok() ? Replay(current->result) : kExitLost;
  }

  int Replay(const absl::StatusOr<std::string>& stored) {
    if (!stored.ok()) {  // a library client stored an error as this key's outcome
      PrintError(stored.status().message());
      return kExitUnavailable;
    }
    const absl::StatusOr<CommandOutcome> outcome = DecodeOutcome(*stored);
    if (!outcome.ok()) {
      PrintError(outcome.status().message());
      return kExitUsage;
    }
    if (!command_.empty() && !outcome->command.empty() && outcome->command != command_) {
      PrintError(absl::StrCat(flags_.name, " was done before by another COMMAND, with status ",
                              outcome->exit_status,
                              ": give each job its own KEY or --scope. To run this one in its "
                              "place, use `tenure forget "
                              "key`. To replay that outcome, give --fingerprint=''"));
      return kExitMismatch;
    }
    if (outcome->exit_status == 0 && outcome->written > outcome->output.size() && IsOutputKept()) {
      PrintError(absl::StrCat(flags_.name,
                              " was done before: COMMAND is done, with status 0. Only ",
                              outcome->output.size(), " of the ", outcome->written,
                              " bytes of its output are stored, so none are replayed. If you need "
                              "no output, add >/dev/null"));
      return kExitNotPrinted;
    }
    PrintError(absl::StrCat(flags_.name, " was done before: replaying the stored outcome"));
    FlushStandardError();  // the note must precede the output if both go to one file
    return StatusAfterStored(Print("once", outcome->output, &signals()), *outcome);
  }

  // Prints the output of the COMMAND that this process ran, including any part that was not stored.
  Printed PrintOwnOutput() {
    FlushStandardError();  // earlier messages must come first if both streams go to one file
    return output_.PrintRest(&signals());
  }

  // Like StatusAfter, for a stored outcome. Also reports if the stored output is truncated.
  int StatusAfterStored(Printed printed, const CommandOutcome& outcome) {
    if (outcome.written > outcome.output.size()) {
      PrintError(absl::StrCat("COMMAND wrote ", outcome.written, " bytes, of which the first ",
                              outcome.output.size(), " are stored"));
    }
    return StatusAfter(printed, outcome, "it is stored, and the same call prints it again");
  }

  // Returns COMMAND's exit status if its output was printed or the reader closed the pipe.
  // Otherwise returns kExitNotPrinted, and prints `next`, which says what repeating the call will
  // do.
  int StatusAfter(Printed printed, const CommandOutcome& outcome, absl::string_view next) {
    if (printed == Printed::kAll || printed == Printed::kPipeClosed) return outcome.exit_status;
    PrintError(absl::StrCat("COMMAND is done, with status ", outcome.exit_status,
                            ", and its output cannot be written: ", next));
    return kExitNotPrinted;
  }

  const OnceFlags& flags_;
  // It is stored with the outcome. As the fingerprint, it would outlast a failed attempt, and block
  // a corrected COMMAND.
  const std::string command_ =
      flags_.fingerprint.has_value() ? "" : DigestOfCommand(flags_.command);
  KeptOutput output_;
  Begun begun_;
};

}  // namespace

int RunOnce(const OnceFlags& flags) {
  // COMMAND's process is forked while standard output is redirected to a pipe, so that `tenure` can
  // capture its output.
  absl::StatusOr<KeptOutput> output = KeptOutput::Redirect();
  absl::Status ready = output.status();
  std::unique_ptr<Watchdog> watchdog;
  if (ready.ok()) {
    absl::StatusOr<std::unique_ptr<Watchdog>> forked = Watchdog::Fork(flags.command);
    ready = output->Restore();
    if (!forked.ok()) {
      ready = forked.status();
    } else {
      watchdog = *std::move(forked);
    }
  }
  if (!ready.ok()) {
    Complain("once", ready.message());
    return kExitUnavailable;
  }
  return OnceRun(flags, std::move(watchdog), *std::move(output)).Run();
}

}  // namespace tenure::cli
