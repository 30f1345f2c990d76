#include "backends/remote/search_pace.h"

#include <algorithm>

namespace tenure::backends {
namespace {

constexpr absl::Duration kEagerTime = absl::Seconds(2);
constexpr absl::Duration kSearchPauseMax = absl::Milliseconds(250);

constexpr absl::Duration kDialCost = absl::Seconds(1);
// A client that was idle can try all members at once.
constexpr absl::Duration kSavedMax = absl::Seconds(5);

// A member at its client limit refuses many clients, and each try costs it a connection.
constexpr absl::Duration kClientLimitPauseMin = absl::Milliseconds(20);
constexpr absl::Duration kClientLimitPauseMax = absl::Seconds(7);

}  // namespace

SearchPace::SearchPace(bool dials_are_free, std::uint64_t seed)
    : dials_are_free_(dials_are_free),
      dial_pauses_(kSearchPauseMin, kSearchPauseMax, seed),
      ping_pauses_(kSearchPauseMin, kSearchPauseMax, seed + 1),
      client_limit_pauses_(kClientLimitPauseMin, kClientLimitPauseMax, seed + 2) {}

bool SearchPace::MayDial(Alarm& alarm, bool is_urgent) const {
  if (!alarm.IsDue(dial_at_)) return false;
  const bool eager =
      dials_are_free_ || !eager_until_.has_value() || !alarm.now().Reached(*eager_until_);
  return eager || is_urgent || alarm.IsDue(last_dial_ + (kDialCost - saved_));
}

void SearchPace::OnDial(Instant now, absl::Duration head_start) {
  if (!eager_until_.has_value()) eager_until_ = now + kEagerTime;
  if (now.Reached(*eager_until_)) {
    const absl::Duration earned = now.HolderElapsed(last_dial_);
    // A dial that was not earned delays the next one, but not for long.
    saved_ = std::clamp(saved_ + earned - kDialCost, -kDialCost, kSavedMax);
  }
  last_dial_ = now;
  dial_at_ = now + head_start;
}

void SearchPace::OnSetback(Instant now) {
  if (begun()) {
    dial_at_ = now + dial_pauses_.Next();
  } else {
    StayEager(now);  // without a pause, because another member is usually up
  }
}

void SearchPace::StayEager(Instant now) { eager_until_ = now + kEagerTime; }

void SearchPace::Reset() {
  eager_until_.reset();
  saved_ = absl::ZeroDuration();
  dial_at_ = ping_at_ = hold_off_until_ = Instant();
  dial_pauses_.Reset();
  ping_pauses_.Reset();
  client_limit_pauses_.Reset();
}

}  // namespace tenure::backends
