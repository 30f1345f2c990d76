// tenure watch: prints each change of a lock or an election as a JSON object.
#ifndef CLI_COMMANDS_WATCH_H_
#define CLI_COMMANDS_WATCH_H_

#include "cli/flags/flags.h"

namespace tenure::cli {

// Returns the exit status.
int RunWatch(const WatchFlags& flags);

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_WATCH_H_
