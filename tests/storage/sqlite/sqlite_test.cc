// Tests of the SQLite storage beyond contract_test.cc: persistence, the directory lock, write
// and read errors, and crashes.
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstddef>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/sqlite/connection.h"
#include "tenure/version.h"
#include "tests/storage/sqlite/fixture.h"
#include "tests/support/status.h"

namespace tenure::sqlite {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST_F(SqliteTest, ReopenedDirectoryHasAllWritesIncludingOnePendingAtDestruction) {
  {
    const std::unique_ptr<Storage> storage = Opened();
    EXPECT_TRUE(storage->durable());
    ASSERT_OK(WriteTo(*storage, Entering(5)));
    ASSERT_OK(WriteTo(*storage, LastPiece(3, 1, 0, "state")));
    raft::WriteBatch batch = Append({EntryAt(5, 4), EntryAt(6, 4)});
    batch.truncate_from = 5;
    batch.trim_through = 2;
    batch.hard_state = raft::HardState{
        .term = 4, .vote = {"n3", 1}, .promise_max_ns = 9, .diverged_at = 3, .abstains = true};
    // The test does not wait, because the destructor completes pending writes.
    storage->Write(std::move(batch), [](absl::Status status) { EXPECT_OK(status); });
  }
  const std::unique_ptr<Storage> storage = New();
  const absl::StatusOr<Recovered> recovered = storage->Open({"n1", 99});
  ASSERT_OK(recovered);
  EXPECT_EQ(recovered->cluster, (ClusterId{1, 2}));
  EXPECT_EQ(recovered->self, (MemberId{"n1", 7}));
  EXPECT_EQ(
      recovered->hard_state,
      (raft::HardState{
          .term = 4, .vote = {"n3", 1}, .promise_max_ns = 9, .diverged_at = 3, .abstains = true}));
  EXPECT_EQ(recovered->trimmed_through, 2u);
  EXPECT_THAT(Indexes(recovered->entries), ElementsAre(3, 4, 5, 6));
  EXPECT_EQ(recovered->entries[2].term, 4u);
  EXPECT_EQ(recovered->snapshot.index, 3u);
  EXPECT_EQ(*recovered->snapshot.configuration, *ConfigurationOf("s"));
  EXPECT_EQ(ReadWholeSnapshot(*storage, 3), "state");
}

// Makes one of SQLite's reads fail with EIO (https://sqlite.org/c3ref/vfs.html, xSetSystemCall).
class FailingRead {
 public:
  explicit FailingRead(int after) {
    reads_left = after;
    for (const char* const name : {"pread", "pread64"})
      vfs_->xSetSystemCall(vfs_, name, reinterpret_cast<sqlite3_syscall_ptr>(Read));
  }
  ~FailingRead() { vfs_->xSetSystemCall(vfs_, nullptr, nullptr); }
  static bool has_failed() { return reads_left < 0; }

 private:
  static ssize_t Read(int descriptor, void* to, std::size_t bytes, off_t at) {
    if (reads_left-- != 0) return pread(descriptor, to, bytes, at);
    errno = EIO;
    return -1;
  }

  static inline std::atomic<int> reads_left = 0;
  sqlite3_vfs* const vfs_ = sqlite3_vfs_find("unix");
};

TEST_F(SqliteTest, FailedReadAtAnyPointIsAnErrorOfTheDiskAndDamagesNothing) {
  for (int restart = 0; restart < 2; ++restart) {  // so both the database and its log have data
    const std::unique_ptr<Storage> storage = Opened();
    ASSERT_OK(WriteTo(*storage, restart == 0 ? Entering(5) : Append({EntryAt(6, 1)})));
    ASSERT_OK(WriteTo(*storage, LastPiece(2 + restart, 1, 0, std::string(20'000, 's'))));
  }
  const std::string copy = directory_ + "-copy";
  int errors = 0;
  for (int reads = 0;; ++reads) {
    CopyDirectory(directory_, copy);
    absl::Status status;
    {
      const FailingRead failing(reads);
      const std::unique_ptr<Storage> storage = New(copy);
      status = storage->Open({"n1", 1}).status();
      if (status.ok()) status = storage->ReadSnapshot(3, 0).status();
    }
    if (!FailingRead::has_failed()) break;
    errors += status.ok() ? 0 : 1;
    ASSERT_TRUE(status.ok() || absl::IsUnavailable(status)) << reads << ": " << status;
    ASSERT_EQ(Reopened(copy).value().entries.back().index, 6) << reads;
  }
  EXPECT_GT(errors, 10);
}

// A member opens the data directory of another member. This happens if a disk was copied, or
// mounted on the wrong machine.
TEST_F(SqliteTest, AnotherMembersDirectoryIsRefused) {
  ASSERT_OK(WriteTo(*Opened(), Entering(1)));
  const absl::Status status = New()->Open({"n2", 1}).status();
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(status.message()), HasSubstr(directory_));
  EXPECT_THAT(std::string(status.message()), HasSubstr("member n1, not of n2"));
  EXPECT_THAT(Indexes(Reopened()->entries), ElementsAre(1));
}

TEST_F(SqliteTest, DataOfMemberThatNeverJoinedAClusterIsDroppedOnOpen) {
  {
    const std::unique_ptr<Storage> storage = Opened();
    raft::WriteBatch batch = LastPiece(1, 1, 0, "state");
    batch.hard_state = raft::HardState{.term = 3};
    batch.entries = {EntryAt(2, 1)};
    ASSERT_OK(WriteTo(*storage, std::move(batch)));
  }
  const absl::StatusOr<Recovered> recovered = New()->Open({"n2", 8});
  ASSERT_OK(recovered);
  EXPECT_TRUE(recovered->cluster.empty());
  EXPECT_THAT(recovered->entries, IsEmpty());
  const std::unique_ptr<Storage> storage = Opened();
  ASSERT_OK(WriteTo(*storage, Entering(3)));
  EXPECT_TRUE(absl::IsNotFound(storage->ReadSnapshot(1, 0).status()));
}

TEST_F(SqliteTest, DirectoryInUseCannotBeOpenedAgain) {
  const std::unique_ptr<Storage> storage = Opened();
  ASSERT_OK(WriteTo(*storage, Entering(1)));
  const absl::Status second = Reopened().status();
  EXPECT_EQ(second.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(second.message()), HasSubstr("in use by another process"));
  const pid_t child = fork();
  if (child == 0) _exit(absl::IsFailedPrecondition(Reopened().status()) ? 0 : 1);
  int status = -1;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
  ASSERT_OK(WriteTo(*storage, Append({EntryAt(2, 1)})));
}

TEST_F(SqliteTest, NewDirectoryIsAccessibleOnlyToItsOwner) {
  Opened();
  struct stat made;
  ASSERT_EQ(stat(directory_.c_str(), &made), 0);
  EXPECT_EQ(made.st_mode & 0777, 0700u);
  ASSERT_EQ(stat((directory_ + kDatabase).c_str(), &made), 0);
  EXPECT_EQ(made.st_mode & 0077 & ~0044, 0u);
}

TEST_F(SqliteTest, PathThatSqliteWouldReadAsAUriIsRefused) {
  const absl::Status status = Reopened("file://" + directory_).status();
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition) << status;
  EXPECT_THAT(std::string(status.message()), HasSubstr("give its path without `file:`"));
}

TEST_F(SqliteTest, ErrorNamesDirectoryThatCannotBeCreated) {
  for (const std::string& wrong : {scratch_ / "nowhere/data", std::string("/dev/null")}) {
    const absl::Status status = Reopened(wrong).status();
    EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition) << status;
    EXPECT_THAT(std::string(status.message()), HasSubstr(wrong));
  }
  EXPECT_TRUE(absl::IsInvalidArgument(Reopened("").status()));
}

TEST_F(SqliteTest, DatabaseInNewerFormatIsRefused) {
  ASSERT_OK(WriteTo(*Opened(), Entering(1)));
  {
    absl::StatusOr<Connection> other = Connection::Open(directory_ + kDatabase, false);
    ASSERT_OK(other->Run(absl::StrCat("PRAGMA user_version=", kDataFormatVersion + 1).c_str()));
  }
  const absl::Status status = Reopened().status();
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition) << status;
  EXPECT_THAT(std::string(status.message()), HasSubstr("start the member with that version"));
}

TEST_F(SqliteTest, FormatRisesWithTheFirstWriteThatNeedsItAndNeverFalls) {
  ASSERT_OK(WriteTo(*Opened(), Entering(1)));
  for (const auto& [written, stored] : {std::pair(1u, "1"), {2u, "2"}, {1u, "2"}}) {
    ASSERT_OK(WriteTo(*Opened(), {.hard_state = raft::HardState{9, {}}, .data_format = written}));
    absl::StatusOr<Connection> other = Connection::Open(directory_ + kDatabase, false);
    EXPECT_EQ(other->QueryText("PRAGMA user_version").value(), stored);
  }
}

TEST_F(SqliteTest, DatabaseOfAnotherProgramIsRefusedAndLeftUnchanged) {
  ASSERT_EQ(mkdir(directory_.c_str(), 0700), 0);
  {
    absl::StatusOr<Connection> other = Connection::Open(directory_ + kDatabase, true);
    ASSERT_OK(other->Run("CREATE TABLE theirs(x)"));
  }
  const std::string bytes = BytesOf(directory_ + kDatabase);
  EXPECT_TRUE(absl::IsDataLoss(Reopened().status()));
  EXPECT_EQ(BytesOf(directory_ + kDatabase), bytes);
}

// ---- Errors

// Limits the size of this process's files while the object exists.
class FileLimit {
 public:
  explicit FileLimit(rlim_t bytes) {
    former_handler_ = signal(SIGXFSZ, SIG_IGN);
    getrlimit(RLIMIT_FSIZE, &former_);
    const rlimit limit = {bytes, former_.rlim_max};
    EXPECT_EQ(setrlimit(RLIMIT_FSIZE, &limit), 0);
  }
  FileLimit(const FileLimit&) = delete;
  FileLimit& operator=(const FileLimit&) = delete;
  ~FileLimit() {
    setrlimit(RLIMIT_FSIZE, &former_);
    signal(SIGXFSZ, former_handler_);
  }

 private:
  rlimit former_;
  sighandler_t former_handler_;
};

// C22: after one failed write all later writes fail too, even if the disk would accept them.
TEST_F(SqliteTest, C22_FailedWriteMakesAllLaterWritesFailUntilReopen) {
  {
    const std::unique_ptr<Storage> storage = Opened();
    ASSERT_OK(WriteTo(*storage, Entering(1)));
    absl::Status failed;
    {
      const FileLimit limit(64 << 10);
      failed = WriteTo(*storage, Append({EntryAt(2, 1, std::string(256 << 10, 'x'))}));
    }
    ASSERT_TRUE(absl::IsUnavailable(failed)) << failed;
    EXPECT_THAT(std::string(failed.message()), HasSubstr(directory_ + kDatabase));
    // The limit is lifted, but writes still fail.
    EXPECT_EQ(WriteTo(*storage, {}), failed);
    EXPECT_EQ(WriteTo(*storage, Append({EntryAt(3, 1)})), failed);
  }
  const std::unique_ptr<Storage> storage = New();
  EXPECT_THAT(Indexes(storage->Open({"n1", 7})->entries), ElementsAre(1));
  EXPECT_OK(WriteTo(*storage, Append({EntryAt(2, 1)})));
}

TEST_F(SqliteTest, OpenFailsOnFullDiskAndLosesNothing) {
  ASSERT_OK(WriteTo(*Opened(), Entering(1)));
  {
    const FileLimit limit(1);
    EXPECT_TRUE(absl::IsUnavailable(Reopened().status()));
  }
  EXPECT_THAT(Indexes(Reopened()->entries), ElementsAre(1));
}

TEST_F(SqliteTest, WriteBeyondQueueByteLimitFailsWithAllLaterOnesButEarlierOnesComplete) {
  const std::unique_ptr<Storage> storage =
      NewStorage({.directory = directory_, .queue_bytes_max = 100000});
  ASSERT_OK(storage->Open({"n1", 7}));
  ASSERT_OK(WriteTo(*storage, Entering(0)));
  std::vector<absl::Status> done;
  const auto write = [&](raft::WriteBatch batch) {
    storage->Write(std::move(batch), [&](absl::Status status) { done.push_back(status); });
  };
  write(Append({EntryAt(1, 1)}));
  write(Append({EntryAt(2, 1, std::string(100000, 'x'))}));
  write(Append({EntryAt(2, 1)}));
  const absl::Status last = WriteTo(*storage, {});
  EXPECT_TRUE(absl::IsUnavailable(last));
  EXPECT_THAT(std::string(last.message()), HasSubstr("wait for the disk"));
  EXPECT_THAT(done, ElementsAre(absl::OkStatus(), last, last));
}

TEST_F(SqliteTest, WriteBeforeOpenFails) {
  const std::unique_ptr<Storage> storage = New();
  EXPECT_TRUE(absl::IsFailedPrecondition(WriteTo(*storage, Entering(1))));
}

// ---- Crashes

TEST_F(SqliteTest, SigkillLosesNothingThatWasAcknowledged) {
  Index before = 0;
  for (const Index awaited : {1u, 10u, 100u, 400u}) {
    int ends[2];
    ASSERT_EQ(pipe(ends), 0);
    const pid_t child = fork();
    if (child == 0) {
      const std::unique_ptr<Storage> storage = New();
      Index last = storage->Open({"n1", 7})->entries.size();
      if (last == 0 && !WriteTo(*storage, Entering(0)).ok()) _exit(1);
      std::atomic<int> waiting = 0;
      while (true) {
        while (waiting > 20) {
        }
        ++waiting;
        const Index index = ++last;
        storage->Write(Append({EntryAt(index, 1, std::string(index % 5000, 'x'))}),
                       [&, index](absl::Status status) {
                         --waiting;
                         if (!status.ok()) _exit(1);
                         if (write(ends[1], &index, sizeof index) < 0) _exit(1);
                       });
      }
    }
    close(ends[1]);
    Index acknowledged = 0;
    while (acknowledged < before + awaited &&
           read(ends[0], &acknowledged, sizeof acknowledged) == sizeof acknowledged) {
    }
    kill(child, SIGKILL);
    while (read(ends[0], &acknowledged, sizeof acknowledged) == sizeof acknowledged) {
    }
    close(ends[0]);
    int status = 0;
    ASSERT_EQ(waitpid(child, &status, 0), child);
    ASSERT_TRUE(WIFSIGNALED(status));
    const absl::StatusOr<Recovered> recovered = Reopened();
    ASSERT_OK(recovered);
    ASSERT_GE(recovered->entries.size(), acknowledged);
    for (Index i = 1; i <= recovered->entries.size(); ++i) {
      ASSERT_EQ(recovered->entries[i - 1].payload_bytes(), i % 5000);
    }
    before = recovered->entries.size();
  }
}

// Copies the data directory inside each write's callback. The writer thread is then between two
// transactions, with further writes queued.
TEST_F(SqliteTest, CopyTakenDuringWritesHasAllAcknowledgedEntries) {
  constexpr Index kEntries = 40;
  {
    const std::unique_ptr<Storage> storage = Opened();
    ASSERT_OK(WriteTo(*storage, Entering(0)));
    for (Index index = 1; index <= kEntries; ++index) {
      storage->Write(Append({EntryAt(index, 1)}), [this, index](absl::Status status) {
        ASSERT_OK(status);
        CopyDirectory(directory_, scratch_ / absl::StrCat("copy", index));
      });
    }
  }
  for (Index index = 1; index <= kEntries; ++index) {
    const absl::StatusOr<Recovered> recovered = Reopened(scratch_ / absl::StrCat("copy", index));
    ASSERT_OK(recovered);
    EXPECT_GE(recovered->entries.size(), index);
  }
}

// Cuts the write-ahead log at many offsets within a transaction. That transaction must be dropped,
// and the earlier ones must be intact.
TEST_F(SqliteTest, TornLastTransactionIsDropped) {
  std::vector<std::size_t> ends;
  std::vector<std::string> held;
  const std::unique_ptr<Storage> storage = Opened();
  ASSERT_OK(WriteTo(*storage, Entering(0)));
  for (Index index = 1; index <= 4; ++index) {
    raft::WriteBatch batch = Append({EntryAt(index, 1, std::string(index * 3000, 'x'))});
    ASSERT_OK(WriteTo(*storage, std::move(batch)));
    ends.push_back(BytesOf(directory_ + kLog).size());
    CopyDirectory(directory_, scratch_ / "copy");
    held.push_back(*ReadContent(scratch_ / "copy"));
  }
  const std::string log = BytesOf(directory_ + kLog);
  for (std::size_t i = 0; i + 1 < ends.size(); ++i) {
    for (std::size_t end = ends[i]; end < ends[i + 1]; end += 397) {
      PutBytes(scratch_ / "copy" + kLog, log.substr(0, end));
      ASSERT_EQ(*ReadContent(scratch_ / "copy"), held[i]) << end;
      // Simulates a sector that never reached the disk, although later sectors did.
      std::string hole = log.substr(0, ends[i + 1]);
      for (std::size_t at = end; at < std::min(end + 512, hole.size()); ++at) hole[at] = 0;
      PutBytes(scratch_ / "copy" + kLog, hole);
      const absl::StatusOr<std::string> found = ReadContent(scratch_ / "copy");
      ASSERT_OK(found);
      ASSERT_TRUE(*found == held[i] || *found == held[i + 1]) << end;
    }
  }
  // After the cut-off transaction is dropped, the storage must accept and keep new writes.
  PutBytes(scratch_ / "copy" + kLog, log.substr(0, ends[2] + 5000));
  {
    const std::unique_ptr<Storage> cut = Opened(scratch_ / "copy");
    ASSERT_OK(WriteTo(*cut, Append({EntryAt(4, 2)})));
  }
  EXPECT_EQ(Reopened(scratch_ / "copy")->entries.back().term, 2u);
}

TEST_F(SqliteTest, DatabaseWithoutItsLogIsRefusedUntilTheLogIsBack) {
  ASSERT_OK(WriteTo(*Opened(), Entering(5)));
  ASSERT_OK(WriteTo(*Opened(), Append({EntryAt(6, 4)})));
  const std::string log = BytesOf(directory_ + kLog);
  std::filesystem::remove(directory_ + kLog);
  // The first refusal leaves an empty log.
  for (int start = 0; start < 2; ++start)
    EXPECT_THAT(Reopened().status().ToString(), HasSubstr("tenure.db-wal is missing"));
  PutBytes(directory_ + kLog, log);
  EXPECT_EQ(Reopened().value().entries.size(), 6U);
}

TEST_F(SqliteTest, DatabaseOpensAfterAToolHasMergedAndDeletedItsLog) {
  ASSERT_OK(WriteTo(*Opened(), Entering(5)));
  sqlite3* tool = nullptr;
  ASSERT_EQ(sqlite3_open((directory_ + kDatabase).c_str(), &tool), SQLITE_OK);
  EXPECT_EQ(sqlite3_exec(tool, "SELECT * FROM log", nullptr, nullptr, nullptr), SQLITE_OK);
  sqlite3_close(tool);
  ASSERT_FALSE(std::filesystem::exists(directory_ + kLog));
  EXPECT_EQ(Reopened().value().entries.size(), 5U);
}

TEST_F(SqliteTest, StorageReportsDeletedFilesAndKeepsWorking) {
  const std::unique_ptr<Storage> storage = Opened();
  std::filesystem::remove_all(directory_);
  EXPECT_FALSE(storage->Space().value().files_missing);  // measured before
  ASSERT_OK(WriteTo(*storage, Entering(5)));
  EXPECT_TRUE(storage->Space().value().files_missing);
}

}  // namespace
}  // namespace tenure::sqlite
