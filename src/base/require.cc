#include "base/require.h"

#include <poll.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

namespace tenure {

void Broken(const char* what) {
  // Aborts without the message if standard error is blocked, such as by a full pipe.
  pollfd room = {STDERR_FILENO, POLLOUT, 0};
  if (poll(&room, 1, /*timeout=*/2000) == 0) std::abort();
  std::fprintf(
      stderr,
      "tenure: assertion failed: %s. This is a bug. The process aborts to protect its data; "
      "please report this line.\n",
      what);
  std::abort();
}

}  // namespace tenure
