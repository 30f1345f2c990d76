// `tenure once`: COMMAND completes at most once for its key.
#ifndef CLI_COMMANDS_ONCE_H_
#define CLI_COMMANDS_ONCE_H_

#include "cli/flags/flags.h"

namespace tenure::cli {

int RunOnce(const OnceFlags& flags);

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_ONCE_H_
