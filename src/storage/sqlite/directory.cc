#include "storage/sqlite/directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <filesystem>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/descriptor.h"
#include "base/in_use.h"
#include "base/require.h"
#include "base/sha256.h"
#include "base/threads/close_on_fork.h"
#include "tenure/errors.h"

namespace tenure::sqlite {
namespace {

absl::Status Errno(absl::string_view what, const std::string& path) {
  const int error = errno;
  const std::string message = absl::StrCat("cannot ", what, " ", path, ": ", std::strerror(error));
  // Disk errors are kUnavailable. All others are kFailedPrecondition, because the user must correct
  // the path or its permissions.
  if (error == ENOSPC || error == EDQUOT) return WithDiskFull(absl::UnavailableError(message));
  if (error == EIO) return absl::UnavailableError(message);
  return absl::FailedPreconditionError(message);
}

absl::Status SyncDirectory(const std::string& path) {
  const Descriptor directory(OpenDescriptor(path, O_RDONLY | O_DIRECTORY));
  if (!directory.open()) return Errno("open", path);
  if (fsync(directory.get()) != 0) return Errno("sync", path);
  return absl::OkStatus();
}

std::string ParentOf(const std::string& path) {
  const std::size_t last = path.find_last_not_of('/');
  const std::size_t slash = last == std::string::npos ? last : path.rfind('/', last);
  if (slash == std::string::npos) return path.empty() || path[0] != '/' ? "." : "/";
  return slash == 0 ? "/" : path.substr(0, slash);
}

class SystemDirectory final : public Directory {
 public:
  SystemDirectory(std::string path, int lock) : path_(std::move(path)), lock_(lock) {}
  ~SystemDirectory() override {
    // These come first, before the next storage can open the database.
    for_prefetch_.Close();
    for (const int mark : marks_) CloseCloseOnFork(mark);
    CloseCloseOnFork(lock_);
  }

  std::string database() const override { return path_ + "/tenure.db"; }
  absl::StatusOr<std::uint64_t> FileBytes(const std::string& file) const override;
  absl::Status Scan(const std::string& file,
                    absl::FunctionRef<void(absl::string_view)> consume) const override;
  absl::Status Sync() const override { return SyncDirectory(path_); }
  absl::StatusOr<Nonce> NewNonce() override { return DrawNonce(); }
  std::optional<DiskSpace> Measure() const override;
  std::uint64_t RoomForLog(std::uint64_t bytes) const override;
  bool FilesMissing() override;
  void UseReserve() override;
  void KeepReserve() override;
  void MarkInUse() override;
  void EnablePrefetch() override;
  void Prefetch(std::uint64_t offset, std::uint64_t bytes) const override;

 private:
  const std::string path_;
  const int lock_;
  // Descriptors of SQLite's files. To close one drops SQLite's locks on that file (fcntl(2),
  // Advisory record locking). So only the destructor closes them.
  Descriptor for_prefetch_;
  std::vector<int> marks_;
  bool reserve_tried_ = false;
  // By absolute path, because the host program may change its working directory.
  std::map<std::string, std::pair<dev_t, ino_t>> files_;
};

// Enough to copy a whole write-ahead log into the database, and to go on for a while.
std::uint64_t ReserveBytes(const DiskSpace& disk) {
  return std::min(std::uint64_t{32} << 20, disk.total_bytes / 8);
}

std::optional<DiskSpace> SystemDirectory::Measure() const {
  struct statvfs disk;
  if (fstatvfs(lock_, &disk) != 0 || disk.f_blocks == 0) return std::nullopt;
  // The reserve counts, so that its creation takes no room from the keys. Its blocks have 512
  // bytes.
  struct stat reserve = {};
  if (stat((path_ + kReserveFile).c_str(), &reserve) != 0) reserve.st_blocks = 0;
  const std::uint64_t overhead_bytes =
      FileBytes(log()).value_or(0) + static_cast<std::uint64_t>(reserve.st_blocks) * 512;
  // f_bavail leaves out the blocks that only root may take (statvfs(3)).
  return DiskSpace{.total_bytes = std::uint64_t{disk.f_blocks} * disk.f_frsize,
                   .free_bytes = std::uint64_t{disk.f_bavail} * disk.f_frsize,
                   .own_bytes = FileBytes(database()).value_or(0) + overhead_bytes,
                   .overhead_bytes = overhead_bytes};
}

bool SystemDirectory::FilesMissing() {
  struct stat found = {};
  if (files_.empty()) {
    for (const std::string& file : {database(), log()}) {
      std::error_code ignored;
      if (const std::string path = std::filesystem::absolute(file, ignored);
          stat(path.c_str(), &found) == 0)
        files_[path] = {found.st_dev, found.st_ino};
    }
  }
  return std::ranges::any_of(files_, [&found](const auto& file) {
    if (stat(file.first.c_str(), &found) != 0) return errno == ENOENT || errno == ENOTDIR;
    return file.second != std::pair(found.st_dev, found.st_ino);
  });
}

// A write beyond the limit on the size of files would raise SIGXFSZ (getrlimit(2)).
std::uint64_t SystemDirectory::RoomForLog(std::uint64_t bytes) const {
  constexpr std::uint64_t kAmple = 16;  // times `bytes`
  const std::optional<DiskSpace> disk = Measure();
  rlimit file = {};
  const bool fits = getrlimit(RLIMIT_FSIZE, &file) == 0 && file.rlim_cur >= bytes;
  return fits && disk.has_value() && disk->free_bytes >= kAmple * bytes ? bytes : 0;
}

void SystemDirectory::UseReserve() {
  const std::optional<DiskSpace> disk = Measure();
  if (disk.has_value() && disk->free_bytes < ReserveBytes(*disk))
    unlink((path_ + kReserveFile).c_str());
}

void SystemDirectory::KeepReserve() {
  const std::optional<DiskSpace> disk = reserve_tried_ ? std::nullopt : Measure();
  if (!disk.has_value() || disk->free_bytes < 3 * ReserveBytes(*disk)) return;
  reserve_tried_ = true;
  const auto bytes = static_cast<off_t>(ReserveBytes(*disk));
  const Descriptor file(OpenDescriptor(path_ + kReserveFile, O_WRONLY | O_CREAT, 0600));
  // Without FALLOC_FL_KEEP_SIZE, a limit on the size of files would raise SIGXFSZ. A file system
  // that lacks the call, such as ZFS, gets no reserve (fallocate(2)).
  if (file.open() && fallocate(file.get(), FALLOC_FL_KEEP_SIZE, 0, bytes) != 0)
    unlink((path_ + kReserveFile).c_str());
}

// SQLite's locks end when the host closes any descriptor of those files, as in a copy of the
// directory. A tool such as sqlite3 would then reset the index of the write-ahead log, and delete
// that log at its end. The locks of an open file description last until that one is closed.
void SystemDirectory::MarkInUse() {
  const auto mark = [this](const std::string& file, off_t start, off_t bytes) {
    const int opened = OpenCloseOnFork([&file] { return OpenDescriptor(file, O_RDONLY); });
    if (opened < 0) return;
    marks_.push_back(opened);
    struct flock lock = {};
    lock.l_type = F_RDLCK;
    lock.l_start = start;
    lock.l_len = bytes;
    fcntl(opened, F_OFD_SETLK, &lock);  // if this fails, SQLite's own lock remains
  };
  // SHARED_FIRST and SHARED_SIZE of SQLite's os.h, and UNIX_SHM_DMS of its os_unix.c.
  mark(database(), 0x40000002, 510);
  mark(database() + "-shm", 128, 1);
}

void SystemDirectory::EnablePrefetch() {
  Require(!for_prefetch_.open(), "no descriptor of an open database is closed");
  // SQLite holds no lock yet, so OpenDescriptor may close a descriptor.
  for_prefetch_ = Descriptor(OpenDescriptor(database(), O_RDONLY));
}

void SystemDirectory::Prefetch(std::uint64_t offset, std::uint64_t bytes) const {
  if (!for_prefetch_.open()) return;
  // Linux cuts a hint to the disk's greatest request, or to its read-ahead if that is more
  // (force_page_cache_ra in its mm/readahead.c). So further hints ask for the rest. They read
  // nothing twice.
  constexpr std::uint64_t kUsualReadAheadBytes = 128 << 10;
  for (std::uint64_t done = 0; done < bytes; done += kUsualReadAheadBytes) {
    posix_fadvise(for_prefetch_.get(), static_cast<off_t>(offset + done),
                  static_cast<off_t>(bytes - done), POSIX_FADV_WILLNEED);
  }
}

absl::StatusOr<std::uint64_t> SystemDirectory::FileBytes(const std::string& file) const {
  struct stat found;
  if (stat(file.c_str(), &found) == 0) return static_cast<std::uint64_t>(found.st_size);
  if (errno == ENOENT) return 0;
  return Errno("get the size of", file);
}

absl::Status SystemDirectory::Scan(const std::string& file,
                                   absl::FunctionRef<void(absl::string_view)> consume) const {
  const Descriptor opened(OpenDescriptor(file, O_RDONLY));
  if (!opened.open()) return errno == ENOENT ? absl::OkStatus() : Errno("open", file);
  std::string bytes(std::size_t{1} << 20, '\0');
  while (true) {
    const ssize_t got = read(opened.get(), bytes.data(), bytes.size());
    if (got == 0) return absl::OkStatus();
    if (got > 0) {
      consume(absl::string_view(bytes).substr(0, static_cast<std::size_t>(got)));
    } else if (errno != EINTR) {
      return Errno("read", file);
    }
  }
}

}  // namespace

absl::StatusOr<std::unique_ptr<Directory>> LockDirectory(const std::string& path,
                                                         bool for_restore) {
  if (absl::Status hashes = CheckSha256(); !hashes.ok()) return hashes;
  if (path.empty()) return absl::InvalidArgumentError("a storage on disk needs a directory");
  // SQLite could open a file outside the locked directory (https://sqlite.org/uri.html).
  if (path.starts_with("file:")) {
    return absl::FailedPreconditionError(
        absl::StrCat("the directory ", path, " looks like a URI; give its path without `file:`"));
  }
  if (mkdir(path.c_str(), 0700) == 0) {
    if (absl::Status synced = SyncDirectory(ParentOf(path)); !synced.ok()) return synced;
  } else if (errno == ENOENT) {
    return absl::FailedPreconditionError(absl::StrCat(Errno("make the directory", path).message(),
                                                      "; create or mount its parent first"));
  } else if (errno != EEXIST) {
    return Errno("make the directory", path);
  }
  const std::string name = path + "/lock";
  const int lock =
      OpenCloseOnFork([&name] { return OpenDescriptor(name, O_RDWR | O_CREAT, 0600); });
  if (lock < 0) return Errno("open", name);
  if (flock(lock, LOCK_EX | LOCK_NB) != 0) {
    const bool in_use = errno == EWOULDBLOCK;
    const absl::Status failed = Errno("lock", name);
    CloseCloseOnFork(lock);
    if (!in_use) return failed;
    return WithInUse(absl::FailedPreconditionError(
        absl::StrCat(path,
                     " is in use by another process: stop that one, or give this member a "
                     "directory of its own. In a deployment, let the platform stop each old copy "
                     "before it starts the new one")));
  }
  auto directory = std::make_unique<SystemDirectory>(path, lock);
  // Otherwise the member would start without data, and could form an empty cluster.
  if (!for_restore && access(absl::StrCat(path, "/", kUnfinishedRestore).c_str(), F_OK) == 0) {
    return WithoutRestart(absl::FailedPreconditionError(
        absl::StrCat("a restore into ", path,
                     " was interrupted: run `tenure restore` again, or move its files aside")));
  }
  return directory;
}

absl::StatusOr<std::uint64_t> LastSealed(const Directory& directory, const Nonce& nonce) {
  const absl::string_view mark(nonce.data(), nonce.size());
  std::uint64_t greatest = 0;
  std::string bytes;
  const absl::Status scanned = directory.Scan(directory.log(), [&](absl::string_view piece) {
    bytes.append(piece.data(), piece.size());
    const absl::string_view all = bytes;
    for (std::size_t at = all.find(mark); at != all.npos; at = all.find(mark, at + 1)) {
      greatest = std::max(greatest, ReadSeal(nonce, all.substr(at)));
    }
    // Keeps the last bytes, because a seal may span two parts of the file.
    bytes.erase(0, bytes.size() - std::min(bytes.size(), kSealBytes - 1));
  });
  if (!scanned.ok()) return scanned;
  return greatest;
}

}  // namespace tenure::sqlite
