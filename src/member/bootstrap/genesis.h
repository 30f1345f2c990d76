// The machine's first state, as the member that proposes a new cluster writes it into entry 1.
#ifndef TENURE_MEMBER_BOOTSTRAP_GENESIS_H_
#define TENURE_MEMBER_BOOTSTRAP_GENESIS_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "machine/machine.h"

namespace tenure::member {

struct GenesisOptions {
  absl::Duration ttl_max = absl::Seconds(60);
  double clock_drift_max = 0.01;
  bool all_new = false;  // every voter was started with --new
  // Revisions start above this value, which an earlier cluster may have reached. 0: no bound.
  Revision revision_floor = 0;
};

// The greatest revision floor. It leaves the new cluster and its successors 2^51 tokens below 2^53,
// which is 4 million a second for 17 years.
inline constexpr Revision kRevisionFloorMax = Revision{3} << 51;

absl::Status CheckRevisionFloor(Revision floor);

// How long a new cluster grants nothing. That is the longest TTL of an earlier cluster, extended
// for a holder with a slow clock and a leader with a fast clock.
std::int64_t HoldBackNs(absl::Duration ttl_max, double clock_drift_max);

// Every machine can start from the result. `wall_clock` decides only the first revision
// (docs/guarantees.md, Fencing). A time before 2026 is refused, because tokens could decrease.
absl::StatusOr<machine::Genesis> MakeGenesis(const GenesisOptions& options, absl::Time wall_clock);

}  // namespace tenure::member

#endif  // TENURE_MEMBER_BOOTSTRAP_GENESIS_H_
