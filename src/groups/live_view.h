// A member's GroupView of one prefix, which it updates for as long as it needs it.
#ifndef TENURE_GROUPS_LIVE_VIEW_H_
#define TENURE_GROUPS_LIVE_VIEW_H_

#include <functional>
#include <memory>
#include <stop_token>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "groups/group_feed.h"
#include "groups/group_view.h"
#include "groups/loop_object.h"
#include "tenure/coordinator.h"
#include "tenure/session.h"

namespace tenure::groups_internal {

// Call it on the Loop only.
class LiveView : public LoopObject<LiveView> {
 public:
  // `on_update` gets OK after each update, or an error. After a transient error the update goes on.
  LiveView(const Coordinator& coordinator, const Session& session, const std::string& prefix,
           GroupView view, std::stop_token cancel,
           std::function<void(const absl::Status&)> on_update);

  const GroupView& view() const { return view_; }
  // Whether the view has caught up, and has not been set aside since.
  bool current() const { return current_; }
  // Catches up, or else waits for the next change. Does nothing while an update is under way.
  void Update();
  // Says that no Update() follows for now, so the view will fall behind.
  void SetAside() { current_ &= updating_; }

 private:
  void Fetch();
  void OnFetched(absl::StatusOr<GroupUpdate> update);

  const std::shared_ptr<GroupFeed> feed_;
  GroupView view_;
  const std::stop_token cancel_;
  const std::function<void(const absl::Status&)> on_update_;
  bool current_ = false;
  bool updating_ = false;
  TimerHandle backoff_;
};

}  // namespace tenure::groups_internal

#endif  // TENURE_GROUPS_LIVE_VIEW_H_
