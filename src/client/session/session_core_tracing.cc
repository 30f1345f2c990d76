// SessionCore: notices the calls that may become slow (src/client/README.md, Slow calls).
#include <algorithm>
#include <memory>

#include "base/threads/scoped_lock.h"
#include "client/session/session_core.h"
#include "client/tracing/call_record.h"

namespace tenure::client_internal {

void SessionCore::ExpectLastingCalls() { has_lasting_calls_ = true; }

void SessionCore::NoteStage(Call& call) {
  mutex_.RequireHeld();
  if (call.caller == Caller::kAnswered) return;
  const Place place = call.stage < Stage::kSent ? Place::kClient : Place::kWay;
  if (call.lacks_record() && !call.is_meant_to_last && !has_lasting_calls_ && watch_->logs()) {
    const Instant began = call.started == Instant() ? loop().Now() : call.started;
    call.record = watch_->Notice(call.operation(), began, place);
  }
  if (call.record == nullptr) return;
  call.stage == Stage::kQueued ? call.record->OnQueued(call.queued) : call.record->MoveTo(place);
}

// Half the threshold leaves the timer room to be late.
void SessionCore::SetSlowTimer() {
  needs_slow_timer_ = false;
  slow_timer_ = loop().At(loop().Now() + watch_->slow_call() / 2, [weak = weak_from_this()] {
    if (const SessionPtr self = weak.lock()) self->OnSlowTimer();
  });
}

void SessionCore::OnSlowTimer() {
  const ScopedLock lock(mutex_);
  needs_slow_timer_ = true;
  noticed_through_ = std::max(noticed_through_, calls_.sequences().through());
  while (noticed_through_ < calls_.sequences().last()) {
    const CallPtr call = calls_.window().Find(++noticed_through_);
    if (call != nullptr && call->stage != Stage::kQueued) NoteStage(*call);
  }
}

}  // namespace tenure::client_internal
