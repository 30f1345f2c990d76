// Opens or creates a database, checks that it still has every acknowledged write, and prepares it
// for writing.
#include <algorithm>
#include <iterator>
#include <limits>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/require.h"
#include "storage/sqlite/database.h"
#include "tenure/errors.h"

namespace tenure::sqlite {
namespace {

// The schema. CheckStructure compares these statements with the text in sqlite_schema.
constexpr const char* kTables[] = {
    "CREATE TABLE head(id INTEGER PRIMARY KEY,record BLOB NOT NULL)",
    "CREATE TABLE log(number INTEGER PRIMARY KEY,digest BLOB NOT NULL,content BLOB NOT NULL)",
    "CREATE TABLE pieces(number INTEGER PRIMARY KEY,digest BLOB NOT NULL,content BLOB NOT NULL)"};

constexpr std::uint64_t kPageBytes = 4096;
// RewriteLog's unit: several frames, and less than the 128 KiB that SQLite writes at once
// (seekAndWriteFd in its os_unix.c).
constexpr sqlite3_int64 kRewriteBytes = 64 << 10;

}  // namespace

Head HeadOf(const LogImage& image) {
  Head head;
  head.held = image.Held();
  head.last_index = image.last_index();
  head.first_piece = image.first_piece();
  head.piece_count = image.piece_count();
  head.next_piece = image.next_piece();
  return head;
}

absl::StatusOr<std::unique_ptr<Database>> Database::Open(std::unique_ptr<Directory> directory,
                                                         LogImage* image, Report report) {
  directory->UseReserve();
  std::unique_ptr<Database> database(new Database(std::move(directory)));
  if (absl::Status loaded = database->Load(image, report); !loaded.ok()) return loaded;
  return database;
}

absl::Status Database::Load(LogImage* image, Report report) {
  const absl::StatusOr<std::uint64_t> bytes = directory_->FileBytes(directory_->database());
  if (!bytes.ok()) return bytes.status();
  const absl::StatusOr<std::uint64_t> log_bytes = directory_->FileBytes(directory_->log());
  if (!log_bytes.ok()) return log_bytes.status();
  // Checked before opening, because SQLite deletes the write-ahead log of an empty database.
  if (*bytes == 0 && *log_bytes != 0)
    return Damaged(directory_->database(),
                   "it is missing or empty, but its write-ahead log exists");

  absl::StatusOr<Connection> opened =
      Connection::Open(directory_->database(), /*create=*/true, directory_->vfs());
  if (!opened.ok()) return opened.status();
  writer_ = *std::move(opened);
  directory_->EnablePrefetch();
  const absl::StatusOr<bool> is_new = IsNew(*bytes);
  if (!is_new.ok()) return is_new.status();
  if (*is_new) {
    if (absl::Status created = Create(); !created.ok()) return created;
  }
  ReadAhead& ahead = writer_ahead_.emplace(writer_, *directory_);
  ahead.set_eager(true);
  const absl::StatusOr<std::uint64_t> used_bytes = UsedBytes();
  if (!used_bytes.ok()) return used_bytes.status();
  // One pass checks the pages, and one the digests.
  Progress progress(writer_, "checks its data", *used_bytes, /*passes=*/2, report);
  if (absl::Status whole = CheckStructure(); !whole.ok()) return whole;
  absl::StatusOr<Head> head = LoadHead();
  if (!head.ok()) return head.status();
  log_followed_ = head->log_follows;
  if (log_followed_ && *log_bytes == 0) {
    return absl::DataLossError(absl::StrCat(
        directory_->log(),
        " is missing or empty, and has the latest writes: bring it back. If it "
        "is gone for good, the data is damaged (docs/operate/recovering.md, Damaged data)"));
  }
  std::vector<std::uint64_t> begins;
  if (absl::Status loaded = LoadLog(*head, &head->held.entries); !loaded.ok()) return loaded;
  if (absl::Status loaded = LoadPieces(*head, &begins); !loaded.ok()) return loaded;
  *image = LogImage(std::move(head->held), head->first_piece, begins, head->next_piece);
  ahead.set_eager(false);
  progress.Finish();
  return absl::OkStatus();
}

// The size of the pages that hold data.
absl::StatusOr<std::uint64_t> Database::UsedBytes() {
  absl::StatusOr<Statement> pages = writer_.Prepare(
      "SELECT max(0,page_count-freelist_count) FROM pragma_page_count,pragma_freelist_count");
  if (!pages.ok()) return pages.status();
  if (const int code = pages->Step(); code != SQLITE_ROW) return writer_.Error(code);
  return pages->Number(0) * kPageBytes;
}

// True if the database was never initialized. A used database cannot look like that: Create is one
// transaction, and Begin checkpoints it into the main file before any other transaction starts.
absl::StatusOr<bool> Database::IsNew(std::uint64_t bytes) {
  std::int64_t numbers[3] = {};
  const char* const questions[] = {"PRAGMA application_id", "PRAGMA user_version",
                                   "SELECT count(*) FROM sqlite_schema"};
  for (int i = 0; i < 3; ++i) {
    const absl::StatusOr<std::string> answer = writer_.QueryText(questions[i]);
    if (!answer.ok()) return answer.status();
    if (!absl::SimpleAtoi(*answer, &numbers[i])) return Damage("its version cannot be read");
  }
  const auto [application, version, tables] = numbers;
  if (application == 0 && version == 0 && tables == 0 && bytes <= kPageBytes) return true;
  if (application != kApplicationId) return Damage("it is not a Tenure database");
  if (version > kDataFormatVersion) {
    return WithoutRestart(absl::FailedPreconditionError(absl::StrCat(
        directory_->database(), " was written by a newer version of Tenure, in format ", version,
        " (this one reads up to ", kDataFormatVersion, "): start the member with that version")));
  }
  if (version < 1) return Damage("its format version is invalid");
  format_ = static_cast<std::uint32_t>(version);
  return false;
}

absl::Status Database::Create() {
  const absl::StatusOr<Nonce> nonce = directory_->NewNonce();
  if (!nonce.ok()) return nonce.status();
  nonce_ = *nonce;
  const std::string begin = absl::StrCat("PRAGMA page_size=", kPageBytes,
                                         ";PRAGMA journal_mode=WAL;PRAGMA synchronous=FULL;"
                                         "BEGIN IMMEDIATE;PRAGMA application_id=",
                                         kApplicationId, ";PRAGMA user_version=", format_);
  absl::Status done = writer_.Run(begin.c_str());
  for (const char* const table : kTables) {
    if (done.ok()) done = writer_.Run(table);
  }
  if (done.ok()) done = writer_.Run("INSERT INTO head VALUES(1,x'')");
  if (done.ok()) done = PrepareHead();
  Head head;
  if (done.ok()) done = PutHead(&head);
  if (done.ok()) done = writer_.Run("COMMIT");
  return done.ok() ? directory_->Sync() : done;
}

// Runs SQLite's own integrity check, and compares the tables with the expected schema.
absl::Status Database::CheckStructure() {
  const absl::StatusOr<std::string> check = writer_.QueryText("PRAGMA quick_check(1)");
  if (!check.ok()) return check.status();
  // The check words a failed allocation as a finding too.
  if (*check != "ok" && sqlite3_hard_heap_limit64(-1) > 0) {
    return absl::UnavailableError(absl::StrCat(
        directory_->database(), " has failed its check (", *check,
        "), perhaps for lack of memory; start the member without SQLite's hard heap limit"));
  }
  if (*check != "ok") return Damage(*check);
  absl::StatusOr<Statement> schema = writer_.Prepare("SELECT sql FROM sqlite_schema ORDER BY name");
  if (!schema.ok()) return schema.status();
  for (const char* const table : kTables) {
    const int code = schema->Step();
    if (code != SQLITE_ROW && code != SQLITE_DONE) return writer_.Error(code);
    if (code == SQLITE_DONE || schema->Bytes(0) != table)
      return Damage("its tables do not match the expected schema");
  }
  const int code = schema->Step();
  if (code == SQLITE_ROW) return Damage("it has an unexpected table");
  return code == SQLITE_DONE ? absl::OkStatus() : writer_.Error(code);
}

absl::StatusOr<Head> Database::LoadHead() {
  const absl::StatusOr<std::string> record =
      writer_.QueryText("SELECT record FROM head WHERE id=1");
  if (!record.ok()) return record.status();
  absl::StatusOr<Head> head = DecodeHead(*record);
  if (!head.ok()) return Damage(head.status().message());
  nonce_ = head->nonce;
  transaction_ = head->transaction;

  // SQLite silently drops everything after the first damaged frame of its write-ahead log. So this
  // searches the raw file for traces (seals) of dropped transactions. One dropped transaction can
  // be an interrupted write that was never acknowledged. But a transaction starts
  // only after the previous one is synced. So traces of two mean that acknowledged data is lost.
  const absl::StatusOr<std::uint64_t> last = LastSealed(*directory_, nonce_);
  if (!last.ok()) return last.status();
  if (*last > transaction_ + 1) {
    return Damaged(directory_->log(),
                   absl::StrCat("of its transactions up to ", *last, " those after ", transaction_,
                                " cannot be read, some of which were acknowledged"));
  }
  return head;
}

absl::Status Database::LoadLog(const Head& head, std::vector<raft::Entry>* entries) {
  trimmed_through_ = head.held.trimmed_through;
  trimmed_digest_ = head.trimmed_digest;
  absl::StatusOr<Statement> rows =
      writer_.Prepare("SELECT number,digest,content FROM log ORDER BY number");
  if (!rows.ok()) return rows.status();
  trimmed_ = {trimmed_through_ + 1, trimmed_through_ + 1};
  Digest digest = trimmed_digest_;
  int code = rows->Step();
  for (; code == SQLITE_ROW; code = rows->Step()) {
    const Index index = rows->Number(0);
    if (index <= trimmed_through_) {  // trimmed, but not deleted yet
      trimmed_.first = std::min(trimmed_.first, index);
      continue;
    }
    if (index != last_index() + 1) {
      return Damage(absl::StrCat("entry ", last_index() + 1, " of its log is missing"));
    }
    digest = EntryDigest(digest, index, rows->Bytes(2));
    if (View(digest) != rows->Bytes(1)) {
      return Damage(absl::StrCat("entry ", index, " of its log does not match its digest"));
    }
    absl::StatusOr<raft::Entry> entry = DecodeEntry(rows->Bytes(2));
    if (!entry.ok() || entry->index != index) {
      return Damage(absl::StrCat("entry ", index, " of its log: ",
                                 entry.ok() ? "it has the wrong index" : entry.status().message()));
    }
    entries->push_back(*std::move(entry));
    digests_.push_back(digest);
  }
  if (code != SQLITE_DONE) return writer_.Error(code);
  if (last_index() != head.last_index || digest != head.last_digest) {
    return Damage(absl::StrCat("its log ends with entry ", last_index(), ", but should end with ",
                               head.last_index));
  }
  return absl::OkStatus();
}

absl::Status Database::LoadPieces(const Head& head, std::vector<std::uint64_t>* begins) {
  replaced_ = {0, head.first_piece};
  abandoned_ = {head.first_piece + head.piece_count, head.next_piece};
  absl::StatusOr<Statement> rows = writer_.Prepare(
      "SELECT number,digest,content FROM pieces WHERE number>=? AND number<? ORDER BY number");
  if (!rows.ok()) return rows.status();
  rows->Bind(1, replaced_.beyond).Bind(2, abandoned_.first);
  std::uint64_t bytes = 0;
  int code = rows->Step();
  for (; code == SQLITE_ROW; code = rows->Step()) {
    const std::uint64_t number = rows->Number(0);
    if (number != head.first_piece + begins->size()) break;
    if (View(PieceDigest(number, bytes, rows->Bytes(2))) != rows->Bytes(1)) {
      return Damage(absl::StrCat("its snapshot ", head.held.snapshot.index,
                                 " does not match its digest at byte ", bytes));
    }
    begins->push_back(bytes);
    bytes += rows->Bytes(2).size();
  }
  if (code != SQLITE_DONE && code != SQLITE_ROW) return writer_.Error(code);
  if (begins->size() != head.piece_count || bytes != head.held.snapshot.bytes) {
    return Damage(absl::StrCat("its snapshot ", head.held.snapshot.index, " has ", bytes,
                               " bytes of ", head.held.snapshot.bytes));
  }
  return absl::OkStatus();
}

absl::Status Database::PrepareHead() {
  absl::StatusOr<Statement> prepared = writer_.Prepare("UPDATE head SET record=? WHERE id=1");
  if (!prepared.ok()) return prepared.status();
  statements_.put_head = *std::move(prepared);
  return absl::OkStatus();
}

absl::Status Database::Prepare() {
  Require(!reader_.open(), "a database begins only once");
  if (absl::Status prepared = PrepareHead(); !prepared.ok()) return prepared;
  struct {
    Statement* statement;
    const char* sql;
  } const wanted[] = {
      {&statements_.begin, "BEGIN IMMEDIATE"},
      {&statements_.commit, "COMMIT"},
      {&log_.put, "INSERT INTO log VALUES(?,?,?)"},
      {&pieces_.put, "INSERT INTO pieces VALUES(?,?,?)"},
      // length() does not read the content: https://sqlite.org/lang_corefunc.html#length.
      {&log_.sizes,
       "SELECT number,length(content) FROM log WHERE number>=? AND number<? ORDER BY 1"},
      {&pieces_.sizes,
       "SELECT number,length(content) FROM pieces WHERE number>=? AND number<? ORDER BY 1"},
      {&log_.drop, "DELETE FROM log WHERE number>=? AND number<?"},
      {&pieces_.drop, "DELETE FROM pieces WHERE number>=? AND number<?"}};
  for (const auto& [statement, sql] : wanted) {
    absl::StatusOr<Statement> prepared = writer_.Prepare(sql);
    if (!prepared.ok()) return prepared.status();
    *statement = *std::move(prepared);
  }
  absl::StatusOr<Connection> reader =
      Connection::Open(directory_->database(), /*create=*/false, directory_->vfs());
  if (!reader.ok()) return reader.status();
  reader_ = *std::move(reader);
  absl::StatusOr<Statement> read =
      reader_.Prepare("SELECT digest,content FROM pieces WHERE number=?");
  if (!read.ok()) return read.status();
  read_piece_ = *std::move(read);
  reader_ahead_.emplace(reader_, *directory_);
  return absl::OkStatus();
}

// A checkpoint relies on a durable write-ahead log, which repairs the database after a power
// failure (https://sqlite.org/wal.html#checkpointing). After a failed sync, Linux takes the log's
// pages for clean, so another sync alone does not store them
// (https://wiki.postgresql.org/wiki/Fsync_Errors).
absl::Status Database::RewriteLog() {
  sqlite3_file* const log = writer_.log_file();
  // There is none yet if somebody had changed the journal mode.
  if (log == nullptr || log->pMethods == nullptr) return absl::OkStatus();
  sqlite3_int64 size = 0;
  int code = log->pMethods->xFileSize(log, &size);
  std::string part;
  for (sqlite3_int64 at = 0; at < size && code == SQLITE_OK; at += std::ssize(part)) {
    const auto bytes = static_cast<int>(std::min(size - at, kRewriteBytes));
    part.resize(static_cast<std::size_t>(bytes));
    code = log->pMethods->xRead(log, part.data(), bytes, at);
    if (code == SQLITE_OK) code = log->pMethods->xWrite(log, part.data(), bytes, at);
    // Each frame has a header that is not zero, so only the zeros of FillLog follow.
    if (part.find_first_not_of('\0') == std::string::npos) break;
  }
  if (code == SQLITE_OK && size > 0) code = log->pMethods->xSync(log, SQLITE_SYNC_NORMAL);
  return code == SQLITE_OK ? absl::OkStatus() : writer_.Error(code);
}

absl::Status Database::Begin(const LogImage& image, Report report, bool fill_log) {
  // Makes SQLite sync each transaction. Turns secure_delete off, because Debian's SQLite would
  // otherwise spend writes on overwriting all deleted data with zeros.
  absl::Status done = writer_.Run(
      "PRAGMA journal_mode=WAL;PRAGMA synchronous=FULL;PRAGMA secure_delete=OFF;"
      "PRAGMA journal_size_limit=67108864");
  for (const auto& [question, answer] :
       {std::pair("PRAGMA journal_mode", "wal"), std::pair("PRAGMA synchronous", "2")}) {
    const absl::StatusOr<std::string> is = writer_.QueryText(question);
    if (done.ok() && !is.ok()) done = is.status();
    if (done.ok() && *is != answer) {
      done = absl::FailedPreconditionError(
          absl::StrCat(directory_->database(), ": ", question, " is ", *is, ", not ", answer));
    }
  }
  if (done.ok()) done = Prepare();
  if (done.ok()) directory_->MarkInUse();
  // An earlier process may have written data that it could not sync. That data looks intact, but
  // may be only in the page cache. So the write-ahead log is written again, and a checkpoint copies
  // it into the database file, before any new write builds on it.
  if (done.ok()) done = RewriteLog();
  const auto sync = [this] {
    // A head that demands the log must never be left with an empty one.
    const absl::StatusOr<std::string> busy =
        writer_.QueryText(std::exchange(log_followed_, false) ? "PRAGMA wal_checkpoint(RESTART)"
                                                              : "PRAGMA wal_checkpoint(TRUNCATE)");
    if (!busy.ok()) return busy.status();
    return *busy == "0" ? absl::OkStatus() : writer_.Error(SQLITE_BUSY);
  };
  if (done.ok()) done = sync();
  if (done.ok()) done = writer_.Run("BEGIN IMMEDIATE");
  const bool empty = image.Held().cluster.empty();
  if (done.ok() && empty) done = DropAll();
  // Without parts to delete, Clear then needs no transaction.
  if (done.ok() && empty) done = DropStale(/*drop_bytes=*/0);
  // Damage can leave rows under the numbers of future parts. They hold no data, so Load does not
  // check them, but the next snapshot could not be written.
  if (done.ok() && !empty)
    done = Drop(pieces_, {image.next_piece(), std::numeric_limits<std::int64_t>::max()});
  Head head = HeadOf(image);
  if (done.ok()) done = PutHead(&head);
  if (done.ok()) done = writer_.Run("COMMIT");
  if (done.ok() && empty) done = Clear(head, report);
  if (done.ok()) done = sync();
  if (done.ok() && fill_log) done = FillLog();
  return done.ok() ? Checkpoint(std::move(head)) : done;
}

}  // namespace tenure::sqlite
