// What a status says about the voters, for a member that is about to stop.
#ifndef TENURE_MEMBER_MAJORITY_H_
#define TENURE_MEMBER_MAJORITY_H_

#include <algorithm>
#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "tenure/reply.h"
#include "tenure/types.h"

namespace tenure::member {

inline bool Votes(const MemberStatus& member) {
  return member.role != "learner" && member.role != "removed";
}
// Inline, because a replica that is built without the member calls it too.
inline bool IsVoter(const ClusterStatus& status, const MemberId& id) {
  return std::ranges::any_of(status.members, [&id](const MemberStatus& member) {
    return member.id == id && Votes(member);
  });
}
std::size_t CountVoters(const ClusterStatus& status);
// Whether `id` is one of fewer than three voters, so that no quorum is possible without it.
inline bool IsAlwaysNeeded(const MemberId& id, const ClusterStatus& status) {
  return IsVoter(status, id) && CountVoters(status) < 3;
}

// kUnavailable if the stop of `id` leaves too few voters that answer. The message says what helps.
absl::Status CheckMajorityWithout(const MemberId& id, const ClusterStatus& of_leader);
// A sentence to append to the error of a member in memory that could not leave, from its `own`
// status. Empty unless it still votes in a cluster with a leader.
std::string RiskOfStopping(const ClusterStatus& own);

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MAJORITY_H_
