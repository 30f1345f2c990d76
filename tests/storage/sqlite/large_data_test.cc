// Tests of how the SQLite storage deletes, checks and reads large data, and of its files' sizes.
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/sqlite/connection.h"
#include "tests/storage/sqlite/fixture.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::sqlite {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

std::string Count(const std::string& directory, const std::string& what) {
  absl::StatusOr<Connection> other = Connection::Open(directory + kDatabase, false);
  return *other->QueryText(absl::StrCat("SELECT count(*) FROM ", what).c_str());
}

TEST_F(SqliteTest, TrimmedAndReplacedRowsAreDeleted) {
  const std::unique_ptr<Storage> storage = Opened();
  ASSERT_OK(WriteTo(*storage, Entering(10000)));
  ASSERT_OK(WriteTo(*storage, LastPiece(2, 1, 0, "two")));
  ASSERT_OK(WriteTo(*storage, Piece(9000, 0, "in the making, given up")));
  ASSERT_OK(WriteTo(*storage, Piece(9500, 0, "ninety")));
  raft::WriteBatch batch = LastPiece(9500, 1, 6, "-five");
  batch.trim_through = 9500;
  ASSERT_OK(WriteTo(*storage, std::move(batch)));
  for (int i = 0; i < 3; ++i) ASSERT_OK(WriteTo(*storage, {}));
  EXPECT_EQ(Count(directory_, "log"), "500");
  EXPECT_EQ(Count(directory_, "pieces"), "2");
  EXPECT_EQ(ReadWholeSnapshot(*storage, 9500), "ninety-five");
  // A snapshot whose term differs from the log's entry replaces the whole log.
  batch = LastPiece(9700, 8, 0, "foreign");
  batch.entries = {EntryAt(9701, 8)};
  ASSERT_OK(WriteTo(*storage, std::move(batch)));
  EXPECT_EQ(Count(directory_, "log"), "1");
  EXPECT_EQ(Count(directory_, "pieces"), "1");
  const absl::StatusOr<Recovered> recovered = storage->Open({"n1", 7});
  ASSERT_OK(recovered);
  EXPECT_EQ(recovered->trimmed_through, 9700u);
  EXPECT_THAT(Indexes(recovered->entries), ElementsAre(9701));
  EXPECT_EQ(ReadWholeSnapshot(*storage, 9700), "foreign");
}

constexpr std::size_t kPartBytes = 256 << 10;

// Writes the first `parts` parts of the snapshot at `index`, each in its own transaction.
void WriteParts(Storage& storage, Index index, std::uint64_t parts) {
  const std::string part(kPartBytes, 'p');
  for (std::uint64_t i = 0; i < parts; ++i) {
    ASSERT_OK(WriteTo(storage, Piece(index, i * kPartBytes, part)));
  }
}

void WriteSnapshot(Storage& storage, Index index, std::uint64_t parts) {
  WriteParts(storage, index, parts);
  ASSERT_OK(WriteTo(storage, {.snapshot = Info(index, 1, parts * kPartBytes)}));
}

// The rows of `table` now, and after each of `writes` empty writes.
std::vector<int> RowsAfterEachWrite(Storage& storage, const std::string& directory,
                                    const std::string& table, int writes) {
  std::vector<int> rows = {std::stoi(Count(directory, table))};
  for (int i = 0; i < writes; ++i) {
    EXPECT_OK(WriteTo(storage, {}));
    rows.push_back(std::stoi(Count(directory, table)));
  }
  return rows;
}

TEST_F(SqliteTest, LargeReplacedSnapshotIsDeletedAFewPartsAtATime) {
  const std::unique_ptr<Storage> storage = Opened();
  ASSERT_OK(WriteTo(*storage, Entering(5)));
  WriteSnapshot(*storage, 2, 14);
  WriteSnapshot(*storage, 3, 1);
  EXPECT_THAT(RowsAfterEachWrite(*storage, directory_, "pieces", 4), ElementsAre(11, 7, 3, 1, 1));
  EXPECT_EQ(ReadWholeSnapshot(*storage, 3).size(), kPartBytes);
}

TEST_F(SqliteTest, LargeAbandonedSnapshotIsDeletedAFewPartsAtATimeAlsoAfterReopening) {
  const std::unique_ptr<Storage> storage = Opened();
  ASSERT_OK(WriteTo(*storage, Entering(5)));
  WriteSnapshot(*storage, 2, 1);
  WriteParts(*storage, 3, 18);
  WriteParts(*storage, 4, 1);
  EXPECT_THAT(RowsAfterEachWrite(*storage, directory_, "pieces", 1), ElementsAre(15, 11));
  // Opening abandons snapshot 4 too.
  ASSERT_OK(storage->Open({"n1", 7}));
  EXPECT_THAT(RowsAfterEachWrite(*storage, directory_, "pieces", 4), ElementsAre(11, 7, 3, 1, 1));
  EXPECT_EQ(ReadWholeSnapshot(*storage, 2).size(), kPartBytes);
}

TEST_F(SqliteTest, LargeTrimmedEntriesAreDeletedAFewAtATime) {
  const std::unique_ptr<Storage> storage = Opened();
  raft::WriteBatch batch = Entering(0);
  for (Index i = 1; i <= 11; ++i)
    batch.entries.push_back(EntryAt(i, 1, std::string(kPartBytes, 'x')));
  ASSERT_OK(WriteTo(*storage, std::move(batch)));
  ASSERT_OK(WriteTo(*storage, {.trim_through = 10}));
  EXPECT_THAT(RowsAfterEachWrite(*storage, directory_, "log", 3), ElementsAre(7, 3, 1, 1));
}

// All members trim at about the same time, so long transactions would stall the cluster.
TEST_F(SqliteTest, WriteDeletesFewTrimmedEntriesAndLeavesTheRestToIdleTime) {
  LogImage image;
  const auto database = Database::Open(LockDirectory(directory_).value(), &image).value();
  ASSERT_OK(image.Open({"n1", 7}));
  ASSERT_OK(database->Begin(image));
  const auto write = [&](raft::WriteBatch batch) {
    Change change{std::move(batch), {}};
    ASSERT_OK(image.Apply(change.batch, &change.effect));
    ASSERT_OK(database->Commit({&change}, HeadOf(image), /*will_tidy=*/true));
  };
  write(Entering(10'000));
  write({.trim_through = 9'990});
  EXPECT_EQ(Count(directory_, "log"), "9872");
  while (database->untidy()) ASSERT_OK(database->Tidy(HeadOf(image)));
  EXPECT_EQ(Count(directory_, "log"), "10");
}

TEST_F(SqliteTest, LargeTransfersThatStartOverKeepTheFileNearTwoSnapshots) {
  constexpr std::uint64_t kParts = 16;
  const std::unique_ptr<Storage> storage = Opened();
  ASSERT_OK(WriteTo(*storage, Entering(20)));
  for (Index index = 1; index <= 8; ++index) {
    if (index % 4 == 1) {
      WriteSnapshot(*storage, index, kParts);
    } else {
      WriteParts(*storage, index, kParts);
    }
  }
  ASSERT_OK(storage->Open({"n1", 7}));  // moves the write-ahead log into the file
  EXPECT_LT(std::filesystem::file_size(directory_ + kDatabase), (2 * kParts + 2) * kPartBytes);
  EXPECT_EQ(ReadWholeSnapshot(*storage, 5).size(), kParts * kPartBytes);
}

TEST_F(SqliteTest, PrefetchedPartsAreReadOnAnotherThreadAndNeedTheDatabaseNoMore) {
  const std::unique_ptr<Storage> storage = Opened();
  ASSERT_OK(WriteTo(*storage, Entering(5)));
  WriteSnapshot(*storage, 2, 4);
  const auto prefetch = [&](Index index, std::uint64_t offset, std::size_t bytes) {
    std::promise<std::thread::id> ready;
    std::future<std::thread::id> thread = ready.get_future();
    storage->PrefetchSnapshot(index, offset, bytes, [ready = std::move(ready)]() mutable {
      ready.set_value(std::this_thread::get_id());
    });
    return thread.get();
  };
  EXPECT_EQ(prefetch(3, 0, 1), std::this_thread::get_id()) << "there is no such snapshot";
  EXPECT_NE(prefetch(2, kPartBytes + 1, kPartBytes), std::this_thread::get_id());
  absl::StatusOr<Connection> other = Connection::Open(directory_ + kDatabase, /*create=*/false);
  ASSERT_OK(other);
  ASSERT_OK(other->Run("DELETE FROM pieces"));
  std::vector<bool> readable;
  for (std::uint64_t i = 0; i < 4; ++i) {
    readable.push_back(storage->ReadSnapshot(2, i * kPartBytes).ok());
  }
  EXPECT_THAT(readable, ElementsAre(false, true, true, false));
  prefetch(2, 0, 1);  // ends although the read fails
  EXPECT_EQ(storage->ReadSnapshot(2, 0).status().code(), absl::StatusCode::kDataLoss);
}

std::vector<std::string> LinesOfOpening(Storage& storage) {
  std::vector<std::string> lines;
  const absl::StatusOr<Recovered> recovered = storage.OpenWithProgress(
      {"n1", 7}, [&lines](absl::string_view line) { lines.emplace_back(line); });
  EXPECT_OK(recovered);
  return lines;
}

std::vector<std::string> EveryTenth(const std::string& what) {
  std::vector<std::string> lines;
  for (int percent = 0; percent <= 100; percent += 10)
    lines.push_back(absl::StrCat(what, ": ", percent, " %"));
  return lines;
}

TEST_F(SqliteTest, LargeDataReportsEachTenthOfItsCheckAndOfItsDeletion) {
  const std::unique_ptr<Storage> storage = Opened();
  ASSERT_OK(WriteTo(*storage, Entering(5)));
  WriteSnapshot(*storage, 2, 1);
  EXPECT_THAT(LinesOfOpening(*storage), IsEmpty());

  constexpr std::uint64_t kParts = 272;  // 68 MiB
  WriteSnapshot(*storage, 3, kParts);
  ASSERT_OK(storage->Open({"n1", 7}));  // moves the write-ahead log into the file
  EXPECT_EQ(LinesOfOpening(*storage), EveryTenth("checks its data"));

  // The transaction of `forget` leaves most parts to the next opening.
  ASSERT_OK(WriteTo(*storage, {.forget = true}));
  EXPECT_EQ(Count(directory_, "pieces"), absl::StrCat(kParts - 4));
  EXPECT_THAT(LinesOfOpening(*storage),
              ::testing::IsSupersetOf(EveryTenth("deletes its old data")));
  EXPECT_EQ(Count(directory_, "pieces"), "0");
  EXPECT_THAT(LinesOfOpening(*storage), IsEmpty());
}

TEST_F(SqliteTest, FileSizesStayBoundedWhileLogIsTrimmed) {
  const std::unique_ptr<Storage> storage = Opened();
  ASSERT_OK(WriteTo(*storage, Entering(0)));
  for (Index index = 1; index <= 100; ++index) {
    raft::WriteBatch batch = Append({EntryAt(index, 1, std::string(1 << 20, 'x'))});
    batch.trim_through = index < 2 ? 0 : index - 2;
    ASSERT_OK(WriteTo(*storage, std::move(batch)));
  }
  EXPECT_LT(BytesOf(directory_ + kLog).size(), 20u << 20);
  EXPECT_LT(BytesOf(directory_ + kDatabase).size(), 10u << 20);
  EXPECT_THAT(Indexes(storage->Open({"n1", 7})->entries), ElementsAre(99, 100));
}

TEST_F(SqliteTest, IdleStorageDeletesOldSnapshotsAndACleanStopNeedsNoLog) {
  std::unique_ptr<Storage> storage = NewStorage({.directory = directory_});
  ASSERT_OK(storage->Open({"n1", 7}));
  ASSERT_OK(WriteTo(*storage, Entering(5)));
  WriteSnapshot(*storage, 2, 14);
  WriteSnapshot(*storage, 3, 1);
  EXPECT_TRUE(process::Eventually([this] { return Count(directory_, "pieces") == "1"; }));
  storage.reset();
  std::filesystem::remove(directory_ + kLog);
  EXPECT_EQ(Reopened().value().snapshot.index, 3U);
}

}  // namespace
}  // namespace tenure::sqlite
