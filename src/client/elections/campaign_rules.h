// The rules that the blocking and callback forms of Election::Run share: when to stop, how long to
// pause, and which errors to report.
#ifndef TENURE_CLIENT_ELECTIONS_CAMPAIGN_RULES_H_
#define TENURE_CLIENT_ELECTIONS_CAMPAIGN_RULES_H_

#include <memory>
#include <optional>
#include <stop_token>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/backoff.h"
#include "client/core/handle_core.h"
#include "client/core/wait_watch.h"
#include "client/elections/leader_term.h"
#include "client/waiting/error_reporter.h"
#include "client/waiting/stop_hook.h"
#include "tenure/election.h"

namespace tenure::client_internal {

// Not thread-safe.
class CampaignRules {
 public:
  // OK, or why Run refuses the handle or the options.
  static absl::Status Check(const HandleCore& core, const CampaignOptions& options);

  // `core` and `options` must outlive this object.
  CampaignRules(const HandleCore& core, const CampaignOptions& options);
  ~CampaignRules() { EndReports(); }

  // The token that ends the run. It fires on options.cancel, and on the coordinator's shutdown.
  std::stop_token stop() const { return stop_.token(); }
  std::shared_ptr<LeaderTerm> BeginTerm(const Leadership& leadership, LeaderTerm::Work work);
  // How long to pause before the next campaign, once the last term has ended.
  absl::Duration PauseAfterTerm() const;
  // Returns the pause after a campaign that failed with `why`, and reports `why` to `on_error`.
  // Returns nullopt, without a report, if a retry cannot help.
  std::optional<absl::Duration> PauseAfter(const absl::Status& why);
  // Ends the reports. `on_error` does not run after this call.
  void EndReports();

 private:
  const HandleCore& core_;
  const CampaignOptions& options_;
  const EitherStop stop_;
  const std::shared_ptr<ErrorReporter> reporter_;
  std::shared_ptr<WaitWatch::Subscription> causes_;
  Backoff backoff_;
  Instant term_began_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_ELECTIONS_CAMPAIGN_RULES_H_
