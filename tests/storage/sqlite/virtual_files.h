// A simulated disk for SQLite, with the files of one storage. A test can make it lose power, fail,
// fill up and corrupt data.
#ifndef TENURE_TESTS_STORAGE_SQLITE_VIRTUAL_FILES_H_
#define TENURE_TESTS_STORAGE_SQLITE_VIRTUAL_FILES_H_

#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <string>

#include "raft/prng.h"
#include "storage/sqlite/directory.h"
#include "tests/storage/sqlite/virtual_file.h"

namespace tenure::sqlite {

struct Vfs;  // the disk as SQLite sees it, see virtual_vfs.h

// Deterministic, even if the process uses SQLite for other things. Not thread-safe.
class VirtualFiles {
 public:
  explicit VirtualFiles(std::uint64_t seed);
  ~VirtualFiles();  // all databases must be closed by then
  VirtualFiles(const VirtualFiles&) = delete;
  VirtualFiles& operator=(const VirtualFiles&) = delete;

  // The directory for Database::Open. It must not outlive this object.
  std::unique_ptr<Directory> Hold();

  // ---- Faults to inject while a database is open
  void FailNextWrite() { fail_write_ = true; }
  void FailNextSync() { fail_sync_ = true; }
  void FailNothing() { fail_write_ = fail_sync_ = false; }
  // While the disk is full, writes that would extend a file fail.
  void set_full(bool full) { full_ = full; }
  bool full() const { return full_; }
  // All operations fail after `steps` more sector writes, syncs or other changes.
  void StopAfter(std::uint64_t steps) { steps_left_ = steps; }
  void DoNotStop() { steps_left_ = std::numeric_limits<std::uint64_t>::max(); }
  // True if a fault is set up.
  bool armed() const {
    return full_ || fail_write_ || fail_sync_ ||
           steps_left_ != std::numeric_limits<std::uint64_t>::max();
  }
  // The number of syncs of the database file. A checkpoint of the write-ahead log causes one.
  std::uint64_t database_syncs() const { return database_syncs_; }
  // Describes the last fault. Empty if there was none since Restart.
  const std::string& last_fault() const { return last_fault_; }

  // Call between two processes. Clears all faults except a full disk. If `power_lost`, a random
  // part of the unsynced writes is lost.
  void Restart(bool power_lost);

  // ---- While no database is open
  // Corrupts a file in a random way: flips a bit, copies a page or sector over another, zeroes a
  // sector, or undoes the last sync. Returns a description, or "" if it changed nothing.
  std::string Damage();
  using Copied = std::map<std::string, std::string>;
  Copied Copy() const;  // the files after a power loss that loses all unsynced writes
  // The files as a process reads them, but the write-ahead log ends before its last synced write.
  Copied CopyWithoutLast() const;
  void PutBack(const Copied& copied);

 private:
  friend struct Vfs;
  friend class VirtualDirectory;
  using Names = std::map<std::string, std::shared_ptr<VirtualFile>>;

  bool running() const { return steps_left_ > 0; }
  bool Step();  // counts an operation; false if the disk has stopped
  int Fail(int code, const char* what);
  int Write(VirtualFile& file, std::uint64_t at, absl::string_view data);
  int Sync(VirtualFile& file);
  int SyncNames();
  VirtualFile* Find(const std::string& name);

  raft::Prng random_;
  Names names_;
  Names synced_names_;  // the files that are sure to survive a power loss
  std::uint64_t steps_left_ = std::numeric_limits<std::uint64_t>::max();
  bool full_ = false;
  bool fail_write_ = false;
  bool fail_sync_ = false;
  std::string last_fault_;
  std::uint64_t database_syncs_ = 0;
  const std::unique_ptr<Vfs> vfs_;
};

}  // namespace tenure::sqlite

#endif  // TENURE_TESTS_STORAGE_SQLITE_VIRTUAL_FILES_H_
