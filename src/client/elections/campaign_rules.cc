#include "client/elections/campaign_rules.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tenure/errors.h"

namespace tenure::client_internal {

absl::Status CampaignRules::Check(const HandleCore& core, const CampaignOptions& options) {
  if (std::min(options.drain_timeout, options.restart_delay) < absl::ZeroDuration())
    return absl::InvalidArgumentError("drain_timeout and restart_delay must not be negative");
  return core.Refusal();
}

CampaignRules::CampaignRules(const HandleCore& core, const CampaignOptions& options)
    : core_(core),
      options_(options),
      stop_(options.cancel, core.group()->ending()),
      reporter_(std::make_shared<ErrorReporter>(options.on_error)),
      backoff_(absl::Milliseconds(20), absl::Seconds(1), core.loop().Now().boottime_ns()) {
  if (!options.on_error) return;
  const auto report = [reporter = reporter_](const Condition* cause) {
    if (cause == nullptr) return;
    const bool has_failed = cause->kind == ConditionKind::kRequestsFail;
    reporter->Report(absl::UnavailableError(
        absl::StrCat(has_failed ? "a request has failed, and the candidate keeps trying: " : "",
                     cause->message)));
  };
  causes_ =
      WaitWatch::Of(*core.group(), core.shared_backend())->Subscribe(report, Campaign{core.name()});
}

std::shared_ptr<LeaderTerm> CampaignRules::BeginTerm(const Leadership& leadership,
                                                     LeaderTerm::Work work) {
  backoff_.Reset();
  term_began_ = core_.loop().Now();
  return LeaderTerm::Watch(leadership, work, stop(), options_.drain_timeout, reporter_);
}

absl::Duration CampaignRules::PauseAfterTerm() const {
  return options_.restart_delay - core_.loop().Now().HolderElapsed(term_began_);
}

std::optional<absl::Duration> CampaignRules::PauseAfter(const absl::Status& why) {
  // A lost implicit session is reopened, so a retry can succeed. A lost explicit session is final.
  const bool over = why.code() == absl::StatusCode::kFailedPrecondition && !core_.HasOwnSession() &&
                    core_.Refusal().ok();
  if (KindOf(why) == ErrorKind::kRefused && !over) return std::nullopt;
  reporter_->Report(why);
  // The backend's retry-after hint can be infinite, so cap the pause at one minute.
  return std::clamp(RetryAfter(why), backoff_.Next(), absl::Minutes(1));
}

// Does nothing in a forked child, because a thread of the parent may have held the reporter's mutex
// at the fork.
void CampaignRules::EndReports() {
  if (core_.Refusal().ok()) reporter_->Close();
}

}  // namespace tenure::client_internal
