// Runs COMMAND for one partition of `tenure work`, and ends it and all its descendants before the
// partition moves. Unlike RunCommand, it never blocks, and lends no terminal. So one thread
// supervises all partitions.
#ifndef CLI_SUPERVISOR_PARTITION_RUNNER_H_
#define CLI_SUPERVISOR_PARTITION_RUNNER_H_

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/flags/flags.h"
#include "cli/supervisor/supervisor.h"
#include "cli/supervisor/watchdog.h"
#include "tenure/work_group.h"

namespace tenure::cli {

// The destructor releases the partition.
class PartitionRunner {
 public:
  // `wake` asks for a call of Proceed(). It runs on any thread.
  PartitionRunner(const WorkFlags& flags, Partition partition, std::unique_ptr<Watchdog> watchdog,
                  const std::function<void()>& wake);

  absl::Status Start();
  // `readable`: descriptor() is. Call it after `wake`, when descriptor() is readable, and once
  // every period(). Returns the result when COMMAND has ended. After an error the watchdog is
  // gone, and COMMAND may still run.
  absl::StatusOr<std::optional<RunResult>> Proceed(bool readable);
  // The next Proceed() ends COMMAND without a further delay.
  void Kill() { kill_at_ = Instant(); }
  void ForwardSignal(int signal) { watchdog_->ForwardSignal(signal); }

  const Partition& partition() const { return partition_; }
  absl::Duration period() const { return supervisor_.period(); }
  int descriptor() const { return watchdog_->descriptor(); }
  pid_t group() const { return watchdog_->group(); }

 private:
  // How long COMMAND may still run.
  absl::Duration Remaining() const;
  // Sends SIGTERM to COMMAND and all its descendants, once. SIGKILL follows after the drain
  // timeout.
  void Drain();

  const WorkFlags& flags_;
  const Partition partition_;
  const std::unique_ptr<Watchdog> watchdog_;
  Supervisor supervisor_;
  const std::stop_callback<std::function<void()>> on_stop_, on_lost_;
  bool draining_ = false;
  bool moves_ = false;  // the drain began because the partition moves, not because COMMAND exited
  Instant kill_at_ = Instant::InfiniteFuture();
};

}  // namespace tenure::cli

#endif  // CLI_SUPERVISOR_PARTITION_RUNNER_H_
