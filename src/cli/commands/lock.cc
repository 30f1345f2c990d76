// tenure lock: run COMMAND while holding a lock.
#include <unistd.h>

#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "cli/commands/commands.h"
#include "cli/commands/leased_run.h"
#include "cli/commands/seats.h"
#include "cli/flags/exit_status.h"
#include "cli/io/standard_error.h"
#include "tenure/mutex.h"
#include "tenure/semaphore.h"

namespace tenure::cli {
namespace {

class LockRun final : public LeasedRun {
 public:
  LockRun(const LockFlags& flags, std::unique_ptr<Watchdog> watchdog)
      : LeasedRun("lock", flags, std::move(watchdog)), flags_(flags) {}

 private:
  absl::Status Acquire() override {
    Outcome<absl::StatusOr<LockGuard>> locked;
    std::stop_source cancel;
    RequestLock(Wait(), cancel.get_token(), locked);
    std::optional<absl::StatusOr<LockGuard>> guard = Await(locked);
    if (!guard.has_value()) {
      cancel.request_stop();
      locked.Pop(1000);
      return absl::CancelledError("interrupted");
    }
    if (absl::IsNotFound(guard->status())) return absl::AbortedError(guard->status().message());
    if (!guard->ok()) return guard->status();
    guard_ = **std::move(guard);
    // So the reservation exists even if this process dies during COMMAND.
    return flags_.reserve_for > absl::ZeroDuration() ? Reserve() : absl::OkStatus();
  }

  absl::Status Reserve() {
    Outcome<absl::Status> reserved;
    guard_.Reserve(flags_.reserve_for.value(), ttl(), reserved.callback());
    return Await(reserved).value_or(absl::CancelledError("interrupted"));
  }

  void RequestLock(absl::Duration wait, std::stop_token cancel,
                   Outcome<absl::StatusOr<LockGuard>>& locked) {
    if (flags_.total > 0) {
      session()
          .semaphore(flags_.name, flags_.total)
          .Acquire({.permits = flags_.permits,
                    .wait = wait,
                    .value = flags_.value,
                    .cancel = std::move(cancel)},
                   locked.callback());
      return;
    }
    LockOptions options{.wait = wait,
                        .value = flags_.value,
                        .cancel = std::move(cancel),
                        .lock_delay = flags_.lock_delay,
                        .reservation = flags_.reservation,
                        .must_be_reserved = flags_.must_be_reserved};
    SharedMutex mutex = session().shared_mutex(flags_.name);
    if (flags_.shared) return mutex.LockShared(std::move(options), locked.callback());
    mutex.Lock(std::move(options), locked.callback());
  }

  int Hold() override {
    std::vector<std::string> environment = {absl::StrCat("TENURE_FENCING_TOKEN=", guard_.fence())};
    if (flags_.total > 0) environment.push_back(SeatsVariable(guard_.seats()));
    const RunResult result =
        RunUnderLease(std::move(environment), [this] { return guard_.status(); });
    if (result.lost) {
      PrintLoss(absl::StrCat(flags_.name, ", token ", guard_.token()), result, guard_.status());
    }
    if (result.lost && flags_.lock_delay > absl::ZeroDuration() && guard_.Valid()) {
      // The lease has not quite expired. Closing the session now would be an orderly release, and
      // no lock delay would follow. So exit without closing it, and let the cluster detect the
      // loss.
      FlushStandardError();
      _exit(result.exit_status);
    }
    if (!result.lost && flags_.reserve_for.has_value()) {
      if (const absl::Status reserved = Reserve(); !reserved.ok()) {
        PrintError(absl::StrCat("COMMAND is done, but its reservation may be unchanged: ",
                                reserved.message()));
      }
    }
    // Sends the unlock before closing the session, without waiting for its answer. So observers of
    // the lock see "released" instead of "lost".
    if (!result.lost) guard_.Unlock(ttl(), [](const absl::Status&) {});
    const absl::Status closed = Close();
    if (!closed.ok() && !result.lost) {
      PrintError(absl::StrCat("COMMAND is done, but the cluster did not confirm the release of ",
                              flags_.name, "; the lock is free within ",
                              absl::FormatDuration(ttl())));
    }
    return result.exit_status;
  }

  const LockFlags& flags_;
  LockGuard guard_;
};

}  // namespace

int RunLock(const LockFlags& flags) {
  absl::StatusOr<std::unique_ptr<Watchdog>> watchdog = Watchdog::Fork(flags.command);
  if (!watchdog.ok()) {
    Complain("lock", watchdog.status().message());
    return kExitUnavailable;
  }
  return LockRun(flags, *std::move(watchdog)).Run();
}

}  // namespace tenure::cli
