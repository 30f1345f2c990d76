// Helpers that poll for the state of other processes, which send the test no notifications.
#ifndef TENURE_TESTS_SUPPORT_WATCH_H_
#define TENURE_TESTS_SUPPORT_WATCH_H_

#include <poll.h>
#include <sys/types.h>

#include <fstream>
#include <functional>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tenure/loop.h"

namespace tenure::process {

// Polls `condition` until it is true. Returns false if `limit` passes first.
[[nodiscard]] inline bool Eventually(const std::function<bool()>& condition,
                                     absl::Duration limit = absl::Seconds(30)) {
  const Instant until = ReadMonotonicClocks() + limit;
  while (!condition()) {
    if (ReadMonotonicClocks().Reached(until)) return false;
    poll(nullptr, 0, 5);  // sleep: the condition has no event
  }
  return true;
}

// The process state as in ps: R, S, T (stopped), Z (zombie) and so on. 0 if there is no such
// process.
inline char StateOf(pid_t pid) {
  std::ifstream stat(absl::StrCat("/proc/", pid, "/stat"));
  std::string line;
  if (!std::getline(stat, line)) return 0;
  const size_t name_end = line.rfind(')');
  return name_end == std::string::npos || name_end + 2 >= line.size() ? '\0' : line[name_end + 2];
}

// A killed process shows as a zombie once its first thread has ended. Its ports and file locks stay
// taken until the last thread has ended too, and that thread may be waiting for a slow disk.
inline bool Alive(pid_t pid) {
  const char state = StateOf(pid);
  if (state != 'Z') return state != 0 && state != 'X';
  std::ifstream status(absl::StrCat("/proc/", pid, "/status"));
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with("Threads:")) return line != "Threads:\t1";
  }
  return false;
}

}  // namespace tenure::process

#endif  // TENURE_TESTS_SUPPORT_WATCH_H_
