// The time limits of requests (src/backends/k8s/README.md, Time limits, retries and reports).
#ifndef TENURE_BACKENDS_K8S_TIME_BUDGET_H_
#define TENURE_BACKENDS_K8S_TIME_BUDGET_H_

#include <algorithm>

#include "absl/time/time.h"

namespace tenure::k8s {

struct TimeBudget {
  static constexpr absl::Duration kRetryMin = absl::Milliseconds(100);
  static constexpr absl::Duration kBackoffMax = absl::Seconds(1);
  // A server that starts refuses everybody for a moment. A refusal of this length is meant.
  static constexpr absl::Duration kRefusalLasts = absl::Seconds(10);

  // A hold counts from the sending of its write, so a later answer is worth nothing.
  absl::Duration limit() const { return ttl; }
  // With slower answers, a holder cannot renew in time.
  absl::Duration overdue() const { return 0.4 * ttl; }
  bool holds() const { return left != absl::InfiniteDuration(); }
  // The age at which a silent request gets its next copy, after one at the age `last`. `usual` is
  // the time of the last answer, which spares a slow server the copies.
  absl::Duration NextCopyAt(absl::Duration last, absl::Duration usual, bool write) const {
    const absl::Duration soon =
        std::clamp(1.5 * usual, std::min(ttl / 8, absl::Seconds(2)), overdue());
    if (!write || !holds()) return 1.5 * last + soon;
    // A copy can take effect first, and be answered last. So it needs time to spare.
    const bool has_time = last == absl::ZeroDuration() && usual < ttl / 8 && left > 0.6 * ttl;
    return has_time ? std::min(soon, ttl / 8) : std::max(last + ttl / 8, overdue());
  }
  // `age` is that of the session's last renewal. The next one begins at a third of the TTL, and
  // `tenure elect` needs the last quarter.
  bool HasTimeForTwoWrites(absl::Duration age, absl::Duration usual) const {
    return std::min(age, ttl / 3) + 2 * usual < 0.7 * ttl;
  }
  // A holder tries again before its deadline, whatever Retry-After says.
  absl::Duration Pause(absl::Duration wanted) const {
    return std::min(wanted, std::max(left / 2, ttl / 20));
  }

  absl::Duration ttl = absl::Seconds(10);          // the default serves calls without a session
  absl::Duration left = absl::InfiniteDuration();  // of the hold, if there is one
};

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_TIME_BUDGET_H_
