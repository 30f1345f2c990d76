#include "storage/sqlite/restore_directory.h"

#include <dirent.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>

#include "absl/strings/str_cat.h"
#include "storage/sqlite/directory.h"
#include "tenure/sqlite/storage.h"

namespace tenure::sqlite {
namespace {

constexpr const char* kDataFiles[] = {"/tenure.db", "/tenure.db-wal", "/tenure.db-shm"};

absl::Status CannotRestore(const std::string& path) {
  const char* const why = std::strerror(errno);
  return absl::FailedPreconditionError(absl::StrCat("cannot restore into ", path, ": ", why));
}

// A missing directory counts as empty. So does one with only the rest of an interrupted restore.
absl::Status CheckEmpty(const std::string& path, const std::string& inner) {
  DIR* const listing = opendir(path.c_str());
  if (listing == nullptr) return errno == ENOENT ? absl::OkStatus() : CannotRestore(path);
  const bool interrupted = access(inner.c_str(), F_OK) == 0;
  std::string found;
  while (const dirent* const entry = readdir(listing)) {
    const absl::string_view name = entry->d_name;
    bool harmless = name == kUnfinishedRestore;
    for (const char* const each : {".", "..", "lock", "lost+found", kReserveFile + 1})
      harmless |= name == each;
    for (const char* const file : kDataFiles) harmless |= interrupted && name == file + 1;
    if (!harmless) found = std::string(name);
  }
  closedir(listing);
  if (found.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(path, " is not empty: it has ", found,
                                                 ". Stop its member, and move its files aside"));
}

void RemoveData(const std::string& directory) {
  for (const char* const file : kDataFiles) unlink((directory + file).c_str());
}

bool RemoveInner(const std::string& inner) {
  RemoveData(inner);
  for (const char* const file : {"/lock", kReserveFile}) unlink((inner + file).c_str());
  return rmdir(inner.c_str()) == 0;
}

// root may restore for a member that runs as another user.
bool GiveToOwner(const std::string& path, const std::string& file) {
  struct stat owner = {};
  if (geteuid() != 0) return true;
  return stat(path.c_str(), &owner) == 0 && lchown(file.c_str(), owner.st_uid, owner.st_gid) == 0;
}

// A new directory is for the user who owns its parent, such as systemd's StateDirectory. It stays
// root's in a parent that is for everybody, and if a container forbids the change.
void GiveToOwnerOfParent(const std::string& path) {
  const std::string parent = path + "/..";
  struct stat found = {};
  if (stat(parent.c_str(), &found) == 0 && (found.st_mode & S_IWOTH) == 0)
    GiveToOwner(parent, path);
}

absl::Status FillAndMove(const Directory& directory, const std::string& path,
                         const std::string& inner, absl::FunctionRef<absl::Status(Storage&)> fill) {
  if (mkdir(inner.c_str(), 0700) != 0 && errno != EEXIST) return CannotRestore(path);
  if (!GiveToOwner(path, path + "/lock")) return CannotRestore(path);
  if (absl::Status synced = directory.Sync(); !synced.ok()) return synced;
  RemoveData(path);
  RemoveData(inner);
  if (absl::Status filled = fill(*NewStorage({.directory = inner, .fill_log = false}));
      !filled.ok())
    return filled;
  for (const char* const file : kDataFiles) {
    if (std::rename((inner + file).c_str(), (path + file).c_str()) == 0) {
      if (!GiveToOwner(path, path + file)) return CannotRestore(path);
    } else if (errno != ENOENT) {
      return CannotRestore(path);
    }
  }
  if (absl::Status synced = directory.Sync(); !synced.ok()) return synced;
  return RemoveInner(inner) ? directory.Sync() : CannotRestore(path);
}

}  // namespace

absl::Status RestoreDirectory(const std::string& path,
                              absl::FunctionRef<absl::Status(Storage&)> fill) {
  const std::string inner = absl::StrCat(path, "/", kUnfinishedRestore);
  const std::string lock = path + "/lock";
  const bool existed = access(path.c_str(), F_OK) == 0;
  const bool had_lock = access(lock.c_str(), F_OK) == 0;
  // The first check leaves a wrong directory untouched. The second one holds the lock.
  if (absl::Status empty = CheckEmpty(path, inner); !empty.ok()) return empty;
  const absl::StatusOr<std::unique_ptr<Directory>> directory =
      LockDirectory(path, /*for_restore=*/true);
  if (!directory.ok()) return directory.status();
  if (absl::Status empty = CheckEmpty(path, inner); !empty.ok()) return empty;

  if (!existed) GiveToOwnerOfParent(path);
  absl::Status restored = FillAndMove(**directory, path, inner, fill);
  if (restored.ok()) return restored;
  RemoveData(path);
  RemoveInner(inner);
  if (!had_lock) unlink(lock.c_str());
  if (!existed) rmdir(path.c_str());
  return restored;
}

}  // namespace tenure::sqlite
