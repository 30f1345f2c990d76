// Writes the program's lines to standard error. Subcommands that must not block, because they serve
// or supervise COMMAND, queue the lines. So they keep running while standard error is not read.
#ifndef CLI_IO_STANDARD_ERROR_H_
#define CLI_IO_STANDARD_ERROR_H_

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace tenure::cli {

// From now on, lines for standard error are queued, and a separate thread writes them. Call this
// once, after the last fork and before other threads start. Returns kUnavailable if the thread
// cannot start.
absl::Status QueueStandardError();

// Writes `line` and a newline. Thread-safe. Never blocks after QueueStandardError.
void WriteErrorLine(absl::string_view line);
// Like WriteErrorLine, but prefixes the local time.
void WriteLogLine(absl::string_view line);

// Waits at most two seconds for the queued lines to be written. Call this before the process ends.
void FlushStandardError();

}  // namespace tenure::cli

#endif  // CLI_IO_STANDARD_ERROR_H_
