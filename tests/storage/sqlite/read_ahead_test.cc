// Counts the disk requests of a database whose file is not in the system's cache.
#include "storage/sqlite/read_ahead.h"

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "gtest/gtest.h"
#include "tests/storage/sqlite/fixture.h"
#include "tests/storage/sqlite/virtual_files.h"
#include "tests/support/status.h"

namespace tenure::sqlite {
namespace {

class ReadAheadTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kPage = 4096;
  static constexpr std::uint64_t kPart = 256 << 10;
  static constexpr std::uint64_t kParts = 8;

  // The later snapshots lie in the pages of earlier ones.
  void SetUp() override {
    files_.WatchReads([this](std::uint64_t offset, std::uint64_t bytes) { Count(offset, bytes); });
    ASSERT_NO_FATAL_FAILURE(Restart());
    Write(Entering(5));
    for (Index index = 1; index <= 3; ++index) StoreSnapshot(index);
    ASSERT_NO_FATAL_FAILURE(Restart());
    cached_.clear();
    requests_ = 0;
  }
  void Restart() {
    database_ = nullptr;
    absl::StatusOr<std::unique_ptr<Database>> opened = Database::Open(files_.Hold(), &image_);
    ASSERT_OK(opened);
    database_ = *std::move(opened);
    ASSERT_OK(image_.Open({"n1", 7}));
    ASSERT_OK(database_->Begin(image_));
  }
  void Write(raft::WriteBatch batch) {
    Change change{std::move(batch), {}};
    ASSERT_OK(image_.Apply(change.batch, &change.effect));
    ASSERT_OK(database_->Commit({&change}, HeadOf(image_)));
  }
  void StoreSnapshot(Index index, std::uint64_t parts = kParts) {
    const std::string part(kPart, 's');
    for (std::uint64_t i = 0; i + 1 < parts; ++i) Write(Piece(index, i * kPart, part));
    Write(LastPiece(index, 1, (parts - 1) * kPart, part));
    while (database_->untidy()) ASSERT_OK(database_->Tidy(HeadOf(image_)));
  }
  // Each run of pages that are not cached takes one request.
  void Count(std::uint64_t offset, std::uint64_t bytes) {
    bool in_request = false;
    for (std::uint64_t page = offset / kPage; page * kPage < offset + bytes; ++page) {
      const bool missing = cached_.insert(page).second;
      if (missing && !in_request) ++requests_;
      in_request = missing;
    }
  }
  void ExpectOneSnapshotInLargeRequests() const {
    constexpr std::uint64_t kPages = kParts * kPart / kPage;
    EXPECT_GE(cached_.size(), kPages / 2);
    EXPECT_LE(cached_.size(), kPages * 2);
    EXPECT_LE(requests_, kPages / 12);
  }

  std::set<std::uint64_t> cached_;
  std::uint64_t requests_ = 0;
  VirtualFiles files_{1};
  LogImage image_;
  std::unique_ptr<Database> database_;
};

TEST_F(ReadAheadTest, StartReadsInLargeRequests) {
  Restart();
  ExpectOneSnapshotInLargeRequests();
  EXPECT_LE(requests_, 12U);
}

TEST_F(ReadAheadTest, SnapshotIsReadInLargeRequests) {
  for (std::uint64_t i = 0; i < kParts; ++i)
    ASSERT_OK(database_->ReadPiece(image_.first_piece() + i, i * kPart));
  ExpectOneSnapshotInLargeRequests();
}

TEST_F(ReadAheadTest, OldSnapshotIsFreedInLargeRequests) {
  StoreSnapshot(4, /*parts=*/1);
  ExpectOneSnapshotInLargeRequests();
}

TEST_F(ReadAheadTest, ScatteredReadsTakeOnlyTheirPagesAndABackwardScanTakesItsBlock) {
  const std::unique_ptr<Directory> directory = files_.Hold();
  absl::StatusOr<Connection> connection =
      Connection::Open(directory->database(), /*create=*/false, directory->vfs());
  ASSERT_OK(connection);
  const ReadAhead ahead(*connection, *directory);
  int watched = 0;
  const ReadWatcher second(*connection, [&watched](std::uint64_t, std::uint64_t) { ++watched; });
  const auto read = [file = connection->file()](std::uint64_t page) {
    char bytes[kPage];
    const auto offset = static_cast<sqlite3_int64>(page) * sqlite3_int64{kPage};
    EXPECT_EQ(file->pMethods->xRead(file, bytes, kPage, offset), SQLITE_OK);
  };
  cached_.clear();
  const std::set<std::uint64_t> scattered = {40, 41, 80, 120, 300, 301, 500};
  for (const std::uint64_t page : scattered) read(page);
  EXPECT_EQ(cached_, scattered);
  EXPECT_EQ(watched, 7);

  requests_ = 0;
  for (std::uint64_t page = 255; page >= 128; --page) read(page);
  EXPECT_EQ(requests_, 3U);
}

}  // namespace
}  // namespace tenure::sqlite
