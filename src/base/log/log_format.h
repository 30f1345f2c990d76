// Turns a log record into a line of text or JSON (docs/reference/logs.md).
#ifndef TENURE_BASE_LOG_LOG_FORMAT_H_
#define TENURE_BASE_LOG_LOG_FORMAT_H_

#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "tenure/log_record.h"

namespace tenure {

using LogLevel = LogRecord::Level;
enum class LogFormat : std::uint8_t { kText = 0, kJson = 1 };

// By the enumerators' values. "off" is above the level of every record.
inline constexpr const char* kLogLevelNames[] = {"debug", "info", "warning", "error", "off"};
inline constexpr const char* kLogFormatNames[] = {"text", "json"};

// The time zone in which the process prints and reads times. Only the first call reads a file.
absl::TimeZone LocalZone();

// Returns one line of UTF-8 without control characters and without a newline, whatever bytes
// `record` has. A message or value is cut after 8,000 bytes.
std::string FormatLogLine(LogFormat format, absl::Time time, absl::TimeZone zone,
                          const LogRecord& record);
// The same with the present time in LocalZone().
std::string FormatLogLineNow(LogFormat format, const LogRecord& record);

// Stands in for lines that a full queue has dropped.
LogRecord RecordOfDroppedLines(std::string member, std::uint64_t lines);

}  // namespace tenure

#endif  // TENURE_BASE_LOG_LOG_FORMAT_H_
