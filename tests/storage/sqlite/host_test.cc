// Tests of the SQLite storage in a host program that also uses SQLite, or reads the member's files.
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/sqlite/connection.h"
#include "tests/storage/sqlite/fixture.h"
#include "tests/support/status.h"

namespace tenure::sqlite {
namespace {

using ::testing::HasSubstr;

TEST_F(SqliteTest, HostsSettingsOfSqliteDoNotApply) {
  sqlite3_vfs* const system = sqlite3_vfs_find(nullptr);
  sqlite3_vfs own = *system;
  own.zName = "of the host";
  own.xOpen = [](sqlite3_vfs*, const char*, sqlite3_file* file, int, int*) {
    file->pMethods = nullptr;
    return SQLITE_CANTOPEN;
  };
  sqlite3_vfs_register(&own, /*makeDflt=*/1);
  sqlite3_enable_shared_cache(1);
  const absl::Cleanup restore = [&] {
    sqlite3_enable_shared_cache(0);
    sqlite3_vfs_unregister(&own);
    sqlite3_vfs_register(system, /*makeDflt=*/1);
  };
  std::filesystem::create_directories(directory_);
  Connection writer = Connection::Open(directory_ + kDatabase, /*create=*/true).value();
  ASSERT_OK(writer.Run("PRAGMA journal_mode=WAL; CREATE TABLE t(x)"));
  Connection reader = Connection::Open(directory_ + kDatabase, /*create=*/false).value();
  ASSERT_OK(writer.Run("BEGIN; INSERT INTO t VALUES(1)"));
  EXPECT_EQ(reader.QueryText("SELECT count(*) FROM t").value(), "0");
}

TEST_F(SqliteTest, NoWriteIsLostIfTheHostCopiesTheFilesAndAToolThenReadsThem) {
  for (const Index index : {6, 7}) {  // a new database, and one that exists
    std::unique_ptr<Storage> storage = Opened();
    if (index == 6) {
      ASSERT_OK(WriteTo(*storage, Entering(5)));
    }
    CopyDirectory(directory_, directory_ + "-copy");
    const std::string look =
        absl::StrCat("sqlite3 '", directory_, kDatabase, "' 'SELECT count(*) FROM log'");
    ASSERT_EQ(std::system(look.c_str()), 0);  // NOLINT(bugprone-command-processor)
    ASSERT_OK(WriteTo(*storage, Append({EntryAt(index, 1)})));
    storage.reset();
    EXPECT_EQ(Reopened(directory_).value().entries.back().index, index);
  }
}

TEST_F(SqliteTest, HostsHeapLimitOrFailingExtensionIsNoDamage) {
  ASSERT_OK(WriteTo(*Opened(), Entering(5)));
  ASSERT_OK(WriteTo(*Opened(), LastPiece(2, 1, 0, std::string(200'000, 's'))));
  const absl::Cleanup restore = [] {
    sqlite3_hard_heap_limit64(0);
    sqlite3_soft_heap_limit64(0);
    sqlite3_reset_auto_extension();
  };
  for (int kilobytes = 20; kilobytes < 200; kilobytes += 5) {
    sqlite3_hard_heap_limit64(sqlite3_memory_used() + std::int64_t{1000} * kilobytes);
    const absl::Status status = New()->Open({"n1", 1}).status();
    ASSERT_FALSE(absl::IsDataLoss(status)) << kilobytes << ": " << status;
  }
  sqlite3_hard_heap_limit64(0);
  const auto fails = +[](sqlite3*, char**, const sqlite3_api_routines*) { return SQLITE_ERROR; };
  sqlite3_auto_extension(reinterpret_cast<void (*)()>(fails));
  EXPECT_EQ(New()->Open({"n1", 1}).status().code(), absl::StatusCode::kFailedPrecondition);
}

TEST_F(SqliteTest, SingleThreadModeIsRefusedAndMultiThreadModeIsNot) {
  const auto set_mode = [](int mode) {
    ASSERT_EQ(sqlite3_shutdown(), SQLITE_OK);
    ASSERT_EQ(sqlite3_config(mode), SQLITE_OK);
  };
  const absl::Cleanup restore = [&] { set_mode(SQLITE_CONFIG_SERIALIZED); };
  set_mode(SQLITE_CONFIG_SINGLETHREAD);
  const absl::Status status = New()->Open({"n1", 1}).status();
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(status.message(), HasSubstr("SQLITE_CONFIG_MULTITHREAD"));

  set_mode(SQLITE_CONFIG_MULTITHREAD);
  EXPECT_OK(WriteTo(*Opened(), Entering(1)));
}

}  // namespace
}  // namespace tenure::sqlite
