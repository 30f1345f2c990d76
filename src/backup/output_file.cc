#include "backup/output_file.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <random>

#include "absl/strings/str_cat.h"
#include "base/descriptor.h"
#include "base/require.h"

namespace tenure::backup {
namespace {

std::string TemporaryName(const std::string& path) {
  return WithSuffix(path,
                    absl::StrCat(".partial-", absl::Hex(std::random_device()(), absl::kZeroPad8)));
}

std::string LinkTo(const Descriptor& file) { return absl::StrCat("/proc/self/fd/", file.get()); }

}  // namespace

std::string WithSuffix(const std::string& path, absl::string_view suffix) {
  const std::size_t name_begins = path.rfind('/') + 1;  // 0 without a slash
  return absl::StrCat(path.substr(0, name_begins + NAME_MAX - suffix.size()), suffix);
}

absl::Status FileError(absl::string_view what, absl::string_view path) {
  const char* const why = std::strerror(errno);
  return absl::FailedPreconditionError(absl::StrCat("cannot ", what, " ", path, ": ", why));
}

OutputFile::~OutputFile() {
  if (!temporary_.empty()) unlink(temporary_.c_str());
}

absl::Status OutputFile::Open(const std::string& path) {
  is_stream_ = path == "-";
  path_ = is_stream_ ? "standard output" : path;
  if (is_stream_) {
    file_ = Descriptor(fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1));
    return file_.open() ? absl::OkStatus() : FileError("write to", path_);
  }
  struct stat found = {};
  if (lstat(path.c_str(), &found) == 0) {
    // A rename would replace a symbolic link, or a device such as /dev/null.
    char resolved[PATH_MAX];
    if (realpath(path.c_str(), resolved) == nullptr || stat(resolved, &found) != 0 ||
        !S_ISREG(found.st_mode)) {
      return absl::FailedPreconditionError(absl::StrCat(
          path, " is not a regular file: give a file's name, or - for standard output"));
    }
    // With "/dev/stdout >> file", a rename would erase what that file holds.
    struct stat output = {};
    if (fstat(STDOUT_FILENO, &output) == 0 && output.st_dev == found.st_dev &&
        output.st_ino == found.st_ino) {
      return absl::FailedPreconditionError(
          absl::StrCat(path, " is standard output: give - instead"));
    }
    path_ = resolved;
  } else if (errno != ENOENT || path.empty()) {
    return FileError("create", path);
  }
  const std::size_t slash = path_.rfind('/');
  directory_ = slash == std::string::npos ? "." : path_.substr(0, slash + 1);
  return CreateTemporary();
}

// A file without a name vanishes even if the process is killed. Naming it later needs /proc, and
// some file systems cannot make one (open(2), O_TMPFILE).
absl::Status OutputFile::CreateTemporary() {
  const auto create = [](const std::string& name, int flags) {
    return Descriptor(OpenDescriptor(name, flags | O_WRONLY, 0600));
  };
  file_ = create(directory_, O_TMPFILE);
  if (file_.open() && access(LinkTo(file_).c_str(), F_OK) == 0) return absl::OkStatus();
  file_.Close();
  const std::string name = TemporaryName(path_);
  file_ = create(name, O_CREAT | O_EXCL);
  if (!file_.open()) return FileError("create", path_);
  temporary_ = name;
  return absl::OkStatus();
}

absl::Status OutputFile::Write(absl::string_view bytes) {
  written_ = true;
  while (!bytes.empty()) {
    const ssize_t size = write(file_.get(), bytes.data(), bytes.size());
    if (size >= 0) {
      bytes.remove_prefix(static_cast<std::size_t>(size));
    } else if (errno == EAGAIN) {
      pollfd writable = {file_.get(), POLLOUT, 0};
      poll(&writable, 1, -1);
    } else if (errno != EINTR) {
      return FileError("write to", path_);
    }
  }
  return absl::OkStatus();
}

absl::Status OutputFile::Rewind() {
  Require(CanRewind(), "only a file is rewound");
  if (written_ && (ftruncate(file_.get(), 0) != 0 || lseek(file_.get(), 0, SEEK_SET) != 0))
    return FileError("write to", path_);
  return absl::OkStatus();
}

absl::Status OutputFile::Commit(const std::string& keep_as) {
  // Standard output may be a file too. A pipe cannot be synced (fsync(2), EINVAL and EROFS).
  if (fsync(file_.get()) != 0 && !(is_stream_ && (errno == EINVAL || errno == EROFS)))
    return FileError("write to", path_);
  if (is_stream_) return absl::OkStatus();
  if (temporary_.empty()) {
    // A link cannot replace a file, so a rename follows.
    const std::string name = TemporaryName(path_);
    if (linkat(AT_FDCWD, LinkTo(file_).c_str(), AT_FDCWD, name.c_str(), AT_SYMLINK_FOLLOW) != 0)
      return FileError("create", path_);
    temporary_ = name;
    if (fsync(file_.get()) != 0) return FileError("write to", path_);  // its count of links
  }
  // The earlier file gets a second name, from which it returns after an error. Some file systems
  // have no links, so a file that must be kept moves there.
  std::string earlier = TemporaryName(path_);
  bool saved = link(path_.c_str(), earlier.c_str()) == 0;
  if (!keep_as.empty()) {
    if (std::rename((saved ? earlier : path_).c_str(), keep_as.c_str()) != 0) {
      const absl::Status error = FileError("keep the earlier backup as", keep_as);
      if (saved) unlink(earlier.c_str());
      return error;
    }
    // A rename between two links of one file leaves both (rename(2)).
    if (saved) unlink(earlier.c_str());
    earlier = keep_as;
    saved = true;
  }
  absl::Status replaced = Replace();
  if (saved && !replaced.ok()) std::rename(earlier.c_str(), path_.c_str());
  if (saved && keep_as.empty()) unlink(earlier.c_str());
  return replaced;
}

absl::Status OutputFile::Replace() {
  if (std::rename(temporary_.c_str(), path_.c_str()) != 0) return FileError("create", path_);
  temporary_.clear();
  // A directory that may only be written cannot be opened. Its file system is synced instead.
  const Descriptor directory(OpenDescriptor(directory_, O_RDONLY | O_DIRECTORY));
  const int synced = directory.open() ? fsync(directory.get()) : syncfs(file_.get());
  return synced == 0 ? absl::OkStatus() : FileError("sync", directory_);
}

}  // namespace tenure::backup
