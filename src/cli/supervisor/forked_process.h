// Forks a watchdog or the spawner of watchdogs, with a connection to it.
#ifndef TENURE_CLI_SUPERVISOR_FORKED_PROCESS_H_
#define TENURE_CLI_SUPERVISOR_FORKED_PROCESS_H_

#include <signal.h>
#include <sys/types.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/descriptor.h"

namespace tenure::cli {

struct ForkedProcess {
  // Runs in the child, with all signals blocked, and never returns. BecomeWatchdog is one.
  using Main = void(Descriptor connection, const std::vector<std::string>& command,
                    const sigset_t& caller_mask, volatile int* exec_failed);

  // Call this before the process has threads. It makes this process a subreaper, which inherits
  // COMMAND's processes if their watchdog is killed.
  static absl::StatusOr<ForkedProcess> Fork(Main* become, const std::vector<std::string>& command);

  Descriptor connection;
  pid_t pid = 0;
  std::shared_ptr<volatile int> exec_failed;  // in memory that is shared with COMMAND's process
};

// Makes a connection that keeps message boundaries. A blocking read of `ours` fails after ten
// seconds.
bool MakeConnection(Descriptor& ours, Descriptor& theirs);

// Blocks until a process id arrives on `socket`. False if none does.
bool ReceivePid(const Descriptor& socket, pid_t& pid);

}  // namespace tenure::cli

#endif  // TENURE_CLI_SUPERVISOR_FORKED_PROCESS_H_
