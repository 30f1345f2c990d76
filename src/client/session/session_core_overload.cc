// SessionCore: refuses the calls that an overloaded cluster cannot answer in time.
#include <algorithm>

#include "base/threads/scoped_lock.h"
#include "client/errors/describe.h"
#include "client/session/session_core.h"

namespace tenure::client_internal {
namespace {

constexpr absl::Duration kRetryAfterMin = absl::Milliseconds(100);
constexpr absl::Duration kRetryAfterMax = absl::Seconds(1);

absl::Duration RetryAfterOf(const ConcurrencyLimit& limit) {
  return std::clamp(limit.TimeNeeded(), kRetryAfterMin, kRetryAfterMax);
}

}  // namespace

absl::Status SessionCore::OverloadStatusOf(const Call& call) const {
  mutex_.RequireHeld();
  return OverloadStatus(NameOf(call.operation()), call.patience(), RetryAfterOf(window_.limit()));
}

WorkChain::Work SessionCore::Shed(const SessionPtr& self, const CallPtr& call, Instant now,
                                  ScopedLock<AdaptiveMutex>& lock) {
  const absl::Duration retry_after = RetryAfterOf(window_.limit());
  lock.unlock();
  group_->WarnOfOverload(now, loop());
  return [self, call, retry_after] {
    call->End(self, OverloadStatus(NameOf(call->operation()), call->patience(), retry_after),
              /*caller_notified=*/false);
  };
}

void SessionCore::OnLeaderReached() {
  Locked([this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { window_.OnLeaderReached(loop().Now()); });
  SendHeldBack();
}

void SessionCore::OnPostponed(Sequence sequence) {
  Locked([&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (const CallPtr& call = window_.Find(sequence)) window_.OnPostponed(*call);
  });
  SendHeldBack();
}

void SessionCore::OnQueueFull() {
  Locked([this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { window_.OnQueueFull(loop().Now()); });
}

}  // namespace tenure::client_internal
