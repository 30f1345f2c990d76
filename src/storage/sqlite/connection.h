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

// kDataLoss that says why `file` is damaged and what to do.
absl::Status Damaged(absl::string_view file, absl::string_view why);

// A prepared statement. It must not outlive its connection.
class Statement {
 public:
  Statement() = default;
  explicit Statement(sqlite3_stmt* statement) : statement_(statement, sqlite3_finalize) {}

  // The first parameter is 1. Bytes must live until Reset.
  Statement& Bind(int at, std::uint64_t number);
  Statement& Bind(int at, absl::string_view bytes);
  // SQLite's code: SQLITE_ROW, SQLITE_DONE or an error.
  int Step() { return sqlite3_step(statement_.get()); }
  void Reset();
  // Columns of the current row, from 0. Bytes live until the next Step or Reset.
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
  // The first column of the first row, as text.
  absl::StatusOr<std::string> QueryText(const char* sql);
  // Runs a statement that returns no row, and resets it.
  absl::Status Finish(Statement& statement);
  // Converts `code`, the result of the last SQLite call, to a status.
  absl::Status Error(int code) const;
  // Pages in the write-ahead log after this connection's last transaction.
  int log_pages() const { return *log_pages_; }
  // Rows that the last statement changed.
  std::int64_t changes() const { return sqlite3_changes64(connection_.get()); }

 private:
  std::string file_;
  std::unique_ptr<int> log_pages_ = std::make_unique<int>(0);  // SQLite has a pointer to it
  std::unique_ptr<sqlite3, int (*)(sqlite3*)> connection_{nullptr, sqlite3_close};
};

}  // namespace tenure::sqlite

#endif  // TENURE_STORAGE_SQLITE_CONNECTION_H_
