// The pauses between the tries of something that keeps failing.
#ifndef TENURE_BASE_BACKOFF_H_
#define TENURE_BASE_BACKOFF_H_

#include <algorithm>
#include <cstdint>
#include <random>

#include "absl/time/time.h"

namespace tenure {

// Exponential backoff with jitter. The limit of a pause doubles from `first` to `longest`. Each
// pause is between half of its limit and the whole, so processes that failed together do not retry
// together. It reads no clock. Not thread-safe.
class Backoff {
 public:
  // `seed` should differ between processes. A reading of the Loop's clock is good enough, and lets
  // a simulation repeat its run.
  Backoff(absl::Duration first, absl::Duration longest, std::uint64_t seed)
      : first_(std::min(first, longest)),
        longest_(longest),
        limit_(first_),
        random_(static_cast<std::uint32_t>(seed ^ (seed >> 32))) {}

  // The pause after one more failure.
  absl::Duration Next() {
    constexpr std::int64_t kSteps = 1024;
    const absl::Duration half = limit_ / 2;
    limit_ = std::min(2 * limit_, longest_);
    return half + half * (static_cast<std::int64_t>(random_()) % kSteps) / kSteps;
  }

  // Begins again at `first`. Call it after a success.
  void Reset() { limit_ = first_; }

 private:
  absl::Duration first_;
  absl::Duration longest_;
  absl::Duration limit_;     // of the next pause
  std::minstd_rand random_;  // the standard fixes its numbers, unlike those of a distribution
};

}  // namespace tenure

#endif  // TENURE_BASE_BACKOFF_H_
