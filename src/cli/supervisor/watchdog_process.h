// The code of the watchdog's process; see watchdog.h.
#ifndef CLI_SUPERVISOR_WATCHDOG_PROCESS_H_
#define CLI_SUPERVISOR_WATCHDOG_PROCESS_H_

#include <signal.h>
#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/descriptor.h"
#include "cli/supervisor/watchdog.h"
#include "tenure/types.h"

namespace tenure::cli {

// A message from `tenure` to the watchdog, over a socket that preserves message boundaries. It
// normally carries the lease's deadline. If `start` is set, COMMAND's environment variables follow
// the struct, each with a terminating zero.
struct FeedMessage {
  // The watchdog ignores messages without this number, so that a stray write to the socket cannot
  // start COMMAND or move the deadline.
  static constexpr std::uint64_t kMagic = 0x9e7a1c0d54656e75;
  std::uint64_t magic = kMagic;
  bool start = false;
  std::int64_t boottime_ns = 0;  // this and the next field: the lease's deadline on both clocks
  std::int64_t monotonic_raw_ns = 0;
  // Only with `start`: COMMAND gets SIGTERM `window_ns` before the deadline, and SIGKILL
  // `margin_ns` before it.
  std::int64_t window_ns = 0;
  std::int64_t margin_ns = 0;
  bool until_idle = false;
  // `tenure` passes a termination signal on. The watchdog then reports kEnded only when all of
  // COMMAND's processes have exited. Such a message carries no deadline.
  bool terminating = false;
};
// The size limit of a message to the watchdog. It is more than COMMAND's longest variable, and less
// than a socket's default limit of 212,960 bytes (unix(7), SO_SNDBUF).
inline constexpr size_t kMessageBytesMax = 160 * 1024;

class WatchdogProcess {
 public:
  // `leader` is the process that will execute COMMAND and leads its process group. It waits to read
  // its environment variables from the pipe `go`.
  WatchdogProcess(Descriptor control, Descriptor go, pid_t leader)
      : control_(std::move(control)), go_(std::move(go)), leader_(leader) {}

  // Returns when COMMAND has ended and `tenure` has closed the connection. Call it with all signals
  // blocked.
  void Run();

 private:
  enum class Phase {
    kWaiting,  // `tenure` has not sent the start message yet
    kRunning,
    kEnding,  // COMMAND was sent SIGTERM, and SIGKILL follows
    kEnded,
  };

  static Instant Before(Instant deadline, std::int64_t ns);
  void SetTimer();
  void ReadControl();
  void OnHangUp();
  void Watch();
  void Terminate();
  void PassOnSignalThatEndedCommand(int wait_status);
  void ReportStops(bool leader_exited);
  bool AnyOtherChild();
  void SendReport(const Report& report);

  Descriptor control_;
  Descriptor go_;
  Descriptor signals_;
  Descriptor timer_;
  pid_t leader_;
  Phase phase_ = Phase::kWaiting;
  bool finished_ = false;
  bool until_idle_ = false;
  bool terminating_ = false;     // COMMAND's processes have got a termination signal
  bool command_exited_ = false;  // COMMAND exited, and kAwaitingDescendants was sent
  Instant deadline_ = Instant::InfiniteFuture();
  Instant term_at_ = Instant::InfiniteFuture();
  Instant kill_at_ = Instant::InfiniteFuture();
  std::int64_t window_ns_ = 0;
  std::int64_t margin_ns_ = 0;
};

}  // namespace tenure::cli

#endif  // CLI_SUPERVISOR_WATCHDOG_PROCESS_H_
