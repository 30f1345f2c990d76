// Finds the descendants of a process through /proc.
#ifndef CLI_SUPERVISOR_PROCESS_TREE_H_
#define CLI_SUPERVISOR_PROCESS_TREE_H_

#include <signal.h>
#include <sys/types.h>

#include <optional>
#include <set>
#include <vector>

namespace tenure::cli {

inline constexpr char kWatchdogName[] = "lease-watchdog";

// What a walk does at the watchdog of another `tenure`, which passes signals on by itself.
enum class Nested : bool { kIncluded, kSkipped };

// The children of this process, including zombies. Returns nothing if there is no /proc.
std::optional<std::vector<pid_t>> Children();

// Includes zombies. Empty without /proc. `root` must be a subreaper.
std::set<pid_t> Descendants(pid_t root, Nested nested);

// True if `child` has exited. Fills in `how`, but does not reap the child. Once this is true, the
// subreaper has inherited that child's own children (Linux, exit_notify() in kernel/exit.c).
bool HasExited(pid_t child, siginfo_t* how);

// True while a child of this process runs in `group`. Zombies are ignored. It needs no /proc.
bool AnyChildRunsInGroup(pid_t group);

// Returns the arguments for kill(2) that together signal each descendant of `root` outside `group`
// once. A negative value is a whole group, and so also covers children that are forked later. Empty
// without /proc. `root` must be a subreaper. Use the result at once, because the pid of a process
// that exits can be reused.
std::set<pid_t> TargetsOutsideGroup(pid_t root, pid_t group, Nested nested);

}  // namespace tenure::cli

#endif  // CLI_SUPERVISOR_PROCESS_TREE_H_
