#include "client/session/concurrency_limit.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/require.h"

namespace tenure::client_internal {
namespace {

// The target is the base delay plus an allowance for queueing, which is a share of the time that
// the caller has to spare. Until a deadline is missed, that is nearly all of it, because the delay
// may be mere jitter.
constexpr double kShare = 0.875;
constexpr double kShareWhileShedding = 0.5;
// Schedulers and disks cause delays of the lower bound without any load. The upper bound keeps
// renewals and releases timely, which share the members' queue.
constexpr std::int64_t kAllowanceMinNs = 20'000'000;
constexpr std::int64_t kAllowanceMaxNs = 500'000'000;

// The base delay can rise once in a period, to the lowest delay of that period.
constexpr std::int64_t kBasePeriodNs = 3'000'000'000;
// So few calls do not cause their own delay.
constexpr std::uint32_t kInFlightForBaseMax = 2;

// The number is odd, so that requests and releases that alternate are both timed.
constexpr std::uint32_t kSampleEvery = 7;
constexpr std::uint32_t kInFlightForSamples = 256;

// How long a measurement says something about the load, besides its own delay.
constexpr std::int64_t kMemoryNs = 1'000'000'000;

// Other clients' calls can lengthen the queue before a call arrives.
constexpr double kTimeMargin = 4.0 / 3;

}  // namespace

bool ConcurrencyLimit::IsRecent(Instant event, Instant now) const {
  return event != kNever && now.HolderElapsedNs(event) < kMemoryNs + delay_ns_;
}

ConcurrencyLimit::Ticket ConcurrencyLimit::OnSent(bool is_new, Clock clock) {
  Ticket ticket = {.replies_before = replies_, .counts = true, .is_new = is_new};
  if (limit_ != kNoLimit || in_flight_ < kInFlightForSamples ||
      ++untimed_in_a_row_ == kSampleEvery) {
    untimed_in_a_row_ = 0;
    ticket.is_timed = true;
    ticket.sent_at = clock();
    if (in_flight_ == 0 && !IsRecent(heard_at_, ticket.sent_at)) limit_ = kNoLimit;
  }
  if (is_new) ++new_in_flight_;
  ++in_flight_;
  return ticket;
}

void ConcurrencyLimit::Discount(Ticket& ticket) {
  if (!std::exchange(ticket.counts, false)) return;
  Require(in_flight_ > 0, "each ticket is counted");
  --in_flight_;
  if (ticket.is_new) --new_in_flight_;
}

void ConcurrencyLimit::OnFirstReply(Ticket& ticket, absl::Duration patience, bool has_backlog,
                                    Clock clock) {
  if (ticket.counts && !ticket.is_timed) {
    ++replies_;
    Discount(ticket);
    if (limit_ == kNoLimit) return;
  }
  const Instant now = clock();
  heard_at_ = now;
  if (has_backlog) backlog_at_ = now;
  if (!ticket.counts) return;
  served_ = ++replies_ - ticket.replies_before;
  delay_ns_ = std::max<std::int64_t>(now.HolderElapsedNs(ticket.sent_at), 1);
  if (ticket.is_new) patience_ = patience;
  Discount(ticket);
  UpdateBase(now);
  UpdateLimit(now);
}

// The base must rise if the cluster has become slower for good. But it must not take in a queue,
// because the target would then rise without end. Envoy also measures its base at its lowest limit.
void ConcurrencyLimit::UpdateBase(Instant now) {
  if (period_began_at_ == kNever) {
    base_ns_ = period_min_ns_ = delay_ns_;
    period_began_at_ = now;
  } else if (now.HolderElapsedNs(period_began_at_) >= kBasePeriodNs) {
    // Hundreds of sessions fill a queue with one call each.
    const std::int64_t risen_ns = std::min(period_min_ns_, absl::ToInt64Nanoseconds(patience_) / 2);
    if (std::min(limit_, served_) <= kInFlightForBaseMax) base_ns_ = std::max(base_ns_, risen_ns);
    period_min_ns_ = delay_ns_;
    period_began_at_ = now;
  }
  period_min_ns_ = std::min(period_min_ns_, delay_ns_);
  base_ns_ = std::min(base_ns_, delay_ns_);
}

std::int64_t ConcurrencyLimit::AllowanceNs(double share, Instant now) const {
  // A write can wait for the sync before its own, so a slow disk doubles the base delay.
  std::int64_t most_ns = std::max(kAllowanceMaxNs, base_ns_);
  if (IsRecent(queue_full_at_, now)) most_ns = std::min(most_ns, full_queueing_ns_ / 2);
  const double spare_ns = static_cast<double>(absl::ToInt64Nanoseconds(patience_) - base_ns_);
  const double allowance_ns = std::min(share * spare_ns, static_cast<double>(most_ns));
  return std::max(static_cast<std::int64_t>(allowance_ns), kAllowanceMinNs);
}

void ConcurrencyLimit::UpdateLimit(Instant now) {
  const std::int64_t queueing_ns = delay_ns_ - base_ns_;
  if (limit_ == kNoLimit && queueing_ns <= kAllowanceMinNs / 2) return;  // the usual case
  // There is no limit while queues are short, so that a burst needs only one round trip. A limit
  // stays while it holds calls back, because they would all leave at once.
  const bool is_queue_short = queueing_ns <= AllowanceNs(kShareWhileShedding, now) / 2;
  if (is_queue_short && (limit_ == kNoLimit || !IsRecent(backlog_at_, now))) {
    limit_ = kNoLimit;
    return;
  }
  const std::int64_t allowance_ns = AllowanceNs(Sheds(now) ? kShareWhileShedding : kShare, now);
  const double gradient =
      static_cast<double>(base_ns_ + allowance_ns) / static_cast<double>(delay_ns_);
  // A caller with little time to spare cannot also wait for a limit that is merely tight.
  const double headroom =
      !Sheds(now) && allowance_ns < kAllowanceMaxNs && !IsRecent(queue_full_at_, now) ? 2 : 1;
  // Beyond the target, the limit is at least halved, as in TCP. The queue then shrinks, so that a
  // client that came during the overload can correct its base.
  const double limit =
      gradient >= 1 ? served_ * gradient * headroom + 1 : served_ * std::min(gradient, 0.5);
  limit_ = static_cast<std::uint32_t>(std::clamp(limit, 1.0, kNoLimit - 1.0));
}

void ConcurrencyLimit::OnQueueFull(Instant now) {
  if (!IsRecent(heard_at_, now)) return;
  // Later delays include the pauses before resends.
  if (!IsRecent(queue_full_at_, now)) full_queueing_ns_ = delay_ns_ - base_ns_;
  queue_full_at_ = backlog_at_ = now;
  limit_ = std::min(limit_, served_);
}

// An overload outlasts a change of the leader.
void ConcurrencyLimit::OnLeaderReached(Instant now) {
  leader_reached_at_ = now;
  if (heard_at_ != kNever && Sheds(heard_at_)) shed_at_ = now;
}

bool ConcurrencyLimit::OnDeadlineMissed(absl::Duration waited, Instant now) {
  if (!Sheds(now)) {
    const bool is_crowded = limit_ != kNoLimit || IsRecent(backlog_at_, now);
    const bool is_answering = heard_at_ != kNever && !now.Reached(heard_at_ + waited / 2);
    if (!is_crowded || !is_answering || !now.Reached(leader_reached_at_ + waited)) return false;
  }
  shed_at_ = now;
  return true;
}

absl::Duration ConcurrencyLimit::TimeNeeded() const {
  // By Little's law, the delay of a busy cluster grows with the calls in flight.
  const double growth = limit_ == kNoLimit ? 1 : std::max(1.0, (in_flight_ + 1.0) / served_);
  return absl::Nanoseconds(
      static_cast<std::int64_t>(kTimeMargin * growth * static_cast<double>(delay_ns_)));
}

}  // namespace tenure::client_internal
