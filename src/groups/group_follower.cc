#include "groups/group_follower.h"

#include <utility>

namespace tenure::groups_internal {

GroupFollower::GroupFollower(const Coordinator& coordinator, const GroupNames& names)
    : coordinator_(coordinator),
      name_status_(names.Check()),
      view_(names),
      feed_(std::make_shared<GroupFeed>(coordinator, names.prefix(),
                                        coordinator.ObservePrefix(names.prefix()))) {}

void GroupFollower::Next(absl::Duration wait, const std::stop_token& cancel,
                         GroupObserver::Callback done) {
  if (!name_status_.ok()) return std::move(done)(name_status_);
  if (busy_.exchange(true)) {
    return std::move(done)(
        absl::FailedPreconditionError("another Next of this group's observer is in progress; call "
                                      "Next again when it has returned"));
  }
  feed_->Next(
      wait, cancel,
      [weak = weak_from_this(),
       done = std::move(done)](absl::StatusOr<GroupUpdate> update) mutable {
        std::shared_ptr<GroupFollower> self = weak.lock();
        if (self == nullptr)
          return std::move(done)(absl::CancelledError("the group's observer was destroyed"));
        absl::StatusOr<GroupDescription> result;
        if (update.ok()) {
          self->view_.Apply(*std::move(update));
          result = self->view_.Describe();
        } else {
          result = update.status();
        }
        self->busy_ = false;
        self = nullptr;
        std::move(done)(std::move(result));
      });
}

}  // namespace tenure::groups_internal
