// Tells of each read that SQLite makes in a database file.
#ifndef TENURE_STORAGE_SQLITE_READ_WATCHER_H_
#define TENURE_STORAGE_SQLITE_READ_WATCHER_H_

#include <sqlite3.h>

#include <cstdint>

#include "absl/functional/any_invocable.h"
#include "storage/sqlite/connection.h"

namespace tenure::sqlite {

// A watcher must end before its connection. Several watchers of one connection must end in the
// reverse order of their creation.
class ReadWatcher {
 public:
  // Runs before each read, on the thread that uses the connection.
  using OnRead = absl::AnyInvocable<void(std::uint64_t offset, std::uint64_t bytes)>;

  ReadWatcher(Connection& connection, OnRead on_read);
  ReadWatcher(const ReadWatcher&) = delete;
  ReadWatcher& operator=(const ReadWatcher&) = delete;
  ~ReadWatcher();

 private:
  // The file's methods, with Read in place of xRead. Read finds this object through them.
  struct Methods {
    sqlite3_io_methods table;
    ReadWatcher* watcher;
  };

  static int Read(sqlite3_file* file, void* to, int bytes, sqlite3_int64 offset);

  sqlite3_file* const file_;
  OnRead on_read_;
  const sqlite3_io_methods* original_ = nullptr;
  Methods methods_ = {};
};

}  // namespace tenure::sqlite

#endif  // TENURE_STORAGE_SQLITE_READ_WATCHER_H_
