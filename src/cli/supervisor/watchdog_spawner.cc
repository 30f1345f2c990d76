#include "cli/supervisor/watchdog_spawner.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "cli/io/system_error.h"
#include "cli/supervisor/child.h"

namespace tenure::cli {
namespace {

// A request to the spawner: one byte, and the new watchdog's end of its connection (unix(7),
// SCM_RIGHTS).
struct SpawnRequest {
  SpawnRequest() = default;
  SpawnRequest(const SpawnRequest&) = delete;

  char byte = 0;
  iovec data{&byte, 1};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {};
  msghdr message{
      .msg_iov = &data, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof(control)};
};

// Answers each request with the watchdog's process id, or with minus errno.
[[noreturn]] void BecomeSpawner(Descriptor requests, const std::vector<std::string>& command,
                                const sigset_t& caller_mask, volatile int* exec_failed) {
  setpgid(0, 0);
  signal(SIGCHLD, SIG_IGN);  // the kernel then reaps the watchdogs (wait(2), NOTES)
  dup2(Descriptor(open("/dev/null", O_RDONLY | O_CLOEXEC)).get(), STDIN_FILENO);
  SetWatchdogProcessName();
  while (true) {
    SpawnRequest request;
    const ssize_t size = recvmsg(requests.get(), &request.message, MSG_CMSG_CLOEXEC);
    if (size < 0 && errno == EINTR) continue;
    const cmsghdr* const attached = size > 0 ? CMSG_FIRSTHDR(&request.message) : nullptr;
    if (attached == nullptr) _exit(0);
    int received = -1;
    std::memcpy(&received, CMSG_DATA(attached), sizeof(received));
    Descriptor control(received);
    pid_t process = fork();
    if (process == 0) {
      requests.Close();
      BecomeWatchdog(std::move(control), command, caller_mask, exec_failed);
    }
    if (process < 0) process = -errno;
    control.Close();
    send(requests.get(), &process, sizeof(process), MSG_NOSIGNAL);
  }
}

}  // namespace

absl::StatusOr<WatchdogSpawner> WatchdogSpawner::Fork(const std::vector<std::string>& command) {
  absl::StatusOr<ForkedProcess> child = ForkedProcess::Fork(&BecomeSpawner, command);
  if (!child.ok()) return child.status();
  return WatchdogSpawner(std::move(child->connection), std::move(child->exec_failed));
}

absl::StatusOr<std::unique_ptr<Watchdog>> WatchdogSpawner::Spawn() {
  Descriptor ours, theirs;
  if (!MakeConnection(ours, theirs)) return SystemError("make a socket pair");
  SpawnRequest request;
  cmsghdr* const attached = CMSG_FIRSTHDR(&request.message);
  attached->cmsg_len = CMSG_LEN(sizeof(int));
  attached->cmsg_level = SOL_SOCKET;
  attached->cmsg_type = SCM_RIGHTS;
  const int sent = theirs.get();
  std::memcpy(CMSG_DATA(attached), &sent, sizeof(sent));
  if (sendmsg(requests_.get(), &request.message, MSG_NOSIGNAL) != 1)
    return SystemError("reach the watchdogs' parent");
  theirs.Close();
  pid_t process = 0;
  if (!ReceivePid(requests_, process)) {
    requests_.Close();  // a late answer must not count for the next request
    return absl::UnavailableError("the watchdogs' parent does not answer");
  }
  errno = -process;
  if (process < 0) return SystemError("fork a watchdog");
  return Watchdog::Adopt({std::move(ours), process, exec_failed_});
}

}  // namespace tenure::cli
