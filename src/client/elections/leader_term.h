// LeaderTerm watches one leadership of Election::Run. It forwards the run's stop request to
// Leadership::stop(), enforces CampaignOptions::drain_timeout, and reports a leadership that is
// lost or about to be.
#ifndef TENURE_CLIENT_ELECTIONS_LEADER_TERM_H_
#define TENURE_CLIENT_ELECTIONS_LEADER_TERM_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>

#include "absl/time/time.h"
#include "client/session/running_work.h"
#include "client/waiting/error_reporter.h"
#include "client/waiting/stop_hook.h"
#include "tenure/election.h"
#include "tenure/loop.h"

namespace tenure::client_internal {

// Thread-safe.
class LeaderTerm : public std::enable_shared_from_this<LeaderTerm> {
 public:
  // Where the term's work runs. A term without work ignores the grace, and delays no shutdown.
  enum class Work : std::uint8_t { kNone, kOnThisThread, kAnywhere };

  // Starts watching `leadership`. Keep the returned object until the leader's function has ended.
  static std::shared_ptr<LeaderTerm> Watch(const Leadership& leadership, Work work,
                                           const std::stop_token& stop,
                                           absl::Duration drain_timeout,
                                           std::shared_ptr<ErrorReporter> reporter);
  // Returns `leadership` as observers of the election see it.
  static ElectedLeader Describe(const Leadership& leadership);
  static const HandleCore* HandleOf(const Election& election) { return election.core_.get(); }
  static LeadState& StateOf(const Leadership& leadership) { return *leadership.state_; }
  // See RunningWork::may_begin().
  bool may_begin() const { return !work_.has_value() || work_->may_begin(); }
  // If the leadership was lost, reports the loss once. The clocks can show that the lease has
  // expired before Leadership::lost() fires.
  void ReportLoss();

 private:
  LeaderTerm() = default;
  void OnGrace(absl::Duration drain_timeout);
  [[nodiscard]] TimerHandle BeginDrain(absl::Duration timeout);

  std::shared_ptr<Grant> grant_;  // declared first, to keep the timer's Loop alive
  std::shared_ptr<LeadState> state_;
  std::shared_ptr<ErrorReporter> reporter_;
  std::atomic<bool> reported_{false};
  std::optional<RunningWork> work_;
  // Each of the two hooks sets its own timer, because they can run at the same time.
  TimerHandle drained_after_grace_;
  TimerHandle drained_after_stop_;
  StopHook on_lost_;
  StopHook on_expiring_;
  StopHook on_stop_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_ELECTIONS_LEADER_TERM_H_
