// Blocks a set of signals, and makes them readable from a file descriptor (signalfd). Create a
// Signals object before the process has threads, because threads inherit the signal mask.
#ifndef CLI_IO_SIGNALS_H_
#define CLI_IO_SIGNALS_H_

#include <signal.h>
#include <sys/signalfd.h>

#include <initializer_list>

#include "base/descriptor.h"

namespace tenure::cli {

// The signals by which a user or a service manager asks a process to end.
inline bool IsTerminationSignal(int signal) {
  return signal == SIGHUP || signal == SIGINT || signal == SIGQUIT || signal == SIGTERM;
}

class Signals {
 public:
  explicit Signals(std::initializer_list<int> signals) {
    sigset_t set;
    sigemptyset(&set);
    for (const int signal : signals) {
      // Signals that the parent process left ignored (nohup, or `trap ''` in a shell) must stay
      // ignored. So they are not blocked, because the kernel queues a blocked signal even if it is
      // ignored.
      struct sigaction action = {};
      const bool ignored = sigaction(signal, nullptr, &action) == 0 && action.sa_handler == SIG_IGN;
      if (signal == SIGCHLD || !ignored) sigaddset(&set, signal);
    }
    pthread_sigmask(SIG_BLOCK, &set, nullptr);
    descriptor_ = Descriptor(signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK));
  }

  int descriptor() const { return descriptor_.get(); }
  // Consumes a pending signal and returns its number, or 0 if none is pending. Does not block.
  int Next() {
    signalfd_siginfo info;
    return read(descriptor_.get(), &info, sizeof(info)) == sizeof(info)
               ? static_cast<int>(info.ssi_signo)
               : 0;
  }

 private:
  Descriptor descriptor_;
};

}  // namespace tenure::cli

#endif  // CLI_IO_SIGNALS_H_
