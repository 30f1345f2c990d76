// The state of a GroupObserver: a view, and the feed that keeps it up to date.
#ifndef TENURE_GROUPS_GROUP_FOLLOWER_H_
#define TENURE_GROUPS_GROUP_FOLLOWER_H_

#include <atomic>
#include <memory>
#include <stop_token>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "groups/group_feed.h"
#include "groups/group_names.h"
#include "groups/group_view.h"
#include "tenure/coordinator.h"
#include "tenure/work_group.h"

namespace tenure::groups_internal {

// Thread-safe, because it admits one call at a time.
class GroupFollower : public std::enable_shared_from_this<GroupFollower> {
 public:
  GroupFollower(const Coordinator& coordinator, const GroupNames& names);

  const Coordinator& coordinator() const { return coordinator_; }
  // See GroupObserver::Next.
  void Next(absl::Duration wait, const std::stop_token& cancel, GroupObserver::Callback done);

 private:
  const Coordinator coordinator_;
  const absl::Status name_status_;
  std::atomic<bool> busy_{false};
  GroupView view_;
  const std::shared_ptr<GroupFeed> feed_;
};

}  // namespace tenure::groups_internal

#endif  // TENURE_GROUPS_GROUP_FOLLOWER_H_
