// `tenure elect`: campaigns in an election, and runs COMMAND while this process is the leader.
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "cli/commands/commands.h"
#include "cli/commands/leased_run.h"
#include "cli/flags/exit_status.h"
#include "tenure/election.h"

namespace tenure::cli {
namespace {

class ElectRun final : public LeasedRun {
 public:
  ElectRun(const ElectFlags& flags, std::unique_ptr<Watchdog> watchdog)
      : LeasedRun("elect", flags, std::move(watchdog)), flags_(flags) {}

 private:
  absl::Status Acquire() override {
    Outcome<absl::StatusOr<Leadership>> elected;
    std::stop_source cancel;
    session()
        .election(flags_.name)
        .Campaign({.value = flags_.value,
                   .wait = Wait(),
                   .priority = flags_.priority,
                   .cancel = cancel.get_token()},
                  elected.callback());
    std::optional<absl::StatusOr<Leadership>> leadership = Await(elected);
    if (!leadership.has_value()) {
      cancel.request_stop();
      elected.Pop(1000);
      return absl::CancelledError("interrupted");
    }
    if (!leadership->ok()) return leadership->status();
    leadership_ = **std::move(leadership);
    return absl::OkStatus();
  }

  int Hold() override {
    const RunResult result =
        RunUnderLease({absl::StrCat("TENURE_FENCING_TOKEN=", leadership_.term())},
                      [this] { return leadership_.status(); });
    if (result.lost) {
      PrintLoss(absl::StrCat("the lead of ", flags_.name, ", term ", leadership_.term()), result,
                leadership_.status());
    }
    // Sends the resignation before closing the session, without waiting for its answer. So
    // observers of the election see "released" instead of "lost".
    if (!result.lost) leadership_.Resign(ttl(), [](const absl::Status&) {});
    const absl::Status closed = Close();
    if (!closed.ok() && !result.lost) {
      PrintError(absl::StrCat(
          "COMMAND is done, but the cluster did not confirm the resignation from ", flags_.name,
          "; another candidate can lead within ", absl::FormatDuration(ttl())));
    }
    return result.exit_status;
  }

  const ElectFlags& flags_;
  Leadership leadership_;
};

}  // namespace

int RunElect(const ElectFlags& flags) {
  absl::StatusOr<std::unique_ptr<Watchdog>> watchdog = Watchdog::Fork(flags.command);
  if (!watchdog.ok()) {
    Complain("elect", watchdog.status().message());
    return kExitUnavailable;
  }
  return ElectRun(flags, *std::move(watchdog)).Run();
}

}  // namespace tenure::cli
