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

// A message from `tenure` to the watchdog, over a socket that preserves message boundaries. With
// `start`, COMMAND's variables follow, each with a terminating zero.
struct FeedMessage {
  // Identifies these messages, because other processes may write to the socket.
  static constexpr std::uint64_t kMagic = 0x9e7a1c0d54656e75;
  std::uint64_t magic = kMagic;
  bool start = false;
  std::int64_t boottime_ns = 0;  // the deadline
  std::int64_t monotonic_raw_ns = 0;
  std::int64_t window_ns = 0;  // with `start` only
  std::int64_t margin_ns = 0;
  bool until_idle = false;
  bool await_group = false;  // wait for COMMAND's whole group; such a message has no deadline
};
// The size limit of a message to the watchdog. It is more than COMMAND's longest variable, and less
// than a socket's default limit of 212,960 bytes (unix(7), SO_SNDBUF).
inline constexpr size_t kMessageBytesMax = 160 * 1024;

class WatchdogProcess {
 public:
  // The process `leader` waits at the other end of `go` for its variables.
  WatchdogProcess(Descriptor control, Descriptor go, pid_t leader)
      : control_(std::move(control)), go_(std::move(go)), leader_(leader) {}

  // Returns when COMMAND has ended and `tenure` has closed the connection. All signals are blocked.
  void Run();

 private:
  enum class Phase {
    kWaiting,  // for Start
    kRunning,
    kEnding,  // SIGTERM was sent
    kEnded,
  };

  static Instant Before(Instant deadline, std::int64_t ns);
  void SetTimer();
  void ReadControl();
  void OnHangUp();
  void Watch();
  void Terminate();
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
  bool await_group_ = false;
  bool command_exited_ = false;  // kAwaitingDescendants was reported
  Instant deadline_ = Instant::InfiniteFuture();
  Instant term_at_ = Instant::InfiniteFuture();
  Instant kill_at_ = Instant::InfiniteFuture();
  std::int64_t window_ns_ = 0;
  std::int64_t margin_ns_ = 0;
};

}  // namespace tenure::cli

#endif  // CLI_SUPERVISOR_WATCHDOG_PROCESS_H_
