// tenure elect: runs COMMAND while it leads an election.
#ifndef CLI_COMMANDS_ELECT_H_
#define CLI_COMMANDS_ELECT_H_

#include "cli/flags/flags.h"

namespace tenure::cli {

// Returns the exit status. Call it before the process has threads, because it forks.
int RunElect(const ElectFlags& flags);

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_ELECT_H_
