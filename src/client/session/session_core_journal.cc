// SessionCore: keeps its record in the SessionJournal.
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/threads/scoped_lock.h"
#include "client/session/session_core.h"

namespace tenure::client_internal {
namespace {

// How long opening a session waits for its journal record. A hung disk must not stop the opening:
// without a record, a crash merely leaves the session's locks held for its TTL.
constexpr absl::Duration kRecordTimeout = absl::Milliseconds(500);
// How long a request with a lock_delay waits for the erasure of the session's journal record. The
// session's later requests wait behind that request.
constexpr absl::Duration kEraseTimeout = absl::Seconds(2);

}  // namespace

SessionJournal::Done SessionCore::AwaitJournal(absl::Duration timeout,
                                               void (*then)(SessionCore&, const absl::Status&)) {
  mutex_.RequireHeld();
  const auto finish = [weak = weak_from_this(), then,
                       finished = std::make_shared<bool>()](const absl::Status& result) {
    const SessionPtr self = weak.lock();
    if (self != nullptr && !std::exchange(*finished, true)) then(*self, result);
  };
  journal_timer_ = loop().At(loop().Now() + timeout, [finish] {
    finish(absl::UnavailableError("its disk does not answer"));
  });
  return [backend = std::weak_ptr(backend_), finish](const absl::Status& result) {
    if (const std::shared_ptr<Backend> alive = backend.lock())
      alive->loop().Post([finish, result] { finish(result); });
  };
}

void SessionCore::Record() {
  calls_.OnRecorded();
  const auto then = [](SessionCore& self, const absl::Status& /*recorded*/) { self.BeginUse(); };
  group_->journal()->Record(id(), key_, AwaitJournal(kRecordTimeout, then));
}

void SessionCore::EraseRecord() {
  if (std::exchange(erasing_, true)) return;
  const auto then = [](SessionCore& self, const absl::Status& erased) { self.OnErased(erased); };
  group_->journal()->Erase(id(), AwaitJournal(kEraseTimeout, then));
}

void SessionCore::OnErased(const absl::Status& erased) {
  ScopedLock lock(mutex_);
  erasing_ = false;
  const std::vector<CallTable::Step> steps = calls_.OnErasureEnded(erased.ok());
  for (const auto& [call, actions] : steps) ApplyLocked(call, actions);
  lock.unlock();
  absl::StatusOr<Reply> error(absl::UnavailableError(absl::StrCat(
      "a lock_delay needs the session's record erased from the session file, which failed (",
      erased.message(), "): try again, or start without TENURE_SESSION_FILE")));
  for (const auto& [call, actions] : steps) CarryOut(shared_from_this(), call, actions, &error);
}

}  // namespace tenure::client_internal
