// A simulated disk for SQLite, with the files of one storage. A test can make it lose power, fail,
// fill up and corrupt data.
#ifndef TENURE_TESTS_STORAGE_SQLITE_VIRTUAL_FILES_H_
#define TENURE_TESTS_STORAGE_SQLITE_VIRTUAL_FILES_H_

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "raft/prng.h"
#include "storage/sqlite/directory.h"
#include "tenure/storage.h"
#include "tests/storage/sqlite/virtual_file.h"

namespace tenure::sqlite {

struct Vfs;  // the disk as SQLite sees it, see virtual_vfs.h

// Deterministic, even if the process uses SQLite for other things. Not thread-safe.
class VirtualFiles {
 public:
  explicit VirtualFiles(std::uint64_t seed);
  ~VirtualFiles();  // close all databases on this disk before destroying it
  VirtualFiles(const VirtualFiles&) = delete;
  VirtualFiles& operator=(const VirtualFiles&) = delete;

  // The directory for Database::Open. It must not outlive this object.
  std::unique_ptr<Directory> Hold();
  // Tells of each read and each prefetch of the database file.
  using OnRead = std::function<void(std::uint64_t offset, std::uint64_t bytes)>;
  void WatchReads(OnRead on_read) { on_read_ = std::move(on_read); }

  // ---- Faults to inject while a database is open
  void FailNextWrite() { fail_write_ = true; }
  void FailNextSync() { fail_sync_ = true; }
  void FailNothing() { fail_write_ = fail_sync_ = false; }
  // While the disk is full, writes that would extend a file fail.
  void set_full(bool full) { full_ = full; }
  bool full() const { return full_; }
  // What the directory's Measure() reports. It does not limit the writes.
  void set_space(DiskSpace space) { space_ = space; }
  // Simulates a crash: the disk allows `steps` more sector writes, syncs or other changes, and then
  // fails every operation.
  void StopAfter(std::uint64_t steps) { steps_left_ = steps; }
  void DoNotStop() { steps_left_ = std::numeric_limits<std::uint64_t>::max(); }
  // True if the disk is full, or a failure or stop was requested and is still in effect.
  bool armed() const {
    return full_ || fail_write_ || fail_sync_ ||
           steps_left_ != std::numeric_limits<std::uint64_t>::max();
  }
  // The number of syncs of the database file. A checkpoint of the write-ahead log causes one.
  std::uint64_t database_syncs() const { return database_syncs_; }
  // A few words on the last fault that made an operation fail. Empty if there was none since
  // Restart.
  const std::string& last_fault() const { return last_fault_; }

  // Simulates the time between a process's end and the next start. Clears all faults except a full
  // disk. If `power_lost`, a random part of the unsynced writes is lost.
  void Restart(bool power_lost);

  // ---- While no database is open
  // Corrupts a file in a random way: flips a bit, copies a page or sector over another, zeroes a
  // sector, or undoes the last sync. Returns a description, or "" if it changed nothing.
  std::string Damage();
  using Copied = std::map<std::string, std::string>;
  // The files as they would be after a power loss that loses all unsynced writes.
  Copied Copy() const;
  // Copies the files as a process reads them, but cuts off what the last sync added to the
  // write-ahead log, which is the last transaction.
  Copied CopyWithoutLast() const;
  void PutBack(const Copied& copied);

 private:
  friend struct Vfs;
  friend class VirtualDirectory;
  using Names = std::map<std::string, std::shared_ptr<VirtualFile>>;

  bool running() const { return steps_left_ > 0; }
  bool Step();  // counts an operation against StopAfter(); false if the disk has stopped
  int Fail(int code, const char* what);
  int Write(VirtualFile& file, std::uint64_t at, absl::string_view data);
  int Sync(VirtualFile& file);
  int SyncNames();
  void NoteRead(const std::string& name, std::uint64_t offset, std::uint64_t bytes) const;
  VirtualFile* Find(const std::string& name);

  raft::Prng random_;
  Names names_;
  // The files as of the last sync of the directory; only their names are sure to survive a power
  // loss.
  Names synced_names_;
  std::uint64_t steps_left_ = std::numeric_limits<std::uint64_t>::max();
  bool full_ = false;
  std::optional<DiskSpace> space_;
  bool fail_write_ = false;
  bool fail_sync_ = false;
  std::string last_fault_;
  std::uint64_t database_syncs_ = 0;
  OnRead on_read_;
  const std::unique_ptr<Vfs> vfs_;
};

}  // namespace tenure::sqlite

#endif  // TENURE_TESTS_STORAGE_SQLITE_VIRTUAL_FILES_H_
