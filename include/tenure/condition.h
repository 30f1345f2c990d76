// SPDX-License-Identifier: Apache-2.0
// What is wrong with a member or a cluster, as data. See ClusterStatus::conditions.
#ifndef TENURE_CONDITION_H_
#define TENURE_CONDITION_H_

#include <cstdint>
#include <string>
#include <vector>

namespace tenure {

// docs/reference/conditions.md has the meaning and the details of each kind. Later releases can
// add kinds.
enum class ConditionKind : std::uint8_t {
  kOther = 0,  // unknown to this release: only `message` tells what it is
  kMembersMissing = 1,
  kListsDiffer = 2,
  kCannotForm = 3,
  kOnlyJoins = 4,
  kNotAdmitted = 5,
  kRemoved = 6,
  kFailed = 7,
  kLoading = 8,
  kNoLeader = 9,
  kNoMajority = 10,
  kRecoveryNeeded = 11,
  kAbstains = 12,
  kNotElectable = 13,
  kSenderIgnored = 14,
  kLeaderChangesOften = 15,
  kUnreachable = 16,
  kAnswersLate = 17,
  kMemberLost = 18,
  kNameTaken = 19,
  kMembersChanging = 20,
  kOtherCluster = 21,
  kStatesDiffer = 22,
  kGrantsDelayed = 23,
  kRestoreWaits = 24,
  kCommitsStalled = 25,
  kShortHanded = 26,
  kLogFull = 27,
  kLimitNear = 28,
  kLimitReached = 29,
  kDiskLow = 30,
  kDiskFull = 31,
  kDiskHangs = 32,
  kFilesMissing = 33,
  kOldProgram = 34,
  kMemoryLow = 35,
  kTtlMaxLow = 36,
  kPermissions = 37,
  kPlainText = 38,
  kTlsFiles = 39,
  kRequestsFail = 40,
  kAwaitsOrder = 41,
  kAddressTaken = 42,
  kLinkMissing = 43,
};
inline constexpr ConditionKind kLastConditionKind = ConditionKind::kLinkMissing;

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
