#include "tenure/election.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/threads/user_threads.h"
#include "client/core/handle_core.h"
#include "client/core/observer_core.h"
#include "client/elections/campaign_rules.h"
#include "client/elections/campaigning.h"
#include "client/elections/lead_state.h"
#include "client/session/grant.h"
#include "client/waiting/stop_hook.h"
#include "tenure/errors.h"

namespace tenure {

using client_internal::HandleCore;
using client_internal::RunCallback;

namespace {

using Done = client_internal::StatusDone;
using TermWork = client_internal::LeaderTerm::Work;

}  // namespace

// ---- Leadership

Leadership::Leadership() noexcept = default;
Leadership::Leadership(std::unique_ptr<client_internal::Grant> grant)
    : grant_(std::move(grant)),
      state_(std::make_shared<client_internal::LeadState>(grant_->core()->expiring())) {}
Leadership::Leadership(Leadership&&) noexcept = default;

Leadership& Leadership::operator=(Leadership&& other) noexcept {
  // The destructor of `former` resigns the old leadership, after this object has taken the new one.
  Leadership former(std::move(other));
  grant_.swap(former.grant_);
  state_.swap(former.state_);
  return *this;
}

Leadership::~Leadership() {
  if (grant_ == nullptr) return;
  if (!grant_->core()->InForkedChild()) state_->Stop();
  // Do not resign during or after a hand-over. GiveUp() returns false then.
  if (state_->lead.GiveUp() && grant_->MarkReleased()) grant_->Release();
}

client_internal::Grant* Leadership::held() const {
  return grant_ == nullptr || grant_->released() ? nullptr : grant_.get();
}

const std::string& Leadership::name() const {
  return held() == nullptr ? HandleCore::Of(nullptr)->name() : grant_->name();
}
Revision Leadership::term() const { return held() == nullptr ? 0 : grant_->token(); }
std::string Leadership::value() const {
  return held() == nullptr || grant_->core()->InForkedChild() ? "" : state_->value();
}
bool Leadership::Valid() const {
  return held() != nullptr && state_->lead.owned() && grant_->Valid();
}
absl::Duration Leadership::remaining() const {
  if (!Valid()) return absl::ZeroDuration();
  return std::min(grant_->remaining(), state_->UntilDrained(grant_->core()->loop().Now()));
}
absl::Status Leadership::Extend(DurationArg at_least) const {
  if (held() != nullptr) grant_->Extend(at_least).IgnoreError();
  return status();
}
std::stop_token Leadership::stop() const {
  if (held() != nullptr && !grant_->core()->InForkedChild()) return state_->StopOf(*grant_);
  return client_internal::FiredToken();  // so that a loop over an empty Leadership ends
}
bool Leadership::AwaitStop(DurationArg timeout) const {
  if (!Valid()) return true;
  SleepOrWarn(*grant_->core()->group(), grant_->core()->loop(), timeout, stop());
  return stop().stop_requested() || !Valid();
}
std::stop_token Leadership::lost() const {
  return held() == nullptr ? std::stop_token() : grant_->lost();
}
absl::Status Leadership::status() const {
  if (held() == nullptr) return WithOwnershipLost(client_internal::EmptyStatus());
  absl::Status status = grant_->status();
  if (!status.ok() || state_->lead.owned()) return status;
  return WithOwnershipLost(absl::FailedPreconditionError(
      absl::StrCat("the lead of ", grant_->name(), " is being handed over to a successor")));
}

absl::Status Leadership::Proclaim(TextArg value, DurationArg timeout) {
  return client_internal::Await<void>(client_internal::SessionOf(held()), [&](auto done) {
    Proclaim(value, timeout, std::move(done));
  });
}
void Leadership::Proclaim(TextArg value, DurationArg timeout, Done done) {
  if (Refuses(GroupOf(held()), done)) return;
  if (state_->proclaiming.exchange(true, std::memory_order_acq_rel)) {
    return grant_->core()->callbacks().Refuse(
        std::move(done),
        absl::UnavailableError(absl::StrCat("an earlier Proclaim in ", grant_->name(),
                                            " is still in progress; try again")));
  }
  grant_->core()->Start(client_internal::NewChange(
      tenure::Proclaim{grant_->name(), grant_->token(), std::string(value)}, timeout,
      std::move(done),
      [state = state_, value = std::string(value)](const client_internal::SessionPtr& /*session*/,
                                                   const absl::StatusOr<Reply>& answer) mutable {
        if (answer.ok() && answer->code == ReplyCode::kOk) state->set_value(std::move(value));
        state->proclaiming.store(false, std::memory_order_release);
      }));
}

absl::Status Leadership::Resign(DurationArg timeout) {
  return client_internal::Await<void>(client_internal::SessionOf(held()),
                                      [&](auto done) { Resign(timeout, std::move(done)); });
}
void Leadership::Resign(DurationArg timeout, Done done) {
  if (Refuses(GroupOf(held()), done)) return;
  if (!grant_->MarkReleased()) return RunCallback(done, client_internal::EmptyStatus());
  // Copy the pointers, because a callback on the stop() token may destroy this Leadership.
  const auto [grant, state] = std::pair(grant_, state_);
  state->Stop();
  grant->Release(timeout, std::move(done));
}

absl::Status Leadership::HandOver(const Candidate& candidate, DurationArg timeout) {
  return client_internal::Await<void>(client_internal::SessionOf(held()), [&](auto done) {
    HandOver(candidate, timeout, std::move(done));
  });
}
void Leadership::HandOver(const Candidate& candidate, DurationArg timeout, Done done) {
  if (Refuses(GroupOf(held()), done)) return;
  // Lend() makes Valid() false before the command is sent.
  if (!state_->lead.Lend()) {
    return grant_->core()->callbacks().Refuse(
        std::move(done), absl::FailedPreconditionError(absl::StrCat(
                             "the lead of ", grant_->name(),
                             " is already being handed over, or has been handed over")));
  }
  state_->NoteChange();
  // Only a definite refusal makes the Leadership valid again. After an uncertain outcome it stays
  // invalid, and the cluster frees the election at the latest when the session ends.
  auto outcome = [state = state_, grant = std::weak_ptr<client_internal::Grant>(grant_),
                  name = grant_->name(),
                  term = grant_->token()](const client_internal::SessionPtr& session,
                                          const absl::StatusOr<Reply>& answer) {
    if (KindOf(answer.status()) == ErrorKind::kUncertain) return state->Stop();
    const ReplyCode code = answer.ok() ? answer->code : ReplyCode::kInvalid;
    const std::shared_ptr<client_internal::Grant> given = grant.lock();
    if (code == ReplyCode::kOk && given != nullptr) given->OnHandedOver();
    if (code == ReplyCode::kOk || code == ReplyCode::kNotHeld) {
      state->lead.GiveUp();
      state->Stop();
    } else if (!state->lead.TakeBack() && session != nullptr) {
      session->Start(client_internal::NewChange(tenure::Resign{name, term}));
    }
    state->NoteChange();
  };
  grant_->core()->Start(client_internal::NewChange(
      tenure::HandOver{grant_->name(), grant_->token(), candidate.session, candidate.campaign},
      timeout, std::move(done), std::move(outcome)));
}

// ---- Election

const std::string& Election::name() const { return HandleCore::Of(core_)->name(); }

Held<Leadership> Election::Campaign(CampaignOptions options) const {
  return client_internal::Await<Leadership>(
      core_, [&](auto done) { Campaign(std::move(options), std::move(done)); });
}
void Election::Campaign(CampaignOptions options, CampaignCallback done) const {
  tenure::Campaign wanted;
  wanted.name = name();
  wanted.value = std::move(options.value);
  wanted.priority = options.priority;
  CampaignCallback then = [value = wanted.value, handle = std::weak_ptr(core_),
                           done = std::move(done)](absl::StatusOr<Leadership> won) mutable {
    if (won.ok()) {
      won->state_->set_value(std::move(value));
      const client_internal::Grant& grant = *won->grant_;
      grant.core()->group()->wins().Add(grant.name(), {grant.token(), handle, won->state_});
    }
    std::move(done)(std::move(won));
  };
  HandleCore::Of(core_)->Ask<Leadership>(std::move(wanted), options.wait, options.hold_limit,
                                         options.cancel, std::move(then));
}

absl::Status Election::Run(const CampaignOptions& options,
                           absl::FunctionRef<void(Leadership&)> lead) const {
  return RunTerms(options, lead, /*has_work=*/true);
}
absl::Status Election::RunTerms(const CampaignOptions& options,
                                absl::FunctionRef<void(Leadership&)> lead, bool has_work) const {
  const std::shared_ptr<HandleCore> core = HandleCore::Of(core_);
  if (absl::Status refusal = client_internal::CampaignRules::Check(*core, options); !refusal.ok())
    return refusal;
  if (options.cancel.stop_requested()) return absl::OkStatus();
  if (absl::Status refusal = client_internal::MayBlock(core->loop()); !refusal.ok()) return refusal;
  client_internal::CampaignRules rules(*core, options);
  while (!options.cancel.stop_requested()) {
    absl::StatusOr<Leadership> leadership = Campaign(options);
    if (leadership.ok()) {
      {
        const std::shared_ptr<client_internal::LeaderTerm> term =
            rules.BeginTerm(*leadership, has_work ? TermWork::kOnThisThread : TermWork::kNone);
        Leadership own = *std::move(leadership);  // its destructor resigns, before the term ends
        if (term->may_begin()) lead(own);
        term->ReportLoss();
      }
      if (absl::Status refusal = core->Refusal(); !refusal.ok())
        return options.cancel.stop_requested() ? absl::OkStatus() : refusal;
      SleepUnlessStopped(core->loop(), rules.PauseAfterTerm(), rules.stop());
      continue;
    }
    if (leadership.status().code() == absl::StatusCode::kCancelled) {
      return options.cancel.stop_requested() ? absl::OkStatus() : leadership.status();
    }
    const std::optional<absl::Duration> pause = rules.PauseAfter(leadership.status());
    if (!pause.has_value()) return leadership.status();
    SleepUnlessStopped(core->loop(), *pause, rules.stop());
  }
  return absl::OkStatus();
}
void Election::Run(CampaignOptions options, absl::AnyInvocable<void(Leadership, Again again)> lead,
                   Done done) const {
  const std::shared_ptr<HandleCore>& core = HandleCore::Of(core_);
  if (absl::Status refusal = client_internal::CampaignRules::Check(*core, options); !refusal.ok())
    return RunCallback(done, std::move(refusal));
  client_internal::Campaigning::Start(core, std::move(options), std::move(lead), std::move(done));
}

absl::StatusOr<std::optional<ElectedLeader>> Election::Leader(DurationArg timeout) const {
  return client_internal::Await<std::optional<ElectedLeader>>(
      core_, [&](auto done) { Leader(timeout, std::move(done)); });
}
void Election::Leader(
    DurationArg timeout,
    absl::AnyInvocable<void(absl::StatusOr<std::optional<ElectedLeader>>) &&> done) const {
  Describe(timeout,
           [done = std::move(done)](const absl::StatusOr<ElectionDescription>& election) mutable {
             if (!election.ok()) return std::move(done)(election.status());
             std::move(done)(client_internal::LeaderOf(election->leader));
           });
}

absl::StatusOr<ElectionDescription> Election::Describe(DurationArg timeout) const {
  return client_internal::Await<ElectionDescription>(
      core_, [&](auto done) { Describe(timeout, std::move(done)); });
}
void Election::Describe(
    DurationArg timeout,
    absl::AnyInvocable<void(absl::StatusOr<ElectionDescription>) &&> done) const {
  client_internal::Query(core_, GetElection{name(), 0}, timeout, std::move(done));
}

Observer Election::Observe(Revision after) const {
  return Observer(
      std::make_shared<client_internal::ObserverCore>(core_, ObjectKind::kElection, after));
}

}  // namespace tenure
