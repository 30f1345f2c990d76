// LeaderTerm watches one leadership of Election::Run. It forwards the run's stop request to
// Leadership::stop(), enforces CampaignOptions::drain_timeout, and reports a leadership that is
// lost or about to be.
#ifndef TENURE_CLIENT_ELECTIONS_LEADER_TERM_H_
#define TENURE_CLIENT_ELECTIONS_LEADER_TERM_H_

#include <atomic>
#include <memory>
#include <stop_token>

#include "absl/time/time.h"
#include "client/waiting/error_reporter.h"
#include "client/waiting/stop_hook.h"
#include "tenure/election.h"
#include "tenure/loop.h"

namespace tenure::client_internal {

// Thread-safe.
class LeaderTerm : public std::enable_shared_from_this<LeaderTerm> {
 public:
  // Starts watching `leadership`. Keep the returned object until the leader's function has ended.
  static std::shared_ptr<LeaderTerm> Watch(const Leadership& leadership,
                                           const std::stop_token& stop,
                                           absl::Duration drain_timeout,
                                           std::shared_ptr<ErrorReporter> reporter);
  // Returns `leadership` as observers of the election see it.
  static ElectedLeader Describe(const Leadership& leadership);
  static const HandleCore* HandleOf(const Election& election) { return election.core_.get(); }
  static LeadState& StateOf(const Leadership& leadership) { return *leadership.state_; }
  // If the leadership was lost, reports the loss once. The clocks can show that the lease has
  // expired before Leadership::lost() fires.
  void ReportLoss();

 private:
  LeaderTerm() = default;
  void ReportGrace();
  void BeginDrain(absl::Duration timeout);

  std::shared_ptr<Grant> grant_;  // declared first, to keep the timer's Loop alive
  std::shared_ptr<LeadState> state_;
  std::shared_ptr<ErrorReporter> reporter_;
  std::atomic<bool> reported_{false};
  TimerHandle drained_;
  StopHook on_lost_;
  StopHook on_expiring_;
  StopHook on_stop_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_ELECTIONS_LEADER_TERM_H_
