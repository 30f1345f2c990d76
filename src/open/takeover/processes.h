// What /proc says of this host and its processes (proc_pid_stat(5), random(4)).
#ifndef TENURE_OPEN_TAKEOVER_PROCESSES_H_
#define TENURE_OPEN_TAKEOVER_PROCESSES_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "open/takeover/file_content.h"

namespace tenure::takeover {

struct ProcessStat {
  ProcessId id;
  bool has_ended = false;  // a zombie, of which no thread is left
};
std::optional<ProcessStat> ParseProcessStat(absl::string_view text);

absl::StatusOr<std::string> BootId();
absl::StatusOr<ProcessId> ThisProcess();
// False only if /proc shows that no such process runs.
bool MayRun(const ProcessId& process);

}  // namespace tenure::takeover

#endif  // TENURE_OPEN_TAKEOVER_PROCESSES_H_
