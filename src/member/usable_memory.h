// Finds out how much memory this process may use.
#ifndef TENURE_MEMBER_USABLE_MEMORY_H_
#define TENURE_MEMBER_USABLE_MEMORY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace tenure::member {

// The least of the physical memory, the limits of this process's control groups, RLIMIT_AS and
// RLIMIT_DATA. 0: none of them is known. Reads files below `root`, so do not call it on a Loop.
std::uint64_t UsableMemoryBytes(absl::string_view root = "");

// The files that may limit the memory of a process whose /proc/self/cgroup has this text. Assumes
// the usual mount points under /sys/fs/cgroup.
std::vector<std::string> CgroupLimitFiles(absl::string_view groups);

}  // namespace tenure::member

#endif  // TENURE_MEMBER_USABLE_MEMORY_H_
