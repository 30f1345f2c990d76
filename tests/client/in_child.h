// Runs a part of a test in a child of fork().
#ifndef TENURE_TESTS_CLIENT_IN_CHILD_H_
#define TENURE_TESTS_CLIENT_IN_CHILD_H_

#include <sys/wait.h>
#include <unistd.h>

#include "tests/support/patience.h"

namespace tenure {

// Runs `body` in a forked child. Returns true if `body` returned true there within 20 s.
template <typename Body>
bool InChild(Body body) {
  const pid_t pid = fork();
  if (pid == 0) {
    alarm(kPatienceSeconds);
    _exit(body() ? 0 : 1);
  }
  int status = 0;
  waitpid(pid, &status, 0);
  return WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

}  // namespace tenure

#endif  // TENURE_TESTS_CLIENT_IN_CHILD_H_
