// The callback form of Election::Run, which campaigns again after each leadership without a thread
// of its own.
#ifndef TENURE_CLIENT_ELECTIONS_CAMPAIGNING_H_
#define TENURE_CLIENT_ELECTIONS_CAMPAIGNING_H_

#include <memory>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/threads/scoped_lock.h"
#include "client/core/handle_core.h"
#include "client/elections/campaign_rules.h"
#include "client/waiting/stop_hook.h"
#include "tenure/election.h"
#include "tenure/loop.h"

namespace tenure::client_internal {

// One run of the callback form of Election::Run. The pending campaign, the current leader's `again`
// callback or the backoff timer keeps this object alive. Thread-safe.
class Campaigning : public std::enable_shared_from_this<Campaigning> {
 public:
  using Lead = absl::AnyInvocable<void(Leadership, Election::Again)>;

  static void Start(std::shared_ptr<HandleCore> core, CampaignOptions options, Lead lead,
                    StatusDone done);

 private:
  Campaigning(std::shared_ptr<HandleCore> core, CampaignOptions options, Lead lead,
              StatusDone done);

  // Posts the next campaign to the Loop, so that a series of leaderships that end at once does not
  // grow the stack.
  void PostCampaign(bool after_term);
  void Campaign();
  void Finish(absl::Status result);
  void OnAnswer(absl::StatusOr<Leadership> answer);
  void PauseFor(absl::Duration pause);
  void EndPause();

  const std::shared_ptr<HandleCore> core_;
  const CampaignOptions options_;
  CampaignRules rules_;
  Lead lead_;
  StatusDone done_;
  absl::Status thrown_;  // the exception of `lead_` as a status; an error ends the run
  AnnotatedMutex mutex_;
  bool paused_ ABSL_GUARDED_BY(mutex_) = false;
  // The backoff timer; its callback keeps this object alive.
  TimerHandle pause_ ABSL_GUARDED_BY(mutex_);
  StopHook on_stop_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_ELECTIONS_CAMPAIGNING_H_
