// Decides when a lasting trouble is reported: each cause once, again every minute, and its end.
#ifndef TENURE_PROTOCOL_CONDITIONS_CAUSE_TRACKER_H_
#define TENURE_PROTOCOL_CONDITIONS_CAUSE_TRACKER_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "protocol/conditions/lists.h"
#include "tenure/condition.h"
#include "tenure/types.h"

namespace tenure {

// Tracks one trouble, such as "there is no leader". Not thread-safe.
class CauseTracker {
 public:
  enum class Step : std::uint8_t { kNone, kReport, kEnded };

  CauseTracker() = default;
  explicit CauseTracker(absl::Duration repeat_after) : repeat_after_(repeat_after) {}

  // `causes` are the present ones. None: the trouble is over.
  Step Update(absl::Span<const Condition> causes, Instant now) {
    if (causes.empty()) return std::exchange(reported_, {}).empty() ? Step::kNone : Step::kEnded;
    std::erase_if(reported_, [now](const Reported& each) { return now.Reached(each.repeat_at); });
    const auto is_present = [causes](const Reported& each) {
      return std::ranges::equal(each.causes, causes, conditions::IsSameCause);
    };
    if (reported_.size() == kReportsMax || std::ranges::any_of(reported_, is_present))
      return Step::kNone;
    reported_.push_back({{causes.begin(), causes.end()}, now + repeat_after_});
    return Step::kReport;
  }

  // Whether a cause was reported, and the end was not.
  bool is_open() const { return !reported_.empty(); }

 private:
  static constexpr std::size_t kReportsMax = 10;  // within `repeat_after_`

  struct Reported {
    std::vector<Condition> causes;
    Instant repeat_at;
  };

  absl::Duration repeat_after_ = absl::Minutes(1);
  std::vector<Reported> reported_;
};

}  // namespace tenure

#endif  // TENURE_PROTOCOL_CONDITIONS_CAUSE_TRACKER_H_
