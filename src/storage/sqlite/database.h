// The database of a storage on disk. Opening it checks all data. Each change is atomic.
#ifndef TENURE_STORAGE_SQLITE_DATABASE_H_
#define TENURE_STORAGE_SQLITE_DATABASE_H_

#include <cstdint>
#include <deque>
#include <memory>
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
  // not change the data. `image` receives the content.
  static absl::StatusOr<std::unique_ptr<Database>> Open(std::unique_ptr<Directory> directory,
                                                        LogImage* image);

  // Prepares for writing; call after LogImage::Open. Deletes the data that LogImage::Open dropped.
  absl::Status Begin(const LogImage& image);

  // Writes all changes or nothing, in one synced transaction. `after` is HeadOf the image once all
  // these changes are applied. After an error the database cannot be used any more.
  absl::Status Commit(absl::Span<const Change* const> changes, Head after);

  // Reads a committed part of a snapshot. May run on another thread than Commit.
  absl::StatusOr<raft::Payload> ReadPiece(std::uint64_t number, std::uint64_t begin);

 private:
  struct Statements {
    Statement begin, commit, put_head, put_entry, put_piece, drop_entries, drop_pieces;
  };

  explicit Database(std::unique_ptr<Directory> directory) : directory_(std::move(directory)) {}

  absl::Status Load(LogImage* image);
  absl::StatusOr<bool> IsNew(std::uint64_t bytes);
  absl::Status Create();
  absl::Status CheckStructure();
  absl::StatusOr<Head> LoadHead();
  absl::Status LoadLog(const Head& head, std::vector<raft::Entry>* entries);
  absl::Status LoadPieces(const Head& head, std::vector<std::uint64_t>* begins);
  absl::Status PrepareHead();
  absl::Status Prepare();

  absl::Status Apply(const Change& change);
  absl::Status Append(const raft::Entry& entry);
  absl::Status PutPiece(const raft::SnapshotChunk& chunk, std::uint64_t number);
  // Deletes the rows of entries `first` to `last`, both included.
  absl::Status DropEntries(Index first, Index last);
  // Deletes the snapshot parts numbered `first` to `beyond` - 1.
  absl::Status DropPieces(std::uint64_t first, std::uint64_t beyond);
  absl::Status DropSome();
  absl::Status DropAll();
  absl::Status PutHead(Head* head);
  absl::Status Damage(absl::string_view why) const { return Damaged(directory_->database(), why); }
  Index last_index() const { return trimmed_through_ + digests_.size(); }

  const std::unique_ptr<Directory> directory_;
  Connection writer_;
  Statements statements_;  // prepared on writer_
  Connection reader_;      // reads parts of snapshots without waiting for a transaction
  Statement read_piece_;

  Nonce nonce_ = {};
  std::uint64_t transaction_ = 0;  // the number of the last transaction
  // The last trimmed entry, its digest, and the digests of all entries after it.
  Index trimmed_through_ = 0;
  Digest trimmed_digest_ = {};
  std::deque<Digest> digests_;
  // Rows of trimmed entries and of replaced snapshots are deleted a few at a time. These are the
  // lowest entry index and part number that may not be deleted yet.
  Index stale_entry_ = 0;
  std::uint64_t stale_piece_ = 0;
  // The numbers of the first parts of the complete snapshot and of the unfinished one.
  std::uint64_t first_piece_ = 0;
  std::uint64_t making_piece_ = 0;
};

}  // namespace tenure::sqlite

#endif  // TENURE_STORAGE_SQLITE_DATABASE_H_
