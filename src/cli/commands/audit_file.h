// The file of `tenure serve --audit-log`.
#ifndef CLI_COMMANDS_AUDIT_FILE_H_
#define CLI_COMMANDS_AUDIT_FILE_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "cli/io/line_queue.h"

namespace tenure::cli {

// Appends lines to the file that has a name now. So the file can be rotated by renaming or removing
// it. A thread of its own does all that can block. Failures go to standard error. Thread-safe.
class AuditFile {
 public:
  // `member` is for the line that counts dropped ones. kInvalidArgument if `path` cannot be
  // written, kUnavailable if no thread can be started.
  static absl::StatusOr<std::unique_ptr<AuditFile>> Open(const std::string& path,
                                                         const std::string& member);
  // Waits five seconds at most for the queued lines.
  ~AuditFile();

  // `line` has no newline.
  void Append(absl::string_view line);
  // Opens the file again, without waiting for the next line.
  void Reopen();

 private:
  explicit AuditFile(std::unique_ptr<LineQueue> queue);

  const std::unique_ptr<LineQueue> queue_;
};

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_AUDIT_FILE_H_
