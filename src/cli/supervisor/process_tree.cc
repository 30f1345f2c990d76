#include "cli/supervisor/process_tree.h"

#include <sys/wait.h>
#include <unistd.h>

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"

namespace tenure::cli {
namespace {

// Appends the children of `parent`. Reads the list of each of its threads, because Linux keeps one
// per thread (proc(5), /proc/pid/task/tid/children).
void AddChildren(pid_t parent, std::vector<pid_t>& processes) {
  std::error_code error;
  for (std::filesystem::directory_iterator thread(absl::StrCat("/proc/", parent, "/task"), error);
       !error && thread != std::filesystem::directory_iterator(); thread.increment(error)) {
    std::ifstream file(thread->path() / "children");
    for (pid_t child; file >> child;) processes.push_back(child);
  }
}

bool IsWatchdog(pid_t process) {
  std::string name;
  std::getline(std::ifstream(absl::StrCat("/proc/", process, "/comm")), name);
  return name == kWatchdogName;
}

}  // namespace

std::set<pid_t> Descendants(pid_t root, Nested nested) {
  // A walk misses the children of a process that exits during the walk. The next walk finds them.
  // The number of walks is limited, because some programs fork all the time.
  constexpr int kWalksMax = 4;
  std::set<pid_t> found;
  for (int walk = 0; walk < kWalksMax; ++walk) {
    std::vector<pid_t> seen;
    AddChildren(root, seen);
    for (std::size_t next = 0; next < seen.size(); ++next) {
      if (nested == Nested::kIncluded || !IsWatchdog(seen[next])) AddChildren(seen[next], seen);
    }
    const std::size_t before = found.size();
    found.insert(seen.begin(), seen.end());
    if (found.size() == before) break;
  }
  return found;
}

std::optional<std::vector<pid_t>> Children() {
  // Reads only the main thread's list, because orphaned processes become children of the main
  // thread.
  std::ifstream file(absl::StrCat("/proc/self/task/", getpid(), "/children"));
  if (!file.is_open()) return std::nullopt;
  std::vector<pid_t> children;
  for (pid_t child; file >> child;) children.push_back(child);
  return children;
}

bool HasExited(pid_t child, siginfo_t* how) {
  *how = {};
  return waitid(P_PID, child, how, WEXITED | WNOHANG | WNOWAIT) == 0 && how->si_pid == child;
}

bool AnyChildRunsInGroup(pid_t group) {
  // Without WEXITED, waitid succeeds only if a living child of this process is in the group (Linux,
  // wait_consider_task() in kernel/exit.c).
  siginfo_t ignored;
  return waitid(P_PGID, group, &ignored, WSTOPPED | WNOHANG | WNOWAIT) == 0;
}

std::set<pid_t> TargetsOutsideGroup(pid_t root, pid_t group, Nested nested) {
  const std::set<pid_t> descendants = Descendants(root, nested);
  std::set<pid_t> targets;
  for (const pid_t process : descendants) {
    const pid_t its_group = getpgid(process);
    const pid_t its_session = getsid(process);
    if (its_group <= 0 || its_session < 0 || its_group == group) continue;
    // A whole process group is signalled only if it can hold nothing but descendants: it is in
    // another Unix session than `root`, or a descendant leads it. Otherwise a descendant may have
    // joined a group of unrelated processes, so only that descendant is signalled. Group 1 is
    // excluded because kill(2) takes -1 for all processes.
    const bool whole_group =
        its_group != 1 && (its_session != getsid(root) || descendants.contains(its_group));
    targets.insert(whole_group ? -its_group : process);
  }
  return targets;
}

}  // namespace tenure::cli
