#include <poll.h>
#include <sqlite3.h>

#include <atomic>

#include "gtest/gtest.h"
#include "tests/manual/database.h"
#include "tests/support/patience.h"
#include "tests/support/scratch_directory.h"

namespace tenure::manual {
namespace {

class SqliteConnection final : public Connection {
 public:
  SqliteConnection(const std::string& path, std::atomic<bool>* waited) {
    EXPECT_EQ(sqlite3_open(path.c_str(), &database_), SQLITE_OK);
    sqlite3_busy_handler(
        database_,
        [](void* flag, int times) {
          *static_cast<std::atomic<bool>*>(flag) = true;
          poll(nullptr, 0, 5);  // sleep: SQLite does not tell when a lock is free
          return times < kPatienceMs / 5 ? 1 : 0;
        },
        waited);
    // These tests kill only processes, never the machine, so syncing is unnecessary.
    sqlite3_exec(database_, "PRAGMA synchronous = OFF", nullptr, nullptr, nullptr);
  }
  ~SqliteConnection() override { sqlite3_close(database_); }

  Answer Run(const std::string& statement, const Values& values) override {
    sqlite3_stmt* prepared = nullptr;
    EXPECT_EQ(sqlite3_prepare_v2(database_, statement.c_str(), -1, &prepared, nullptr), SQLITE_OK)
        << sqlite3_errmsg(database_) << " in " << statement;
    for (int at = 1; at <= sqlite3_bind_parameter_count(prepared); ++at) {
      const std::string& value = values.at(sqlite3_bind_parameter_name(prepared, at));
      sqlite3_bind_text(prepared, at, value.c_str(), -1, SQLITE_STATIC);
    }
    const int before = sqlite3_total_changes(database_);
    Answer answer;
    while (sqlite3_step(prepared) == SQLITE_ROW) {
      answer.rows.emplace_back(reinterpret_cast<const char*>(sqlite3_column_text(prepared, 0)));
    }
    EXPECT_EQ(sqlite3_finalize(prepared), SQLITE_OK)
        << sqlite3_errmsg(database_) << " in " << statement;
    answer.changed = sqlite3_total_changes(database_) - before;
    return answer;
  }

 private:
  sqlite3* database_ = nullptr;
};

class Sqlite final : public Database {
 public:
  std::unique_ptr<Connection> Connect() override {
    return std::make_unique<SqliteConnection>(directory_ / "database", &waited_);
  }
  bool HasBlockedStatement() override { return waited_.exchange(false); }

 private:
  const testing::ScratchDirectory directory_;
  std::atomic<bool> waited_ = false;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Database>> NewSqlite() { return std::make_unique<Sqlite>(); }

}  // namespace tenure::manual
