// The database of a storage on disk. Opening it checks all data. Each change is atomic.
#ifndef TENURE_STORAGE_SQLITE_DATABASE_H_
#define TENURE_STORAGE_SQLITE_DATABASE_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "storage/log_image.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/directory.h"
#include "storage/sqlite/format.h"
#include "storage/sqlite/progress.h"
#include "storage/sqlite/read_ahead.h"
#include "tenure/raft_types.h"

namespace tenure::sqlite {

// A write batch, and what LogImage::Apply did with it.
struct Change {
  raft::WriteBatch batch;
  LogImage::Effect effect;
};

// Builds the database's metadata row (Head, format.h) from the image. The database fills in the
// nonce, the transaction number and the digests.
Head HeadOf(const LogImage& image);

class Database {
 public:
  // Opens the database in the directory or creates an empty one, and checks everything in it. Does
  // not change the data. `image` receives the content. If the data is large, `report` gets lines of
  // progress.
  static absl::StatusOr<std::unique_ptr<Database>> Open(std::unique_ptr<Directory> directory,
                                                        LogImage* image,
                                                        Report report = ReportNothing);

  // Prepares for writing; call after LogImage::Open. If that dropped all data, this call deletes
  // it.
  absl::Status Begin(const LogImage& image, Report report = ReportNothing, bool fill_log = true);

  // Writes all changes or nothing, in one synced transaction. `after` is HeadOf the image once all
  // these changes are applied. After an error the database cannot be used any more.
  absl::Status Commit(absl::Span<const Change* const> changes, Head after, bool will_tidy = false);

  // Whether trimmed entries or parts of old snapshots are left. Tidy deletes some, in a transaction
  // like Commit's. That takes room, so on a nearly full disk the entries wait for later writes.
  bool untidy() const {
    return (!trimmed_.empty() && !short_of_room_) || !replaced_.empty() || !abandoned_.empty();
  }
  absl::Status Tidy(Head head);
  // Empties the write-ahead log into the database. No write may follow.
  absl::Status MergeLog() { return writer_.QueryText("PRAGMA wal_checkpoint(TRUNCATE)").status(); }

  // Measures the disk, and renews the reserve. Call it on the thread of Commit.
  std::optional<DiskSpace> Measure();

  // Reads a committed part of a snapshot. May run on another thread than Commit.
  absl::StatusOr<raft::Payload> ReadPiece(std::uint64_t number, std::uint64_t begin);

 private:
  // The statements for the table of the log, or for that of the snapshots' parts.
  struct Table {
    Statement put, sizes, drop;
    std::uint64_t written_bytes = 0;  // in the current transaction
  };
  struct Statements {
    Statement begin, commit, put_head;
  };
  // The row numbers from `first` to `beyond` - 1. Not all of them need to have a row.
  struct Rows {
    std::uint64_t first = 0;
    std::uint64_t beyond = 0;
    bool empty() const { return first >= beyond; }
  };

  explicit Database(std::unique_ptr<Directory> directory) : directory_(std::move(directory)) {}

  absl::Status Load(LogImage* image, Report report);
  absl::StatusOr<std::uint64_t> UsedBytes();
  absl::StatusOr<bool> IsNew(std::uint64_t bytes);
  absl::Status Create();
  absl::Status CheckStructure();
  absl::StatusOr<Head> LoadHead();
  absl::Status LoadLog(const Head& head, std::vector<raft::Entry>* entries);
  absl::Status LoadPieces(const Head& head, std::vector<std::uint64_t>* begins);
  absl::Status PrepareHead();
  absl::Status Prepare();
  absl::Status Clear(const Head& empty, Report report);
  absl::Status RewriteLog();
  absl::Status FillLog();  // the write-ahead log must be empty

  // Commit, which deletes about `drop_bytes` more of the snapshots' stale parts than it writes.
  absl::Status Transact(absl::Span<const Change* const> changes, Head after,
                        std::uint64_t drop_bytes);
  absl::Status Checkpoint(Head head);
  absl::Status Apply(const Change& change);
  absl::Status Append(const raft::Entry& entry);
  absl::Status PutPiece(const raft::SnapshotChunk& chunk, std::uint64_t number);
  absl::Status Put(Table& table, std::uint64_t number, const Digest& digest,
                   absl::string_view content);
  absl::Status Drop(Table& table, Rows rows);
  absl::Status DropStale(std::uint64_t drop_bytes);
  // Deletes rows from the front of `stale` until `budget_bytes` is used up, and reduces both.
  absl::Status DropSome(Table& table, Rows* stale, std::uint64_t* budget_bytes);
  absl::Status DropAll();
  absl::Status PutHead(Head* head);
  absl::Status Damage(absl::string_view why) const { return writer_.Damage(why); }
  Index last_index() const { return trimmed_through_ + digests_.size(); }

  const std::unique_ptr<Directory> directory_;  // first, because it must outlive the connections
  Connection writer_;
  Statements statements_;  // prepared on writer_
  Table log_, pieces_;     // prepared on writer_
  Connection reader_;      // reads parts of snapshots without waiting for a transaction
  Statement read_piece_;
  std::optional<ReadAhead> writer_ahead_, reader_ahead_;

  std::uint32_t format_ = 1;   // the highest WriteBatch::data_format so far
  bool log_followed_ = false;  // Head::log_follows at Open: a Checkpoint was interrupted
  bool short_of_room_ = false;
  Nonce nonce_ = {};
  std::uint64_t transaction_ = 0;  // the number of the last transaction
  // The last trimmed entry, its digest, and the digests of all entries after it.
  Index trimmed_through_ = 0;
  Digest trimmed_digest_ = {};
  std::deque<Digest> digests_;
  // Stale rows, which are deleted a few at a time: the trimmed entries, the parts before the
  // complete snapshot, and the parts between that snapshot and the unfinished one. So the
  // unfinished snapshot begins at abandoned_.beyond.
  Rows trimmed_;
  Rows replaced_;
  Rows abandoned_;
};

}  // namespace tenure::sqlite

#endif  // TENURE_STORAGE_SQLITE_DATABASE_H_
