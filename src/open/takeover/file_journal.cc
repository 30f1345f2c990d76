#include "open/takeover/file_journal.h"

#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/threads/start_thread.h"

namespace tenure::takeover {

absl::StatusOr<std::shared_ptr<FileJournal>> FileJournal::Start(std::unique_ptr<SessionFile> file,
                                                                OnFailure on_failure) {
  auto journal = client_internal::MakeForThisProcess<FileJournal>();
  absl::StatusOr<std::thread> writer =
      StartThreadFor("sessions", "the session file",
                     [queue = journal->queue_, file = std::move(file),
                      on_failure = std::move(on_failure)]() mutable {
                       queue->WriteAll(std::move(file), on_failure);
                     });
  if (!writer.ok()) return writer.status();
  writer->detach();
  return journal;
}

void FileJournal::Record(SessionId session, InstanceKey key, Done done) {
  Add({[session, key](SessionFile& file) { return file.Add({session, key}); }, std::move(done)});
}

void FileJournal::Erase(SessionId session, Done done) {
  const bool sync = done != nullptr;
  Add({[session, sync](SessionFile& file) { return file.Erase(session, sync); }, std::move(done)});
}

void FileJournal::Add(Change change) {
  {
    const std::lock_guard lock(queue_->mutex);
    if (!queue_->closing && queue_->changes.size() < 2 * kSlotsMax) {
      queue_->changes.push_back(std::move(change));
      return queue_->changed.notify_all();
    }
  }
  if (change.done) std::move(change.done)(absl::UnavailableError("it takes no more writes"));
}

void FileJournal::Close(absl::Duration timeout) {
  std::unique_lock lock(queue_->mutex);
  queue_->closing = true;
  queue_->changed.notify_all();
  queue_->changed.wait_for(lock, timeout, [this] { return queue_->closed; });
}

std::optional<FileJournal::Change> FileJournal::Queue::Next() {
  std::unique_lock lock(mutex);
  changed.wait(lock, [this] { return closing || !changes.empty(); });
  if (changes.empty()) return std::nullopt;
  Change next = std::move(changes.front());
  changes.pop_front();
  return next;
}

void FileJournal::Queue::WriteAll(std::unique_ptr<SessionFile> file, const OnFailure& on_failure) {
  bool was_ok = true;
  while (std::optional<Change> change = Next()) {
    const absl::Status written = change->write(*file);
    if (std::exchange(was_ok, written.ok()) && !written.ok()) on_failure(written);
    if (change->done) std::move(change->done)(written);
  }
  file.reset();
  const std::lock_guard lock(mutex);
  closed = true;
  changed.notify_all();
}

}  // namespace tenure::takeover
