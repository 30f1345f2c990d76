// The values of --log-level and --log-format.
#ifndef CLI_FLAGS_LOG_CHOICES_H_
#define CLI_FLAGS_LOG_CHOICES_H_

#include <cstdint>

#include "tenure/log_record.h"

namespace tenure::cli {

using LogLevel = LogRecord::Level;

enum class LogFormat : std::uint8_t { kText = 0, kJson = 1 };

// By the enumerators' values.
inline constexpr const char* kLogLevelNames[] = {"debug", "info", "warning", "error"};
inline constexpr const char* kLogFormatNames[] = {"text", "json"};

}  // namespace tenure::cli

#endif  // CLI_FLAGS_LOG_CHOICES_H_
