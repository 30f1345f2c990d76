#include "cli/supervisor/supervisor.h"

#include <sys/wait.h>

#include <algorithm>

#include "cli/flags/exit_status.h"
#include "tenure/loop.h"

namespace tenure::cli {
namespace {

// How long after the deadline the watchdog must have reported COMMAND's end. It takes up to a
// second to kill descendants, and the watchdogs of many partitions share the processors.
constexpr absl::Duration kEndReportTimeout = absl::Seconds(5);

int ExitStatusOf(int status) {
  return WIFSIGNALED(status) ? kExitSignalBase + WTERMSIG(status) : WEXITSTATUS(status);
}

}  // namespace

// The period is well below the time between SIGTERM and the deadline (up to a quarter of the TTL),
// but long enough to cost little CPU time.
absl::Duration Supervisor::period() const {
  return std::clamp(ttl_ / 40, absl::Milliseconds(20), absl::Milliseconds(250));
}

// COMMAND gets SIGKILL this long before the lease ends, so that it is dead when the lease does end.
absl::Duration Supervisor::kill_margin() const {
  return std::clamp(ttl_ / 20, absl::Milliseconds(50), absl::Milliseconds(250));
}

// A stopped watchdog would never report COMMAND's end. It must also run before its socket is full,
// or it would wake to stale deadlines. Linux's default buffer takes 278 of them.
absl::Duration Supervisor::continue_period() const {
  return std::min(100 * period(), absl::Seconds(5));
}

// Reads the clocks before the remaining time, so a delay between the two makes the deadline early
// rather than late. Once the lease has run out, the deadline stays fixed.
Instant Supervisor::UpdateDeadline() {
  const Instant now = ReadMonotonicClocks();
  if (expired_) return now;
  deadline_ = now + std::max(remaining_(), absl::ZeroDuration());
  expired_ = now.Reached(deadline_);
  return now;
}

absl::Status Supervisor::Start(const std::vector<std::string>& environment, absl::Duration grace,
                               bool until_idle) {
  continue_at_ = UpdateDeadline() + continue_period();
  return watchdog_.Start(environment, std::min(grace, ttl_ / 4), kill_margin(), deadline_,
                         until_idle);
}

absl::Status Supervisor::Feed() {
  const Instant now = UpdateDeadline();
  // Each message wakes the watchdog. Without this limit, n starts would cause n * n wake-ups.
  if (!expired_ && !now.Reached(feed_at_)) return absl::OkStatus();
  feed_at_ = now + period() / 2;
  if (!expired_ && now.Reached(continue_at_)) {
    continue_at_ = now + continue_period();
    watchdog_.Continue();
  }
  return watchdog_.Feed(deadline_);
}

absl::StatusOr<std::optional<Report>> Supervisor::Read(bool readable) {
  const Instant now = ReadMonotonicClocks();
  const bool overdue = now.Reached(deadline_ + kEndReportTimeout);
  // A report may have come since the caller polled, for example while this process was stopped.
  if (readable || overdue) {
    absl::StatusOr<std::optional<Report>> report = watchdog_.Read();
    if (!report.ok() || report->has_value()) return report;
  }
  // The watchdog normally kills COMMAND. This process does so slightly later, because the watchdog
  // may be stopped.
  if ((now + kill_margin() / 2).Reached(deadline_)) watchdog_.KillCommand();
  if (overdue) return absl::DataLossError("the watchdog does not react");
  return std::nullopt;
}

RunResult Supervisor::ResultOf(const Report& ended) const {
  return {.exit_status = ended.outlived ? kExitOutlived
                         : ended.lost   ? kExitLost
                                        : ExitStatusOf(ended.value),
          .lost = ended.lost,
          .outlived = ended.outlived,
          .signalled = WIFSIGNALED(ended.value),
          .ran = !watchdog_.exec_failed()};
}

RunResult KillUnwatched() {
  const bool all = KillDescendants(0, absl::Seconds(2));
  return {.exit_status = all ? kExitLost : kExitOutlived,
          .lost = true,
          .outlived = !all,
          .unwatched = true};
}

}  // namespace tenure::cli
