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
                          /*until_idle=*/true);
}

// Reads the clocks before the remaining time, so the deadline is early rather than late. Once it
// has passed, it stays fixed.
Instant PartitionRunner::Deadline() {
  const Instant now = ReadMonotonicClocks();
  const bool over = !partition_.Valid() || now.Reached(kill_at_);
  if (over && !expired_at_.has_value()) expired_at_ = now;
  return expired_at_.value_or(now + partition_.session().remaining());
}

void PartitionRunner::Drain() {
  if (std::exchange(draining_, true)) return;
  kill_at_ = Instant::Earlier(kill_at_, ReadMonotonicClocks() + flags_.drain_timeout);
  // SIGCONT follows, because a stopped process does not react to SIGTERM.
  for (const int signal : {SIGTERM, SIGCONT}) watchdog_->ForwardSignal(signal);
}

absl::StatusOr<std::optional<RunResult>> PartitionRunner::Proceed(bool readable) {
  if (partition_.stop().stop_requested() && partition_.Valid()) {
    moves_ = true;
    Drain();
  }
  const Instant deadline = Deadline();
  // Each message wakes the watchdog. Without this limit, n starts would cause n * n wake-ups.
  if (const Instant now = ReadMonotonicClocks(); now.Reached(feed_at_) || now.Reached(deadline)) {
    feed_at_ = now + FeedPeriod(partition_.session().ttl()) / 2;
    if (absl::Status fed = watchdog_->Feed(deadline); !fed.ok()) return fed;
  }
  for (bool more = readable; more;) {
    const absl::StatusOr<std::optional<Report>> report = watchdog_->Read();
    if (!report.ok()) return report.status();
    more = report->has_value();
    if (more && (*report)->kind == Report::Kind::kAwaitingDescendants) Drain();
    if (!more || (*report)->kind != Report::Kind::kEnded) continue;
    return RunResult{.exit_status = ExitStatusOf((*report)->value),
                     .lost = (*report)->lost,
                     .outlived = (*report)->outlived,
                     .interrupted = moves_,
                     .ran = !watchdog_->exec_failed()};
  }
  // The watchdog normally kills COMMAND. But it may be stopped itself.
  const Instant now = ReadMonotonicClocks();
  if ((now + KillMargin(partition_.session().ttl()) / 2).Reached(deadline)) kill(-group(), SIGKILL);
  // A report may have come since `readable` was found, for example while this process was stopped.
  if (!readable && now.Reached(deadline + absl::Seconds(5))) return Proceed(/*readable=*/true);
  if (now.Reached(deadline + absl::Seconds(5)))
    return absl::DataLossError("the watchdog does not react");
  return std::nullopt;
}

}  // namespace tenure::cli
