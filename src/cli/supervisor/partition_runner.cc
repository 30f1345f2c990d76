#include "cli/supervisor/partition_runner.h"

#include <signal.h>

#include "absl/strings/str_cat.h"
#include "cli/supervisor/lease_timing.h"
#include "tenure/loop.h"

namespace tenure::cli {

PartitionRunner::PartitionRunner(const WorkFlags& flags, Partition partition,
                                 std::unique_ptr<Watchdog> watchdog,
                                 const std::function<void()>& wake)
    : flags_(flags),
      partition_(std::move(partition)),
      watchdog_(std::move(watchdog)),
      on_stop_(partition_.stop(), wake),
      on_lost_(partition_.lost(), wake) {}

absl::Status PartitionRunner::Start() {
  const absl::Duration ttl = partition_.session().ttl();
  return watchdog_->Start({absl::StrCat("TENURE_NAME=", flags_.name),
                           absl::StrCat("TENURE_PARTITION=", partition_.number()),
                           absl::StrCat("TENURE_PARTITIONS=", flags_.partitions),
                           absl::StrCat("TENURE_FENCING_TOKEN=", partition_.token())},
                          TermWindow(flags_.grace, ttl), KillMargin(ttl), Deadline(),
                          flags_.until_idle);
}

// Reads the clocks before the remaining time, so the deadline is early rather than late. Once it
// has passed, it stays fixed.
Instant PartitionRunner::Deadline() {
  const Instant now = ReadMonotonicClocks();
  const bool over = !partition_.Valid() || now.Reached(kill_at_);
  if (over && !expired_at_.has_value()) expired_at_ = now;
  return expired_at_.value_or(now + partition_.session().remaining());
}

absl::StatusOr<std::optional<RunResult>> PartitionRunner::Proceed() {
  if (partition_.stop().stop_requested() && partition_.Valid() && !std::exchange(draining_, true)) {
    kill_at_ = Instant::Earlier(kill_at_, ReadMonotonicClocks() + flags_.drain_timeout);
    // SIGCONT follows, because a stopped process does not react to SIGTERM.
    for (const int signal : {SIGTERM, SIGCONT}) watchdog_->ForwardSignal(signal);
  }
  const Instant deadline = Deadline();
  if (absl::Status fed = watchdog_->Feed(deadline); !fed.ok()) return fed;
  while (true) {
    const absl::StatusOr<std::optional<Report>> report = watchdog_->Read();
    if (!report.ok()) return report.status();
    if (!report->has_value()) break;
    if ((*report)->kind != Report::Kind::kEnded) continue;
    return RunResult{.exit_status = ExitStatusOf((*report)->value),
                     .lost = (*report)->lost,
                     .outlived = (*report)->outlived,
                     .interrupted = draining_,
                     .ran = !watchdog_->exec_failed()};
  }
  // The watchdog normally kills COMMAND. But it may be stopped itself.
  const Instant now = ReadMonotonicClocks();
  if ((now + KillMargin(partition_.session().ttl()) / 2).Reached(deadline)) kill(-group(), SIGKILL);
  if (now.Reached(deadline + absl::Seconds(5)))
    return absl::DataLossError("the watchdog does not react");
  return std::nullopt;
}

}  // namespace tenure::cli
