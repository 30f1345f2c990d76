// One member of a work group, from the opening of its session until that session's end.
//
// Members exchange no messages and have no leader. Each computes its own share from the list of
// members. Above its share, it gives up the partitions that it got last. Below its share, it tries
// to lock partitions that are free. It never waits in a lock's queue or for another member.
#ifndef TENURE_GROUPS_MEMBERSHIP_H_
#define TENURE_GROUPS_MEMBERSHIP_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "groups/group_feed.h"
#include "groups/group_names.h"
#include "groups/group_view.h"
#include "groups/loop_object.h"
#include "groups/ownership.h"
#include "tenure/coordinator.h"
#include "tenure/work_group.h"

namespace tenure::groups_internal {

// Call it on the Loop only.
class Membership : public LoopObject<Membership> {
 public:
  // The object that owns the Membership.
  class Host {
   public:
    // Passes a partition to the user's function.
    virtual void Work(Partition partition) = 0;
    // Reports that a partition was released while its work goes on.
    virtual void OnOverdue(std::weak_ptr<Ownership> ownership) = 0;
    // The last call. `transient`: another Membership may succeed. The host may destroy this one.
    virtual void OnLeft(absl::Status why, bool transient) = 0;

   protected:
    ~Host() = default;
  };

  // `names`, `options` and `host` must outlive this object.
  Membership(const Coordinator& coordinator, const GroupNames& names, const WorkOptions& options,
             Host& host);

  void Join();
  // Stops all work, and closes the session when that work has ended. Only the first call counts.
  void Leave(absl::Status why, bool transient);

 private:
  using StopCallback = std::stop_callback<std::function<void()>>;

  // A partition that this member must not ask for now. It has no ownership while the member asks
  // for it, or rests before asking again.
  struct Slot {
    std::shared_ptr<Ownership> ownership;
    Revision token = 0;
    std::optional<StopCallback> on_lost;
    TimerHandle timer;  // the drain timeout, or the end of the rest
  };

  // ---- Joining
  void OnOpened(absl::StatusOr<Session> session);
  void OnSizeAgreed(absl::StatusOr<LockGuard> guard);
  void ExplainConflict(const absl::Status& conflict);
  void OnJoined(absl::StatusOr<LockGuard> guard);
  // Keeps a guard of the membership itself. False, and leaves, if there is none.
  bool Keep(absl::StatusOr<LockGuard> guard);
  void Fail(const absl::Status& why);
  bool IsTransient(const absl::Status& why) const;

  // ---- Following the group
  void Follow();
  void OnUpdate(absl::StatusOr<GroupUpdate> update);
  void AwaitFurtherJoins();
  // Runs Rebalance() once, after the work that is already posted.
  void RebalanceSoon();
  void Rebalance();

  // ---- One partition
  void Ask(std::uint32_t number);
  void OnAnswer(std::uint32_t number, absl::StatusOr<LockGuard> guard);
  void Start(std::uint32_t number, LockGuard guard);
  void Stop(std::uint32_t number);
  void OnLost(std::uint32_t number, Revision token);
  void OnWorkEnded(std::uint32_t number, Revision token);
  void OnOverdue(std::uint32_t number);
  void Rest(std::uint32_t number, absl::Duration delay);
  void Forget(std::uint32_t number);
  Slot* Find(std::uint32_t number, Revision token);

  void CloseIfDrained();

  Coordinator coordinator_;
  const GroupNames& names_;
  const WorkOptions& options_;
  Host& host_;

  std::stop_source waits_;  // ends this member's waits when it leaves
  Session session_;
  std::vector<LockGuard> guards_;  // of `size`, and then of `members`
  std::vector<std::unique_ptr<StopCallback>> on_guard_lost_;

  std::shared_ptr<GroupFeed> feed_;
  GroupView view_;
  TimerHandle follow_timer_;
  std::uint32_t share_ = 0;

  std::optional<Instant> first_join_;  // set while further joins are awaited
  TimerHandle join_timer_;
  bool settled_ = false;  // the joins around this member's own are over
  bool rebalance_posted_ = false;
  bool backing_off_ = false;  // after an error, this member asks for no partition for a while
  TimerHandle backoff_timer_;

  std::map<std::uint32_t, Slot> slots_;
  std::map<Revision, std::uint32_t> working_;  // partitions that are not told to stop, by token
  std::uint32_t asked_ = 0;

  bool leaving_ = false;
  bool closing_ = false;
  absl::Status why_left_;
  bool transient_ = false;
};

}  // namespace tenure::groups_internal

#endif  // TENURE_GROUPS_MEMBERSHIP_H_
