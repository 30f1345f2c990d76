#include "client/core/wait_watch.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/log/repeat_filter.h"
#include "client/errors/fork_check.h"
#include "protocol/conditions/texts.h"
#include "tenure/errors.h"

namespace tenure::client_internal {
namespace {

constexpr absl::Duration kCheckInterval = absl::Seconds(2);
// A cause is reported once this many checks in a row have found it. A normal election of the
// cluster's leader is over before the second check.
constexpr int kChecksToLast = 2;
constexpr absl::Duration kStatusTimeout = absl::Seconds(3);  // longer than a leader election

int OneMoreCheck(int checks) { return std::min(checks + 1, kChecksToLast); }

bool StopsGrants(const Condition& condition) {
  constexpr ConditionKind kKinds[] = {ConditionKind::kCommitsStalled, ConditionKind::kShortHanded,
                                      ConditionKind::kLogFull, ConditionKind::kGrantsDelayed,
                                      ConditionKind::kRestoreWaits};
  return std::ranges::contains(kKinds, condition.kind);
}

std::optional<Condition> WhyNoGrants(const ClusterStatus& status) {
  std::string why = WhyNotReady(status);
  if (why.empty()) return std::nullopt;
  const auto found = std::ranges::find_if(status.conditions, StopsGrants);
  const bool is_typed = found != status.conditions.end();
  return Condition{.kind = is_typed ? found->kind : ConditionKind::kOther,
                   .message = std::move(why)};
}

// Why the member with this status has no leader, or nullopt. Members differ in their messages and
// details, so only the condition's kind identifies the cause.
std::optional<Condition> WhyNoLeaderAt(const ClusterStatus& status) {
  constexpr ConditionKind kMostTellingFirst[] = {
      ConditionKind::kRecoveryNeeded, ConditionKind::kAbstains,      ConditionKind::kNoMajority,
      ConditionKind::kAwaitsOrder,    ConditionKind::kOnlyJoins,     ConditionKind::kListsDiffer,
      ConditionKind::kCannotForm,     ConditionKind::kMembersMissing};
  if (!status.leader.empty()) return std::nullopt;
  for (const ConditionKind kind : kMostTellingFirst) {
    const auto found = std::ranges::find(status.conditions, kind, &Condition::kind);
    if (found != status.conditions.end())
      return conditions::MemberLacksLeader(status.answered_by.name, *found);
  }
  return std::nullopt;
}

// Converts `trouble`, an error from Backend::Trouble(), to a Condition. A store such as etcd
// reports no Conditions, so the text of the store's error identifies the cause.
Condition CauseOfTrouble(const absl::Status& trouble, const Backend& backend) {
  Condition cause = conditions::RequestsFail(trouble);
  if (!backend.features().members)
    cause.details.push_back({"reason", RepeatFilter::WithoutNumbers(trouble.message())});
  return cause;
}

}  // namespace

class WaitWatch::Subscription {
 public:
  std::shared_ptr<WaitWatch> watch;
  Report report;
  Operation subject;
  Listener listener = {};
  // The number of checks since Subscribe(), up to kChecksToLast. A subscriber that has waited for
  // fewer checks gets no report.
  int checks = 0;
};

std::shared_ptr<WaitWatch> WaitWatch::Of(const SessionGroup& sessions,
                                         const std::shared_ptr<Backend>& backend) {
  return sessions.ShareWaitWatch([&] {
    auto watch = MakeForThisProcess<WaitWatch>(backend, sessions.shared_from_this());
    watch->OnLoop(&WaitWatch::CheckLater);
    return watch;
  });
}

void WaitWatch::OnLoop(absl::AnyInvocable<void(WaitWatch&)> work) {
  backend_->loop().Post([weak = weak_from_this(), work = std::move(work)]() mutable {
    if (const auto self = weak.lock()) work(*self);
  });
}

std::shared_ptr<WaitWatch::Subscription> WaitWatch::Subscribe(Report report, Operation subject) {
  auto subscription = std::make_shared<Subscription>(
      Subscription{shared_from_this(), std::move(report), std::move(subject)});
  OnLoop([weak = std::weak_ptr(subscription)](WaitWatch& watch) {
    watch.subscriptions_.push_back(weak);
    watch.Doubt();
  });
  return subscription;
}

void WaitWatch::WatchAlways(std::string role) {
  OnLoop([role = std::move(role)](WaitWatch& watch) { watch.role_ = role; });
}

void WaitWatch::CheckLater() {
  Loop& loop = backend_->loop();
  timer_ = loop.At(loop.Now() + kCheckInterval, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Check();
  });
}

// Returns Backend::Trouble(), or OK if that error is of the kind ErrorKind::kRefused. Such an error
// needs no log line, because the user's calls fail with it.
absl::Status WaitWatch::TroubleForLog() const {
  const absl::Status trouble = backend_->Trouble();
  return KindOf(trouble) == ErrorKind::kRefused ? absl::OkStatus() : trouble;
}

bool WaitWatch::IsLogConcerned() const {
  return sessions_->log() && (!role_.empty() || log_.tracker.is_open() || !subscriptions_.empty() ||
                              sessions_->HasCalls());
}

void WaitWatch::Check() {
  if (sessions_->is_ending()) return;
  CheckLater();
  std::erase_if(subscriptions_, [](const auto& weak) { return weak.expired(); });
  for (const auto& weak : subscriptions_) {
    const std::shared_ptr<Subscription> each = weak.lock();
    if (each == nullptr) continue;
    each->checks = OneMoreCheck(each->checks);
    int& failing = each->listener.failing_checks;
    failing = backend_->TroubleOf(each->subject).ok() ? 0 : OneMoreCheck(failing);
  }
  log_.failing_checks = TroubleForLog().ok() ? 0 : OneMoreCheck(log_.failing_checks);
  if (log_.failing_checks > 0) Doubt();
  const bool wants_answer = in_doubt_ && (!subscriptions_.empty() || IsLogConcerned());
  if (!wants_answer) answer_ = of_member_ = std::nullopt;
  TellLog();
  TellSubscribers();
  if (wants_answer && !asks_) Ask();
  if (wants_answer && log_.failing_checks > 0 && backend_->features().members) AskAnyMember();
}

void WaitWatch::AskAnyMember() {
  const auto note = [weak = weak_from_this()](const absl::StatusOr<Reply>& answer) {
    const auto* const status = answer.ok() ? std::get_if<ClusterStatus>(&answer->result) : nullptr;
    if (const auto self = weak.lock())
      self->of_member_ = status != nullptr ? WhyNoLeaderAt(*status) : std::nullopt;
  };
  backend_->Call({.operation = GetStatus{}},
                 {.timeout = kCheckInterval * 0.9, .wanted = weak_from_this()}, note);
}

void WaitWatch::Ask() {
  asks_ = true;
  backend_->Call(
      {.operation = GetStatus{}},
      {.timeout = kStatusTimeout, .insist = true, .wanted = weak_from_this(), .from_leader = true},
      [weak = weak_from_this()](const absl::StatusOr<Reply>& answer) {
        if (const auto self = weak.lock()) self->OnAnswer(answer);
      });
}

void WaitWatch::OnAnswer(const absl::StatusOr<Reply>& answer) {
  asks_ = false;
  if (sessions_->is_ending()) return;
  const auto* const status = answer.ok() ? std::get_if<ClusterStatus>(&answer->result) : nullptr;
  answer_ = status != nullptr ? WhyNoGrants(*status) : std::nullopt;
  if (!answer.ok() && KindOf(answer.status()) != ErrorKind::kRefused)
    answer_ = conditions::RequestsFail(absl::UnavailableError(answer.status().message()));
  in_doubt_ = answer_.has_value();
  TellLog();
  TellSubscribers();
}

// Returns the cause to report to `listener`, if any. The backend's error `trouble` takes precedence
// over the cluster's status, because a store can be ready and still fail each write.
std::vector<Condition> WaitWatch::CausesFor(const Listener& listener,
                                            const absl::Status& trouble) const {
  const bool lasts = listener.failing_checks == kChecksToLast || listener.tracker.is_open();
  if (lasts && !trouble.ok()) return {of_member_.value_or(CauseOfTrouble(trouble, *backend_))};
  if (!answer_.has_value()) return {};
  return {answer_->kind == ConditionKind::kRequestsFail ? of_member_.value_or(*answer_) : *answer_};
}

void WaitWatch::TellLog() {
  const std::vector<Condition> causes = CausesFor(log_, TroubleForLog());
  // The end of the waiting is logged only after the cluster has said that it can grant.
  if (causes.empty() ? in_doubt_ || !backend_->Trouble().ok() : !IsLogConcerned()) return;
  const CauseTracker::Step news = log_.tracker.Update(causes, backend_->loop().Now());
  sessions_->set_outage_is_logged(log_.tracker.is_open());
  if (news == CauseTracker::Step::kEnded) {
    sessions_->log()(
        {.message = absl::StrCat(role_.empty() ? "" : "its ", "calls no longer have to wait"),
         .fields = {{"event", "calls_served"}}});
  }
  if (news != CauseTracker::Step::kReport) return;
  const Condition& cause = causes.front();
  std::string line =
      absl::StrCat(role_, role_.empty() ? "" : ", and its ", "calls have to wait: ", cause.message);
  sessions_->log()({.level = LogRecord::Level::kWarning,
                    .message = std::move(line),
                    .fields = {{"event", "calls_wait"}, {"condition", ConditionName(cause.kind)}}});
}

void WaitWatch::TellSubscribers() {
  for (const auto& weak : subscriptions_) {
    const std::shared_ptr<Subscription> each = weak.lock();
    if (each == nullptr || each->checks < kChecksToLast) continue;
    const std::vector<Condition> causes =
        CausesFor(each->listener, backend_->TroubleOf(each->subject));
    if (each->listener.tracker.Update(causes, backend_->loop().Now()) != CauseTracker::Step::kNone)
      each->report(causes.empty() ? nullptr : &causes.front());
  }
}

}  // namespace tenure::client_internal
