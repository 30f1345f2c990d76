#include "base/standard_error_log.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cstdlib>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/descriptor.h"
#include "base/local_zone.h"
#include "base/text.h"

namespace tenure {
namespace {

using FileId = std::optional<std::pair<dev_t, ino_t>>;

// The first file that such a process opens gets the number 2.
const bool kStartedWithoutStandardError = fcntl(STDERR_FILENO, F_GETFD) < 0;

FileId IdOf(int descriptor) {
  struct stat file = {};
  return fstat(descriptor, &file) == 0 ? FileId({file.st_dev, file.st_ino}) : std::nullopt;
}

// Neither an inherited descriptor nor the result of dup2(2) has FD_CLOEXEC.
FileId IdOfStandardError() {
  const bool usable = !kStartedWithoutStandardError && fcntl(STDERR_FILENO, F_GETFD) == 0;
  return usable ? IdOf(STDERR_FILENO) : std::nullopt;
}

// Writes to a copy, because another thread can reuse the number at any moment. Also checks before
// copying: closing a copy of another file would release the process's locks on it (fcntl(2)).
void WriteIfStill(const FileId& file, absl::string_view line) {
  if (IdOfStandardError() != file) return;
  const Descriptor copy(fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1));
  const int descriptor = copy.open() ? copy.get() : STDERR_FILENO;  // at the limit of open files
  if (IdOf(descriptor) == file) WriteAll(descriptor, absl::StrCat(line, "\n"));
}

}  // namespace

// A wrong value is no error, because programs that ignored the variable must still start.
template <typename Enum, std::size_t kCount>
void StandardErrorLog::ReadChoice(const char* variable, const char* const (&names)[kCount],
                                  Enum& choice) {
  const absl::string_view text =
      absl::StripAsciiWhitespace(absl::NullSafeStringView(std::getenv(variable)));
  if (text.empty()) return;
  for (std::size_t i = 0; i < kCount; ++i) {
    if (!absl::EqualsIgnoreCase(text, names[i])) continue;
    choice = static_cast<Enum>(i);
    return;
  }
  Write({.level = LogLevel::kWarning,
         .message = absl::StrCat("ignores the variable ", variable, ": '", Shown(text),
                                 "' is none of ", absl::StrJoin(names, ", ")),
         .fields = {{"event", "variable_ignored"}}});
}

StandardErrorLog::StandardErrorLog(std::string name, bool read_environment)
    : name_(std::move(name)), file_(IdOfStandardError()) {
  LocalZoneAt(absl::UnixEpoch());  // reads a file, which Write must not do
  if (!read_environment) return;
  ReadChoice("TENURE_LOG_FORMAT", kLogFormatNames, format_);
  ReadChoice("TENURE_LOG_LEVEL", kLogLevelNames, level_min_);
}

StandardErrorLog::~StandardErrorLog() {
  if (getpid() != process_) static_cast<void>(queue_.release());  // its thread is the parent's
}

void StandardErrorLog::Write(LogRecord record) {
  if (record.level < level_min_ || !file_.has_value() || getpid() != process_) return;
  record.member = name_;
  const std::lock_guard lock(mutex_);
  if (queue_ == nullptr) {
    queue_ =
        LineQueue::Start(
            {.name = "standard error",
             .write = [file = file_](absl::string_view line) { WriteIfStill(file, line); },
             .on_dropped =
                 [file = file_, format = format_, name = name_](std::uint64_t lines) {
                   WriteIfStill(file, FormatLogLineNow(format, RecordOfDroppedLines(name, lines)));
                 },
             .flush_timeout = absl::Milliseconds(250),
             .drains_alone = true})
            .value_or(nullptr);
  }
  if (queue_ != nullptr) queue_->Add(FormatLogLineNow(format_, record));
}

void StandardErrorLog::Flush() {
  if (getpid() != process_) return;
  std::unique_lock lock(mutex_);
  LineQueue* const queue = queue_.get();
  lock.unlock();
  if (queue != nullptr) queue->Flush();
}

}  // namespace tenure
