// Owns a file descriptor.
#ifndef TENURE_BASE_DESCRIPTOR_H_
#define TENURE_BASE_DESCRIPTOR_H_

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <utility>

namespace tenure {

// Moves a new descriptor `fd` to a number above 2, and returns that number. Returns -1, with errno
// set, if `fd` is -1 or cannot be moved. A program that has closed its standard streams may still
// write to them, or replace them with dup2().
inline int AboveStandardStreams(int fd) {
  if (fd < 0 || fd > STDERR_FILENO) return fd;
  const int moved = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  const int error = errno;
  close(fd);
  errno = error;
  return moved;
}

// open(2) with O_CLOEXEC, at a number above 2.
inline int OpenDescriptor(const std::string& path, int flags, mode_t mode = 0) {
  return AboveStandardStreams(open(path.c_str(), flags | O_CLOEXEC, mode));
}

class Descriptor {
 public:
  Descriptor() = default;
  explicit Descriptor(int fd) : fd_(fd) {}
  Descriptor(Descriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    if (this != &other) {
      Close();
      fd_ = std::exchange(other.fd_, -1);
    }
    return *this;
  }
  ~Descriptor() { Close(); }

  int get() const { return fd_; }
  bool open() const { return fd_ >= 0; }
  [[nodiscard]] int Release() { return std::exchange(fd_, -1); }
  void Close() {
    if (fd_ >= 0) close(std::exchange(fd_, -1));
  }

 private:
  int fd_ = -1;
};

}  // namespace tenure

#endif  // TENURE_BASE_DESCRIPTOR_H_
