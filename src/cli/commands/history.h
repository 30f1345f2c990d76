// The parts of `tenure history` that `tenure inspect` uses too.
#ifndef CLI_COMMANDS_HISTORY_H_
#define CLI_COMMANDS_HISTORY_H_

#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "tenure/coordinator.h"
#include "tenure/history.h"

namespace tenure::cli {

// In the local time zone, with its offset: "2026-03-01 03:10:00.250 +01:00".
std::string LocalTimeText(std::int64_t unix_ms);

// The newest records of one lock, election or operation, or of a prefix of names, as a table after
// an empty line. Empty if there are none, or if the cluster does not give them within `timeout`.
std::string RecentHistory(Coordinator& coordinator, HistorySubject subject, const std::string& name,
                          absl::Duration timeout, bool by_prefix = false);

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_HISTORY_H_
