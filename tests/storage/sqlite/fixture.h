// Helpers for tests that open storages on disk and inspect their files.
#ifndef TENURE_TESTS_STORAGE_SQLITE_FIXTURE_H_
#define TENURE_TESTS_STORAGE_SQLITE_FIXTURE_H_

#include <filesystem>
#include <fstream>
#include <memory>
#include <sstream>
#include <string>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/sqlite/database.h"
#include "tenure/sqlite/storage.h"
#include "tests/storage/fixture.h"
#include "tests/support/status.h"

namespace tenure::sqlite {

inline constexpr char kDatabase[] = "/tenure.db";
inline constexpr char kLog[] = "/tenure.db-wal";

inline std::string BytesOf(const std::string& file) {
  std::ostringstream bytes;
  bytes << std::ifstream(file, std::ios::binary).rdbuf();
  return bytes.str();
}

inline void PutBytes(const std::string& file, const std::string& bytes) {
  std::ofstream(file, std::ios::binary | std::ios::trunc) << bytes;
}

inline void CopyDirectory(const std::string& from, const std::string& to) {
  std::filesystem::remove_all(to);
  std::filesystem::copy(from, to);
}

// The content of an image as a string for comparisons, without the bytes of its snapshot.
inline std::string Text(LogImage image) {
  Head head = HeadOf(image);
  head.transaction = 1;
  std::string text = EncodeHead(head);
  const absl::StatusOr<Recovered> recovered = image.Open(image.Held().self);
  EXPECT_OK(recovered);
  for (const raft::Entry& entry : recovered->entries) absl::StrAppend(&text, EncodeEntry(entry));
  return text;
}

// Opens the database in `directory`, and returns its content as Text() does, or the error from
// opening it. Changes no data.
inline absl::StatusOr<std::string> ReadContent(const std::string& directory) {
  absl::StatusOr<std::unique_ptr<Directory>> held = LockDirectory(directory);
  if (!held.ok()) return held.status();
  LogImage image;
  const absl::StatusOr<std::unique_ptr<Database>> database =
      Database::Open(*std::move(held), &image);
  if (!database.ok()) return database.status();
  return Text(std::move(image));
}

class SqliteTest : public ::testing::Test {
 protected:
  const ScratchDirectory scratch_;
  const std::string directory_ = scratch_ / "data";

  // Without the zeros, the size of the write-ahead log shows where a transaction ends.
  static std::unique_ptr<Storage> New(const std::string& directory) {
    return NewStorage({.directory = directory, .fill_log = false, .tidy = false});
  }
  std::unique_ptr<Storage> New() const { return New(directory_); }
  std::unique_ptr<Storage> Opened(const std::string& directory) const {
    std::unique_ptr<Storage> storage = New(directory);
    const absl::StatusOr<Recovered> recovered = storage->Open({"n1", 7});
    EXPECT_OK(recovered);
    return storage;
  }
  std::unique_ptr<Storage> Opened() const { return Opened(directory_); }
  absl::StatusOr<Recovered> Reopened(const std::string& directory) const {
    return New(directory)->Open({"n1", 7});
  }
  absl::StatusOr<Recovered> Reopened() const { return Reopened(directory_); }
};

}  // namespace tenure::sqlite

#endif  // TENURE_TESTS_STORAGE_SQLITE_FIXTURE_H_
