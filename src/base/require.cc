#include "base/require.h"

#include <poll.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>

#include "base/assertion_writer.h"

namespace tenure {

namespace {

std::atomic<void (*)(const char*)> assertion_writer = nullptr;

}  // namespace

void SetAssertionWriter(void (*write)(const char* message)) { assertion_writer = write; }

void Broken(const char* what) {
  // Aborts without the message if standard error is blocked, such as by a full pipe.
  pollfd room = {STDERR_FILENO, POLLOUT, 0};
  if (poll(&room, 1, /*timeout=*/2000) == 0) std::abort();
  char message[1024];
  std::snprintf(message, sizeof(message),
                "assertion failed: %.900s. This is a bug. The process aborts to protect its data; "
                "please report this line.",
                what);
  // Takes the writer away, because it may fail an assertion itself.
  if (const auto writer = assertion_writer.exchange(nullptr)) {
    writer(message);
  } else {
    std::fprintf(stderr, "tenure: %s\n", message);
  }
  std::abort();
}

}  // namespace tenure
