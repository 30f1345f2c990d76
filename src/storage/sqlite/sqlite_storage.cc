// The Storage on SQLite. A copy in memory (LogImage) answers reads, except for snapshot parts that
// are already on disk. A writer thread makes writes durable.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/threads/require_thread.h"
#include "base/threads/start_thread.h"
#include "base/threads/steady_condition.h"
#include "storage/log_image.h"
#include "storage/sqlite/database.h"
#include "storage/sqlite/piece_reader.h"
#include "tenure/errors.h"
#include "tenure/sqlite/storage.h"

namespace tenure::sqlite {
namespace {

// The writer deletes stale rows when no write has come for this long.
constexpr absl::Duration kIdleAfter = absl::Milliseconds(20);

// The memory that a batch needs until it is durable.
std::size_t BytesOf(const raft::WriteBatch& batch) {
  std::size_t bytes = sizeof(raft::WriteBatch);
  for (const raft::Entry& entry : batch.entries) bytes += sizeof(entry) + entry.payload_bytes();
  if (batch.chunk && batch.chunk->data != nullptr) bytes += batch.chunk->data->size();
  return bytes;
}

class SqliteStorage final : public Storage {
 public:
  explicit SqliteStorage(StorageOptions options) : options_(std::move(options)) {}
  ~SqliteStorage() override {
    StopWriting();
    reader_.reset();
    // After an error the log stays, and the next Open merges it.
    if (options_.tidy && database_ != nullptr && failed_.ok()) database_->MergeLog().IgnoreError();
  }

  absl::StatusOr<Recovered> Open(const MemberId& self) override {
    return OpenWithProgress(self, ReportNothing);
  }
  absl::StatusOr<Recovered> OpenWithProgress(const MemberId& self, Report progress) override;
  void Write(raft::WriteBatch batch, absl::AnyInvocable<void(absl::Status) &&> done) override;
  absl::StatusOr<std::vector<raft::Entry>> Read(Index first, Index last,
                                                std::size_t max_bytes) override {
    const std::lock_guard lock(mutex_);
    return image_.Read(first, last, max_bytes);
  }
  absl::StatusOr<raft::Payload> ReadSnapshot(Index index, std::uint64_t offset) override;
  void PrefetchSnapshot(Index index, std::uint64_t offset, std::size_t bytes,
                        absl::AnyInvocable<void() &&> ready) override;
  bool durable() const override { return true; }
  std::optional<DiskSpace> Space() override {
    const std::lock_guard lock(mutex_);
    space_wanted_ = space_.has_value();
    if (space_wanted_) wake_.notify_one();
    return space_;
  }

 private:
  struct Waiting {
    Change change;
    absl::AnyInvocable<void(absl::Status) &&> done;
    absl::Status status;
    std::size_t bytes = 0;
  };

  absl::Status Accept(const MutexLock& lock, Waiting& waiting);
  absl::Status StartWriting();
  void StopWriting();
  void WriteAll();
  absl::Status Commit(const std::vector<Waiting>& group, Head after);
  void FinishWrites(const std::vector<Waiting>& group, const absl::Status& committed);

  const StorageOptions options_;
  std::unique_ptr<Database> database_;  // null until Open succeeds
  std::optional<PieceReader> reader_;   // of `database_`
  std::thread writer_;

  std::mutex mutex_;
  SteadyCondition wake_;
  LogImage image_;       // includes the writes that are not durable yet
  absl::Status failed_;  // the first error; all later writes fail with it
  std::vector<Waiting> waiting_;
  // The memory of all writes that are not durable: waiting_, and those being committed.
  std::size_t waiting_bytes_ = 0;
  bool stopping_ = false;
  std::optional<DiskSpace> space_;  // absent for good if the disk cannot be measured
  bool space_wanted_ = false;
};

// ---- Opening

absl::StatusOr<Recovered> SqliteStorage::OpenWithProgress(const MemberId& self, Report progress) {
  StopWriting();
  reader_.reset();
  database_.reset();
  absl::StatusOr<std::unique_ptr<Directory>> directory = LockDirectory(options_.directory);
  if (!directory.ok()) return directory.status();
  LogImage image;
  absl::StatusOr<std::unique_ptr<Database>> database =
      Database::Open(*std::move(directory), &image, progress);
  if (!database.ok()) return database.status();
  absl::StatusOr<Recovered> recovered = image.Open(self);
  if (!recovered.ok()) {
    return WithoutRestart(
        absl::Status(recovered.status().code(),
                     absl::StrCat(options_.directory, ": ", recovered.status().message(),
                                  "; start each member with its own data directory")));
  }
  if (absl::Status begun = (*database)->Begin(image, progress, options_.fill_log); !begun.ok())
    return begun;
  image_ = std::move(image);
  database_ = *std::move(database);
  space_ = database_->Measure();
  if (absl::Status writes = StartWriting(); !writes.ok()) {
    database_.reset();
    return writes;
  }
  reader_.emplace(database_.get());
  return recovered;
}

// ---- Writing

void SqliteStorage::Write(raft::WriteBatch batch, absl::AnyInvocable<void(absl::Status) &&> done) {
  Waiting waiting;
  waiting.bytes = BytesOf(batch);
  waiting.change.batch = std::move(batch);
  waiting.done = std::move(done);
  {
    const MutexLock lock(mutex_);
    // After an error all writes fail, because each batch builds on the previous one.
    if (failed_.ok()) failed_ = Accept(lock, waiting);
    waiting.status = failed_;
    if (writer_.joinable()) {
      waiting_bytes_ += waiting.bytes;
      waiting_.push_back(std::move(waiting));
      wake_.notify_one();
      return;
    }
  }
  std::move(waiting.done)(waiting.status);
}

absl::Status SqliteStorage::Accept(const MutexLock& lock, Waiting& waiting) {
  RequireHeld(lock, mutex_);
  if (database_ == nullptr) return absl::FailedPreconditionError("the storage is not open");
  if (waiting_bytes_ + waiting.bytes > options_.queue_bytes_max) {
    return absl::UnavailableError(absl::StrCat(
        options_.directory, ": ", waiting_bytes_ + waiting.bytes,
        " bytes wait for the disk, more "
        "than ",
        options_.queue_bytes_max,
        ": the disk has stalled or is too slow; check it, and start the member again"));
  }
  return image_.Apply(waiting.change.batch, &waiting.change.effect);
}

absl::Status SqliteStorage::StartWriting() {
  stopping_ = false;
  return StartThread("disk", &writer_, [this] { WriteAll(); });
}

void SqliteStorage::StopWriting() {
  if (!writer_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    wake_.notify_one();
  }
  writer_.join();
}

// The writer thread's main function. Commits all waiting writes in one transaction, and repeats.
void SqliteStorage::WriteAll() {
  absl::Status committed;
  while (true) {
    std::vector<Waiting> group;
    Head after;
    {
      std::unique_lock lock(mutex_);
      const auto has_work = [this] { return stopping_ || space_wanted_ || !waiting_.empty(); };
      if (options_.tidy && failed_.ok() && database_->untidy() &&
          !wake_.wait_for(lock, kIdleAfter, has_work)) {
        after = HeadOf(image_);
        lock.unlock();
        committed = database_->Tidy(std::move(after));
        FinishWrites({}, committed);
        continue;
      }
      wake_.wait(lock, has_work);
      if (std::exchange(space_wanted_, false)) {
        lock.unlock();
        const std::optional<DiskSpace> space = database_->Measure();
        lock.lock();
        if (space.has_value()) space_ = space;
      }
      if (waiting_.empty() && stopping_) return;
      if (waiting_.empty()) continue;
      group.swap(waiting_);
      // Under the mutex, image_ contains exactly the writes up to the end of this group. So its
      // metadata describes the database after this commit.
      after = HeadOf(image_);
    }
    if (committed.ok()) committed = Commit(group, std::move(after));
    FinishWrites(group, committed);
    for (Waiting& waiting : group) {
      std::move(waiting.done)(committed.ok() ? std::move(waiting.status) : committed);
    }
  }
}

absl::Status SqliteStorage::Commit(const std::vector<Waiting>& group, Head after) {
  std::vector<const Change*> changes;
  for (const Waiting& waiting : group) {
    if (waiting.status.ok()) changes.push_back(&waiting.change);
  }
  // All writes of the group were refused.
  if (changes.empty()) return absl::OkStatus();
  return database_->Commit(changes, std::move(after), options_.tidy);
}

void SqliteStorage::FinishWrites(const std::vector<Waiting>& group, const absl::Status& committed) {
  const std::lock_guard lock(mutex_);
  failed_.Update(committed);
  for (const Waiting& waiting : group) {
    Require(waiting_bytes_ >= waiting.bytes, "each waiting write is counted");
    waiting_bytes_ -= waiting.bytes;
    const auto& chunk = waiting.change.batch.chunk;
    if (chunk && committed.ok() && waiting.status.ok()) {
      image_.Release(waiting.change.effect.piece, chunk->offset);
    }
  }
}

// ---- Reading

absl::StatusOr<raft::Payload> SqliteStorage::ReadSnapshot(Index index, std::uint64_t offset) {
  absl::StatusOr<LogImage::Piece> piece;
  {
    const std::lock_guard lock(mutex_);
    piece = image_.FindPiece(index, offset);
  }
  if (!piece.ok()) return piece.status();
  absl::StatusOr<raft::Payload> data = std::move(piece->data);
  // A part without bytes in memory is read from the database. The image frees a part only after its
  // commit, so the database has it.
  if (*data == nullptr) data = reader_->Take(*piece);
  if (!data.ok() || piece->begin == offset) return data;
  return std::make_shared<const std::string>((*data)->substr(offset - piece->begin));
}

void SqliteStorage::PrefetchSnapshot(Index index, std::uint64_t offset, std::size_t bytes,
                                     absl::AnyInvocable<void() &&> ready) {
  std::vector<LogImage::Piece> pieces;
  {
    const std::lock_guard lock(mutex_);
    pieces = image_.PiecesOnDisk(index, offset, bytes);
  }
  if (pieces.empty() || !reader_.has_value()) return std::move(ready)();
  reader_->Prefetch(std::move(pieces), std::move(ready));
}

}  // namespace

std::unique_ptr<Storage> NewStorage(StorageOptions options) {
  return std::make_unique<SqliteStorage>(std::move(options));
}

}  // namespace tenure::sqlite
