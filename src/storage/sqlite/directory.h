// The directory of a storage on disk, and access to its files without SQLite.
#ifndef TENURE_STORAGE_SQLITE_DIRECTORY_H_
#define TENURE_STORAGE_SQLITE_DIRECTORY_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "storage/sqlite/format.h"
#include "tenure/storage.h"

namespace tenure::sqlite {

// The data directory of a storage. It stays locked against other processes while this object
// exists. Tests have implementations that simulate a loss of power.
class Directory {
 public:
  virtual ~Directory() = default;

  // The database's name for SQLite, and the VFS to open it with; null is the system's.
  virtual std::string database() const = 0;
  virtual const char* vfs() const { return nullptr; }
  // The name of SQLite's write-ahead log file (not the Raft log).
  std::string log() const { return database() + "-wal"; }

  // The size of a file in the directory. 0 if it does not exist.
  virtual absl::StatusOr<std::uint64_t> FileBytes(const std::string& file) const = 0;
  // Passes the whole file to `consume`, in parts and in order. A missing file counts as empty.
  virtual absl::Status Scan(const std::string& file,
                            absl::FunctionRef<void(absl::string_view)> consume) const = 0;
  // Makes new files in the directory survive a loss of power.
  virtual absl::Status Sync() const = 0;
  // A random number for a new database.
  virtual absl::StatusOr<Nonce> NewNonce() = 0;

  // Measures the disk, and may wait for it. Absent: that has failed.
  virtual std::optional<DiskSpace> Measure() const { return std::nullopt; }
  // Whether the database or its log is no longer the file that its name led to at the first call.
  virtual bool FilesMissing() { return false; }
  // How long a write-ahead log this directory has ample room for, up to `bytes`. May be 0.
  virtual std::uint64_t RoomForLog(std::uint64_t /*bytes*/) const { return 0; }
  // The reserve is a file that only takes space. So a member can start on a disk that is full:
  // UseReserve() deletes the file then. KeepReserve() creates it if there is ample room.
  virtual void UseReserve() {}
  virtual void KeepReserve() {}

  // Repeats the locks by which other programs see that the database is in use, in a form that
  // nothing else in this process can drop. Call it once, when SQLite uses its write-ahead log.
  virtual void MarkInUse() {}

  // Call it once, when the database exists, and before its first statement. This object must then
  // outlive all connections.
  virtual void EnablePrefetch() {}
  // Asks the system to read a range of the database into its cache. It is only a hint, so it
  // reports no error. Thread-safe.
  virtual void Prefetch(std::uint64_t /*offset*/, std::uint64_t /*bytes*/) const {}
};

// A data directory has a subdirectory of this name until a restore into it is complete.
inline constexpr char kUnfinishedRestore[] = "unfinished-restore";

inline constexpr char kReserveFile[] = "/reserve";

// A directory of the file system. Creates it if it is missing, makes that survive a loss of power,
// and locks it against other processes. Only a restore gets one that has kUnfinishedRestore.
absl::StatusOr<std::unique_ptr<Directory>> LockDirectory(const std::string& path,
                                                         bool for_restore = false);

// Searches the raw bytes of the write-ahead log for seals (transaction markers, see format.h).
// Returns the highest transaction number found, even if SQLite cannot read that transaction. 0 if
// there is none.
absl::StatusOr<std::uint64_t> LastSealed(const Directory& directory, const Nonce& nonce);

}  // namespace tenure::sqlite

#endif  // TENURE_STORAGE_SQLITE_DIRECTORY_H_
