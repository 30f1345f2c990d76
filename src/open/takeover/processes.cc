#include "open/takeover/processes.h"

#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "base/read_file.h"

namespace tenure::takeover {
namespace {

std::optional<ProcessStat> ReadProcessStat(const std::string& path) {
  return ParseProcessStat(ReadFile(path, /*bytes_max=*/4096).value_or(""));
}

}  // namespace

std::optional<ProcessStat> ParseProcessStat(absl::string_view text) {
  // The second field is the program's name in parentheses, and can have any characters.
  const std::size_t name_end = text.rfind(')');
  if (name_end == absl::string_view::npos) return std::nullopt;
  const std::vector<absl::string_view> rest = absl::StrSplit(text.substr(name_end), ' ');
  constexpr std::size_t kName = 2, kState = 3, kThreads = 20, kStartTime = 22;
  ProcessStat stat;
  if (rest.size() <= kStartTime - kName ||
      !absl::SimpleAtoi(rest[kStartTime - kName], &stat.id.start_ticks) ||
      !absl::SimpleAtoi(text.substr(0, text.find(' ')), &stat.id.pid))
    return std::nullopt;
  stat.has_ended = rest[kState - kName] == "Z" && rest[kThreads - kName] == "1";
  return stat;
}

absl::StatusOr<std::string> BootId() {
  constexpr char kPath[] = "/proc/sys/kernel/random/boot_id";
  std::string id = ReadFile(kPath, /*bytes_max=*/64).value_or("");
  absl::StripAsciiWhitespace(&id);
  if (id.empty()) return absl::UnavailableError(absl::StrCat("let the process read ", kPath));
  return id;
}

absl::StatusOr<ProcessId> ThisProcess() {
  const std::optional<ProcessStat> stat = ReadProcessStat("/proc/self/stat");
  if (!stat.has_value()) return absl::UnavailableError("let the process read /proc/self/stat");
  return stat->id;
}

bool MayRun(const ProcessId& process) {
  const std::string path = absl::StrCat("/proc/", process.pid, "/stat");
  if (const std::optional<ProcessStat> stat = ReadProcessStat(path))
    return stat->id == process && !stat->has_ended;
  return access(path.c_str(), F_OK) == 0 || (errno != ENOENT && errno != ESRCH);
}

}  // namespace tenure::takeover
