// Writes the program's lines to standard error. Subcommands that must not block, because they serve
// or supervise COMMAND, queue the lines. So they keep running while standard error is not read.
#ifndef CLI_IO_STANDARD_ERROR_H_
#define CLI_IO_STANDARD_ERROR_H_

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace tenure::cli {

// From now on lines go through a LineQueue. Call it once, after the last fork and before other
// threads start. kUnavailable if no thread can be started.
absl::Status QueueStandardError();

// Writes `line` and a newline. Thread-safe. Never blocks after QueueStandardError.
void WriteErrorLine(absl::string_view line);
// Like WriteErrorLine, but prefixes the local time.
void WriteLogLine(absl::string_view line);

// Waits two seconds at most for the queued lines. Call it before the process ends.
void FlushStandardError();

}  // namespace tenure::cli

#endif  // CLI_IO_STANDARD_ERROR_H_
