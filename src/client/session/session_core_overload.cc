// SessionCore: refuses the calls that an overloaded cluster cannot answer in time.
#include <algorithm>
#include <utility>

#include "base/scoped_lock.h"
#include "client/errors/describe.h"
#include "client/session/session_core.h"

namespace tenure::client_internal {
namespace {

constexpr absl::Duration kRetryAfterMin = absl::Milliseconds(100);

}  // namespace

absl::Duration SessionCore::RetryAfterOverload(Instant now) const {
  mutex_.RequireHeld();
  return std::max(window_.limit().TimeNeeded(now), kRetryAfterMin);
}

void SessionCore::RefuseAtStart(const SessionPtr& self, const CallPtr& call, Instant now,
                                ScopedLock<AdaptiveMutex>& lock) {
  const absl::Duration retry_after = RetryAfterOverload(now);
  lock.unlock();
  group_->WarnOfOverload(now, loop());
  Call::Fail(*callbacks_, call, self,
             OverloadStatus(NameOf(call->operation()), call->patience(), retry_after),
             /*caller_notified=*/false);
}

void SessionCore::RefuseAtFront(const SessionPtr& self, const CallPtr& call,
                                ScopedLock<AdaptiveMutex>& lock) {
  call->ClaimCaller();
  lock.unlock();
  // Only the Loop may ask the backend for its trouble.
  callbacks_->RunLater([self, call] {
    call->End(self, self->ResultAtTimeout(*call, /*silent=*/false).status(),
              /*caller_notified=*/false);
  });
}

absl::StatusOr<Reply> SessionCore::ResultAtTimeout(const Call& call, bool silent) {
  const absl::Status trouble = backend_->TroubleOf(call.operation());
  if (!call.is_wait_ || call.queued_ != nullptr || !trouble.ok())
    return call.ResultAtTimeout(silent, trouble);
  const Instant now = loop().Now();
  ScopedLock lock(mutex_);
  const bool is_overloaded =
      window_.limit().IsOverloaded(call.patience() - call.TimeLeft(now), now);
  const absl::Duration retry_after = RetryAfterOverload(now);
  lock.unlock();
  if (!is_overloaded) return call.ResultAtTimeout(silent, trouble);
  if (call.sequence() == 0) group_->WarnOfOverload(now, loop());
  return OverloadStatus(NameOf(call.operation()), call.patience(), retry_after);
}

void SessionCore::OnLeaderReached() {
  Locked([this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { window_.OnLeaderReached(loop().Now()); });
  SendHeldBack();
}

void SessionCore::OnPostponed(Sequence sequence) {
  Locked([&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (const CallPtr& call = window_.Find(sequence)) window_.Discount(*call);
  });
  SendHeldBack();
}

void SessionCore::OnQueueFull() {
  Locked([this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { window_.OnQueueFull(loop().Now()); });
}

}  // namespace tenure::client_internal
