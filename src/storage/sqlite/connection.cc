#include "storage/sqlite/connection.h"

#include <sys/stat.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tenure/errors.h"

namespace tenure::sqlite {
namespace {

// How long SQLite waits for a locked database. Only another program that has the file open, such as
// an administrator's shell, can lock it.
constexpr int kBusyTimeoutMs = 10000;

int NotePages(void* noted, sqlite3* /*connection*/, const char* /*database*/, int pages) {
  *static_cast<int*>(noted) = pages;
  return SQLITE_OK;
}

absl::Status DiskFull(absl::string_view what) {
  return WithDiskFull(absl::UnavailableError(absl::StrCat(what, "; make room, and start again")));
}

absl::Status DiskFailed(absl::string_view what) {
  return absl::UnavailableError(absl::StrCat(what, "; check the disk, and start the member again"));
}

// Whether SQLite guards its global state, such as its allocator's. In single-thread mode, no
// connection has a mutex, whatever it asks for (https://sqlite.org/threadsafe.html).
bool SqliteIsThreadSafe() {
  sqlite3* probe = nullptr;
  sqlite3_open_v2(":memory:", &probe,
                  SQLITE_OPEN_READWRITE | SQLITE_OPEN_FULLMUTEX | SQLITE_OPEN_PRIVATECACHE, "unix");
  // Without memory there is no probe, and opening the file will report that.
  const bool safe = probe == nullptr || sqlite3_db_mutex(probe) != nullptr;
  sqlite3_close(probe);
  return safe;
}

}  // namespace

absl::Status Damaged(absl::string_view file, absl::string_view why) {
  return absl::DataLossError(absl::StrCat(
      file, " is damaged: ", why,
      "; nothing in it was changed. Move all files of its directory aside, and start the member "
      "again: it comes back as a new incarnation, and the others replace the one that was lost. If "
      "no other member has the data, restore a backup instead"));
}

// ---- Statement

Statement& Statement::Bind(int at, std::uint64_t number) {
  // SQLite's integers are signed. The numbers here are always far below 2^63.
  sqlite3_bind_int64(statement_.get(), at, static_cast<sqlite3_int64>(number));
  return *this;
}

Statement& Statement::Bind(int at, absl::string_view bytes) {
  sqlite3_bind_blob64(statement_.get(), at, bytes.data(), bytes.size(), SQLITE_STATIC);
  return *this;
}

void Statement::Reset() {
  sqlite3_reset(statement_.get());
  sqlite3_clear_bindings(statement_.get());
}

std::uint64_t Statement::Number(int column) const {
  return static_cast<std::uint64_t>(sqlite3_column_int64(statement_.get(), column));
}

absl::string_view Statement::Bytes(int column) const {
  const void* const data = sqlite3_column_blob(statement_.get(), column);
  const int size = sqlite3_column_bytes(statement_.get(), column);
  return data == nullptr
             ? absl::string_view()
             : absl::string_view(static_cast<const char*>(data), static_cast<std::size_t>(size));
}

// ---- Connection

absl::StatusOr<Connection> Connection::Open(const std::string& file, bool create, const char* vfs) {
  if (!SqliteIsThreadSafe()) {
    return absl::FailedPreconditionError(
        "SQLite is in single-thread mode, but a member uses it from several threads; replace "
        "SQLITE_CONFIG_SINGLETHREAD by SQLITE_CONFIG_MULTITHREAD, and link an SQLite that was not "
        "built with SQLITE_THREADSAFE=0");
  }
  Connection connection;
  connection.file_ = file;
  // SQLite would create the file with the mode 0644. Its other files get this file's mode
  // (findCreateFileMode in its os_unix.c). It also reports any error.
  if (create && vfs == nullptr) mknod(file.c_str(), S_IFREG | 0600, 0);
  // The host may have changed SQLite's defaults for the whole process: the cache, the VFS and the
  // mapping of files. With a mapping, a failed read would be a SIGBUS.
  sqlite3* opened = nullptr;
  const int code =
      sqlite3_open_v2(file.c_str(), &opened,
                      SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_PRIVATECACHE |
                          SQLITE_OPEN_EXRESCODE | (create ? SQLITE_OPEN_CREATE : 0),
                      vfs == nullptr ? "unix" : vfs);
  connection.connection_.reset(opened);
  // Nothing was read yet, so this is no damage. An automatic extension of the host may have failed.
  if (code == SQLITE_ERROR)
    return absl::FailedPreconditionError(absl::StrCat(file, ": ", sqlite3_errmsg(opened)));
  if (code != SQLITE_OK) return connection.Error(code);
  sqlite3_busy_timeout(opened, kBusyTimeoutMs);
  if (absl::Status unmapped = connection.Run("PRAGMA mmap_size=0"); !unmapped.ok()) return unmapped;
  // Turns off the checkpoint on close, which would delete the write-ahead log. A damaged
  // write-ahead log may be the only evidence that data was lost.
  sqlite3_db_config(opened, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
  // This hook records the size of the write-ahead log, so that Database can run checkpoints itself.
  // It turns off SQLite's automatic checkpoint, which reports no error if a sync fails.
  sqlite3_wal_hook(opened, NotePages, connection.log_pages_.get());
  return connection;
}

absl::Status Connection::Run(const char* sql) {
  const int code = sqlite3_exec(connection_.get(), sql, nullptr, nullptr, nullptr);
  return code == SQLITE_OK ? absl::OkStatus() : Error(code);
}

absl::StatusOr<Statement> Connection::Prepare(const char* sql) {
  sqlite3_stmt* prepared = nullptr;
  const int code =
      sqlite3_prepare_v3(connection_.get(), sql, -1, SQLITE_PREPARE_PERSISTENT, &prepared, nullptr);
  Statement statement(prepared);
  if (code != SQLITE_OK) return Error(code);
  return statement;
}

absl::StatusOr<std::string> Connection::QueryText(const char* sql) {
  absl::StatusOr<Statement> statement = Prepare(sql);
  if (!statement.ok()) return statement.status();
  const int code = statement->Step();
  if (code == SQLITE_ROW) return std::string(statement->Bytes(0));
  if (code == SQLITE_DONE) return std::string();
  return Error(code);
}

absl::Status Connection::Finish(Statement& statement) {
  const int code = statement.Step();
  absl::Status status = code == SQLITE_DONE ? absl::OkStatus() : Error(code);
  statement.Reset();
  return status;
}

// https://sqlite.org/c3ref/c_fcntl_begin_atomic_write.html#sqlitefcntljournalpointer
sqlite3_file* Connection::log_file() const {
  sqlite3_file* log = nullptr;
  sqlite3_file_control(connection_.get(), "main", SQLITE_FCNTL_JOURNAL_POINTER,
                       static_cast<void*>(&log));
  return log;
}

// https://sqlite.org/c3ref/c_fcntl_begin_atomic_write.html#sqlitefcntlfilepointer
sqlite3_file* Connection::file() const {
  sqlite3_file* found = nullptr;
  sqlite3_file_control(connection_.get(), "main", SQLITE_FCNTL_FILE_POINTER,
                       static_cast<void*>(&found));
  return found;
}

// SQLite takes EIO for corruption (unixRead in its os_unix.c), and its quick_check words any failed
// read as a finding. But each of its files remembers the error.
absl::Status Connection::Damage(absl::string_view why) const {
  if (!open()) return Damaged(file_, why);
  for (sqlite3_file* const each : {file(), log_file()}) {
    if (each == nullptr || each->pMethods == nullptr) continue;
    int error = 0;
    each->pMethods->xFileControl(each, SQLITE_FCNTL_LAST_ERRNO, &error);
    if (error != 0)
      return DiskFailed(absl::StrCat(file_, ": disk I/O error (", std::strerror(error), ")"));
  }
  return Damaged(file_, why);
}

absl::Status Connection::Error(int code) const {
  // The connection does not know of an error in a direct call on a file.
  const bool known = connection_ != nullptr && sqlite3_errcode(connection_.get()) == code;
  const char* const reason = known ? sqlite3_errmsg(connection_.get()) : sqlite3_errstr(code);
  std::string what = absl::StrCat(file_, ": ", reason);
  const int error = connection_ == nullptr ? 0 : sqlite3_system_errno(connection_.get());
  if (error != 0) absl::StrAppend(&what, " (", std::strerror(error), ")");
  switch (code & 0xff) {
    case SQLITE_CORRUPT:
    case SQLITE_NOTADB:
    case SQLITE_ERROR:  // the SQL is fixed, so this means that a table was altered
    case SQLITE_CONSTRAINT:
    case SQLITE_MISMATCH:
      return Damage(reason);
    case SQLITE_FULL:
      return DiskFull(what);
    case SQLITE_IOERR:
      if (error == ENOSPC || error == EDQUOT) return DiskFull(what);
      return DiskFailed(what);
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
      return absl::FailedPreconditionError(
          absl::StrCat(what, "; end the process that has it open, and start the member again"));
    case SQLITE_CANTOPEN:
    case SQLITE_PERM:
    case SQLITE_READONLY:
    case SQLITE_AUTH:
      return absl::FailedPreconditionError(
          absl::StrCat(what,
                       "; let this user read and write the directory and its files, on a disk with "
                       "free inodes"));
    default:
      return absl::UnavailableError(what);
  }
}

}  // namespace tenure::sqlite
