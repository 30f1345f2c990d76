#include "base/log/standard_error_log.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/descriptor.h"
#include "base/log/log_format.h"
#include "base/parse_choice.h"

namespace tenure {
namespace {

using FileId = std::optional<std::pair<dev_t, ino_t>>;

FileId IdOf(int descriptor) {
  struct stat file = {};
  return fstat(descriptor, &file) == 0 ? FileId({file.st_dev, file.st_ino}) : std::nullopt;
}

// An inherited descriptor has no FD_CLOEXEC. That tells it from Python's own files, for example.
const FileId& FileAtLoad() {
  static const FileId file =
      fcntl(STDERR_FILENO, F_GETFD) == 0 ? IdOf(STDERR_FILENO) : std::nullopt;
  return file;
}
[[maybe_unused]] const FileId& kBeforeMain = FileAtLoad();

// After close(2), the next file that the program opens gets that number. The kernel cannot tell
// this from a redirection. But only a redirection gives both streams the same file.
bool IsStandardError(int descriptor) {
  const FileId file = IdOf(descriptor);
  if (!file.has_value() || file == FileAtLoad()) return file.has_value();
  return file == IdOf(STDOUT_FILENO) && fcntl(STDERR_FILENO, F_GETFD) == 0 &&
         fcntl(descriptor, F_GETFL) == fcntl(STDOUT_FILENO, F_GETFL);  // not both ends of a pipe
}

// Writes to a copy, because another thread can reuse the number at any moment. Also checks before
// copying: closing a copy of another file would release the process's locks on it (fcntl(2)).
void WriteLine(absl::string_view line) {
  if (!IsStandardError(STDERR_FILENO)) return;
  const Descriptor copy(fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1));
  const int descriptor = copy.open() ? copy.get() : STDERR_FILENO;  // at the limit of open files
  if (IsStandardError(descriptor)) WriteAll(descriptor, absl::StrCat(line, "\n"));
}

// A write to a broken pipe raises SIGPIPE for the calling thread (write(2)). This takes that signal
// before it can end the process.
void WriteLineWithoutSigpipe(absl::string_view line) {
  sigset_t sigpipe, before;
  sigemptyset(&sigpipe);
  sigaddset(&sigpipe, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &sigpipe, &before);
  WriteLine(line);
  const timespec no_wait = {};
  if (sigismember(&before, SIGPIPE) == 0) sigtimedwait(&sigpipe, nullptr, &no_wait);
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

absl::string_view LogVariable(const char* name) {
  return absl::StripAsciiWhitespace(absl::NullSafeStringView(std::getenv(name)));
}

// A fork during the first use of a static would leave the child waiting for it.
const absl::TimeZone kUtcAtLoad = absl::UTCTimeZone();

}  // namespace

// A wrong value is no error, because programs that ignored the variable must still start.
template <typename Enum, std::size_t kCount>
void StandardErrorLog::ReadChoice(const char* variable, const char* const (&names)[kCount],
                                  Enum& choice) {
  const absl::string_view text = LogVariable(variable);
  if (text.empty()) return;
  const absl::Status parsed = ParseChoice(text, names, choice);
  if (parsed.ok()) return;
  Write({.level = LogLevel::kWarning,
         .message = absl::StrCat("ignores the variable ", variable, ": ", parsed.message()),
         .fields = {{"event", "variable_ignored"}}});
}

StandardErrorLog::StandardErrorLog(std::string name, bool read_environment)
    : name_(std::move(name)) {
  LocalZone();  // reads a file, which Write must not do
  if (!read_environment) return;
  ReadChoice("TENURE_LOG_FORMAT", kLogFormatNames, format_);
  ReadChoice("TENURE_LOG_LEVEL", kLogLevelNames, level_min_);
}

StandardErrorLog::~StandardErrorLog() {
  if (getpid() != process_) static_cast<void>(queue_.release());  // its thread is the parent's
}

void StandardErrorLog::Write(LogRecord record) {
  if (record.level < level_min_ || getpid() != process_) return;
  record.member = name_;
  const std::lock_guard lock(mutex_);
  if (queue_ == nullptr) {
    queue_ = LineQueue::Start(
                 {.name = "standard error",
                  .write = WriteLine,
                  .on_dropped =
                      [format = format_, name = name_](std::uint64_t lines) {
                        WriteLine(FormatLogLineNow(format, RecordOfDroppedLines(name, lines)));
                      },
                  .flush_timeout = absl::Milliseconds(250),
                  .drains_alone = true})
                 .value_or(nullptr);
  }
  if (queue_ != nullptr) queue_->Add(FormatLogLineNow(format_, record));
}

void StandardErrorLog::WriteInForkedChild(LogRecord record) {
  LogLevel level_min = LogLevel::kWarning;
  LogFormat format = LogFormat::kText;
  ParseChoice(LogVariable("TENURE_LOG_LEVEL"), kLogLevelNames, level_min).IgnoreError();
  ParseChoice(LogVariable("TENURE_LOG_FORMAT"), kLogFormatNames, format).IgnoreError();
  pollfd room = {.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  if (record.level < level_min || poll(&room, 1, /*timeout=*/0) != 1) return;
  record.member = "tenure";
  const auto now = std::chrono::system_clock::now();  // wall-clock: Abseil's may take a lock
  WriteLineWithoutSigpipe(FormatLogLine(format, absl::FromChrono(now), kUtcAtLoad, record));
}

void StandardErrorLog::Flush() {
  if (getpid() != process_) return;
  std::unique_lock lock(mutex_);
  LineQueue* const queue = queue_.get();
  lock.unlock();
  if (queue != nullptr) queue->Flush();
}

}  // namespace tenure
