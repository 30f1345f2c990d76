// Writes to standard output, which may be closed or on a full disk.
#ifndef CLI_IO_PRINT_H_
#define CLI_IO_PRINT_H_

#include "absl/strings/string_view.h"
#include "cli/flags/exit_status.h"
#include "cli/io/signals.h"

namespace tenure::cli {

enum class Printed {
  kAll,
  kPipeClosed,   // the reader closed the pipe; not a failure
  kFailed,       // the reason is on standard error
  kInterrupted,  // a termination signal arrived while the pipe was full
};

// Writes everything, and waits while a pipe is full. A subcommand that has blocked signals passes
// them as `signals`, so that they can interrupt the wait.
Printed Print(absl::string_view subcommand, absl::string_view text, Signals* signals = nullptr);

// The exit status of a subcommand whose last step is to print.
inline int ExitStatusFor(Printed printed) {
  return printed == Printed::kFailed ? kExitNotPrinted : kExitOk;
}

}  // namespace tenure::cli

#endif  // CLI_IO_PRINT_H_
