// Writes to the database, and reads parts of its snapshot.
#include "storage/sqlite/database.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/require.h"
#include "tenure/errors.h"

namespace tenure::sqlite {
namespace {

// To delete a row, SQLite reads all its pages, because each overflow page names the next one
// (https://sqlite.org/fileformat2.html#ovflpgs). So a transaction deletes only as many stale bytes
// of a table as it writes to that table, plus kLogDropBytes of the log. No write then waits for a
// large deletion, and a table does not grow while it has stale rows. The rest waits for Tidy.
constexpr std::uint64_t kLogDropBytes = 32 << 10;
// What Tidy deletes of each table, in about 10 ms. So does each write while room is short.
constexpr std::uint64_t kDropBytes = 1 << 20;
// The same for Clear, for which no write waits.
constexpr std::uint64_t kClearBytes = 16 << 20;
// A smaller row counts as this many bytes, which limits the rows that a transaction deletes.
constexpr std::uint64_t kRowBytesMin = 256;
// The write-ahead log is copied into the database when it has this many pages: 16 MiB.
constexpr int kLogPages = 4096;
// The same on a disk that is nearly full, or that leaves this storage little room at all.
constexpr int kShortLogPages = 256;
constexpr std::uint64_t kFreeBytesMin = 32 << 20;
constexpr std::uint64_t kUsableBytesMin = 256 << 20;

}  // namespace

absl::Status Database::Commit(absl::Span<const Change* const> changes, Head after, bool will_tidy) {
  return Transact(changes, std::move(after), will_tidy && !short_of_room_ ? 0 : kDropBytes);
}

absl::Status Database::Tidy(Head head) { return Transact({}, std::move(head), kDropBytes); }

absl::Status Database::Transact(absl::Span<const Change* const> changes, Head after,
                                std::uint64_t drop_bytes) {
  if (absl::Status begun = writer_.Finish(statements_.begin); !begun.ok()) return begun;
  for (const Change* const change : changes) {
    if (absl::Status applied = Apply(*change); !applied.ok()) return applied;
  }
  if (absl::Status dropped = DropStale(drop_bytes); !dropped.ok()) return dropped;
  if (absl::Status put = PutHead(&after); !put.ok()) return put;
  if (absl::Status done = writer_.Finish(statements_.commit); !done.ok()) return done;
  if (writer_.log_pages() < (short_of_room_ ? kShortLogPages : kLogPages)) return absl::OkStatus();
  return Checkpoint(std::move(after));
}

// Without its write-ahead log, the main file is a valid but old database. So the head that gets
// into it says that a log follows, and only the next head, in the log, takes that back. A tool such
// as sqlite3 copies that one too before it deletes the log
// (https://sqlite.org/wal.html#the_wal_file).
absl::Status Database::Checkpoint(Head head) {
  head.log_follows = true;
  if (absl::Status marked = PutHead(&head); !marked.ok()) return marked;
  absl::Status done = writer_.QueryText("PRAGMA wal_checkpoint(PASSIVE)").status();
  head.log_follows = false;
  // The log may still have room when the main file cannot grow.
  if (done.ok() || IsDiskFull(done)) done.Update(PutHead(&head));
  return done;
}

// A sync after an append must also write the file's size and blocks, which takes about twice as
// long. SQLite takes a log whose header is zeros for an empty one (walIndexRecover in its wal.c).
absl::Status Database::FillLog() {
  constexpr std::uint64_t kLogBytes = 17 << 20;  // kLogPages with their headers, and a few more
  const std::string zeros(4096, '\0');
  const auto bytes = static_cast<sqlite3_int64>(directory_->RoomForLog(kLogBytes));
  if (bytes == 0) return absl::OkStatus();
  sqlite3_file* const log = writer_.log_file();
  Require(log != nullptr && log->pMethods != nullptr, "a checkpoint has opened the log");
  int code = SQLITE_OK;
  for (sqlite3_int64 at = 0; at < bytes && code == SQLITE_OK; at += std::ssize(zeros))
    code = log->pMethods->xWrite(log, zeros.data(), static_cast<int>(zeros.size()), at);
  if (code == SQLITE_OK) code = log->pMethods->xSync(log, SQLITE_SYNC_NORMAL);
  // The storage also works without the zeros, for example under a quota.
  if (code != SQLITE_OK) code = log->pMethods->xTruncate(log, 0);
  return code == SQLITE_OK ? absl::OkStatus() : writer_.Error(code);
}

std::optional<DiskSpace> Database::Measure() {
  directory_->KeepReserve();
  std::optional<DiskSpace> disk = directory_->Measure();
  if (disk.has_value()) {
    disk->used_bytes = UsedBytes().value_or(0);
    disk->files_missing = directory_->FilesMissing();
  }
  short_of_room_ = disk.has_value() && (disk->free_bytes < kFreeBytesMin ||
                                        disk->free_bytes + disk->own_bytes < kUsableBytesMin);
  return disk;
}

// Writes one batch to the tables, with its steps in the same order as LogImage::Apply.
absl::Status Database::Apply(const Change& change) {
  const raft::WriteBatch& batch = change.batch;
  if (batch.forget) return DropAll();
  absl::Status done;
  if (batch.data_format > format_) {
    format_ = batch.data_format;
    // It is in the file's first page, so the transaction covers it
    // (https://sqlite.org/fileformat2.html#user_version_number).
    done = writer_.Run(absl::StrCat("PRAGMA user_version=", format_).c_str());
  }
  if (done.ok() && batch.chunk) done = PutPiece(*batch.chunk, change.effect.piece);
  if (batch.snapshot) {
    // The new snapshot is complete, so the parts of earlier ones can be deleted.
    replaced_.beyond = abandoned_.beyond;
    const std::uint64_t next =
        change.effect.piece + (batch.chunk && !batch.chunk->data->empty() ? 1 : 0);
    abandoned_ = {next, next};
  }
  if (change.effect.replaced_log) {
    if (done.ok()) done = Drop(log_, {batch.snapshot->index + 1, last_index() + 1});
    trimmed_.first = std::min(trimmed_.first, batch.snapshot->index + 1);
    trimmed_through_ = batch.snapshot->index;
    trimmed_digest_ = {};
    digests_.clear();
  }
  if (batch.truncate_from != 0 && batch.truncate_from <= last_index()) {
    if (done.ok()) done = Drop(log_, {batch.truncate_from, last_index() + 1});
    digests_.resize(batch.truncate_from - 1 - trimmed_through_);
  }
  for (const raft::Entry& entry : batch.entries) {
    if (done.ok()) done = Append(entry);
  }
  for (; trimmed_through_ < change.effect.trimmed_through; ++trimmed_through_) {
    trimmed_digest_ = digests_.front();
    digests_.pop_front();
  }
  return done;
}

absl::Status Database::Append(const raft::Entry& entry) {
  const std::string content = EncodeEntry(entry);
  const Digest digest =
      EntryDigest(digests_.empty() ? trimmed_digest_ : digests_.back(), entry.index, content);
  digests_.push_back(digest);
  return Put(log_, entry.index, digest, content);
}

absl::Status Database::PutPiece(const raft::SnapshotChunk& chunk, std::uint64_t number) {
  // A new snapshot begins, so the parts of an unfinished one become stale.
  if (chunk.offset == 0) abandoned_.beyond = number;
  if (chunk.data->empty()) return absl::OkStatus();
  return Put(pieces_, number, PieceDigest(number, chunk.offset, *chunk.data), *chunk.data);
}

absl::Status Database::Put(Table& table, std::uint64_t number, const Digest& digest,
                           absl::string_view content) {
  table.written_bytes += std::max<std::uint64_t>(content.size(), kRowBytesMin);
  table.put.Bind(1, number).Bind(2, View(digest)).Bind(3, content);
  return writer_.Finish(table.put);
}

absl::Status Database::Drop(Table& table, Rows rows) {
  if (rows.empty()) return absl::OkStatus();
  table.drop.Bind(1, rows.first).Bind(2, rows.beyond);
  return writer_.Finish(table.drop);
}

absl::Status Database::DropStale(std::uint64_t drop_bytes) {
  trimmed_.beyond = trimmed_through_ + 1;
  std::uint64_t budget_bytes =
      std::max(drop_bytes, kLogDropBytes) + std::exchange(log_.written_bytes, 0);
  absl::Status done = DropSome(log_, &trimmed_, &budget_bytes);
  budget_bytes = drop_bytes + std::exchange(pieces_.written_bytes, 0);
  if (done.ok()) done = DropSome(pieces_, &replaced_, &budget_bytes);
  if (done.ok()) done = DropSome(pieces_, &abandoned_, &budget_bytes);
  return done;
}

absl::Status Database::DropSome(Table& table, Rows* stale, std::uint64_t* budget_bytes) {
  if (stale->empty()) return absl::OkStatus();
  table.sizes.Bind(1, stale->first).Bind(2, stale->beyond);
  int code = table.sizes.Step();
  for (; code == SQLITE_ROW && *budget_bytes > 0; code = table.sizes.Step()) {
    *budget_bytes -= std::min(*budget_bytes, std::max(table.sizes.Number(1), kRowBytesMin));
  }
  const std::uint64_t kept = code == SQLITE_ROW ? table.sizes.Number(0) : stale->beyond;
  absl::Status listed =
      code == SQLITE_ROW || code == SQLITE_DONE ? absl::OkStatus() : writer_.Error(code);
  table.sizes.Reset();
  if (!listed.ok()) return listed;
  return Drop(table, {std::exchange(stale->first, kept), kept});
}

// Deletes the log, and makes all parts of snapshots stale. Their numbers begin anew after this, so
// Clear must delete the rest before the next part is written. Storage::Open does that (S10).
absl::Status Database::DropAll() {
  trimmed_through_ = 0;
  trimmed_digest_ = {};
  digests_.clear();
  trimmed_ = {1, 1};
  replaced_ = {0, std::numeric_limits<std::int64_t>::max()};
  abandoned_ = {};
  return writer_.Run("DELETE FROM log");
}

// Deletes the parts that DropAll has left, in several transactions.
absl::Status Database::Clear(const Head& empty, Report report) {
  const absl::StatusOr<std::uint64_t> bytes = UsedBytes();
  if (!bytes.ok()) return bytes.status();
  Progress progress(writer_, "deletes its old data", *bytes, /*passes=*/1, report);
  while (!replaced_.empty()) {
    if (absl::Status done = Transact({}, empty, kClearBytes); !done.ok()) return done;
  }
  replaced_ = {};
  progress.Finish();
  return absl::OkStatus();
}

absl::Status Database::PutHead(Head* head) {
  head->nonce = nonce_;
  head->transaction = ++transaction_;
  head->trimmed_digest = trimmed_digest_;
  head->last_digest = digests_.empty() ? trimmed_digest_ : digests_.back();
  const std::string record = EncodeHead(*head);
  statements_.put_head.Bind(1, record);
  if (absl::Status done = writer_.Finish(statements_.put_head); !done.ok()) return done;
  return writer_.changes() == 1 ? absl::OkStatus() : Damage("its head is missing");
}

absl::StatusOr<raft::Payload> Database::ReadPiece(std::uint64_t number, std::uint64_t begin) {
  const int code = read_piece_.Bind(1, number).Step();
  absl::StatusOr<raft::Payload> piece = nullptr;
  if (code != SQLITE_ROW && code != SQLITE_DONE) {
    piece = reader_.Error(code);
  } else if (code == SQLITE_DONE ||
             View(PieceDigest(number, begin, read_piece_.Bytes(1))) != read_piece_.Bytes(0)) {
    piece = reader_.Damage(absl::StrCat("its snapshot does not match its digest at byte ", begin));
  } else {
    piece = std::make_shared<const std::string>(read_piece_.Bytes(1));
  }
  read_piece_.Reset();
  return piece;
}

}  // namespace tenure::sqlite
