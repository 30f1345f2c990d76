// A small wrapper of SQLite, with RAII connections and statements, and errors as statuses.
#ifndef TENURE_STORAGE_SQLITE_CONNECTION_H_
#define TENURE_STORAGE_SQLITE_CONNECTION_H_

#include <sqlite3.h>

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace tenure::sqlite {

// Returns a kDataLoss error whose message says why `file` is damaged and what the operator should
// do.
absl::Status Damaged(absl::string_view file, absl::string_view why);

// A prepared statement. It must not outlive its connection.
class Statement {
 public:
  Statement() = default;
  explicit Statement(sqlite3_stmt* statement) : statement_(statement, sqlite3_finalize) {}

  // Sets the parameter at position `at`, counted from 1. `bytes` is not copied, and must stay valid
  // until Reset.
  Statement& Bind(int at, std::uint64_t number);
  Statement& Bind(int at, absl::string_view bytes);
  // Runs the statement up to its next row. Returns SQLITE_ROW, SQLITE_DONE or SQLite's error code.
  int Step() { return sqlite3_step(statement_.get()); }
  void Reset();
  // Read a column of the current row, counted from 0. The result of Bytes is valid until the next
  // Step or Reset.
  std::uint64_t Number(int column) const;
  absl::string_view Bytes(int column) const;

 private:
  std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> statement_{nullptr, sqlite3_finalize};
};

// Only one thread at a time may use a connection.
class Connection {
 public:
  Connection() = default;  // not open
  // Opens the file, and creates it if `create`. `vfs` names SQLite's VFS; null is the system's.
  // Opening and closing write nothing, so the write-ahead log stays as it is.
  static absl::StatusOr<Connection> Open(const std::string& file, bool create,
                                         const char* vfs = nullptr);

  bool open() const { return connection_ != nullptr; }
  // Runs statements without parameters and ignores their results.
  absl::Status Run(const char* sql);
  absl::StatusOr<Statement> Prepare(const char* sql);
  // Runs `sql`, and returns the first column of its first row as text. Empty if there is no row.
  absl::StatusOr<std::string> QueryText(const char* sql);
  // Runs a statement that returns no row, and resets it.
  absl::Status Finish(Statement& statement);
  // Converts `code`, the result of the last SQLite call, to a status.
  absl::Status Error(int code) const;
  // The error for data that looks damaged: Damaged(), unless the disk has failed a read.
  absl::Status Damage(absl::string_view why) const;
  // Pages in the write-ahead log after this connection's last transaction.
  int log_pages() const { return *log_pages_; }
  // Rows that the last statement changed.
  std::int64_t changes() const { return sqlite3_changes64(connection_.get()); }
  // SQLite's object for the database file.
  sqlite3_file* file() const;
  // The same for the write-ahead log, which must be open.
  sqlite3_file* log_file() const;

 private:
  std::string file_;
  // On the heap, so that the pointer in SQLite's WAL hook survives a move.
  std::unique_ptr<int> log_pages_ = std::make_unique<int>(0);
  std::unique_ptr<sqlite3, int (*)(sqlite3*)> connection_{nullptr, sqlite3_close};
};

}  // namespace tenure::sqlite

#endif  // TENURE_STORAGE_SQLITE_CONNECTION_H_
