#include "cli/io/standard_error.h"

#include <unistd.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/assertion_writer.h"
#include "base/log/line_queue.h"
#include "base/log/log_format.h"
#include "base/require.h"

namespace tenure::cli {
namespace {

// Never destroyed, because other threads may write while the process ends.
LineQueue* error_queue = nullptr;

void WriteErrorNow(absl::string_view line) { WriteAll(STDERR_FILENO, absl::StrCat(line, "\n")); }

void WriteOrQueue(std::string line) {
  if (error_queue == nullptr) return WriteErrorNow(line);
  error_queue->Add(std::move(line));
}

struct LogSettings {
  bool started = false;
  std::string member = "tenure";
  LogLevel level_min = LogLevel::kInfo;
  LogFormat format = LogFormat::kText;
};

// Never destroyed, like the queue.
LogSettings& TheLog() {
  static LogSettings* const settings = new LogSettings();
  return *settings;
}

LogRecord OwnRecord(LogLevel level, const char* event, absl::string_view message,
                    std::vector<LogRecord::Field> fields = {}) {
  fields.insert(fields.begin(), LogRecord::Field{"event", event});
  return {level, TheLog().member, std::string(message), std::move(fields)};
}

std::string LineOfNow(const LogRecord& record) { return FormatLogLineNow(TheLog().format, record); }

// Ignores the lowest level, because the dropped lines may have been errors.
void ReportDroppedLines(std::uint64_t lines) {
  WriteErrorNow(LineOfNow(RecordOfDroppedLines(TheLog().member, lines)));
}

}  // namespace

void StartLog(std::string member, LogLevel level_min, LogFormat format) {
  Require(error_queue == nullptr, "StartLog must be called before QueueStandardError");
  TheLog() = {
      .started = true, .member = std::move(member), .level_min = level_min, .format = format};
  LocalZone();  // reads a file, which the Loop must not do
  SetAssertionWriter([](const char* message) {
    WriteErrorNow(LineOfNow(OwnRecord(LogLevel::kError, "assertion_failed", message)));
  });
}

absl::Status QueueStandardError() {
  Require(error_queue == nullptr, "QueueStandardError must be called only once");
  absl::StatusOr<std::unique_ptr<LineQueue>> queue = LineQueue::Start(
      {.name = "standard error", .write = WriteErrorNow, .on_dropped = ReportDroppedLines});
  if (queue.ok()) error_queue = queue->release();
  return queue.status();
}

void WriteErrorLine(absl::string_view line) {
  if (TheLog().started) return WriteLogLine(LogLevel::kError, "program_failed", line);
  WriteOrQueue(std::string(line));
}

void WriteLogRecord(const LogRecord& record) {
  if (record.level >= TheLog().level_min) WriteOrQueue(LineOfNow(record));
}

void WriteLogLine(LogLevel level, const char* event, absl::string_view message,
                  std::vector<LogRecord::Field> fields) {
  WriteLogRecord(OwnRecord(level, event, message, std::move(fields)));
}

void FlushStandardError() {
  if (error_queue != nullptr) error_queue->Flush();
}

}  // namespace tenure::cli
