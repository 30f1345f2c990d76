// A Storage in one file (docs/internals/own_parts.md). The file's first record is an image of the
// whole content. Each later record has the batches of one sync.
#ifndef EXAMPLES_OWN_STORAGE_FILE_STORAGE_H_
#define EXAMPLES_OWN_STORAGE_FILE_STORAGE_H_

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "record_file.h"
#include "tenure/storage.h"
#include "tenure/storage_image.h"

class FileStorage final : public tenure::Storage {
 public:
  using Done = absl::AnyInvocable<void(absl::Status) &&>;

  explicit FileStorage(std::string directory) : file_(std::move(directory)) {}
  ~FileStorage() override {
    {
      const std::lock_guard lock(mutex_);
      stopping_ = true;
    }
    wake_.notify_one();
    if (writer_.joinable()) writer_.join();
  }

  absl::StatusOr<tenure::Recovered> Open(const tenure::MemberId& self) override {
    if (absl::Status status = Replay(); !status.ok()) return status;
    absl::StatusOr<tenure::Recovered> recovered = image_.Open(self);
    if (!recovered.ok()) return recovered;
    // This stores what Open has changed, and removes a torn record.
    if (absl::Status status = file_.Replace(image_.Encode()); !status.ok()) return status;
    written_ = image_;
    writer_ = std::thread([this] { WriteUntilStopped(); });
    return recovered;
  }

  void Write(tenure::raft::WriteBatch batch, Done done) override {
    std::size_t bytes = sizeof(Pending);
    for (const auto& entry : batch.entries) bytes += sizeof entry + entry.payload_bytes();
    if (batch.chunk && batch.chunk->data) bytes += batch.chunk->data->size();
    const std::lock_guard lock(mutex_);
    queue_bytes_ += bytes;
    if (queue_bytes_ > kQueueBytesMax) {
      refused_.Update(absl::UnavailableError("the disk is too slow; check it, and restart"));
    }
    if (refused_.ok()) refused_ = image_.Apply(batch);
    queue_.push_back({std::move(batch), std::move(done), refused_});
    wake_.notify_one();
  }

  absl::StatusOr<std::vector<tenure::raft::Entry>> Read(tenure::Index first, tenure::Index last,
                                                        std::size_t max_bytes) override {
    return image_.Read(first, last, max_bytes);
  }
  absl::StatusOr<tenure::raft::Payload> ReadSnapshot(tenure::Index index,
                                                     std::uint64_t offset) override {
    return image_.ReadSnapshot(index, offset);
  }
  bool durable() const override { return true; }

 private:
  static constexpr std::size_t kQueueBytesMax = std::size_t{1} << 30;
  static constexpr std::size_t kSlackBytes = std::size_t{1} << 20;

  struct Pending {
    tenure::raft::WriteBatch batch;
    Done done;
    absl::Status refused;
  };

  absl::Status Replay() {
    const absl::StatusOr<std::vector<std::string>> records = file_.Load();
    if (!records.ok() || records->empty()) return records.status();
    const auto image = tenure::StorageImage::Parse(records->front());
    if (!image.ok()) return image.status();
    image_ = *image;
    for (std::size_t i = 1; i < records->size(); ++i) {
      const auto batches = tenure::ParseBatches((*records)[i]);
      if (!batches.ok()) return batches.status();
      for (const tenure::raft::WriteBatch& batch : *batches) {
        if (absl::Status status = image_.Apply(batch); !status.ok()) {
          return absl::DataLossError(absl::StrCat("record ", i, ": ", status.message()));
        }
      }
    }
    return absl::OkStatus();
  }

  void WriteUntilStopped() {
    absl::Status disk;  // the first error of the disk
    while (true) {
      std::vector<Pending> group;
      {
        std::unique_lock lock(mutex_);
        wake_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
        if (queue_.empty()) return;
        group.swap(queue_);
        queue_bytes_ = 0;
      }
      if (disk.ok()) disk = Commit(group);
      for (Pending& write : group) std::move(write.done)(disk.ok() ? write.refused : disk);
    }
  }

  absl::Status Commit(const std::vector<Pending>& group) {
    std::string record;
    bool compact = file_.size() > 2 * file_.first_record_bytes() + kSlackBytes;
    for (const Pending& write : group) {
      if (!write.refused.ok()) break;
      if (absl::Status status = written_.Apply(write.batch); !status.ok()) return status;
      tenure::AppendBatch(write.batch, &record);
      compact |= write.batch.forget;
    }
    if (record.empty()) return absl::OkStatus();
    return compact ? file_.Replace(written_.Encode()) : file_.Append(record);
  }

  // Used by the caller's thread. The image includes the batches that are not on disk yet.
  tenure::StorageImage image_;
  absl::Status refused_;

  // Used by the writer thread. `written_` shares its bytes with `image_`.
  RecordFile file_;
  tenure::StorageImage written_;

  std::mutex mutex_;  // guards the next three
  std::vector<Pending> queue_;
  std::size_t queue_bytes_ = 0;
  bool stopping_ = false;
  std::condition_variable wake_;
  std::thread writer_;
};

#endif  // EXAMPLES_OWN_STORAGE_FILE_STORAGE_H_
