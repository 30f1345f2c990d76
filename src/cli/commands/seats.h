// Formats the seats of a semaphore as an environment variable for COMMAND.
#ifndef CLI_COMMANDS_SEATS_H_
#define CLI_COMMANDS_SEATS_H_

#include <string>
#include <vector>

#include "tenure/types.h"

namespace tenure::cli {

// Returns for example "TENURE_SEATS=0-2,5", the format of `taskset -c` and cpusets. The value is
// empty if it would exceed the kernel's limit for one variable.
std::string SeatsVariable(const std::vector<SeatRange>& seats);

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_SEATS_H_
