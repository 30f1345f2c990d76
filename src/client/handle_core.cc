#include "client/handle_core.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace tenure::client_internal {

const std::shared_ptr<HandleCore>& HandleCore::Of(const std::shared_ptr<HandleCore>& core) {
  static const auto* const refuses =
      new std::shared_ptr<HandleCore>(std::make_shared<HandleCore>());
  return core != nullptr ? core : *refuses;
}

void HandleCore::Start(const CallPtr& call, std::stop_token cancel) const {
  absl::Status refusal = Refusal();
  if (refusal.ok() && call->time() < absl::ZeroDuration()) {
    refusal = absl::InvalidArgumentError(
        absl::StrCat("a wait must not be negative: ", absl::FormatDuration(call->time())));
  }
  if (!refusal.ok()) return call->End(nullptr, std::move(refusal), /*told=*/false);
  if (session_ != nullptr) return session_->Start(call, std::move(cancel));
  if (const SessionPtr session = coordinator_->UsableSession()) {
    return session->Start(call, std::move(cancel));
  }
  const absl::Duration limit =
      call->is_try() ? kTryTime : std::max(call->time(), absl::Milliseconds(1));
  coordinator_->WithSession(
      limit, cancel,
      [call, cancel, start = loop().Now(), &loop = loop()](absl::StatusOr<SessionPtr> session) {
        if (!session.ok()) return call->End(nullptr, session.status(), /*told=*/false);
        call->set_left(call->time() - absl::Nanoseconds(loop.Now().HolderElapsedNs(start)));
        (*session)->Start(call, cancel);
      });
}

}  // namespace tenure::client_internal
