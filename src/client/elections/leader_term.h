// Watches one leadership of Election::Run. It passes the run's stop request on, limits the drain,
// and reports a loss.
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
  // Keep the result until the user's function has ended.
  static std::shared_ptr<LeaderTerm> Watch(const Leadership& leadership,
                                           const std::stop_token& stop,
                                           absl::Duration drain_timeout,
                                           std::shared_ptr<ErrorReporter> reporter);
  // What observers see of that leadership.
  static ElectedLeader Describe(const Leadership& leadership);
  static const HandleCore* HandleOf(const Election& election) { return election.core_.get(); }
  static LeadState& StateOf(const Leadership& leadership) { return *leadership.state_; }
  // Reports once that the leadership was lost, if it was. The clocks can show that before lost()
  // fires.
  void ReportLoss();

 private:
  LeaderTerm() = default;
  void BeginDrain(absl::Duration timeout);

  std::shared_ptr<Grant> grant_;  // first, because it keeps the timer's Loop alive
  std::shared_ptr<LeadState> state_;
  std::shared_ptr<ErrorReporter> reporter_;
  std::atomic<bool> reported_{false};
  TimerHandle drained_;
  StopHook on_lost_;
  StopHook on_stop_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_ELECTIONS_LEADER_TERM_H_
