// tenure inspect: locks, elections, sessions and keys.
#ifndef CLI_COMMANDS_INSPECT_H_
#define CLI_COMMANDS_INSPECT_H_

#include "cli/flags/flags.h"

namespace tenure::cli {

// Returns the exit status.
int RunInspect(const InspectFlags& flags);

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_INSPECT_H_
