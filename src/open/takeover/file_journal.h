// Writes a SessionFile on a thread of its own, so that no Loop waits for a disk.
#ifndef TENURE_OPEN_TAKEOVER_FILE_JOURNAL_H_
#define TENURE_OPEN_TAKEOVER_FILE_JOURNAL_H_

#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/threads/steady_condition.h"
#include "client/errors/fork_check.h"
#include "client/session/session_journal.h"
#include "open/takeover/session_file.h"

namespace tenure::takeover {

class FileJournal final : public client_internal::SessionJournal {
 public:
  // Gets the first of each series of failed writes, on the journal's thread.
  using OnFailure = std::function<void(const absl::Status&)>;

  static absl::StatusOr<std::shared_ptr<FileJournal>> Start(std::unique_ptr<SessionFile> file,
                                                            OnFailure on_failure);
  ~FileJournal() override { Close(absl::ZeroDuration()); }

  void Record(SessionId session, InstanceKey key, Done done) override;
  void Erase(SessionId session, Done done) override;
  // Closes the file after the queued writes, and waits for that for at most `timeout`. Later
  // changes fail. No guard of a recorded session may be valid any more.
  void Close(absl::Duration timeout);
  bool InForkedChild() const { return fork_check_.InChild(); }

 private:
  struct Change {
    std::function<absl::Status(SessionFile&)> write;
    Done done;
  };
  // The thread shares this, because it outlives the journal if the disk hangs.
  struct Queue {
    // Waits for the next change. std::nullopt after the last one.
    std::optional<Change> Next();
    void WriteAll(std::unique_ptr<SessionFile> file, const OnFailure& on_failure);

    std::mutex mutex;
    SteadyCondition changed;
    std::deque<Change> changes;
    bool closing = false;
    bool closed = false;
  };

  void Add(Change change);

  const client_internal::ForkCheck fork_check_;
  const std::shared_ptr<Queue> queue_ = std::make_shared<Queue>();
};

}  // namespace tenure::takeover

#endif  // TENURE_OPEN_TAKEOVER_FILE_JOURNAL_H_
