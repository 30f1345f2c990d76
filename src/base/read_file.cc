#include "base/read_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/descriptor.h"

namespace tenure {
namespace {

absl::Status FailureOfRead() {
  return absl::UnavailableError(std::generic_category().message(errno));
}

}  // namespace

absl::StatusOr<std::string> ReadFile(const std::string& path, std::size_t bytes_max, bool wait) {
  const Descriptor file(OpenDescriptor(path, O_RDONLY | O_NOCTTY | (wait ? 0 : O_NONBLOCK)));
  return file.open() ? ReadToEnd(file.get(), bytes_max) : FailureOfRead();
}

absl::StatusOr<std::string> ReadToEnd(int descriptor, std::size_t bytes_max) {
  std::string bytes;
  while (bytes.size() <= bytes_max) {
    char part[16 << 10];
    const ssize_t size = read(descriptor, part, sizeof(part));
    if (size == 0) return bytes;
    if (size < 0 && errno != EINTR) return FailureOfRead();
    if (size > 0) bytes.append(part, static_cast<std::size_t>(size));
  }
  const bool mebibytes = bytes_max % (1 << 20) == 0;
  return absl::OutOfRangeError(absl::StrCat(
      "it has more than ", mebibytes ? bytes_max >> 20 : bytes_max, mebibytes ? " MiB" : " bytes"));
}

}  // namespace tenure
