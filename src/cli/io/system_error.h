// Turns the failure of a system call into a status.
#ifndef CLI_IO_SYSTEM_ERROR_H_
#define CLI_IO_SYSTEM_ERROR_H_

#include <cerrno>
#include <cstring>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace tenure::cli {

// Says that `what` failed, and why according to errno: "cannot fork the watchdog: ...".
inline absl::Status SystemError(absl::string_view what) {
  return absl::InternalError(absl::StrCat("cannot ", what, ": ", std::strerror(errno)));
}

}  // namespace tenure::cli

#endif  // CLI_IO_SYSTEM_ERROR_H_
