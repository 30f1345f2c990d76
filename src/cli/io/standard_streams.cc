#include "cli/io/standard_streams.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

#include "cli/flags/exit_status.h"

namespace tenure::cli {

void ReserveStandardStreams() {
  for (int fd = 0; fd < 3; ++fd) {
    if (fcntl(fd, F_GETFD) != -1 || errno != EBADF) continue;
    // open returns the lowest free number, which is this one. The access mode is reversed on
    // purpose, so that reading standard input and writing standard output still fail.
    const int flags = (fd == 0 ? O_WRONLY : O_RDONLY) | O_CLOEXEC;
    if (open("/dev/null", flags) != fd) _exit(kExitCannotRun);
  }
}

}  // namespace tenure::cli
