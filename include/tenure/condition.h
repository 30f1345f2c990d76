// SPDX-License-Identifier: Apache-2.0
// What is wrong with a member or a cluster, as data. See ClusterStatus::conditions.
#ifndef TENURE_CONDITION_H_
#define TENURE_CONDITION_H_

#include "tenure/internal/toolchain.h"

#include <cstdint>
#include <string>
#include <vector>

namespace tenure {

// In JSON and in logs, kNoLeader is "no_leader", and so on. Later releases can add kinds.
enum class ConditionKind : std::uint8_t {
  // Unknown to this release, or from another store or transport. Only `message` tells what it is.
  kOther = 0,
  // A member without a cluster waits for others to start.
  kMembersMissing = 1,
  // The member has another --cluster list.
  kListsDiffer = 2,
  // A proposal for a new cluster fails, for example by a wrong clock.
  kCannotForm = 3,
  // The member has no data, and --existing-cluster forbids a new cluster.
  kOnlyJoins = 4,
  // A cluster has not let the member in yet.
  kNotAdmitted = 5,
  // The cluster has removed the member.
  kRemoved = 6,
  // The member has stopped by itself.
  kFailed = 7,
  // The member loads a snapshot, or applies its log.
  kLoading = 8,
  // No leader is known.
  kNoLeader = 9,
  // Too few voters respond.
  kNoMajority = 10,
  // Most voters have lost their state.
  kRecoveryNeeded = 11,
  // The member does not vote, because it has data that the recovered cluster lacks.
  kAbstains = 12,
  // The member gives no vote, or could not be elected now.
  kNotElectable = 13,
  // Unknown processes claim to be members.
  kSenderIgnored = 14,
  // A leader was elected six times within a minute.
  kLeaderChangesOften = 15,
  // The member does not respond.
  kUnreachable = 16,
  // The voter responds much later than the quorum.
  kAnswersLate = 17,
  // The member has restarted without its data.
  kMemberLost = 18,
  // Two processes have the member's name.
  kNameTaken = 19,
  // A change of members is under way.
  kMembersChanging = 20,
  // A member or an endpoint belongs to another cluster.
  kOtherCluster = 21,
  // Members have different states.
  kStatesDiffer = 22,
  // A new cluster waits for earlier holders.
  kGrantsDelayed = 23,
  // A restored cluster has not begun.
  kRestoreWaits = 24,
  // The leader commits nothing.
  kCommitsStalled = 25,
  // Clients wait until a lost member is replaced.
  kShortHanded = 26,
  // The Raft log is nearly full.
  kLogFull = 27,
  // At least 80 % of a limit is used.
  kLimitNear = 28,
  // A limit is reached.
  kLimitReached = 29,
  // The member's disk is nearly full.
  kDiskLow = 30,
  // There is no room for new keys.
  kDiskFull = 31,
  // A write has waited for 2 s.
  kDiskHangs = 32,
  // The data files were deleted or moved.
  kFilesMissing = 33,
  // A member of an older release cannot join, or keeps the machine version down.
  kOldProgram = 34,
  // The member has too little memory for the cluster's limits.
  kMemoryLow = 35,
  // The member's --ttl-max is below the cluster's longest lease.
  kTtlMaxLow = 36,
  // The member's rules are wrong, or differ from those of others.
  kPermissions = 37,
  // The member accepts connections without TLS.
  kPlainText = 38,
  // A certificate expires soon, or a TLS file cannot be used.
  kTlsFiles = 39,
  // A client's requests get no response. Only its log has this kind.
  kRequestsFail = 40,
  // All members run without data, and wait for the order of `tenure init`.
  kAwaitsOrder = 41,
  // The member's listed address leads to another process.
  kAddressTaken = 42,
  // The member has started within the last minute, and it and the running voter `peer` do not reach
  // each other yet.
  kLinkMissing = 43,
  // The member's secret_file has several secrets. The message says how many connections still use
  // another one than the first.
  kSecretChanging = 44,
  // The replica is no member, and uses the cluster whose leader is at `address`. That is no fault.
  kVolunteers = 45,
  // The replica is no member, and finds no leader of the cluster that it has used.
  kVotersGone = 46,
  // Too few replicas run for the number of voters that the leader wants.
  kTooFewVoters = 47,
  // A majority of the voters are in one place, such as on one host.
  kVotersSharePlace = 48,
  // A new voter would need over half of a shutdown's limit to copy the state.
  kCopyTooSlow = 49,
};
inline constexpr ConditionKind kLastConditionKind = ConditionKind::kCopyTooSlow;

// A condition has the details that apply to its cause. Their names are:
//   peer, peers           The other member or members that the condition concerns
//   silent                The members that do not respond
//   recover               The member to name in `tenure member recover`
//   last_copy             The member whose memory may have the state's last copy. Do not stop it
//   cluster               The id of the cluster that the message names
//   incarnation           The incarnation that is lost
//   code                  The code of an error, such as UNAVAILABLE
//   reason                What another member has said, as text
//   address, path, limit  The address, the file or the limit
//   key_memory_bytes      The cluster's limit, for which the member's memory is too small
//   ttl_max               The cluster's limit, for which the member's --ttl-max is too small
struct ConditionDetail {
  std::string name;
  std::string value;  // a list has commas between its items

  friend bool operator==(const ConditionDetail&, const ConditionDetail&) = default;
};

struct Condition {
  ConditionKind kind = ConditionKind::kOther;
  std::string member = {};  // the member that it is about; empty: the whole cluster
  // They tell one cause from another, so they have no figure that changes while it lasts.
  std::vector<ConditionDetail> details = {};
  std::string message = {};  // for people: what is wrong, and what helps. Its wording may change

  friend bool operator==(const Condition&, const Condition&) = default;
};

// The kind's name in JSON and in logs, such as "no_leader". A static string. Thread-safe.
const char* ConditionName(ConditionKind kind);
// Its heading in docs/operate/runbook.md. Empty if the message says all.
const char* RunbookHeading(ConditionKind kind);

}  // namespace tenure

#endif  // TENURE_CONDITION_H_
