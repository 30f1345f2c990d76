#include "transport/streams/pacing.h"

#include <algorithm>

#include "base/pacing_switches.h"

namespace tenure::net {

Pacing::Rules Pacing::RulesFor(absl::Duration spin) {
  return {.poll = std::min(spin, absl::Milliseconds(10)),
          .write_early = PacingRuleIsOn("write_early"),
          .lend = PacingRuleIsOn("lend"),
          .read_late = PacingRuleIsOn("read_late")};
}

Pacing::Pacing(const Rules& rules)
    : rules_(rules), poll_ns_(absl::ToInt64Nanoseconds(rules_.poll)) {}

// A gap includes the wake-ups that polling would have saved. So a gap of up to twice the polling
// time still counts toward a burst.
void Pacing::EndActiveTurn(Instant now) {
  const bool close = now.LeaderElapsedNs(last_active_) / 2 <= poll_ns_;
  burst_turns_ = close ? std::min(burst_turns_ + 1, kBurstTurns) : 0;
  last_active_ = now;
}

// Polling in vain ends the burst. So a client whose answers take long stops polling, and leaves the
// processor to the processes that it waits for.
bool Pacing::ShouldBusyPoll(Instant now) {
  if (now.LeaderElapsedNs(last_active_) > poll_ns_) burst_turns_ = 0;
  return InBurst();
}

}  // namespace tenure::net
