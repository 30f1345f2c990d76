// Writes the audit log file that `tenure serve --audit-log` names.
#ifndef TENURE_CLI_SERVE_AUDIT_FILE_H_
#define TENURE_CLI_SERVE_AUDIT_FILE_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "base/log/line_queue.h"

namespace tenure::cli {

// Appends each line to the file that is currently at the given path. So the log can be rotated by
// renaming or removing the file. A separate thread does all blocking work. Failures go to standard
// error. Thread-safe.
class AuditFile {
 public:
  // `member` is the member's name, for the line that reports dropped lines. Returns
  // kInvalidArgument if `path` cannot be written, and kUnavailable if no thread can be started.
  static absl::StatusOr<std::unique_ptr<AuditFile>> Open(const std::string& path,
                                                         const std::string& member);
  // Waits at most five seconds for the queued lines to be written. Lines that remain are dropped.
  ~AuditFile();

  // Queues `line`, which has no newline. Drops and counts the line if the queue is full.
  void Append(absl::string_view line);
  // Makes the thread reopen the file after the queued lines. Without this call, a rotation is
  // noticed only at the next line.
  void Reopen();

 private:
  explicit AuditFile(std::unique_ptr<LineQueue> queue);

  const std::unique_ptr<LineQueue> queue_;
};

}  // namespace tenure::cli

#endif  // TENURE_CLI_SERVE_AUDIT_FILE_H_
