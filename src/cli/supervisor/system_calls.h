// System calls that musl and glibc 2.28 do not declare.
#ifndef TENURE_CLI_SUPERVISOR_SYSTEM_CALLS_H_
#define TENURE_CLI_SUPERVISOR_SYSTEM_CALLS_H_

#include <dirent.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <unistd.h>

#include "absl/strings/numbers.h"
#include "base/descriptor.h"

// Newer calls have one number on nearly all processors (Linux, include/uapi/asm-generic/unistd.h).
#if !defined(__alpha__) && !defined(__ia64__) && !defined(__mips__)
#ifndef SYS_pidfd_open
#define SYS_pidfd_open 434
#endif
#ifndef SYS_close_range
#define SYS_close_range 436
#endif
#endif

namespace tenure::cli {

// A descriptor that becomes readable when `process` has exited (pidfd_open(2), Linux 5.3). It is
// not open if the process does not exist.
inline Descriptor OpenProcess(pid_t process) {
  return Descriptor(static_cast<int>(syscall(SYS_pidfd_open, process, 0)));
}

// Closes all descriptors from `first` on.
inline void CloseFrom(int first) {
  if (syscall(SYS_close_range, first, ~0U, 0) == 0) return;
  // close_range(2) needs Linux 5.9. In a container, the limit on open files can be a billion.
  if (DIR* const list = opendir("/proc/self/fd")) {
    while (const dirent* const entry = readdir(list)) {
      int fd = 0;
      if (absl::SimpleAtoi(entry->d_name, &fd) && fd >= first && fd != dirfd(list)) close(fd);
    }
    closedir(list);
    return;
  }
  const auto end = static_cast<int>(sysconf(_SC_OPEN_MAX));
  for (int fd = first; fd < end; ++fd) close(fd);
}

}  // namespace tenure::cli

#endif  // TENURE_CLI_SUPERVISOR_SYSTEM_CALLS_H_
