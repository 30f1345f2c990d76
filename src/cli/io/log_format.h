// Turns a log record into a line of text or JSON (docs/reference/logs.md).
#ifndef CLI_IO_LOG_FORMAT_H_
#define CLI_IO_LOG_FORMAT_H_

#include <string>

#include "absl/time/time.h"
#include "cli/flags/log_choices.h"
#include "tenure/log_record.h"

namespace tenure::cli {

// Returns one line of UTF-8 without control characters and without a newline, whatever bytes
// `record` has. A message or value is cut after 8,000 bytes.
std::string FormatLogLine(LogFormat format, absl::Time time, absl::TimeZone zone,
                          const LogRecord& record);

}  // namespace tenure::cli

#endif  // CLI_IO_LOG_FORMAT_H_
