// `tenure break` and `tenure forget`: for administrators.
#ifndef CLI_COMMANDS_BREAK_H_
#define CLI_COMMANDS_BREAK_H_

#include "cli/flags/flags.h"

namespace tenure::cli {

int RunBreak(const BreakFlags& flags);
int RunForget(const ForgetFlags& flags);

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_BREAK_H_
