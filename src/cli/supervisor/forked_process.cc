#include "cli/supervisor/forked_process.h"

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "cli/io/system_error.h"

namespace tenure::cli {
namespace {

// Returns memory that forked processes share. It is unmapped with the last copy. Null on failure.
std::shared_ptr<volatile int> NewSharedFlag() {
  void* const memory =
      mmap(nullptr, sizeof(int), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) return nullptr;
  return {static_cast<volatile int*>(memory),
          [memory](volatile int* /*same*/) { munmap(memory, sizeof(int)); }};
}

}  // namespace

absl::StatusOr<ForkedProcess> ForkedProcess::Fork(Main* become,
                                                  const std::vector<std::string>& command) {
  ForkedProcess child;
  Descriptor theirs;
  if (!MakeConnection(child.connection, theirs)) return SystemError("make a socket pair");
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  child.exec_failed = NewSharedFlag();
  if (child.exec_failed == nullptr) return SystemError("share memory");
  sigset_t all;
  sigset_t caller_mask;
  sigfillset(&all);
  sigprocmask(SIG_BLOCK, &all, &caller_mask);
  child.pid = fork();
  if (child.pid == 0) {
    child.connection.Close();
    become(std::move(theirs), command, caller_mask, child.exec_failed.get());
  }
  sigprocmask(SIG_SETMASK, &caller_mask, nullptr);
  if (child.pid < 0) return SystemError("fork a watchdog");
  return child;
}

bool MakeConnection(Descriptor& ours, Descriptor& theirs) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return false;
  ours = Descriptor(ends[0]);
  theirs = Descriptor(ends[1]);
  const timeval limit{.tv_sec = 10};
  return setsockopt(ours.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) == 0;
}

bool ReceivePid(const Descriptor& socket, pid_t& pid) {
  // With a timeout, recv fails with EINTR after the process was stopped and continued (signal(7)).
  while (true) {
    const ssize_t bytes = recv(socket.get(), &pid, sizeof(pid), 0);
    if (bytes >= 0 || errno != EINTR) return bytes == sizeof(pid);
  }
}

}  // namespace tenure::cli
