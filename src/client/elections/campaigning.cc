#include "client/elections/campaigning.h"

#include <optional>
#include <utility>

#include "base/require.h"
#include "base/threads/scoped_lock.h"
#include "client/waiting/user_code.h"

namespace tenure::client_internal {

void Campaigning::Start(std::shared_ptr<HandleCore> core, CampaignOptions options, Lead lead,
                        StatusDone done) {
  const std::shared_ptr<Campaigning> self(
      new Campaigning(std::move(core), std::move(options), std::move(lead), std::move(done)));
  self->on_stop_ = StopHook(self->rules_.stop(), [weak = self->weak_from_this()] {
    // On a stop request, this hook only has to end the pause between campaigns. A running campaign
    // watches the stop token itself, and so does a LeaderTerm.
    const std::shared_ptr<Campaigning> stopped = weak.lock();
    if (stopped != nullptr && stopped->core_->Refusal().ok())
      stopped->core_->loop().Post([stopped] { stopped->EndPause(); });
  });
  self->PostCampaign(/*after_term=*/false);
}

Campaigning::Campaigning(std::shared_ptr<HandleCore> core, CampaignOptions options, Lead lead,
                         StatusDone done)
    : core_(std::move(core)),
      options_(std::move(options)),
      rules_(*core_, options_),
      lead_(std::move(lead)),
      done_(std::move(done)) {}

void Campaigning::PostCampaign(bool after_term) {
  if (!core_->Refusal().ok()) return;
  core_->loop().Post([self = shared_from_this(), after_term] {
    const absl::Duration pause =
        after_term && self->thrown_.ok() ? self->rules_.PauseAfterTerm() : absl::ZeroDuration();
    pause > absl::ZeroDuration() ? self->PauseFor(pause) : self->Campaign();
  });
}

void Campaigning::Finish(absl::Status result) {
  rules_.EndReports();
  RunCallback(done_, std::move(result));
}

void Campaigning::Campaign() {
  Require(core_->loop().OnLoop(), "campaigns start on the Loop");
  if (!thrown_.ok()) return Finish(thrown_);
  if (options_.cancel.stop_requested()) return Finish(absl::OkStatus());
  Election(core_).Campaign(options_,
                           [self = shared_from_this()](absl::StatusOr<Leadership> answer) {
                             self->OnAnswer(std::move(answer));
                           });
}

void Campaigning::OnAnswer(absl::StatusOr<Leadership> answer) {
  if (answer.ok()) {
    // The next campaign starts when `lead_` has returned, and `again` was called or dropped.
    const auto watch = rules_.BeginTerm(*answer, LeaderTerm::Work::kAnywhere);
    const std::shared_ptr<void> term(nullptr, [self = shared_from_this(), watch](void*) {
      watch->ReportLoss();
      self->PostCampaign(/*after_term=*/true);
    });
    if (!watch->may_begin()) return;
    thrown_ = RunCatching("the leader's function", [&] {
      lead_(*std::move(answer), [again = term]() mutable { again.reset(); });
    });
    return;
  }
  const bool cancelled = answer.status().code() == absl::StatusCode::kCancelled;
  if (cancelled && options_.cancel.stop_requested()) return Finish(absl::OkStatus());
  const std::optional<absl::Duration> pause =
      cancelled ? std::nullopt : rules_.PauseAfter(answer.status());
  if (!pause.has_value()) return Finish(answer.status());
  PauseFor(*pause);
}

void Campaigning::PauseFor(absl::Duration pause) {
  Loop& loop = core_->loop();
  {
    const ScopedLock lock(mutex_);
    paused_ = true;
    pause_ = loop.At(loop.Now() + pause, [self = shared_from_this()] { self->EndPause(); });
  }
  // If the stop request came before paused_ was set, the stop hook found no pause to end. So end
  // the pause here.
  if (rules_.stop().stop_requested()) loop.Post([self = shared_from_this()] { self->EndPause(); });
}

// Starts the next campaign. Runs when the backoff timer fires, or earlier on a stop request.
void Campaigning::EndPause() {
  TimerHandle ended;
  {
    const ScopedLock lock(mutex_);
    if (!std::exchange(paused_, false)) return;
    ended = std::move(pause_);
  }
  Campaign();
}

}  // namespace tenure::client_internal
