#include "client/session/hold_limit.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "client/errors/fork_check.h"
#include "client/session/grant.h"
#include "client/session/session_core.h"

namespace tenure::client_internal {

absl::Status HoldLimit::Check(absl::Duration limit, const Operation& request) {
  if (limit <= absl::ZeroDuration())
    return absl::InvalidArgumentError(
        "a hold_limit must be above zero: leave it unset for no limit");
  if (AsksForDelay(request)) {
    return absl::InvalidArgumentError(
        "a hold_limit would release the lock without its lock_delay: set only one of them");
  }
  if (const auto* lock = std::get_if<AcquireLock>(&request); lock != nullptr && lock->reentrant) {
    return absl::InvalidArgumentError(
        "a hold_limit cannot end the other holds of a reentrant lock: set only one of the two "
        "options");
  }
  return absl::OkStatus();
}

void HoldLimit::Start(absl::Span<const std::unique_ptr<Grant>> grants, absl::Duration limit) {
  const auto self = MakeForThisProcess<HoldLimit>(grants.front()->core(), limit);
  self->session_->WithGrants([&](GrantList&) {
    for (const std::unique_ptr<Grant>& grant : grants) {
      grant->limit_ = self;
      self->grants_.push_back(grant.get());
    }
    self->ArmTimer();
  });
}

HoldLimit::HoldLimit(SessionPtr session, absl::Duration limit)
    : session_(std::move(session)),
      limit_(limit),
      extended_at_(session_->loop().Now()),
      extended_by_(limit) {}

bool HoldLimit::InForkedChild() const { return session_->InForkedChild(); }

std::string HoldLimit::Describe() const {
  return absl::StrCat("given up, because its holder did not extend the hold limit of ",
                      absl::FormatDuration(limit_), " in time");
}

absl::Duration HoldLimit::TimeLeft() const {
  const std::int64_t used_ns = session_->loop().Now().HolderElapsedNs(extended_at_);
  return std::max(extended_by_ - absl::Nanoseconds(used_ns), absl::ZeroDuration());
}

absl::Duration HoldLimit::remaining() const {
  absl::Duration left;
  session_->WithGrants([&](GrantList&) { left = TimeLeft(); });
  return left;
}

void HoldLimit::Extend(absl::Duration at_least) {
  session_->WithGrants([&](GrantList&) {
    if (TimeLeft() == absl::ZeroDuration()) return;
    extended_at_ = session_->loop().Now();
    extended_by_ = std::max(limit_, at_least);
  });
}

// Sets the timer that checks for a hung holder, at most one LockOptions::hold_limit from now.
// LockGuard::Extend gives the holder at least that long again. So an extension cannot end before
// this timer fires, and needs no timer of its own.
void HoldLimit::ArmTimer() {
  Loop& loop = session_->loop();
  const absl::Duration pause = std::max(std::min(TimeLeft(), limit_), absl::Milliseconds(1));
  timer_ = loop.At(loop.Now() + pause, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->OnTimer();
  });
}

void HoldLimit::OnTimer() {
  std::optional<Losses> losses;
  session_->WithGrants([&](GrantList&) {
    if (grants_.empty()) return;
    if (TimeLeft() > absl::ZeroDuration()) return ArmTimer();
    losses.emplace();
    for (Grant* const grant : grants_) Lose(*grant, *losses);
  });
  if (!losses.has_value()) return;
  // Fire lost() before the releases are sent, so that the holder learns of the loss before another
  // process can get the grant.
  for (std::stop_source& lost : losses->to_fire) lost.request_stop();
  std::vector<Operation> releases;
  session_->WithGrants([&](GrantList&) {
    for (const Grant* const grant : std::exchange(grants_, {}))
      releases.push_back(grant->ReleaseCommand());
  });
  for (Operation& release : releases) session_->Start(NewChange(std::move(release)));
  Log(*losses);
}

HoldLimit::State HoldLimit::Remove(Grant& grant) {
  State state = State::kReleased;
  Losses losses;
  session_->WithGrants([&](GrantList&) {
    if (std::erase(grants_, &grant) == 0) return;
    state = TimeLeft() > absl::ZeroDuration() ? State::kHeld : State::kPassed;
    if (state == State::kPassed) Lose(grant, losses);
  });
  Log(losses);
  return state;
}

void HoldLimit::Lose(Grant& grant, Losses& losses) const {
  if (!session_->usable() || (grant.broken_.load(std::memory_order_acquire) && !grant.is_disowned_))
    return;
  grant.MarkBroken(Describe());
  if (grant.lost_.has_value() && !grant.released()) losses.to_fire.push_back(*grant.lost_);
  if (const auto& metrics = session_->metrics())
    metrics->OnGrantLost(grant.object_kind(), Loss::kHoldLimit);
  losses.to_log.push_back({.level = LogLevel::kWarning,
                           .message = std::string(grant.StatusAfter(Describe()).message()),
                           .fields = {{"event", "hold_limit_passed"},
                                      {"name", grant.name()},
                                      {"token", absl::StrCat(grant.token())}}});
}

void HoldLimit::Log(const Losses& losses) const {
  for (const LogRecord& record : losses.to_log) session_->group()->Warn(record, session_->loop());
}

}  // namespace tenure::client_internal
