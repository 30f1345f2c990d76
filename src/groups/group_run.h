// One call of WorkGroup::Run. It keeps a Membership going: after a transient error it pauses, and
// then joins again with a new session.
#ifndef TENURE_GROUPS_GROUP_RUN_H_
#define TENURE_GROUPS_GROUP_RUN_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/backoff.h"
#include "groups/group_names.h"
#include "groups/loop_object.h"
#include "groups/membership.h"
#include "tenure/coordinator.h"
#include "tenure/work_group.h"

namespace tenure::groups_internal {

class GroupRun final : public LoopObject<GroupRun>, private Membership::Host {
 public:
  using WorkFunction = absl::AnyInvocable<void(Partition)>;
  using Done = absl::AnyInvocable<void(absl::Status) &&>;

  // What `done` waits for. With kValidWork, overdue work keeps its locks in the background.
  enum class EndsAfter : bool { kValidWork, kAllWork };

  // From any thread. `coordinator` must not be empty.
  static void Start(const Coordinator& coordinator, GroupNames names, WorkOptions options,
                    EndsAfter ends_after, WatchWaits watch_waits, WorkFunction work, Done done);

 private:
  GroupRun(const Coordinator& coordinator, GroupNames names, WorkOptions options,
           EndsAfter ends_after, WatchWaits watch_waits, WorkFunction work, Done done);

  void Join();
  // Leaves for good, with `result` for the caller.
  void End(absl::Status result);
  void FinishIfLeft();

  const WatchWaits& watch_waits() const override { return watch_waits_; }
  void Work(Partition partition) override;
  void OnAbandoned(std::uint32_t number, std::weak_ptr<Ownership> ownership) override;
  const std::set<std::uint32_t>& hung() const override { return hung_; }
  std::function<void()> WatchWork(std::uint32_t number) override;
  bool IsDraining(std::uint32_t number) const override;
  void OnDrained() override;
  void OnLeaving(const absl::Status& why, bool transient) override;
  void OnLeft(const Membership& left) override;

  const Coordinator coordinator_;
  const GroupNames names_;
  WorkOptions options_;  // loses its `on_error` when `done` runs
  const EndsAfter ends_after_;
  const WatchWaits watch_waits_;
  WorkFunction work_;
  Done done_;
  std::optional<absl::Status> result_;
  std::shared_ptr<Membership> membership_;            // null during a pause
  std::vector<std::shared_ptr<Membership>> leaving_;  // earlier ones, whose work still drains
  Backoff backoff_;
  TimerHandle pause_timer_;
  std::vector<std::weak_ptr<Ownership>> abandoned_;
  std::set<std::uint32_t> hung_;
  std::optional<std::stop_callback<std::function<void()>>> on_cancel_;
  // Never fires, but its callback owns this object. So a Loop that stops frees the object too.
  TimerHandle keep_alive_;
};

}  // namespace tenure::groups_internal

#endif  // TENURE_GROUPS_GROUP_RUN_H_
