#include "member/bootstrap/genesis.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <limits>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "protocol/first_revision.h"

namespace tenure::member {
namespace {

// The other cluster may have given more tokens than anybody saw.
constexpr Revision kAboveFloor = Revision{1} << 32;

}  // namespace

absl::Status CheckRevisionFloor(Revision floor) {
  if (floor <= kRevisionFloorMax) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the revision floor is above ", kRevisionFloorMax,
                   ", so too few fencing tokens would be left below 2^53: give the greatest token "
                   "that was really seen"));
}

absl::Status CheckTtlLimit(const ClusterLimits& limits, absl::Duration ttl_max) {
  const auto ttl_max_ns = static_cast<std::uint64_t>(absl::ToInt64Nanoseconds(ttl_max));
  if (limits.ttl_max_ns <= ttl_max_ns) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the limit ttl_max_ns cannot exceed the member's option ttl_max, ",
                   absl::FormatDuration(ttl_max),
                   ", because a new cluster waits only that long for earlier leases: first start "
                   "every member with a longer --ttl-max"));
}

absl::StatusOr<machine::Limits> FirstLimits(const GenesisOptions& options) {
  if (absl::Status ttl = CheckTtlLimit(options.limits, options.ttl_max); !ttl.ok()) return ttl;
  machine::Limits limits;
  limits.ttl_max_ns = absl::ToInt64Nanoseconds(options.ttl_max);
  ClusterLimits changes = options.limits;
  machine::AdoptLimitsOf(options.machine_version, limits);
  if (options.machine_version < machine::kLimitsVersion) changes.key_memory_bytes = 0;
  if (options.machine_version < machine::kValuesVersion) changes.values = 0;
  if (absl::Status status = machine::ChangeLimits(changes, limits); !status.ok()) return status;
  return limits;
}

std::int64_t HoldBackNs(absl::Duration ttl_max, double clock_drift_max) {
  const double stretch = (1 + clock_drift_max) / (1 - clock_drift_max);
  const double ns = std::ceil(static_cast<double>(absl::ToInt64Nanoseconds(ttl_max)) * stretch);
  constexpr double kEnd = 0x1p63;
  return ns < kEnd ? static_cast<std::int64_t>(std::max(ns, 0.0))
                   : std::numeric_limits<std::int64_t>::max();
}

absl::StatusOr<machine::Genesis> MakeGenesis(const GenesisOptions& options, absl::Time wall_clock) {
  const absl::StatusOr<Revision> first = FirstRevisionAt(wall_clock);
  if (!first.ok()) return first.status();
  if (absl::Status status = CheckRevisionFloor(options.revision_floor); !status.ok()) return status;
  machine::Genesis genesis;
  genesis.first_revision = *first;
  if (options.revision_floor != 0) {
    genesis.first_revision = std::max(genesis.first_revision, options.revision_floor + kAboveFloor);
  }
  genesis.grants_from_ns =
      options.all_new ? 0 : HoldBackNs(options.ttl_max, options.clock_drift_max);
  const absl::StatusOr<machine::Limits> limits = FirstLimits(options);
  if (!limits.ok()) return limits.status();
  genesis.limits = *limits;
  genesis.machine_version = options.machine_version;
  if (absl::Status status = machine::CheckGenesis(genesis); !status.ok()) return status;
  return genesis;
}

absl::StatusOr<machine::Genesis> GenesisOfSuccessor(const MemberOptions& options, bool all_new,
                                                    absl::Time wall_clock) {
  return MakeGenesis({options.ttl_max, options.clock_drift_max, all_new, options.revision_floor},
                     wall_clock);
}

Term FirstTerm(Revision first_revision, Term known) {
  // 1,024 terms for each second of the wall clock. A revision floor leaves room for 2^20 terms.
  const Term by_clock = first_revision / machine::kRevisionsPerTerm;
  // A clock that is not clearly ahead of `known` is behind, and says nothing about unseen terms.
  constexpr Term kLeadMin = 16;
  constexpr Term kUnseenTerms = 1 << 16;
  return known == 0 || by_clock >= known + kLeadMin ? by_clock : known + kUnseenTerms;
}

Term TermAboveFloor(Revision floor) { return floor == 0 ? 0 : FirstTerm(floor + kAboveFloor); }

}  // namespace tenure::member
