// How long a client bears a silent connection before it takes another one to the same leader.
#ifndef TENURE_BACKENDS_REMOTE_SILENCE_LIMIT_H_
#define TENURE_BACKENDS_REMOTE_SILENCE_LIMIT_H_

#include <algorithm>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "tenure/types.h"

namespace tenure::backends {

// A connection counts as silent if a request has waited this long without a sign of life.
inline constexpr absl::Duration kSilenceMin = absl::Seconds(1);

// A silent connection is dead or slow. A long answer on a slow link begins again with each new
// connection. So the limit doubles with each replacement, until the answer gets through. It stays
// raised only while answers are really that slow.
class SilenceLimit {
 public:
  absl::Duration value() const { return limit_; }

  void OnReplaced() {
    limit_ = std::min(2 * limit_, kLimitMax);
    longest_ = absl::ZeroDuration();
    lower_at_ = Instant();
  }

  // An answer came after `silence`. `caught_up`: the requests that the connection took over from
  // its predecessor are all answered.
  void OnAnswer(Instant now, absl::Duration silence, absl::FunctionRef<bool()> caught_up) {
    longest_ = std::max(longest_, silence);
    if (!now.Reached(lower_at_) || !caught_up()) return;
    limit_ = std::clamp(2 * longest_, kSilenceMin, limit_);
    longest_ = absl::ZeroDuration();
    lower_at_ = now + kLasts;
  }

 private:
  static constexpr absl::Duration kLimitMax = absl::Minutes(2);
  static constexpr absl::Duration kLasts = absl::Seconds(30);

  absl::Duration limit_ = kSilenceMin;
  absl::Duration longest_;  // the longest silence that ended with an answer, since limit_ was set
  Instant lower_at_;
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_SILENCE_LIMIT_H_
