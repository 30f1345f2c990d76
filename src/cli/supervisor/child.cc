#include "cli/supervisor/child.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "cli/flags/exit_status.h"
#include "cli/supervisor/process_tree.h"
#include "cli/supervisor/system_calls.h"
#include "cli/supervisor/watchdog_process.h"

namespace tenure::cli {
namespace {

// Moves `control` and `go` to the descriptors 3 and 4, points the standard streams at /dev/null,
// and closes all other descriptors.
void CloseInheritedDescriptors(Descriptor& control, Descriptor& go) {
  // First duplicates `control` and `go` to numbers from 10 on, because either may currently be 3 or
  // 4.
  Descriptor high_control(fcntl(control.get(), F_DUPFD_CLOEXEC, 10));
  Descriptor high_go(fcntl(go.get(), F_DUPFD_CLOEXEC, 10));
  // Exiting closes `go`, so the child that waits to run COMMAND exits too.
  if (!high_control.open() || !high_go.open()) _exit(1);
  control.Close();
  go.Close();
  const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
  for (int fd = 0; fd < 3; ++fd) dup2(null, fd);
  dup3(high_control.get(), 3, O_CLOEXEC);
  dup3(high_go.get(), 4, O_CLOEXEC);
  control = Descriptor(3);
  go = Descriptor(4);
  CloseFrom(5);
  // That has closed both duplicates. A second close could hit a reused descriptor number.
  static_cast<void>(high_control.Release());
  static_cast<void>(high_go.Release());
}

}  // namespace

void SetWatchdogProcessName() {
  constexpr absl::string_view kName = kWatchdogName;
  prctl(PR_SET_NAME, kName.data());
  // The arguments are the bytes from arg_start to arg_end, fields 48 and 49 of /proc/self/stat.
  // Field 2 is the name, in parentheses.
  std::string stat;
  std::getline(std::ifstream("/proc/self/stat"), stat);
  const std::vector<absl::string_view> fields =
      absl::StrSplit(absl::string_view(stat).substr(stat.rfind(')') + 1), ' ');
  std::uintptr_t start = 0, end = 0;
  if (fields.size() < 48 || !absl::SimpleAtoi(fields[46], &start) ||
      !absl::SimpleAtoi(fields[47], &end) || end <= start + kName.size()) {
    return;
  }
  char* const words = reinterpret_cast<char*>(start);  // NOLINT(performance-no-int-to-ptr)
  std::memset(words, 0, end - start);
  std::memcpy(words, kName.data(), kName.size());
}

void BecomeWatchdog(Descriptor control, const std::vector<std::string>& command,
                    const sigset_t& caller_mask, volatile int* exec_failed) {
  setpgid(0, 0);
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  // If `tenure` was started with SIGCHLD ignored, the kernel would reap COMMAND before the watchdog
  // sees its exit status.
  signal(SIGCHLD, SIG_DFL);
  int go[2];
  if (pipe2(go, O_CLOEXEC) != 0) _exit(1);
  Descriptor go_read(go[0]);
  Descriptor go_write(go[1]);
  const pid_t leader = fork();
  if (leader < 0) _exit(1);
  if (leader == 0) {
    control.Close();
    go_write.Close();
    BecomeCommand(std::move(go_read), command, caller_mask, exec_failed);
  }
  go_read.Close();
  setpgid(leader, leader);  // also done by the child: either process may run first
  CloseInheritedDescriptors(control, go_write);
  if (chdir("/") != 0) _exit(1);
  SetWatchdogProcessName();
  send(control.get(), &leader, sizeof(leader), MSG_NOSIGNAL);
  WatchdogProcess(std::move(control), std::move(go_write), leader).Run();
  _exit(0);
}

void BecomeCommand(Descriptor go, const std::vector<std::string>& command,
                   const sigset_t& caller_mask, volatile int* exec_failed) {
  setpgid(0, 0);
  // The kernel kills COMMAND if the watchdog dies. If the watchdog died before this call, the pipe
  // is closed and the read below returns nothing.
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  sigprocmask(SIG_SETMASK, &caller_mask, nullptr);
  std::string variables;
  char buffer[kMessageBytesMax];
  while (true) {
    const ssize_t size = read(go.get(), buffer, sizeof(buffer));
    if (size < 0 && errno == EINTR) continue;
    if (size <= 0) break;
    variables.append(buffer, static_cast<size_t>(size));
  }
  if (variables.empty()) _exit(0);  // the watchdog closed the pipe without starting COMMAND
  for (size_t at = 0; at < variables.size(); at += std::strlen(&variables[at]) + 1) {
    // putenv keeps the pointer instead of copying. That is safe, because `variables` lives until
    // exec.
    putenv(&variables[at]);
  }
  std::vector<char*> words;
  for (const std::string& word : command) words.push_back(const_cast<char*>(word.c_str()));
  words.push_back(nullptr);
  execvp(words[0], words.data());
  const int why = errno;
  *exec_failed = 1;
  std::fprintf(stderr, "tenure: cannot run %s: %s\n", words[0], std::strerror(why));
  _exit(why == ENOENT || why == ENOTDIR ? kExitNotFound : kExitCannotRun);
}

}  // namespace tenure::cli
