#include "groups/live_view.h"

#include <utility>

#include "base/threads/require_thread.h"
#include "tenure/errors.h"

namespace tenure::groups_internal {

LiveView::LiveView(const Coordinator& coordinator, const Session& session,
                   const std::string& prefix, GroupView view, std::stop_token cancel,
                   std::function<void(const absl::Status&)> on_update)
    : LoopObject(coordinator.backend()),
      feed_(std::make_shared<GroupFeed>(coordinator, prefix, session.ObservePrefix(prefix))),
      view_(std::move(view)),
      cancel_(std::move(cancel)),
      on_update_(std::move(on_update)) {}

void LiveView::Update() {
  RequireOnLoop(loop());
  if (!std::exchange(updating_, true)) Fetch();
}

void LiveView::Fetch() {
  feed_->Next(current_ ? absl::InfiniteDuration() : absl::ZeroDuration(), cancel_,
              OnLoop([this](absl::StatusOr<GroupUpdate> update) { OnFetched(std::move(update)); }));
}

void LiveView::OnFetched(absl::StatusOr<GroupUpdate> update) {
  Require(updating_, "a view has one fetch under way, as part of an update");
  if (cancel_.stop_requested()) return;
  // kAborted: nothing has changed.
  if (!update.ok() && !absl::IsAborted(update.status())) {
    if (KindOf(update.status()) != ErrorKind::kRefused)
      backoff_ = After(absl::Seconds(1), [this] { Fetch(); });
    return on_update_(update.status());
  }
  if (update.ok()) view_.Apply(*std::move(update));
  current_ = true;
  updating_ = false;
  on_update_(absl::OkStatus());
}

}  // namespace tenure::groups_internal
