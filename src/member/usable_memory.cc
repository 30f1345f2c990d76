#include "member/usable_memory.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <limits>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/read_file.h"

namespace tenure::member {
namespace {

// Empty if the file cannot be read.
std::string ReadKernelFile(const std::string& path) { return ReadFile(path, 1 << 20).value_or(""); }

}  // namespace

// Each line is ID:CONTROLLERS:PATH, and that of version 2 has no controllers (cgroups(7)). The
// limit of a group also binds the groups below it. See memory.max in
// https://docs.kernel.org/admin-guide/cgroup-v2.html, and memory.limit_in_bytes in
// https://docs.kernel.org/admin-guide/cgroup-v1/memory.html.
std::vector<std::string> CgroupLimitFiles(absl::string_view groups) {
  std::vector<std::string> files;
  for (const absl::string_view line : absl::StrSplit(groups, '\n')) {
    const std::vector<absl::string_view> fields = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (fields.size() != 3) continue;
    const bool unified = fields[1].empty();
    const std::vector<absl::string_view> controllers = absl::StrSplit(fields[1], ',');
    if (!unified && !absl::c_linear_search(controllers, "memory")) continue;
    const std::vector<absl::string_view> path = absl::StrSplit(fields[2], '/', absl::SkipEmpty());
    // Such a group is outside this process's namespace (cgroup_namespaces(7)), and not mounted.
    if (absl::c_linear_search(path, "..")) continue;
    // The walk starts at the mount point, because a container may have its own group there.
    std::string directory = unified ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory";
    const auto add_files = [&] {
      // Above memory.high, the kernel throttles a process instead of killing it.
      if (unified) files.push_back(directory + "/memory.high");
      files.push_back(directory + (unified ? "/memory.max" : "/memory.limit_in_bytes"));
    };
    add_files();
    for (const absl::string_view group : path) {
      absl::StrAppend(&directory, "/", group);
      add_files();
    }
  }
  return files;
}

std::uint64_t UsableMemoryBytes(absl::string_view root) {
  constexpr std::uint64_t kUnknown = std::numeric_limits<std::uint64_t>::max();
  std::uint64_t least = kUnknown;
  if (const auto pages = sysconf(_SC_PHYS_PAGES); pages > 0) {
    least = static_cast<std::uint64_t>(pages) * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  }
  // Since Linux 4.7, RLIMIT_DATA also counts what malloc gets from mmap (getrlimit(2)).
  for (const auto resource : {RLIMIT_AS, RLIMIT_DATA}) {
    rlimit limit = {};
    if (getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
      least = std::min<std::uint64_t>(least, limit.rlim_cur);
    }
  }
  for (const std::string& file :
       CgroupLimitFiles(ReadKernelFile(absl::StrCat(root, "/proc/self/cgroup")))) {
    // Without a limit, version 2 has the word "max", and version 1 a number near 2^63.
    std::uint64_t bytes = 0;
    if (absl::SimpleAtoi(ReadKernelFile(absl::StrCat(root, file)), &bytes)) {
      least = std::min(least, bytes);
    }
  }
  return least == kUnknown ? 0 : least;
}

}  // namespace tenure::member
