#include "tenure/member_options.h"

#include <algorithm>
#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/cluster_list.h"
#include "member/bootstrap/genesis.h"

namespace tenure {
namespace {

// Under earlier machine versions, members that restart or lose their disks can give a lock two
// holders. Stored data of those versions still serves, but no setting may keep a cluster there.
constexpr std::uint32_t kLowestVersionHold = 5;

}  // namespace

absl::Status ValidateMemberOptions(const MemberOptions& options) {
  const absl::StatusOr<std::vector<Peer>> members = ParseClusterList(options.cluster);
  if (!members.ok()) return members.status();
  if (std::ranges::none_of(*members, [&](const Peer& peer) { return peer.name == options.id; })) {
    return absl::InvalidArgumentError(absl::StrCat(
        "this member's id is \"", options.id, "\", which the cluster's list \"", options.cluster,
        "\" does not name: give it one of those. A further copy of a service can be a client: see "
        "StartReplica. A further member needs a list that names it, and `tenure member add`"));
  }
  // With a shorter interval, the member would spend all its time on timers.
  if (options.heartbeat_interval < absl::Microseconds(100)) {
    return absl::InvalidArgumentError("heartbeat_interval must be at least 100us");
  }
  if (options.election_timeout_min < 2 * options.heartbeat_interval ||
      options.election_timeout_max <= options.election_timeout_min ||
      options.election_timeout_max > absl::Minutes(10)) {
    return absl::InvalidArgumentError(
        "the election timeout's minimum must be at least two heartbeat intervals, and below its "
        "maximum, which is ten minutes at most");
  }
  if (options.ttl_max < absl::Seconds(1) || options.ttl_max > absl::Hours(24)) {
    return absl::InvalidArgumentError("ttl_max must be between one second and one day");
  }
  if (!(options.clock_drift_max >= 0 && options.clock_drift_max <= 0.2)) {
    return absl::InvalidArgumentError("clock_drift_max must be between 0 and 0.2");
  }
  if (options.machine_version_hold != 0 && options.machine_version_hold < kLowestVersionHold) {
    return absl::InvalidArgumentError(
        absl::StrCat("machine_version_hold is ", options.machine_version_hold,
                     ", but a lock can get two holders below machine version ", kLowestVersionHold,
                     ": set it to at least that version, or to 0 for no hold"));
  }
  if (options.commands_pending_max < 10) {
    return absl::InvalidArgumentError("commands_pending_max must be at least 10");
  }
  if (options.log_bytes_max < (1 << 16)) {
    return absl::InvalidArgumentError("log_bytes_max must be at least 65536");
  }
  const absl::StatusOr<machine::Limits> limits =
      member::FirstLimits({.ttl_max = options.ttl_max,
                           .machine_version = kNewestMachineVersion,
                           .limits = options.limits});
  if (!limits.ok()) return limits.status();
  return member::CheckRevisionFloor(options.revision_floor);
}

}  // namespace tenure
