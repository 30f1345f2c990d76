#include "client/core/campaigning.h"

#include <algorithm>
#include <utility>

#include "base/require.h"
#include "client/waiting/user_code.h"
#include "tenure/errors.h"

namespace tenure::client_internal {

std::optional<absl::Duration> CampaignBackoff::PauseAfter(const absl::Status& why) {
  // A lost implicit session is reopened, so a retry can succeed. A lost explicit session is final.
  const bool over = why.code() == absl::StatusCode::kFailedPrecondition && !core_.HasOwnSession() &&
                    core_.Refusal().ok();
  if (KindOf(why) == ErrorKind::kRefused && !over) return std::nullopt;
  pause_ = std::clamp(2 * pause_, absl::Milliseconds(20), absl::Seconds(1));
  // The backend's retry-after hint can be infinite, so cap the pause at one minute.
  return std::clamp(RetryAfter(why), pause_, absl::Minutes(1));
}

void Campaigning::Start(std::shared_ptr<HandleCore> core, CampaignOptions options, Lead lead,
                        StatusDone done) {
  const std::shared_ptr<Campaigning> self(
      new Campaigning(std::move(core), std::move(options), std::move(lead), std::move(done)));
  self->on_stop_ = StopHook(self->stop_.token(), [weak = self->weak_from_this()] {
    // On a stop request, this hook only has to end the pause between campaigns. A running campaign
    // watches the stop token itself, and the user's `lead` function ends a leadership.
    const std::shared_ptr<Campaigning> stopped = weak.lock();
    if (stopped != nullptr && stopped->core_->Refusal().ok())
      stopped->core_->loop().Post([stopped] { stopped->EndPause(); });
  });
  self->PostCampaign();
}

Campaigning::Campaigning(std::shared_ptr<HandleCore> core, CampaignOptions options, Lead lead,
                         StatusDone done)
    : core_(std::move(core)),
      options_(std::move(options)),
      backoff_(*core_),
      lead_(std::move(lead)),
      done_(std::move(done)),
      stop_(options_.cancel, core_->group()->ending()) {}

void Campaigning::PostCampaign() {
  if (!core_->Refusal().ok()) return;
  core_->loop().Post([self = shared_from_this()] { self->Campaign(); });
}

void Campaigning::Campaign() {
  Require(core_->loop().OnLoop(), "campaigns start on the Loop");
  if (!thrown_.ok()) return RunCallback(done_, thrown_);
  if (options_.cancel.stop_requested()) return RunCallback(done_, absl::OkStatus());
  Election(core_).Campaign(options_,
                           [self = shared_from_this()](absl::StatusOr<Leadership> answer) {
                             self->OnAnswer(std::move(answer));
                           });
}

void Campaigning::OnAnswer(absl::StatusOr<Leadership> answer) {
  if (answer.ok()) {
    backoff_.Reset();
    // The next campaign starts when `lead_` has returned, and `again` was called or dropped.
    const std::shared_ptr<void> term(nullptr,
                                     [self = shared_from_this()](void*) { self->PostCampaign(); });
    thrown_ = RunCatching("the leader's function", [&] {
      lead_(*std::move(answer), [again = term]() mutable { again.reset(); });
    });
    return;
  }
  const bool cancelled = answer.status().code() == absl::StatusCode::kCancelled;
  if (cancelled && options_.cancel.stop_requested()) return RunCallback(done_, absl::OkStatus());
  const std::optional<absl::Duration> pause =
      cancelled ? std::nullopt : backoff_.PauseAfter(answer.status());
  if (!pause.has_value()) return RunCallback(done_, answer.status());
  PauseFor(*pause);
}

void Campaigning::PauseFor(absl::Duration pause) {
  Loop& loop = core_->loop();
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    paused_ = true;
    pause_ = loop.At(loop.Now() + pause, [self = shared_from_this()] { self->EndPause(); });
  }
  // If the stop request came before paused_ was set, its hook found no pause to end. End it here.
  if (stop_.token().stop_requested()) loop.Post([self = shared_from_this()] { self->EndPause(); });
}

// Starts the next campaign. Runs when the backoff timer fires, or earlier on a stop request.
void Campaigning::EndPause() {
  TimerHandle ended;
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (!std::exchange(paused_, false)) return;
    ended = std::move(pause_);
  }
  Campaign();
}

}  // namespace tenure::client_internal
