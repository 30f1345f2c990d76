// Makes the genesis: the first revision, the limits and the wait of a cluster. Every cluster begins
// with one: after a new start, a recovery and a restore. Each of them may follow an earlier
// cluster, and owes these things to those who outlive that one (docs/reference/guarantees.md):
//
//   Holders      It grants nothing until their leases have ended: HoldBackNs().
//   Receivers    Its tokens and Raft terms are above the earlier ones: MakeGenesis(), FirstTerm().
//   Observers    They get a gap: Machine::Impl::ForgetEarlierChanges().
//   Old members  It does not begin while a listed member answers for a cluster with a leader. A new
//                start needs all members free (formation.h), a recovery needs their agreement
//                (recovery.h), and a restore asks them (restored_start.h).
//   Clients      Until it begins, it has no leadership() and takes no client from another cluster.
//   Probes       While it waits for a later member, it passes them: PeerLiveness.
#ifndef TENURE_MEMBER_BOOTSTRAP_GENESIS_H_
#define TENURE_MEMBER_BOOTSTRAP_GENESIS_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "machine/machine.h"
#include "tenure/member_options.h"

namespace tenure::member {

struct GenesisOptions {
  absl::Duration ttl_max = absl::Seconds(60);
  double clock_drift_max = 0.01;
  bool all_new = false;  // every voter was started with --new
  // The greatest revision (fencing token) that an earlier cluster may have reached. The new
  // cluster's revisions start above it. 0: unknown.
  Revision revision_floor = 0;
  std::uint32_t machine_version = kMachineVersion;  // the newest one that all members have
  ClusterLimits limits = {};
};

// The limits of a new cluster. kInvalidArgument: `options.limits` has a value that is not allowed.
// Before machine::kLimitsVersion, `key_memory_bytes` is left out, because older programs refuse a
// genesis with a field that they do not know.
absl::StatusOr<machine::Limits> FirstLimits(const GenesisOptions& options);

// kInvalidArgument if `limits` allows a longer lease than `ttl_max`, the member's option. A new
// cluster waits only that long for the leases of an earlier one.
absl::Status CheckTtlLimit(const ClusterLimits& limits, absl::Duration ttl_max);

// The greatest revision_floor that is accepted. It leaves the new cluster and its successors 2^51
// fencing tokens below 2^53, which is 4 million a second for 17 years.
inline constexpr Revision kRevisionFloorMax = Revision{3} << 51;

absl::Status CheckRevisionFloor(Revision floor);

// How long a new cluster grants nothing. That is the longest TTL of an earlier cluster, extended
// for a holder with a slow clock and a leader with a fast clock.
std::int64_t HoldBackNs(absl::Duration ttl_max, double clock_drift_max);

// Returns only a genesis that the state machine accepts. `wall_clock` decides only the first
// revision (docs/reference/guarantees.md, Fencing). A time before 2026 is refused, because fencing
// tokens could then fall below an earlier cluster's.
absl::StatusOr<machine::Genesis> MakeGenesis(const GenesisOptions& options, absl::Time wall_clock);
// The same for a recovery or a restore, whose state has its own limits and version.
absl::StatusOr<machine::Genesis> GenesisOfSuccessor(const MemberOptions& options, bool all_new,
                                                    absl::Time wall_clock);

// The Raft term from which a cluster counts, if its revisions count from `first_revision`. So the
// wall clock and the revision floor protect terms as they protect tokens. `known`: a term of the
// earlier cluster, which may have gone on without this member.
Term FirstTerm(Revision first_revision, Term known = 0);
// The first term of a cluster whose tokens begin far above `floor`. 0 without a floor.
Term TermAboveFloor(Revision floor);

}  // namespace tenure::member

#endif  // TENURE_MEMBER_BOOTSTRAP_GENESIS_H_
