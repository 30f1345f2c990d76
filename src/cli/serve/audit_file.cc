#include "cli/serve/audit_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/descriptor.h"
#include "cli/io/standard_error.h"
#include "cli/output/json.h"

namespace tenure::cli {
namespace {

// An empty line in the queue asks the thread to reopen the file.
constexpr absl::string_view kReopenMark;

// Creates the file with mode 0640, not world-readable, because the audit log contains the names of
// clients and locks.
Descriptor OpenToAppend(const std::string& path, int flags = 0) {
  return Descriptor(OpenDescriptor(path, O_WRONLY | O_APPEND | O_CREAT | O_NOCTTY | flags, 0640));
}

std::string CannotWrite(const std::string& path) {
  const int why = errno;
  return absl::StrCat("--audit-log: cannot write '", path,
                      "': ", std::generic_category().message(why));
}

// Appends lines to the audit file, and reopens it after a rotation. Only the queue's thread uses
// this class.
class Appender {
 public:
  Appender(std::string path, Descriptor file) : path_(std::move(path)), file_(std::move(file)) {}

  void Write(absl::string_view line) {
    if (line == kReopenMark) {
      open_error_logged_ = false;
      TryReopen();
      return;
    }
    if (!PathMatchesOpenFile() && !TryReopen() && WasRemoved()) {
      return WriteLogLine(LogLevel::kError, "audit_unwritten",
                          absl::StrCat("--audit-log: the file is gone; the line was ", line),
                          {{"path", path_}});
    }
    if (!WriteAll(file_.get(), absl::StrCat(line, "\n"))) {
      WriteLogLine(LogLevel::kError, "audit_unwritten",
                   absl::StrCat(CannotWrite(path_), "; the line was ", line), {{"path", path_}});
    }
  }

 private:
  bool PathMatchesOpenFile() const {
    struct stat named;
    struct stat opened;
    return stat(path_.c_str(), &named) == 0 && fstat(file_.get(), &opened) == 0 &&
           named.st_dev == opened.st_dev && named.st_ino == opened.st_ino;
  }

  bool WasRemoved() const {
    struct stat opened;
    return fstat(file_.get(), &opened) == 0 && S_ISREG(opened.st_mode) && opened.st_nlink == 0;
  }

  // Keeps the old file open if the new one cannot be opened, so that no line is lost.
  bool TryReopen() {
    Descriptor file = OpenToAppend(path_);
    if (file.open()) {
      file_ = std::move(file);
      open_error_logged_ = false;
      return true;
    }
    if (!std::exchange(open_error_logged_, true)) {
      WriteLogLine(LogLevel::kWarning, "audit_not_reopened",
                   absl::StrCat(CannotWrite(path_), "; lines still go to the previous file"),
                   {{"path", path_}});
    }
    return false;
  }

  const std::string path_;
  Descriptor file_;
  bool open_error_logged_ = false;
};

}  // namespace

absl::StatusOr<std::unique_ptr<AuditFile>> AuditFile::Open(const std::string& path,
                                                           const std::string& member) {
  Descriptor file = OpenToAppend(path, O_NONBLOCK);
  if (!file.open()) {
    const absl::Status failure = absl::InvalidArgumentError(CannotWrite(path));
    // A named pipe without a reader cannot be opened yet (fifo(7)). That is no error: the queue's
    // thread opens it later, and blocks until it has a reader.
    struct stat named;
    const bool pipe = stat(path.c_str(), &named) == 0 && S_ISFIFO(named.st_mode);
    if (!pipe || access(path.c_str(), W_OK) != 0) return failure;
  }
  const auto appender = std::make_shared<Appender>(path, std::move(file));
  absl::StatusOr<std::unique_ptr<LineQueue>> queue = LineQueue::Start(
      {.name = "the audit log",
       .write = [appender](absl::string_view line) { appender->Write(line); },
       .on_dropped =
           [appender, member](std::uint64_t lines) {
             const absl::Time now = absl::Now();  // wall-clock: audit lines show the time of day
             appender->Write(DroppedLinesJson(now, member, lines));
             WriteLogLine(LogLevel::kError, "audit_dropped",
                          absl::StrCat("--audit-log: dropped ", lines,
                                       " lines, because writing to the file was too slow"),
                          {{"count", absl::StrCat(lines)}});
           },
       .bytes_max = std::size_t{4} << 20,
       .flush_timeout = absl::Seconds(5)});
  if (!queue.ok()) return queue.status();
  return std::unique_ptr<AuditFile>(new AuditFile(*std::move(queue)));
}

AuditFile::AuditFile(std::unique_ptr<LineQueue> queue) : queue_(std::move(queue)) {}

AuditFile::~AuditFile() {
  if (const std::uint64_t lines = queue_->Flush()) {
    WriteLogLine(LogLevel::kError, "audit_dropped",
                 absl::StrCat("--audit-log: dropped the last ", lines,
                              " lines, because writing to the file was too slow"),
                 {{"count", absl::StrCat(lines)}});
  }
}

void AuditFile::Append(absl::string_view line) { queue_->Add(std::string(line)); }

void AuditFile::Reopen() { queue_->Add(std::string(kReopenMark)); }

}  // namespace tenure::cli
