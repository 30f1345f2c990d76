// A file that gets its name only when it is complete and synced.
#ifndef TENURE_BACKUP_OUTPUT_FILE_H_
#define TENURE_BACKUP_OUTPUT_FILE_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "base/descriptor.h"

namespace tenure::backup {

// `path` with `suffix`. The file's name is cut if the suffix would not fit.
std::string WithSuffix(const std::string& path, absl::string_view suffix);

// kFailedPrecondition, with the reason in errno: "cannot write to FILE: No space left on device".
absl::Status FileError(absl::string_view what, absl::string_view path);

// The destructor discards what was not committed. All errors are kFailedPrecondition.
class OutputFile {
 public:
  OutputFile() = default;
  OutputFile(const OutputFile&) = delete;
  OutputFile& operator=(const OutputFile&) = delete;
  ~OutputFile();

  // Call once. "-" is standard output, which gets the bytes at once. Any other `path` must be new,
  // or a regular file, or a symbolic link to one.
  absl::Status Open(const std::string& path);
  absl::Status Write(absl::string_view bytes);
  // False once standard output has bytes.
  bool CanRewind() const { return !(is_stream_ && written_); }
  // Discards what was written. Needs CanRewind().
  absl::Status Rewind();
  // Replaces an earlier file, unless it fails. If `keep_as` is not empty, the earlier file gets
  // that path, which must be in the same directory.
  absl::Status Commit(const std::string& keep_as = "");

  // The path that Commit() replaces. Empty for standard output.
  std::string path() const { return is_stream_ ? "" : path_; }

 private:
  absl::Status CreateTemporary();
  absl::Status Replace();

  bool is_stream_ = false;
  bool written_ = false;
  std::string path_;
  std::string directory_;
  std::string temporary_;  // the file's name before Commit(); empty: it has none
  Descriptor file_;
};

}  // namespace tenure::backup

#endif  // TENURE_BACKUP_OUTPUT_FILE_H_
