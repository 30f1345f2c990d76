// Corrupted files: acknowledged data is either intact or reported as lost.
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/sqlite/connection.h"
#include "tests/storage/sqlite/fixture.h"
#include "tests/support/sanitized.h"
#include "tests/support/status.h"

namespace tenure::sqlite {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr std::size_t kPage = 4096;
constexpr std::size_t kFrame = kPage + 24;

class SqliteDamageTest : public SqliteTest {
 protected:
  // Writes a log with several kinds of entries, a snapshot of two pieces, a replaced snapshot and
  // an unfinished one.
  void Fill() const {
    const std::unique_ptr<Storage> storage = Opened();
    raft::WriteBatch batch = Entering(20);
    batch.entries[0].kind = raft::EntryKind::kConfiguration;
    batch.entries[0].configuration = ConfigurationOf("n1");
    batch.entries[9].payload = std::make_shared<const std::string>(9000, 'p');
    ASSERT_OK(WriteTo(*storage, std::move(batch)));
    ASSERT_OK(WriteTo(*storage, LastPiece(3, 1, 0, std::string(5000, 'a'))));
    ASSERT_OK(WriteTo(*storage, Piece(5, 0, std::string(5000, 'b'))));
    batch = LastPiece(5, 1, 5000, "end");
    batch.trim_through = 4;
    ASSERT_OK(WriteTo(*storage, std::move(batch)));
    ASSERT_OK(WriteTo(*storage, Piece(7, 0, std::string(2000, 'c'))));
  }
  // Opens and closes the storage, which moves the write-ahead log's content into the database file.
  void Settle() const { ASSERT_OK(Reopened()); }

  // Changes rows by SQL, without updating their digests.
  void Change(const std::string& sql) const {
    absl::StatusOr<Connection> other = Connection::Open(directory_ + kDatabase, false);
    ASSERT_OK(other);
    const absl::Status changed = other->Run(sql.c_str());
    ASSERT_OK(changed);
    ASSERT_EQ(*other->QueryText("PRAGMA wal_checkpoint(TRUNCATE)"), "0");
  }
  void ExpectLoss(const std::string& why) const {
    const absl::Status status = Reopened().status();
    EXPECT_EQ(status.code(), absl::StatusCode::kDataLoss) << status;
    EXPECT_THAT(std::string(status.message()),
                AllOf(HasSubstr(directory_), HasSubstr(why),
                      HasSubstr("Move all files of its directory aside")));
  }
};

// C23: a corrupted entry that was acknowledged must not be mistaken for an interrupted write.
TEST_F(SqliteDamageTest, C23_CorruptCommittedEntryIsReportedNotTruncated) {
  {
    const std::unique_ptr<Storage> storage = Opened();
    ASSERT_OK(WriteTo(*storage, Entering(0)));
    for (Index index = 1; index <= 5; ++index) {
      raft::WriteBatch batch = Append({EntryAt(index, 1, absl::StrCat("payload ", index))});
      ASSERT_OK(WriteTo(*storage, std::move(batch)));
    }
  }
  Settle();
  const std::string intact = BytesOf(directory_ + kDatabase);
  for (const Index index : {1, 3, 5}) {
    std::string bytes = intact;
    const std::size_t at = bytes.find(absl::StrCat("payload ", index));
    ASSERT_NE(at, bytes.npos);
    bytes[at] ^= 0x10;
    PutBytes(directory_ + kDatabase, bytes);
    for (int again = 0; again < 2; ++again)
      ExpectLoss(absl::StrCat("entry ", index, " of its log"));
    EXPECT_EQ(BytesOf(directory_ + kDatabase), bytes) << "opening changed the damaged file";
  }
  PutBytes(directory_ + kDatabase, intact);
  EXPECT_THAT(Indexes(Reopened()->entries), ElementsAre(1, 2, 3, 4, 5));
}

// C23: SQLite treats everything after a bad frame of its write-ahead log as an interrupted write.
TEST_F(SqliteDamageTest, C23_CorruptionInsideWriteAheadLogIsDataLossNotATornWrite) {
  std::vector<std::size_t> ends;
  {
    const std::unique_ptr<Storage> storage = Opened();
    ASSERT_OK(WriteTo(*storage, Entering(0)));
    for (Index index = 1; index <= 6; ++index) {
      ends.push_back(BytesOf(directory_ + kLog).size());
      ASSERT_OK(WriteTo(*storage, Append({EntryAt(index, 1)})));
    }
  }
  const std::string intact = BytesOf(directory_ + kLog);
  for (std::size_t i = 0; i < 5; ++i) {
    // Corrupts, in turn: the header of a write-ahead log frame, the frame's page, a transaction's
    // last frame, and a whole transaction.
    for (const auto& [at, count] :
         std::vector<std::pair<std::size_t, std::size_t>>{{ends[i], 1},
                                                          {ends[i] + 9, 1},
                                                          {ends[i] + 2000, 1},
                                                          {ends[i + 1] - kFrame + 7, 1},
                                                          {ends[i + 1] - 1, 1},
                                                          {ends[i], ends[i + 1] - ends[i]}}) {
      std::string bytes = intact;
      for (std::size_t j = at; j < at + count; ++j) bytes[j] ^= 0x55;
      PutBytes(directory_ + kLog, bytes);
      ExpectLoss("some of which were acknowledged");
      ASSERT_EQ(BytesOf(directory_ + kLog), bytes) << "opening changed the damaged file";
    }
  }
  // With a corrupted file header, SQLite would treat the write-ahead log as empty.
  std::string bytes = intact;
  bytes[3] ^= 1;
  PutBytes(directory_ + kLog, bytes);
  ExpectLoss("some of which were acknowledged");
  PutBytes(directory_ + kLog, intact);
  EXPECT_EQ(Reopened()->entries.size(), 6u);
}

TEST_F(SqliteDamageTest, ZerosHideNoCorruptionInsideWriteAheadLog) {
  {
    const std::unique_ptr<Storage> storage = NewStorage({.directory = directory_, .tidy = false});
    ASSERT_OK(storage->Open({"n1", 7}));
    ASSERT_OK(WriteTo(*storage, Entering(0)));
    for (Index index = 1; index <= 3; ++index)
      ASSERT_OK(WriteTo(*storage, Append({EntryAt(index, 1)})));
  }
  const std::string intact = BytesOf(directory_ + kLog);
  EXPECT_GT(intact.size(), 16u << 20);
  // A header of zeros makes the log look like one that was only filled.
  for (const std::size_t zeros : {kFrame, std::size_t{32}}) {
    PutBytes(directory_ + kLog, std::string(intact).replace(0, zeros, zeros, '\0'));
    ExpectLoss("some of which were acknowledged");
  }
  PutBytes(directory_ + kLog, intact);
  EXPECT_EQ(Reopened()->entries.size(), 3u);
}

TEST_F(SqliteDamageTest, MissingDatabaseFileBesideWriteAheadLogIsDataLoss) {
  Fill();
  const std::string log = BytesOf(directory_ + kLog);
  ASSERT_GT(log.size(), kPage);
  for (const bool empty : {true, false}) {
    if (empty) PutBytes(directory_ + kDatabase, "");
    if (!empty) std::filesystem::remove(directory_ + kDatabase);
    ExpectLoss("but its write-ahead log exists");
    EXPECT_EQ(BytesOf(directory_ + kLog), log);
  }
}

TEST_F(SqliteDamageTest, DeletedOrAlteredRowsAndTablesAreReportedAsDataLoss) {
  Fill();
  Settle();
  CopyDirectory(directory_, scratch_ / "intact");
  const std::string kHead = "its head";
  for (const auto& [sql, why] : std::vector<std::pair<std::string, std::string>>{
           {"DELETE FROM log WHERE number=20", "ends with entry 19, but should end with 20"},
           {"DELETE FROM log WHERE number=5", "entry 5 of its log is missing"},
           {"DELETE FROM log WHERE number=12", "entry 12 of its log is missing"},
           {"DELETE FROM log", "ends with entry 4, but should end with 20"},
           {"UPDATE log SET number=21 WHERE number=20", "entry 20 of its log is missing"},
           {"UPDATE log SET content=(SELECT content FROM log WHERE number=7),"
            "digest=(SELECT digest FROM log WHERE number=7) WHERE number=8",
            "entry 8 of its log does not match"},
           {"INSERT INTO log SELECT 21,digest,content FROM log WHERE number=20", "entry 21"},
           {"DELETE FROM pieces WHERE number=1", "snapshot 5 has"},
           {"DELETE FROM pieces WHERE number=2", "snapshot 5 has"},
           {"UPDATE pieces SET content=x'00' WHERE number=2", "snapshot 5 does not match"},
           {"DELETE FROM head", kHead},
           {"UPDATE head SET record=x''", kHead},
           {"DROP TABLE pieces", "its tables"},
           {"CREATE TABLE more(x)", ""}}) {
    CopyDirectory(scratch_ / "intact", directory_);
    Change(sql);
    ExpectLoss(why);
  }
}

// Restores an old copy of the head row, which records where the log ends. This simulates a disk
// that lost the last write to that row.
// Such rows appear if a page of the log is written to the place of a page of the snapshots.
TEST_F(SqliteDamageTest, StrayRowsBeyondTheLastPieceDoNotBlockTheNextSnapshot) {
  Fill();
  Change("INSERT OR IGNORE INTO pieces SELECT number-1,digest,content FROM log");
  EXPECT_EQ(Reopened()->snapshot.index, 5u);
  {
    const std::unique_ptr<Storage> storage = Opened();
    ASSERT_OK(WriteTo(*storage, Piece(9, 0, "new ")));
    ASSERT_OK(WriteTo(*storage, LastPiece(9, 1, 4, "snapshot")));
  }
  EXPECT_EQ(Reopened()->snapshot.index, 9u);
}

TEST_F(SqliteDamageTest, OutdatedMetadataRowIsReportedAsDataLoss) {
  Fill();
  Settle();
  std::string record;
  {
    absl::StatusOr<Connection> other = Connection::Open(directory_ + kDatabase, false);
    record = *other->QueryText("SELECT hex(record) FROM head");
  }
  ASSERT_OK(WriteTo(*Opened(), Append({EntryAt(21, 2)})));
  Change(absl::StrCat("UPDATE head SET record=x'", record, "'"));
  ExpectLoss("ends with entry 21, but should end with 20");
}

TEST_F(SqliteDamageTest, ReadingCorruptSnapshotPieceFails) {
  Fill();
  Settle();
  const std::unique_ptr<Storage> storage = Opened();
  EXPECT_EQ(ReadWholeSnapshot(*storage, 5), std::string(5000, 'b') + "end");
  std::string bytes = BytesOf(directory_ + kDatabase);
  const std::size_t at = bytes.find(std::string(1000, 'b'));
  ASSERT_NE(at, bytes.npos);
  // Reopening empties SQLite's page cache, so the read below sees the damaged file.
  storage->Open({"n1", 7}).IgnoreError();
  std::fstream(directory_ + kDatabase, std::ios::in | std::ios::out | std::ios::binary)
          .seekp(static_cast<std::streamoff>(at + 100))
      << '!';
  const absl::Status status = storage->ReadSnapshot(5, 100).status();
  EXPECT_EQ(status.code(), absl::StatusCode::kDataLoss) << status;
  EXPECT_EQ(**storage->ReadSnapshot(5, 5001), "nd");
}

// ---- Flipped bits throughout a file

struct Outcome {
  std::size_t harmless = 0;
  std::size_t last_lost = 0;
  std::size_t reported = 0;
};

// Flips bits of `file`, one at a time, and opens the database after each flip. Opening must fail,
// or give the content `held`. A flip in the last transaction, which starts at offset `last_begin`,
// may also give the previous content, `before`.
Outcome FlipBytes(const std::string& directory, const std::string& file, std::size_t stride,
                  const std::string& held, const std::string& before, std::size_t last_begin) {
  Outcome outcome;
  const std::string intact = BytesOf(file);
  std::string bytes = intact;
  // Chooses which bytes to flip: each of the file's first 128, every fifth of each page's first 128
  // (the headers), and one in `stride` elsewhere.
  const auto step = [&](std::size_t at) { return at < 128 ? 1 : at % kPage < 128 ? 5 : stride; };
  for (std::size_t at = 0; at < bytes.size(); at += step(at)) {
    for (const char flip : {'\x01', '\x80'}) {
      bytes[at] = static_cast<char>(intact[at] ^ flip);
      PutBytes(file, bytes);
      const absl::StatusOr<std::string> found = ReadContent(directory);
      if (!found.ok()) {
        const bool newer = absl::IsFailedPrecondition(found.status()) &&
                           absl::StrContains(found.status().message(), "newer version");
        EXPECT_TRUE(absl::IsDataLoss(found.status()) || newer) << at << ": " << found.status();
        ++outcome.reported;
      } else if (*found == held) {
        ++outcome.harmless;
      } else {
        EXPECT_EQ(*found, before) << "unexpected content after a flip at " << at;
        EXPECT_GE(at, last_begin) << "more than the last transaction is lost";
        ++outcome.last_lost;
      }
    }
    bytes[at] = intact[at];
  }
  PutBytes(file, intact);
  return outcome;
}

// Outside the headers of the file and its pages, only one byte in this many is flipped, because
// each flip opens and checks the whole database.
constexpr std::size_t kStride = testing::kSanitized ? 487 : 61;

TEST_F(SqliteDamageTest, FlippedDatabaseByteIsHarmlessOrReported) {
  Fill();
  Settle();
  const std::string held = *ReadContent(directory_);
  const Outcome outcome = FlipBytes(directory_, directory_ + kDatabase, kStride, held, held, 0);
  EXPECT_GT(outcome.harmless, 0u);
  EXPECT_GT(outcome.reported, 0u);
  EXPECT_EQ(*ReadContent(directory_), held);
}

TEST_F(SqliteDamageTest, FlippedWriteAheadLogByteIsReportedOrLosesAtMostLastTransaction) {
  Fill();
  Settle();
  const std::unique_ptr<Storage> storage = Opened();
  ASSERT_OK(WriteTo(*storage, Append({EntryAt(21, 2), EntryAt(22, 2)})));
  ASSERT_OK(WriteTo(*storage, Append({EntryAt(23, 2)})));
  CopyDirectory(directory_, scratch_ / "copy");
  const std::string before = *ReadContent(scratch_ / "copy");
  const std::size_t last_begin = BytesOf(directory_ + kLog).size();
  ASSERT_OK(WriteTo(*storage, Append({EntryAt(24, 2)})));
  CopyDirectory(directory_, scratch_ / "copy");
  const std::string held = *ReadContent(scratch_ / "copy");
  const Outcome outcome =
      FlipBytes(scratch_ / "copy", scratch_ / "copy" + kLog, kStride, held, before, last_begin);
  EXPECT_GT(outcome.last_lost, 0u);
  EXPECT_GT(outcome.reported, 0u);
}

}  // namespace
}  // namespace tenure::sqlite
