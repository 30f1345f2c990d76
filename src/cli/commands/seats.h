// The seats of a semaphore, as a variable of COMMAND.
#ifndef CLI_COMMANDS_SEATS_H_
#define CLI_COMMANDS_SEATS_H_

#include <string>
#include <vector>

#include "tenure/types.h"

namespace tenure::cli {

// "TENURE_SEATS=0-2,5": the format of `taskset -c` and cpusets. Without a value if that would be
// longer than the kernel lets a variable be.
std::string SeatsVariable(const std::vector<SeatRange>& seats);

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_SEATS_H_
