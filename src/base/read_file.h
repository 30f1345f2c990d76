// Reads a small file whole.
#ifndef TENURE_BASE_READ_FILE_H_
#define TENURE_BASE_READ_FILE_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"

namespace tenure {

// The content of `path`. If that is a pipe, the call waits for a writer and for its end. Without
// `wait`, a pipe is empty if it has no writer, and unreadable if it has one. An error's message is
// only the cause, such as "Permission denied", so the caller adds the path and the advice.
//   kOutOfRange   The file has more than `bytes_max` bytes
//   kUnavailable  It cannot be opened or read
absl::StatusOr<std::string> ReadFile(const std::string& path, std::size_t bytes_max,
                                     bool wait = true);
// The same for a file that is open.
absl::StatusOr<std::string> ReadToEnd(int descriptor, std::size_t bytes_max);

}  // namespace tenure

#endif  // TENURE_BASE_READ_FILE_H_
