// Writes to standard output, which may be closed or on a full disk.
#ifndef CLI_IO_PRINT_H_
#define CLI_IO_PRINT_H_

#include "absl/strings/string_view.h"
#include "cli/flags/exit_status.h"
#include "cli/io/signals.h"

namespace tenure::cli {

enum class Printed {
  kAll,
  kNobodyReads,  // the other end of the pipe is closed, which is no failure
  kFailed,       // the reason is on standard error
  kInterrupted,  // a signal asked this process to end while the pipe was full
};

// Writes everything, and waits while a pipe is full. A subcommand that blocks `signals` passes
// them, so that they end the wait.
Printed Print(absl::string_view subcommand, absl::string_view text, Signals* signals = nullptr);

// For a subcommand that has finished once it has printed.
inline int ExitStatusFor(Printed printed) {
  return printed == Printed::kFailed ? kExitNotPrinted : kExitOk;
}

}  // namespace tenure::cli

#endif  // CLI_IO_PRINT_H_
