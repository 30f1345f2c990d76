// One member of a work group, from the opening of its session until that session's end.
//
// Members exchange no messages and have no leader. Each computes its own share from the list of
// members. Above its share, it gives up the partitions that it got last. Below its share, it tries
// to lock partitions that are free. It never waits in a lock's queue or for another member.
//
// A member always follows the list of members, but the owners only while it lacks partitions. So a
// move costs the members that it does not concern nothing.
#ifndef TENURE_GROUPS_MEMBERSHIP_H_
#define TENURE_GROUPS_MEMBERSHIP_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "groups/failure_rules.h"
#include "groups/group_names.h"
#include "groups/live_view.h"
#include "groups/loop_object.h"
#include "groups/member_note.h"
#include "groups/note_publisher.h"
#include "groups/ownership.h"
#include "tenure/coordinator.h"
#include "tenure/work_group.h"

namespace tenure::groups_internal {

// Keeps the session's calls out of the log of slow calls. It is defined in work_group.cc.
void ExpectLastingCalls(const Session& session);

// While its result lives, this passes each lasting reason why the cluster grants nothing to
// `report`.
using WatchWaits = std::function<std::shared_ptr<void>(std::function<void(std::string)> report)>;

// Call it on the Loop only.
class Membership : public LoopObject<Membership> {
 public:
  // The object that owns the Membership.
  class Host {
   public:
    virtual const WatchWaits& watch_waits() const = 0;
    // Passes a partition to the user's function.
    virtual void Work(Partition partition) = 0;
    // Whether the work of an earlier Membership on that partition is still draining.
    virtual bool IsDraining(std::uint32_t number) const = 0;
    // Reports that the drain of a partition has ended or is overdue, after OnLeaving().
    virtual void OnDrained() = 0;
    // Reports that the member has given a lost partition up, while its work goes on.
    virtual void OnAbandoned(std::uint32_t number, std::weak_ptr<Ownership> ownership) = 0;
    // With a hold limit: the partitions whose abandoned work has not ended yet.
    virtual const std::set<std::uint32_t>& hung() const = 0;
    // Any thread calls the result when the work on that partition ends. It may outlive the host.
    virtual std::function<void()> WatchWork(std::uint32_t number) = 0;
    // Reports that the member is out of the group, although its work may still drain. `transient`:
    // another Membership may succeed.
    virtual void OnLeaving(const absl::Status& why, bool transient) = 0;
    // The last call. The host may destroy the Membership.
    virtual void OnLeft(const Membership& left) = 0;

   protected:
    ~Host() = default;
  };

  // `names`, `options` and `host` must outlive this object.
  Membership(const Coordinator& coordinator, const GroupNames& names, const WorkOptions& options,
             Host& host);

  void Join();
  // Stops all work, and closes the session when that work has ended. Only the first call counts.
  void Leave(const absl::Status& why, bool transient);
  bool Has(std::uint32_t number) const { return slots_.contains(number); }
  // True if this member has left, and keeps its session only for work past its drain timeout.
  bool HasOnlyOverdueWork() const {
    return leaving_ && asked_ == 0 && overdue_ > 0 && overdue_ == slots_.size();
  }
  // Looks for free partitions again, after the work that is already posted.
  void Reconsider();

 private:
  using StopCallback = std::stop_callback<std::function<void()>>;

  // A partition that this member must not ask for now. It has no ownership while the member asks
  // for it, or rests before asking again.
  struct Slot {
    std::shared_ptr<Ownership> ownership;
    Revision token = 0;
    Instant since;
    bool idle = false;     // the work has ended by itself
    bool overdue = false;  // the partition is invalid, and its lock stays until the work has ended
    std::optional<StopCallback> on_lost;
    TimerHandle timer;  // the drain timeout, the restart delay, or the end of the rest
  };

  // ---- Joining
  void OnOpened(absl::StatusOr<Session> session);
  void ExplainSlowJoin();
  void OnSizeAgreed(absl::StatusOr<LockGuard> guard);
  void ExplainConflict(const absl::Status& conflict);
  void OnNotePublished(const absl::Status& status);
  void OnJoined(absl::StatusOr<LockGuard> guard);
  // Keeps a guard of the membership itself. False, and leaves, if there is none.
  bool Keep(absl::StatusOr<LockGuard> guard);
  void Fail(const absl::Status& why);
  bool IsTransient(const absl::Status& why) const;

  // ---- Following the group
  void OnMembers(const absl::Status& status);
  void OnOwners(const absl::Status& status);
  // Reports an error, or leaves if no retry can help. True if there is no error.
  bool Check(const absl::Status& status);
  void Report(const absl::Status& error) const;
  void AwaitFurtherJoins();
  // Runs Rebalance() once, after the work that is already posted.
  void RebalanceSoon();
  void Rebalance();
  bool Lacks() const { return working_.size() + asked_ < share_; }
  void FindCandidates();
  bool HasHoldLimit() const { return options_.hold_limit != absl::InfiniteDuration(); }
  void UpdateRoom();

  // ---- One partition
  void Ask(std::uint32_t number);
  void OnAnswer(std::uint32_t number, absl::StatusOr<LockGuard> guard);
  void Start(std::uint32_t number, LockGuard guard);
  void Stop(std::uint32_t number);
  void WatchLoss(std::uint32_t number);
  void OnLost(std::uint32_t number, Revision token);
  void OnWorkEnded(std::uint32_t number, Revision token);
  // Tells the rules of a run that has ended by itself, or by its hold limit.
  void CountRun(std::uint32_t number, const absl::Status& result);
  void Restart(std::uint32_t number);
  // Lets the others see what the rules say now.
  void UpdateNote();
  absl::Duration Since(Instant then) const { return loop().Now().HolderElapsed(then); }
  void OnDrainTimeout(std::uint32_t number);
  void MarkOverdue(std::uint32_t number, const absl::Status& why);
  // Gives a lost partition up, although its work goes on.
  void Abandon(std::uint32_t number);
  void Release(std::uint32_t number);
  void Forget(std::uint32_t number);
  Slot* Find(std::uint32_t number, Revision token);

  void OnSessionChanged();
  void OnExpiring();
  void StopAll();
  void CloseIfDrained();

  Coordinator coordinator_;
  const GroupNames& names_;
  const WorkOptions& options_;
  Host& host_;

  std::stop_source waits_;  // ends this member's waits when it leaves
  Session session_;
  std::optional<StopCallback> on_expiring_;
  std::vector<LockGuard> guards_;  // of `size`, and then of `members`
  std::vector<std::unique_ptr<StopCallback>> on_guard_lost_;

  std::shared_ptr<NotePublisher> publisher_;
  std::shared_ptr<void> causes_;  // until the first grant

  Instant joined_;
  FailureRules rules_;
  bool note_stale_ = false;
  TimerHandle note_timer_;
  std::optional<Instant> lowered_at_;  // set until this member sees its own lower note
  Instant restarts_from_;

  std::shared_ptr<LiveView> members_;
  std::shared_ptr<LiveView> owners_;
  std::uint32_t share_ = 0;
  std::uint32_t room_ = kPartitionsMax;  // lowers the limit in the note while work hangs
  bool superseded_ = false;
  Revision last_join_ = 0;
  std::vector<std::uint32_t> candidates_;  // free partitions to ask for, the best one last
  bool candidates_stale_ = true;

  std::optional<Instant> first_join_;  // set while further joins are awaited
  TimerHandle join_timer_;
  bool may_ask_ = false;  // false while a new group waits for further joins
  bool rebalance_posted_ = false;
  bool backing_off_ = false;  // after an error, this member asks for no partition for a while
  TimerHandle backoff_timer_;

  std::map<std::uint32_t, Slot> slots_;
  std::map<Revision, std::uint32_t> working_;  // partitions that are not told to stop, by token
  std::uint32_t asked_ = 0;
  std::uint32_t overdue_ = 0;  // the number of overdue slots

  bool leaving_ = false;
  bool closing_ = false;
};

}  // namespace tenure::groups_internal

#endif  // TENURE_GROUPS_MEMBERSHIP_H_
