#include "cli/supervisor/partition_runner.h"

#include <signal.h>

#include "absl/strings/str_cat.h"
#include "tenure/loop.h"

namespace tenure::cli {

PartitionRunner::PartitionRunner(const WorkFlags& flags, Partition partition,
                                 std::unique_ptr<Watchdog> watchdog,
                                 const std::function<void()>& wake)
    : flags_(flags),
      partition_(std::move(partition)),
      watchdog_(std::move(watchdog)),
      supervisor_(*watchdog_, partition_.session().ttl(), [this] { return Remaining(); }),
      on_stop_(partition_.stop(), wake),
      on_lost_(partition_.lost(), wake) {}

absl::Status PartitionRunner::Start() {
  return supervisor_.Start({absl::StrCat("TENURE_NAME=", flags_.name),
                            absl::StrCat("TENURE_PARTITION=", partition_.number()),
                            absl::StrCat("TENURE_PARTITIONS=", flags_.partitions),
                            absl::StrCat("TENURE_FENCING_TOKEN=", partition_.token())},
                           flags_.grace,
                           /*until_idle=*/true);
}

absl::Duration PartitionRunner::Remaining() const {
  const bool over = !partition_.Valid() || ReadMonotonicClocks().Reached(kill_at_);
  return over ? absl::ZeroDuration() : partition_.session().remaining();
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
  if (absl::Status fed = supervisor_.Feed(); !fed.ok()) return fed;
  while (true) {
    const absl::StatusOr<std::optional<Report>> report = supervisor_.Read(readable);
    if (!report.ok()) return report.status();
    if (!report->has_value()) return std::nullopt;
    if ((*report)->kind == Report::Kind::kAwaitingDescendants) Drain();
    if ((*report)->kind != Report::Kind::kEnded) continue;
    RunResult result = supervisor_.ResultOf(**report);
    result.interrupted = moves_;
    return result;
  }
}

}  // namespace tenure::cli
