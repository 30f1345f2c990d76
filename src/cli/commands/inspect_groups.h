// The output of `tenure inspect groups` and `tenure inspect group`.
#ifndef CLI_COMMANDS_INSPECT_GROUPS_H_
#define CLI_COMMANDS_INSPECT_GROUPS_H_

#include <string>

#include "absl/status/statusor.h"
#include "cli/flags/flags.h"
#include "tenure/coordinator.h"

namespace tenure::cli {

// Both need several reads. `flags.timeout` applies to each.
absl::StatusOr<int> PrintGroups(Coordinator& coordinator, const InspectFlags& flags);
absl::StatusOr<std::string> GroupText(Coordinator& coordinator, const InspectFlags& flags);

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_INSPECT_GROUPS_H_
