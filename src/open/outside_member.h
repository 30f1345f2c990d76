// A member that runs although the cluster does not count it: it was removed, or is not added yet.
// It must hold up no platform. Replica and `tenure status --probe` share these rules.
#ifndef TENURE_OPEN_OUTSIDE_MEMBER_H_
#define TENURE_OPEN_OUTSIDE_MEMBER_H_

#include <algorithm>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "tenure/reply.h"

namespace tenure {

// Whether `of_others` shows a cluster with a leader, and without a member of that name.
inline bool RunsWithout(const absl::StatusOr<ClusterStatus>& of_others, const std::string& name) {
  const auto named = [&name](const MemberStatus& member) { return member.id.name == name; };
  return of_others.ok() && !of_others->leader.empty() &&
         std::none_of(of_others->members.begin(), of_others->members.end(), named);
}

// Why such a member is not ready, from its `own` status. Only a member that knows of its removal
// can give the reason itself.
inline std::string WhyOutside(const ClusterStatus& own) {
  const std::string& name = own.answered_by.name;
  std::string address = "ADDRESS";
  for (const MemberStatus& member : own.members) {
    if (member.id.name != name) continue;
    if (member.role == "removed" && !own.not_ready.empty()) return own.not_ready;
    address = member.address;
  }
  return absl::StrCat("the cluster runs without ", name, ", until `tenure member add ", name, "=",
                      address, "` lets it in");
}

}  // namespace tenure

#endif  // TENURE_OPEN_OUTSIDE_MEMBER_H_
