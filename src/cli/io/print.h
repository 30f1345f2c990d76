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
  kFailed,       // a write failed; Print has reported why on standard error
  kInterrupted,  // a termination signal arrived while the pipe was full
};

// Writes all of `text` to standard output, and waits while a pipe is full. A subcommand that has
// blocked signals passes them as `signals`, so that a termination signal can interrupt the wait.
// `subcommand` appears in the error message.
Printed Print(absl::string_view subcommand, absl::string_view text, Signals* signals = nullptr);

// Returns the exit status of a subcommand whose last step was Print. Only a failed write is an
// error.
inline int ExitStatusFor(Printed printed) {
  return printed == Printed::kFailed ? kExitNotPrinted : kExitOk;
}

}  // namespace tenure::cli

#endif  // CLI_IO_PRINT_H_
