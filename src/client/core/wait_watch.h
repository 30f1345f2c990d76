// WaitWatch finds out why a coordinator's calls wait, because a call without a time limit never
// fails with an error that would say so. The watch reports the cause to the coordinator's log and
// to subscribers: electors, work groups and the program.
//
// If requests fail, the backend knows that without a network call (Backend::Trouble()). The watch
// can then ask any member why that member has no leader. If the leader answers but grants nothing,
// the watch must ask the leader for the cause. The watch asks only while somebody waits, and stops
// once the cluster can grant.
#ifndef TENURE_CLIENT_CORE_WAIT_WATCH_H_
#define TENURE_CLIENT_CORE_WAIT_WATCH_H_

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/session/session_group.h"
#include "protocol/conditions/cause_tracker.h"
#include "tenure/backend.h"

namespace tenure::client_internal {

// Thread-safe. Runs on the Loop.
class WaitWatch : public std::enable_shared_from_this<WaitWatch> {
 public:
  // A callback that gets the cause of waiting once the cause has lasted for some seconds, and again
  // every minute. `cause` is null when the waiting ends.
  using Report = std::function<void(const Condition* cause)>;
  class Subscription;

  // Returns the watch of the coordinator with these sessions. The watch runs while a reference to
  // it exists.
  static std::shared_ptr<WaitWatch> Of(const SessionGroup& sessions,
                                       const std::shared_ptr<Backend>& backend);
  // Use Of() instead.
  WaitWatch(std::shared_ptr<Backend> backend, std::shared_ptr<const SessionGroup> sessions)
      : backend_(std::move(backend)), sessions_(std::move(sessions)) {}

  // Calls `report` for as long as the returned subscription exists. A call of `report` that has
  // begun may outlast the subscription. `subject` names a lock or an election, for a backend whose
  // requests can fail for some names only.
  std::shared_ptr<Subscription> Subscribe(Report report, Operation subject = GetStatus{});
  // Makes the watch log even if no call waits, and begin each line with `role`. Used by Replica.
  void WatchAlways(std::string role);
  // Makes the watch ask for the cluster's status again, because the cluster may have changed.
  void Doubt() { in_doubt_ = true; }
  bool InForkedChild() const { return sessions_->InForkedChild(); }

 private:
  // The reporting state of one recipient: the log or a subscriber.
  struct Listener {
    // How many checks in a row have found that requests fail, up to kChecksToLast.
    int failing_checks = 0;
    CauseTracker tracker;
  };

  void OnLoop(absl::AnyInvocable<void(WaitWatch&)> work);
  void CheckLater();
  void Check();
  void Ask();
  void OnAnswer(const absl::StatusOr<Reply>& answer);
  void AskAnyMember();
  bool IsLogConcerned() const;
  absl::Status TroubleForLog() const;
  std::vector<Condition> CausesFor(const Listener& listener, const absl::Status& trouble) const;
  void TellLog();
  void TellSubscribers();

  const std::shared_ptr<Backend> backend_;  // first, because it keeps the timer's Loop alive
  const std::shared_ptr<const SessionGroup> sessions_;
  std::atomic<bool> in_doubt_ = true;

  // Only the Loop's thread uses the fields below.
  std::string role_;
  Listener log_;
  std::vector<std::weak_ptr<Subscription>> subscriptions_;
  bool asks_ = false;
  std::optional<Condition> answer_;     // why the cluster did not grant, by its last status
  std::optional<Condition> of_member_;  // why a member had no leader, by its last status
  TimerHandle timer_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_CORE_WAIT_WATCH_H_
