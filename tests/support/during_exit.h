// Lets a death test run code late in exit().
#ifndef TENURE_TESTS_SUPPORT_DURING_EXIT_H_
#define TENURE_TESTS_SUPPORT_DURING_EXIT_H_

#include <unistd.h>

#include <cstdlib>
#include <functional>
#include <utility>

#include "tenure/testing/namespace.h"
#include "tests/support/patience.h"

namespace tenure::for_testing {

// A global that is constructed before main(). So its destructor runs late in exit(): after the
// destructors of thread_locals and of statics that were constructed later, and after atexit
// handlers.
struct LastGlobal {
  ~LastGlobal() {
    if (work) _exit(work());
  }
  std::function<int()> work;
};
inline LastGlobal last_global;

// Calls exit(), and runs `work` during it. The result of `work` becomes the exit status.
[[noreturn]] inline void DuringExit(std::function<int()> work) {
  alarm(kPatienceSeconds);  // kills a process that hangs
  last_global.work = std::move(work);
  std::exit(EXIT_FAILURE);
}

}  // namespace tenure::for_testing

#endif  // TENURE_TESTS_SUPPORT_DURING_EXIT_H_
