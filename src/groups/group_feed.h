// Fetches the updates for a GroupView: the whole state at first and after a gap, and otherwise only
// the changes. It observes first and lists afterwards, so it misses no change in between.
#ifndef TENURE_GROUPS_GROUP_FEED_H_
#define TENURE_GROUPS_GROUP_FEED_H_

#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "groups/group_view.h"
#include "tenure/coordinator.h"
#include "tenure/observer.h"

namespace tenure::groups_internal {

// One call at a time, from any thread. Its callback runs where those of an Observer do. If the feed
// is destroyed first, the callback gets kCancelled.
class GroupFeed : public std::enable_shared_from_this<GroupFeed> {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<GroupUpdate>) &&>;

  // `observer` observes `prefix`. Only Next() needs it.
  GroupFeed(Coordinator coordinator, std::string prefix, Observer observer = {})
      : coordinator_(std::move(coordinator)),
        prefix_(std::move(prefix)),
        observer_(std::move(observer)) {}

  // Waits for the next update, as Observer::Next does.
  void Next(absl::Duration wait, const std::stop_token& cancel, Done done);
  // Reads the whole state. `timeout` applies to each page.
  void List(absl::Duration timeout, Done done);

 private:
  // A page of the last list: its last holder, and the revision that it showed.
  struct Page {
    std::string lock;
    Revision token = 0;
    Revision revision = 0;
  };

  void OnNews(News news, absl::Duration wait, const std::stop_token& cancel, Done done);
  void ListNextPage(GroupUpdate update, absl::Duration timeout, Done done);
  // Whether the last list has already shown the result of `change`.
  bool IsListed(const Change& change) const;

  Coordinator coordinator_;
  const std::string prefix_;
  Observer observer_;
  bool must_list_ = false;
  std::vector<Page> pages_;
};

}  // namespace tenure::groups_internal

#endif  // TENURE_GROUPS_GROUP_FEED_H_
