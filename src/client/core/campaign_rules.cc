#include "client/core/campaign_rules.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tenure/coordinator.h"
#include "tenure/errors.h"

namespace tenure::client_internal {

// A campaign without a time limit never fails in an outage. So this asks the backend, which knows
// without the network whether the cluster answers. It runs on the Loop.
class CampaignRules::TroubleWatch : public std::enable_shared_from_this<TroubleWatch> {
 public:
  TroubleWatch(std::shared_ptr<Backend> backend, std::shared_ptr<ErrorReporter> reporter)
      : backend_(std::move(backend)), reporter_(std::move(reporter)) {}

  void Look() {
    const absl::Status trouble = backend_->Trouble();
    // A change of the cluster's leader is over before the second look.
    looks_in_trouble_ = trouble.ok() ? 0 : std::min(looks_in_trouble_ + 1, 3);
    if (looks_in_trouble_ == 2) {
      reporter_->Report(absl::UnavailableError(absl::StrCat(
          "a request has failed, and the candidate keeps trying: ", trouble.message())));
    }
    if (looks_ < 3 && ++looks_ == 3 && trouble.ok()) AskWhetherItGrants();
    Loop& loop = backend_->loop();
    timer_ = loop.At(loop.Now() + absl::Seconds(2), [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Look();
    });
  }

 private:
  // A new cluster answers, but elects nobody yet.
  void AskWhetherItGrants() {
    const Coordinator asked(backend_);
    asked.CheckReady(absl::Seconds(1), [asked, reporter = reporter_](const absl::Status& ready) {
      if (absl::IsUnavailable(ready)) reporter->Report(ready);
    });
  }

  const std::shared_ptr<Backend> backend_;
  const std::shared_ptr<ErrorReporter> reporter_;
  int looks_ = 0;
  int looks_in_trouble_ = 0;
  TimerHandle timer_;
};

absl::Status CampaignRules::Check(const HandleCore& core, const CampaignOptions& options) {
  if (std::min(options.drain_timeout, options.restart_delay) < absl::ZeroDuration())
    return absl::InvalidArgumentError("drain_timeout and restart_delay must not be negative");
  return core.Refusal();
}

CampaignRules::CampaignRules(const HandleCore& core, const CampaignOptions& options)
    : core_(core),
      options_(options),
      stop_(options.cancel, core.group()->ending()),
      reporter_(std::make_shared<ErrorReporter>(options.on_error)) {
  if (!options.on_error) return;
  trouble_watch_ = std::make_shared<TroubleWatch>(core.shared_backend(), reporter_);
  core.loop().Post([weak = std::weak_ptr(trouble_watch_)] {
    if (const auto watch = weak.lock()) watch->Look();
  });
}

std::shared_ptr<Term> CampaignRules::BeginTerm(const Leadership& leadership) {
  backoff_ = absl::ZeroDuration();
  term_began_ = core_.loop().Now();
  return Term::Watch(leadership, stop(), options_.drain_timeout, reporter_);
}

absl::Duration CampaignRules::PauseAfterTerm() const {
  return options_.restart_delay -
         absl::Nanoseconds(core_.loop().Now().HolderElapsedNs(term_began_));
}

std::optional<absl::Duration> CampaignRules::PauseAfter(const absl::Status& why) {
  // A lost implicit session is reopened, so a retry can succeed. A lost explicit session is final.
  const bool over = why.code() == absl::StatusCode::kFailedPrecondition && !core_.HasOwnSession() &&
                    core_.Refusal().ok();
  if (KindOf(why) == ErrorKind::kRefused && !over) return std::nullopt;
  reporter_->Report(why);
  backoff_ = std::clamp(2 * backoff_, absl::Milliseconds(20), absl::Seconds(1));
  // The backend's retry-after hint can be infinite, so cap the pause at one minute.
  return std::clamp(RetryAfter(why), backoff_, absl::Minutes(1));
}

// In a forked child, a thread that does not exist there may hold the reporter's mutex.
void CampaignRules::EndReports() {
  if (core_.Refusal().ok()) reporter_->Close();
}

}  // namespace tenure::client_internal
