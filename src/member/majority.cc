#include "member/majority.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace tenure::member {

std::size_t CountVoters(const ClusterStatus& status) {
  return std::ranges::count_if(status.members, Votes);
}

absl::Status CheckMajorityWithout(const MemberId& id, const ClusterStatus& of_leader) {
  if (!IsVoter(of_leader, id)) return absl::OkStatus();
  std::vector<std::string> down;
  for (const MemberStatus& member : of_leader.members) {
    if (Votes(member) && !member.reachable && member.id != id) down.push_back(member.id.name);
  }
  const std::size_t voters = CountVoters(of_leader);
  const std::size_t majority = voters / 2 + 1;
  if (down.empty() || voters - 1 - down.size() >= majority) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat(
      "the stop of ", id.name, " takes the majority away: a leader needs ", majority, " of ",
      voters, " voters, and ", absl::StrJoin(down, ", "), down.size() == 1 ? " is" : " are",
      " down. The cluster grants nothing until enough of them run again. To shrink a cluster, run "
      "`tenure member remove` for each member before it stops"));
}

std::string RiskOfStopping(const ClusterStatus& own) {
  if (own.leader.empty() || !IsVoter(own, own.answered_by)) return "";
  return absl::StrCat(". It still votes, so its stop may take the majority away: ",
                      own.message.empty() ? "see `tenure status`" : own.message);
}

}  // namespace tenure::member
