// Helpers that poll for the state of other processes, which send the test no notifications.
#ifndef TENURE_TESTS_SUPPORT_WATCH_H_
#define TENURE_TESTS_SUPPORT_WATCH_H_

#include <poll.h>
#include <sys/types.h>

#include <cstdint>
#include <fstream>
#include <functional>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tenure/loop.h"
#include "tests/support/patience.h"

namespace tenure::process {

// Polls `condition` until it is true. Returns false if `limit` passes first. For something that
// must not happen, or that is known to take long.
[[nodiscard]] inline bool HappensWithin(absl::Duration limit,
                                        const std::function<bool()>& condition) {
  const Instant until = ReadMonotonicClocks() + limit;
  while (!condition()) {
    if (ReadMonotonicClocks().Reached(until)) return false;
    poll(nullptr, 0, 5);  // sleep: the condition has no event
  }
  return true;
}

// Polls `condition` until it is true. Returns false if kPatience passes first.
[[nodiscard]] inline bool Eventually(const std::function<bool()>& condition) {
  return HappensWithin(kPatience, condition);
}

// Polls `count` until it is at least `goal`. Returns false if it does not rise for kPatience.
[[nodiscard]] inline bool EventuallyReaches(std::uint64_t goal,
                                            const std::function<std::uint64_t()>& count) {
  for (std::uint64_t seen = count(); seen < goal; seen = count()) {
    if (!Eventually([&] { return count() > seen; })) return false;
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
