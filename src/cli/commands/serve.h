// tenure serve: runs a member.
#ifndef CLI_COMMANDS_SERVE_H_
#define CLI_COMMANDS_SERVE_H_

#include "cli/flags/flags.h"

namespace tenure::cli {

// Runs until SIGINT or SIGTERM arrives or the member stops by itself. Returns the exit status.
int RunServe(const ServeFlags& flags);

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_SERVE_H_
