// How slow disks and clients' networks are in a run's slow phase, and which TTL must survive that.
#ifndef TENURE_TESTS_SIM_SLOWNESS_H_
#define TENURE_TESTS_SIM_SLOWNESS_H_

#include "absl/time/time.h"

namespace tenure::sim {

struct Slowness {
  absl::Duration sync;  // the longest sync of any disk; zero: disks stay fast
  // The longest round trip of a distant client; zero: no distant clients.
  absl::Duration round_trip;
  int set_up_trips = 1;  // round trips until a distant client's connection is open
  bool restarts_leader = false;

  bool any() const { return sync + round_trip > absl::ZeroDuration(); }

  // The longest time from a renewal to its answer. A write may wait for the sync before its own.
  absl::Duration Renewal() const { return round_trip + 2 * sync + absl::Milliseconds(500); }

  // The shortest TTL that must survive under a stable leader. A renewal is sent after a third of
  // the TTL, and clock drift uses up a little more. So its answer must arrive within 60 % of the
  // TTL.
  absl::Duration SafeTtl() const { return Renewal() / 0.6; }

  // The shortest TTL that must survive a leader change. The election takes three syncs: of the
  // candidate, its voters and the new leader. The client may then try all members before it finds
  // the leader. It retries a failed renewal after an eighth of the TTL, which reduces the 60 %
  // above.
  absl::Duration SafeTtlAcrossElection(absl::Duration election_max, int members) const {
    const absl::Duration election = 3 * election_max + 3 * sync;
    const absl::Duration search = (members + 1) * (set_up_trips + 1) * round_trip;
    return (election + search + Renewal()) / (0.6 - 0.125);
  }
};

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_SLOWNESS_H_
