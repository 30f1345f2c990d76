#include "backends/k8s/sightings.h"

#include <algorithm>
#include <utility>

namespace tenure::k8s {
namespace {

// Rule 3: only this machine's monotonic clocks count.
absl::Duration LeftOf(const Tenancy& tenancy, Instant since, Instant now) {
  return absl::Seconds(tenancy.ttl_s) - now.LeaderElapsed(since);
}

bool WasDeleted(const Lease& last, const Lease& next) {
  return last.exists() && next.uid != last.uid;
}
bool WentBack(const Lease& last, const Lease& next) {
  return next.exists() && next.version < last.version;
}
// Whether the tenant of `last` has lost its record by a write that is no release and no takeover.
// Both keep Tenure's last token. A release keeps the count of transitions, and a takeover raises
// it.
bool WasReplaced(const Lease& last, const Lease& next) {
  if (!last.tenant || (next.tenant && next.tenant->id == last.tenant->id)) return false;
  const bool of_tenure = last.tenant->holder.token != 0;
  if (of_tenure && next.token < last.token) return true;
  if (next.transitions < last.transitions) return true;
  if (next.transitions > last.transitions) {
    // The successor may have released already. One of Tenure has left a higher token.
    return !next.tenant && !next.released_by_go && next.token <= last.token;
  }
  if (next.tenant) return true;
  // By rule 10, a holder of Tenure would still be the tenant if it had not released.
  return !of_tenure && !next.released_by_go;
}

}  // namespace

void Sightings::Adopt(Lease next, bool in_turn) {
  const std::optional<Tenancy> before =
      tenant() == nullptr ? std::nullopt : std::optional(*tenant());
  const Lease last = std::exchange(lease_, std::move(next));
  const bool first = is_empty();
  if (!first && lease_.record == last.record) return;
  seen_ = context_.loop.Now();
  expired_ = false;
  highest_token_ = std::max(highest_token_, lease_.token);
  const bool went_back = WentBack(last, lease_);
  const bool vanished = before && !lease_.IsHeldBy(before->id) &&
                        (went_back || WasDeleted(last, lease_) || WasReplaced(last, lease_));
  // Other clients can ask for days, but notice the loss at their next renewal.
  if (const std::int64_t ttl_s = vanished ? std::min(before->ttl_s, kTtlMaxS) : 0;
      vanished && absl::Seconds(ttl_s) > DisplacedTimeLeft())
    displaced_ = {{before->id, before->holder, ttl_s}, *seen_};
  first || went_back ? MarkGap() : RecordChange(before, last, in_turn);
}

void Sightings::RecordChange(const std::optional<Tenancy>& before, const Lease& last,
                             bool in_turn) {
  const Tenancy* const after = tenant();
  const bool deleted = WasDeleted(last, lease_);
  const bool stays = before && after && before->id == after->id;
  const bool begins = after != nullptr && !stays;
  const bool new_value = stays && before->holder.value != after->holder.value;
  const std::int64_t grants = lease_.transitions - (deleted ? 0 : last.transitions);
  const bool may_have_missed_some = grants != begins || deleted || new_value || (before && begins);
  if (!in_turn && may_have_missed_some) return MarkGap();
  if (new_value) changes_.Record(ChangeKind::kValue, after->holder, after->holder.value);
  if (stays) return;
  if (before && (deleted || (!after && WasReplaced(last, lease_)))) {
    changes_.Record(ChangeKind::kBroken, before->holder,
                    deleted ? "the Lease was deleted" : "the Lease was replaced");
  } else if (before) {
    changes_.Record(after ? ChangeKind::kLost : ChangeKind::kReleased, before->holder);
  }
  if (after) changes_.Record(ChangeKind::kGranted, after->holder, after->holder.value);
}

void Sightings::Confirm(Instant sent) {
  if (tenant() == nullptr || LeftOf(*tenant(), *seen_, sent) > absl::ZeroDuration()) return;
  changes_.Record(ChangeKind::kLost, tenant()->holder);
  expired_ = true;
}

LockHolder Sightings::holder() const {
  if (tenant() == nullptr) return {};
  LockHolder holder = tenant()->holder;
  holder.held_ns = absl::ToInt64Nanoseconds(
      std::max(context_.options.wall_clock() - lease_.acquired, absl::ZeroDuration()));
  return holder;
}

absl::Duration Sightings::DisplacedTimeLeft() const {
  return displaced_ ? LeftOf(displaced_->tenancy, displaced_->since, context_.loop.Now())
                    : absl::ZeroDuration();
}

absl::Duration Sightings::TimeLeft() const {
  if (tenant() != nullptr) return LeftOf(*tenant(), *seen_, context_.loop.Now());
  const absl::Duration left = DisplacedTimeLeft();
  return left > absl::ZeroDuration() ? left : absl::InfiniteDuration();
}

std::optional<LockHeld> Sightings::Obstacle() const {
  const absl::Duration left = TimeLeft();
  if (left == absl::InfiniteDuration()) return std::nullopt;
  if (tenant() == nullptr) return LockHeld{.holder = displaced_->tenancy.holder};
  // The wall clock only says whether a wait is worth the time.
  const bool looks_dead =
      context_.options.wall_clock() > lease_.renewed + absl::Seconds(tenant()->ttl_s);
  return LockHeld{
      .holder = holder(),
      .held_back_ns = looks_dead ? std::max<std::int64_t>(absl::ToInt64Nanoseconds(left), 1) : 0};
}

}  // namespace tenure::k8s
