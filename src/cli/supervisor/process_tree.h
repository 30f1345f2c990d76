// Finds and signals the descendants of a process, by /proc.
#ifndef CLI_SUPERVISOR_PROCESS_TREE_H_
#define CLI_SUPERVISOR_PROCESS_TREE_H_

#include <sys/types.h>

#include <set>

namespace tenure::cli {

// True while a descendant of this process runs in `group`. One that has exited does not count, also
// if it was not reaped. Without /proc, only children count. This process must be a subreaper.
bool AnyRunsInGroup(pid_t group);

// The arguments for kill(2) that together reach each descendant of `root` outside `group` once. A
// negative one is a whole group, and so reaches a child that is forked meanwhile too. Empty without
// /proc. `root` must be a subreaper. Use them at once, because the number of a process that ends
// can be reused.
std::set<pid_t> TargetsOutsideGroup(pid_t root, pid_t group);

}  // namespace tenure::cli

#endif  // CLI_SUPERVISOR_PROCESS_TREE_H_
