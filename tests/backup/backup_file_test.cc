// The format of a backup file, and what happens to damaged files.
#include "backup/backup_file.h"

#include <string>

#include "tests/backup/fixture.h"

namespace tenure::backup {
namespace {

absl::Status ParseInParts(absl::string_view bytes, std::size_t part_bytes = 1 << 20) {
  BackupParser parser;
  for (std::size_t at = 0; at < bytes.size(); at += part_bytes) {
    if (absl::Status added = parser.Add(bytes.substr(at, part_bytes)); !added.ok()) return added;
  }
  return parser.Finish().status();
}

class BackupFileTest : public BackupFixture {
 protected:
  void SetUp() override {
    Start();
    Execute(0, 3);
    info_ = ValueOf(TakeBackup(client_, file_));
    good_ = ContentOf(file_);
  }
  // The good file with another byte at `at`, and a matching checksum.
  std::string Resealed(std::size_t at, char byte) const {
    std::string content = good_.substr(0, good_.size() - kChecksumBytes);
    content[at] = byte;
    Sha256 checksum;
    checksum.Add(content);
    return content + checksum.Finish();
  }

  BackupInfo info_;
  std::string good_;
};

TEST_F(BackupFileTest, GoodFileParsesInPartsOfAnySize) {
  EXPECT_EQ(ValueOf(CheckBackup(file_)), info_);
  EXPECT_EQ(info_.bytes, good_.size());
  for (const std::size_t part_bytes : {1, 7, 31, 32, 33, 64, 96, 97})
    EXPECT_EQ(ParseInParts(good_, part_bytes), absl::OkStatus()) << part_bytes;
}

TEST_F(BackupFileTest, ChangeOfAnyByteIsDataLoss) {
  for (std::size_t at = 0; at < good_.size(); ++at) {
    std::string bad = good_;
    bad[at] = static_cast<char>(bad[at] ^ (1 << at % 8));
    ASSERT_EQ(ParseInParts(bad).code(), absl::StatusCode::kDataLoss) << at;
  }
}

TEST_F(BackupFileTest, CutAtAnyByteIsReportedAsSuch) {
  for (std::size_t size = 0; size < good_.size(); ++size) {
    const absl::Status status = ParseInParts(good_.substr(0, size));
    ASSERT_EQ(status.code(), absl::StatusCode::kDataLoss) << size;
    ASSERT_THAT(MessageOf(status), HasSubstr("is cut off")) << size;
  }
}

TEST_F(BackupFileTest, ExtendedFileAndOtherFileAreRefused) {
  EXPECT_THAT(MessageOf(ParseInParts(good_ + "\n")), HasSubstr("is longer than"));
  EXPECT_THAT(MessageOf(ParseInParts(good_ + good_)), HasSubstr("is longer than"));
  EXPECT_THAT(MessageOf(ParseInParts("SQLite format 3")), HasSubstr("is not a backup"));
}

TEST_F(BackupFileTest, IntactFileOfLaterFormatAsksForLaterRelease) {
  const absl::Status status = ParseInParts(Resealed(15, 2));
  EXPECT_EQ(status.code(), absl::StatusCode::kUnimplemented);
  EXPECT_THAT(MessageOf(status), HasSubstr("later release of Tenure: it has format 2"));
}

TEST_F(BackupFileTest, MatchingChecksumDoesNotHideWrongContent) {
  EXPECT_THAT(MessageOf(ParseInParts(Resealed(55, 9))), HasSubstr("header does not match"));
  EXPECT_THAT(MessageOf(ParseInParts(Resealed(kHeaderBytes, 0))), HasSubstr("cannot be loaded"));
}

}  // namespace
}  // namespace tenure::backup
