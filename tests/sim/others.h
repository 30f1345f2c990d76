// A client's workload besides exclusive locks and operations: shared locks, permits, sets of locks,
// reservations, elections, and an administrator's breaks.
#ifndef TENURE_TESTS_SIM_OTHERS_H_
#define TENURE_TESTS_SIM_OTHERS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tenure/coordinator.h"
#include "tenure/election.h"
#include "tenure/lock_set.h"
#include "tenure/mutex.h"
#include "tenure/session.h"
#include "tests/checker/lock_history.h"
#include "tests/sim/scene.h"

namespace tenure::sim {

// Belongs to one process, and runs on its machine's loop.
class Others {
 public:
  // `last_id` numbers the grants of all clients. `all_shares` returns the Shares of all clients.
  Others(Scene& scene, testing::VirtualNode& machine, int client, checker::LockHistory& history,
         std::uint64_t& last_id, std::function<std::vector<const Share*>()> all_shares)
      : scene_(scene),
        machine_(machine),
        client_(client),
        history_(history),
        last_id_(last_id),
        all_shares_(std::move(all_shares)) {}
  ~Others() { *alive_ = false; }

  // Performs one random action.
  void Act(Session& session, Coordinator& coordinator);
  // Drops the grants of a session that has ended.
  void OnSessionEnded(SessionId session);
  // Cancels all waits, and releases all grants.
  void Quiesce();
  void Resume() { quiescent_ = false; }  // ends Quiesce
  bool Idle() const { return waits_.empty() && kept_.empty() && under_way_ == 0; }
  // Call this when the client's process is killed.
  void Die();
  void AddShares(std::vector<const Share*>* shares) const;
  std::string Describe() const;

 private:
  struct Kept {
    SessionId session = 0;
    LockGuard guard;  // only one of guard, set and lead is used
    LockSetGuard set;
    Leadership lead;
    Election election;  // the election that `lead` belongs to
    SharedMutex mutex;  // the lock of `guard`; set only if the guard can be downgraded
    std::vector<Share> shares;
    bool journaled = false;            // recorded for the linearizability check
    absl::Duration last_valid;         // when a journaled grant was last seen valid
    bool invariants_notified = false;  // the invariants' OnShared was called for this grant
    bool may_reserve = false;          // `set` has seats
    bool under_way = false;            // a call on this grant is in progress
    bool over = false;                 // the grant's session ended during that call
    TimerHandle timer;
  };

  template <typename F>
  auto IfAlive(F work) {
    return [alive = alive_, work = std::move(work)](auto&&... args) mutable {
      if (*alive) work(std::forward<decltype(args)>(args)...);
    };
  }
  absl::Duration now() const { return scene_.world.now(); }
  bool Chance(double p) { return scene_.world.Chance(p); }
  std::uint64_t Below(std::uint64_t n) { return scene_.world.RandomBelow(n); }
  absl::Duration Random(absl::Duration min, absl::Duration max) {
    return scene_.world.RandomDuration(min, max);
  }
  absl::Duration RandomWait();
  absl::Duration RandomTimeout() { return Random(absl::Milliseconds(100), absl::Seconds(6)); }
  std::stop_token RegisterWait(std::uint64_t id);

  void LockOne(Session& session);
  void LockJournaled(Session& session);
  void AcquirePermits(Session& session);
  void AcquireSet(Session& session);
  void CampaignFor(Session& session);
  void Break(Coordinator& coordinator);
  void InspectElection(Coordinator& coordinator);

  // These are in others_reservations.cc.
  void UseSeats(Session& session, Coordinator& coordinator);
  void AcquireSeats(Session& session);
  void Reserve(std::uint64_t id);
  void BreakReservation(Coordinator& coordinator);

  Kept& Keep(std::uint64_t id, SessionId session, std::vector<Share> shares);
  void Rearm(std::uint64_t id);
  void ActOnGrant(std::uint64_t id);
  void Release(std::uint64_t id);
  void EndLead(std::uint64_t id);
  void EndJournaled(std::uint64_t id);
  void DowngradeLock(std::uint64_t id);
  void InspectLock(Coordinator& coordinator);
  void HandOver(std::uint64_t id);
  void Forget(std::uint64_t id);
  // Wraps the callback `done`. Idle() is false until it has run.
  template <typename Done>
  auto TrackCall(Done done) {
    ++under_way_;
    return IfAlive([this, done = std::move(done)](const absl::Status& status) mutable {
      --under_way_;
      done(status);
    });
  }
  absl::Duration LastValid(Kept& kept);
  // Records in the history that the grant may have expired, if it is no longer valid.
  void RecordPossibleExpiry(Kept& kept);
  absl::AnyInvocable<void(const absl::Status&)> UnlockCallback(checker::LockHistory::Id unlock);

  Scene& scene_;
  testing::VirtualNode& machine_;
  const int client_;
  checker::LockHistory& history_;
  std::uint64_t& last_id_;
  const std::function<std::vector<const Share*>()> all_shares_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::map<std::uint64_t, std::stop_source> waits_;
  std::map<std::uint64_t, TimerHandle> cancels_;
  std::map<std::uint64_t, Kept> kept_;
  int under_way_ = 0;
  bool quiescent_ = false;
};

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_OTHERS_H_
