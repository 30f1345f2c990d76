// tenure work: join a work group, and run COMMAND once for each partition that this member owns.
#include <poll.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include <algorithm>
#include <list>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/escape.h"
#include "base/log/repeat_filter.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/commands/wait_notice.h"
#include "cli/flags/exit_status.h"
#include "cli/io/signals.h"
#include "cli/io/standard_error.h"
#include "cli/supervisor/inbox.h"
#include "cli/supervisor/outcome.h"
#include "cli/supervisor/partition_runner.h"
#include "cli/supervisor/watchdog_spawner.h"
#include "tenure/work_group.h"

namespace tenure::cli {
namespace {

// A status message can quote text from other clients, such as the reason for a break.
void ComplainOfWork(absl::string_view text) { Complain("work", Escaped(text)); }

class WorkRun {
 public:
  WorkRun(const WorkFlags& flags, WatchdogSpawner spawner)
      : flags_(flags), spawner_(std::move(spawner)) {}

  int Run() {
    if (const absl::Status queued = QueueStandardError(); !queued.ok())
      return ExitStatusAfter(queued);
    absl::StatusOr<Coordinator> coordinator = ConnectTo(flags_.endpoints);
    if (!coordinator.ok()) return ExitStatusAfter(coordinator.status());
    notice_ = std::make_shared<WaitNotice>(*coordinator, "work",
                                           absl::StrCat("a partition of '", flags_.name, "'"));
    WorkGroup(*coordinator, flags_.name)
        .Run(
            {.partitions = flags_.partitions,
             .weight = flags_.weight,
             .value = flags_.value,
             .id = flags_.id,
             // The watchdog has a grace of its own.
             .session = {.ttl = flags_.ttl, .grace = absl::ZeroDuration()},
             // PartitionRunner enforces --drain-timeout, so that COMMAND is dead before its
             // partition moves.
             .drain_timeout = absl::InfiniteDuration(),
             .restart_delay = flags_.restart_delay,
             .cancel = leave_.get_token(),
             .on_error =
                 [notice = notice_,
                  repeats = std::make_shared<RepeatFilter>()](const absl::Status& why) {
                   notice->Dismiss();
                   if (!absl::IsUnavailable(why) ||
                       repeats->Admit(why.message(), ReadMonotonicClocks()))
                     ComplainOfWork(why.message());
                 },
             .partitions_max = flags_.partitions_max,
             .tie_delay = flags_.tie_delay},
            [inbox = inbox_](Partition partition) { inbox->Push(std::move(partition)); },
            left_.callback());
    while (!left_.ready()) {
      const std::vector<pollfd> ready = Await();
      inbox_->ClearWakeUp();
      if (ready[kSpawner].revents != 0)
        Abandon(absl::DataLossError("the watchdogs' parent is gone"));
      HandleSignals();
      Supervise(ready);
      // One start in each round, so that many starts delay no deadline.
      if (std::optional<Partition> partition = inbox_->Pop()) Start(*std::move(partition));
    }
    const absl::Status left = *left_.Pop(0);
    return left.ok() ? exit_status_ : ExitStatusAfter(left);
  }

 private:
  static int ExitStatusAfter(const absl::Status& status) {
    ComplainOfWork(status.message());
    return absl::IsFailedPrecondition(status) ? kExitUsage : ExitStatusFor(status);
  }

  // Await()'s result has the spawner at this place, and then the runners.
  static constexpr std::size_t kSpawner = 3;

  std::vector<pollfd> Await() const {
    std::vector<pollfd> ready = {{inbox_->descriptor(), POLLIN, 0},
                                 {signals_.descriptor(), POLLIN, 0},
                                 {left_.descriptor(), POLLIN, 0},
                                 {leave_.stop_requested() ? -1 : spawner_.descriptor(), POLLIN, 0}};
    for (const PartitionRunner& runner : runners_)
      ready.push_back({runner.descriptor(), POLLIN, 0});
    const int timeout_ms =
        runners_.empty() ? -1
                         : static_cast<int>(absl::ToInt64Milliseconds(runners_.front().period()));
    poll(ready.data(), ready.size(), timeout_ms);
    return ready;
  }

  void HandleSignals() {
    while (const int signal = signals_.Next()) {
      if (signal == SIGCHLD) {
        while (waitpid(-1, nullptr, WNOHANG) > 0) continue;  // the orphans of COMMAND
      } else if (!IsTerminationSignal(signal)) {
        for (PartitionRunner& runner : runners_) runner.ForwardSignal(signal);
      } else {
        OnTermination();
      }
    }
  }

  // `timeout` sends its signal twice: to this process, and to its process group. Signals that come
  // so closely together count as one.
  void OnTermination() {
    constexpr absl::Duration kMergedWithin = absl::Milliseconds(100);
    const Instant now = ReadMonotonicClocks();
    if (leave_.request_stop()) {
      kills_from_ = ReadMonotonicClocks() + kMergedWithin;
    } else if (now.Reached(kills_from_)) {
      for (PartitionRunner& runner : runners_) runner.Kill();
    }
  }

  void Start(Partition partition) {
    if (leave_.stop_requested() || partition.stop().stop_requested() || !partition.Valid()) return;
    notice_->Dismiss();
    absl::StatusOr<std::unique_ptr<Watchdog>> watchdog = spawner_.Spawn();
    // This machine is at its limit of processes or of open files.
    if (!watchdog.ok() && spawner_.descriptor() >= 0)
      return partition.Fail(absl::ResourceExhaustedError(watchdog.status().message()));
    if (!watchdog.ok()) return Leave(kExitUnavailable, watchdog.status().message());
    PartitionRunner& runner = runners_.emplace_back(
        flags_, std::move(partition), *std::move(watchdog), [inbox = inbox_] { inbox->Wake(); });
    if (const absl::Status started = runner.Start(); !started.ok()) Abandon(started);
  }

  void Supervise(const std::vector<pollfd>& ready) {
    std::size_t place = kSpawner;
    for (auto runner = runners_.begin(); runner != runners_.end();) {
      const absl::StatusOr<std::optional<RunResult>> result =
          runner->Proceed(ready[++place].revents != 0);
      if (!result.ok()) return Abandon(result.status());
      if (result->has_value()) OnEnded(runner->partition(), **result);
      runner = result->has_value() ? runners_.erase(runner) : std::next(runner);
    }
  }

  void OnEnded(const Partition& partition, const RunResult& result) {
    const std::string which =
        absl::StrCat("partition ", partition.number(), ", token ", partition.token(), ": ");
    if (result.outlived) {
      Leave(kExitOutlived, which + "COMMAND was ended, but what it had started may run on");
    } else if (!result.ran &&
               (result.exit_status == kExitCannotRun || result.exit_status == kExitNotFound)) {
      Leave(result.exit_status, which + "COMMAND cannot be run");
    } else if (result.lost && !partition.Valid()) {
      ComplainOfWork(
          absl::StrCat(which, "lost, and COMMAND was ended: ", partition.status().message()));
    } else if (result.lost) {
      ComplainOfWork(which + (result.interrupted
                                  ? "COMMAND did not end after SIGTERM, and was killed"
                                  : "COMMAND's processes were killed, because the lease was about "
                                    "to end or they outlived COMMAND"));
    } else if (!result.interrupted && !leave_.stop_requested()) {
      const std::string ended = absl::StrCat("COMMAND ended with status ", result.exit_status);
      if (result.exit_status != 0) partition.Fail(absl::UnknownError(ended));
      ComplainOfWork(absl::StrCat(which, ended, "; it runs again in ",
                                  absl::FormatDuration(flags_.restart_delay),
                                  result.exit_status == 0 ? "" : ", here or on another member"));
    }
  }

  // Kills everything, because no COMMAND may run unwatched. The orphans of a dead watchdog cannot
  // be told apart from other processes.
  void Abandon(const absl::Status& why) {
    for (const PartitionRunner& runner : runners_) kill(-runner.group(), SIGKILL);
    Leave(KillUnwatched().exit_status, absl::StrCat(why.message(), "; each COMMAND was killed"));
    runners_.clear();
  }

  void Leave(int exit_status, absl::string_view why) {
    if (exit_status_ == kExitOk || exit_status == kExitOutlived) {
      ComplainOfWork(absl::StrCat(why, "; leaving the group"));
      exit_status_ = exit_status;
    }
    leave_.request_stop();
  }

  const WorkFlags& flags_;
  WatchdogSpawner spawner_;
  Signals signals_{SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGCHLD};
  const std::shared_ptr<Inbox<Partition>> inbox_ = std::make_shared<Inbox<Partition>>();
  std::list<PartitionRunner> runners_;
  std::shared_ptr<WaitNotice> notice_;  // until the first partition, or the first error
  std::stop_source leave_;
  Instant kills_from_;  // from then on, another signal kills
  Outcome<absl::Status> left_;
  int exit_status_ = kExitOk;
};

}  // namespace

int RunWork(const WorkFlags& flags) {
  if (!CanListChildren()) {
    Complain("work", "needs /proc to find the processes that COMMAND starts; mount it");
    return kExitUsage;
  }
  absl::StatusOr<WatchdogSpawner> spawner = WatchdogSpawner::Fork(flags.command);
  if (!spawner.ok()) {
    Complain("work", spawner.status().message());
    return kExitUnavailable;
  }
  // Each partition takes a descriptor. COMMAND keeps the lower limit, because the spawner is
  // already forked.
  if (rlimit files; getrlimit(RLIMIT_NOFILE, &files) == 0) {
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
  }
  return WorkRun(flags, *std::move(spawner)).Run();
}

}  // namespace tenure::cli
