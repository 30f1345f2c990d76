#include "cli/io/terminal.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

namespace tenure::cli {

bool Terminal::Lend() {
  if (!tty_.open()) tty_ = Descriptor(open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC));
  if (!tty_.open()) return false;
  const pid_t foreground = tcgetpgrp(tty_.get());
  lent_ = foreground == group_ || (foreground == getpgrp() && tcsetpgrp(tty_.get(), group_) == 0);
  return lent_;
}

void Terminal::TakeBack() {
  if (!lent_) return;
  lent_ = false;
  // Blocks SIGTTOU, because tcsetpgrp would otherwise stop this background process.
  sigset_t ttou;
  sigset_t before;
  sigemptyset(&ttou);
  sigaddset(&ttou, SIGTTOU);
  pthread_sigmask(SIG_BLOCK, &ttou, &before);
  if (tcgetpgrp(tty_.get()) == group_) tcsetpgrp(tty_.get(), getpgrp());
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  kill(0, SIGCONT);
}

bool StopBy(int signal, bool whole_group) {
  sigset_t one;
  sigset_t before;
  sigemptyset(&one);
  sigaddset(&one, signal);
  pthread_sigmask(SIG_BLOCK, &one, &before);
  // Sending a stop signal also discards a pending SIGCONT (signal(7)). So a SIGCONT that is pending
  // below proves that the process was stopped and continued.
  kill(whole_group ? 0 : getpid(), signal);
  pthread_sigmask(SIG_UNBLOCK, &one, nullptr);
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  sigset_t pending;
  sigpending(&pending);
  return sigismember(&pending, SIGCONT) == 1;
}

}  // namespace tenure::cli
