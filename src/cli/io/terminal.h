// Lends the terminal to COMMAND's process group, and stops this process as a terminal does.
//
// COMMAND starts in its own background group. So ^C reaches the group of `tenure`, including any
// script or pager, and `tenure` forwards the signal. COMMAND gets the foreground only after the
// kernel has stopped it for using the terminal (SIGTTIN, SIGTTOU). If a pager in the group of
// `tenure` then uses the terminal, the kernel stops that group, and `tenure` takes the terminal
// back.
#ifndef CLI_IO_TERMINAL_H_
#define CLI_IO_TERMINAL_H_

#include <signal.h>
#include <sys/types.h>

#include "base/descriptor.h"

namespace tenure::cli {

class Terminal {
 public:
  explicit Terminal(pid_t group) : group_(group) {}
  ~Terminal() { TakeBack(); }

  // Makes COMMAND's group the foreground group. Returns false if this process has no terminal or is
  // in the background itself.
  bool Lend();
  // Makes the group of `tenure` the foreground group again. Also continues the processes in the
  // group of `tenure` that were stopped for using the terminal.
  void TakeBack();
  bool lent() const { return lent_; }

 private:
  pid_t group_;
  Descriptor tty_;
  bool lent_ = false;
};

// The signals by which a terminal stops a job.
inline bool IsJobStopSignal(int signal) {
  return signal == SIGTSTP || signal == SIGTTIN || signal == SIGTTOU;
}

// Stops this process, or its whole group, with a job stop signal, even if the signal is blocked.
// Returns true once SIGCONT has continued the process. The caller must have blocked SIGCONT.
//
// Returns false at once in process 1 of a container and in an orphaned process group (POSIX), where
// no shell would continue the process. The kernel ignores these signals there, unlike SIGSTOP
// (Linux, get_signal() in kernel/signal.c).
bool StopBy(int signal, bool whole_group = false);

}  // namespace tenure::cli

#endif  // CLI_IO_TERMINAL_H_
