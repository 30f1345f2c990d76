// Writes the program's lines to standard error. Subcommands that must not block, because they serve
// or supervise COMMAND, queue the lines. So they keep running while standard error is not read.
#ifndef CLI_IO_STANDARD_ERROR_H_
#define CLI_IO_STANDARD_ERROR_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "base/log/log_format.h"
#include "tenure/log_record.h"

namespace tenure::cli {

// Makes standard error the log of `member`: from now on, every line has `format`, and lines below
// `level_min` are left out. Call this before other threads start.
void StartLog(std::string member, LogLevel level_min, LogFormat format);

// From now on, lines for standard error are queued, and a separate thread writes them. Call this
// once, after the last fork and before other threads start. Returns kUnavailable if the thread
// cannot start.
absl::Status QueueStandardError();

// The three functions that write are thread-safe, and never block after QueueStandardError.
//
// Writes `line` and a newline. After StartLog, logs `line` as an error instead.
void WriteErrorLine(absl::string_view line);
// Logs `record` with the present time.
void WriteLogRecord(const LogRecord& record);
// Logs a line of the program itself, under the member's name. docs/reference/logs.md must list
// `event`.
void WriteLogLine(LogLevel level, const char* event, absl::string_view message,
                  std::vector<LogRecord::Field> fields = {});

// Waits at most two seconds for the queued lines to be written. Call this before the process ends.
void FlushStandardError();

}  // namespace tenure::cli

#endif  // CLI_IO_STANDARD_ERROR_H_
