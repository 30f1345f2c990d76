// The callback form of Election::Run, which campaigns again after each leadership without a thread
// of its own. Also the backoff between failed campaigns, which both forms of Run use.
#ifndef TENURE_CLIENT_CORE_CAMPAIGNING_H_
#define TENURE_CLIENT_CORE_CAMPAIGNING_H_

#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/core/handle_core.h"
#include "client/waiting/stop_hook.h"
#include "tenure/election.h"
#include "tenure/loop.h"

namespace tenure::client_internal {

// The backoff between failed campaigns. Not thread-safe.
class CampaignBackoff {
 public:
  explicit CampaignBackoff(const HandleCore& core) : core_(core) {}

  void Reset() { pause_ = absl::ZeroDuration(); }
  // The pause after a campaign that failed with `why`, or nullopt if a retry cannot help.
  std::optional<absl::Duration> PauseAfter(const absl::Status& why);

 private:
  const HandleCore& core_;
  absl::Duration pause_;
};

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
  void PostCampaign();
  void Campaign();
  void OnAnswer(absl::StatusOr<Leadership> answer);
  void PauseFor(absl::Duration pause);
  void EndPause();

  const std::shared_ptr<HandleCore> core_;
  const CampaignOptions options_;
  CampaignBackoff backoff_;
  Lead lead_;
  StatusDone done_;
  absl::Status thrown_;    // the exception of `lead_` as a status; an error ends the run
  const EitherStop stop_;  // stopped by options_.cancel, or by the coordinator's shutdown
  std::mutex mutex_;
  bool paused_ = false;
  TimerHandle pause_;  // the backoff timer; its callback keeps this object alive
  StopHook on_stop_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_CORE_CAMPAIGNING_H_
