#include "backends/k8s/mirror.h"

#include <algorithm>

namespace tenure::k8s {

void Mirror::OnLease(const Requests::Sent& sent, Lease next) {
  const bool read = sent.verb == Verb::kGet;
  // The watch may be ahead. Otherwise the answer counts, even if its version is lower (rule 12).
  const bool is_newest = sent.tick == requests_.fresh_tick() && next.version > lease().version;
  if (lease().version == sent.version || is_newest) {
    // Without a watch, a missing Lease may have come and gone.
    if (!next.exists() && !lease().exists() && watch_.is_stopped()) seen_.MarkGap();
    if (WatchHasMissed(sent, next)) watch_.Stop();
    seen_.Adopt(std::move(next), /*in_turn=*/!read);
  } else if (!next.exists() && lease().exists()) {
    return Doubt();  // a 404 has no version, so it may be older or newer than the event
  }
  fresh_tick_ = std::max(fresh_tick_, sent.tick);
  heard_ = context_.loop.Now();
  read ? seen_.Confirm(sent.at) : owner_.OnWritten(sent);
}

// A watch can die without a word. The event of a write may come a little after its answer.
bool Mirror::WatchHasMissed(const Requests::Sent& sent, const Lease& next) const {
  if (!watch_.is_open()) return false;
  if (sent.verb == Verb::kGet)
    return next.record != lease().record && next.version != watch_.version();
  return watch_.version() < sent.version && context_.loop.Now().Reached(heard_ + absl::Seconds(1));
}

void Mirror::OnEvent(Lease next, std::optional<std::uint64_t> previous) {
  if (next.version <= lease().version) return;
  // Rule 12. A Lease that nobody has held yet can mislead nobody.
  const bool is_creation = !lease().exists() && !next.tenant && next.token == 0;
  if (!previous.has_value() && !is_creation) return Doubt();
  heard_ = context_.loop.Now();
  seen_.Adopt(std::move(next), /*in_turn=*/previous <= lease().version);
}

void Mirror::Follow(absl::Duration ttl) {
  poll_ = ttl;
  followed_until_ = context_.loop.Now() + 2 * ttl;
  if (watch_.is_stopped() && !seen_.is_empty()) watch_.Start({ttl});
}

// A tenant with a longer TTL renews less often.
absl::Duration Mirror::TimeToNextRead() const {
  const Tenancy* const tenant = seen_.tenant();
  const absl::Duration silence_max =
      std::max(poll_, absl::Seconds(tenant ? std::min(tenant->ttl_s, kTtlMaxS) : 0));
  return std::min(seen_.TimeLeft(), silence_max - context_.loop.Now().LeaderElapsed(heard_));
}

void Mirror::OnNews() {
  const Instant now = context_.loop.Now();
  const absl::Duration left = TimeToNextRead();
  if (left <= absl::ZeroDuration() && !is_doubtful()) Doubt();
  owner_.OnNews();
  if (watch_.is_stopped() || now.Reached(followed_until_)) {
    watch_.Stop();
    failures_.Forget(Verb::kWatch);
    return timer_.Cancel();
  }
  const absl::Duration pause = left > absl::ZeroDuration() ? std::min(left, poll_) : poll_;
  timer_ = context_.loop.At(now + pause, [this] { OnNews(); });
}

}  // namespace tenure::k8s
