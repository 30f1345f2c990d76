#include "client/session/lease.h"

#include <algorithm>

namespace tenure::client_internal {
namespace {

constexpr std::int64_t kFirstRenewalDivisor = 3;
constexpr std::int64_t kNextRenewalDivisor = 8;
constexpr std::int64_t kLostRenewalDivisor = 64;

}  // namespace

std::int64_t Lease::LengthNs(std::int64_t ttl_ns) const {
  const double drift = std::clamp(drift_max_, 0.0, 0.5);  // more would leave almost no lease
  return static_cast<std::int64_t>(static_cast<double>(ttl_ns) * ((1 - drift) / (1 + drift)));
}

void Lease::Begin(Instant sent, std::int64_t ttl_ns) {
  basis_ = sent;
  ttl_ns_ = ttl_ns;
  length_ns_ = LengthNs(ttl_ns);
  next_attempt_ = sent.PlusNs(ttl_ns / kFirstRenewalDivisor);
}

std::uint64_t Lease::NewAttempt(Instant now) {
  if (!unanswered_.empty()) in_jeopardy_ = true;
  unanswered_.push_back({++last_attempt_, now});
  next_attempt_ = now.PlusNs(ttl_ns_ / kNextRenewalDivisor);
  return last_attempt_;
}

void Lease::Renewed(std::uint64_t attempt, std::int64_t ttl_ns, Instant now) {
  const auto it = std::ranges::find_if(unanswered_,
                                       [attempt](const Attempt& a) { return a.number == attempt; });
  if (it == unanswered_.end()) return;  // a later attempt was already answered
  // If a clock has stepped back before the renewal and forward since, the renewal seems older than
  // the lease that it extends. The earlier basis is as safe as if this answer had been lost.
  if (now.HolderElapsedNs(it->sent) <= now.HolderElapsedNs(basis_)) basis_ = it->sent;
  ttl_ns_ = ttl_ns;
  length_ns_ = LengthNs(ttl_ns);
  unanswered_.erase(unanswered_.begin(), it + 1);
  in_jeopardy_ = false;
  // If the answer was so slow that the next renewal is already due, keep the faster pace of TTL/8.
  const Instant due = basis_.PlusNs(ttl_ns_ / kFirstRenewalDivisor);
  if (!now.Reached(due)) next_attempt_ = due;
}

void Lease::Failed(std::uint64_t attempt, Instant now) {
  const auto it = std::ranges::find_if(unanswered_,
                                       [attempt](const Attempt& a) { return a.number == attempt; });
  if (it == unanswered_.end()) return;
  unanswered_.erase(it);
  in_jeopardy_ = true;
  next_attempt_ = Instant::Earlier(next_attempt_, now.PlusNs(ttl_ns_ / kNextRenewalDivisor));
}

void Lease::Lost(std::uint64_t attempt, Instant now) {
  if (attempt == last_attempt_ && !unanswered_.empty() && unanswered_.back().number == attempt) {
    next_attempt_ = unanswered_.back().sent.PlusNs(ttl_ns_ / kLostRenewalDivisor);
  }
  Failed(attempt, now);
}

std::int64_t Lease::RemainingNs(Instant now) const {
  return std::max<std::int64_t>(0, length_ns_ - now.HolderElapsedNs(basis_));
}

}  // namespace tenure::client_internal
