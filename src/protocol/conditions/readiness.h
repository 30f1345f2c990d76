// Decides whether a member is ready (docs/operate/metrics.md). All probes use this: HTTP, gRPC's
// health service, `tenure status` and Replica::readiness.
#ifndef TENURE_PROTOCOL_CONDITIONS_READINESS_H_
#define TENURE_PROTOCOL_CONDITIONS_READINESS_H_

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "protocol/conditions/lists.h"
#include "tenure/reply.h"

namespace tenure {

enum class MemberReadiness : std::uint8_t {
  kGrants,              // it could get a lock granted
  kLacksLink,           // it could too, but a deployment must not stop the next member yet
  kAwaitsLaterMembers,  // ClusterStatus::waits_for_start
  kOutside,             // it was removed, or is not added yet
  kNotReady,
};

// A member that only the platform's next step can help must not hold that step up.
inline bool PassesProbe(MemberReadiness readiness) {
  return readiness != MemberReadiness::kNotReady && readiness != MemberReadiness::kLacksLink;
}
inline bool CanGrant(MemberReadiness readiness) {
  return readiness == MemberReadiness::kGrants || readiness == MemberReadiness::kLacksLink;
}

// Empty for kGrants.
inline std::string WhyNotFullyReady(const ClusterStatus& own) {
  std::string why = WhyNotReady(own);
  for (const Condition& each : own.conditions) {
    if (why.empty() && each.kind == ConditionKind::kLinkMissing &&
        each.member == own.answered_by.name)
      why = each.message;
  }
  return why;
}

// Whether `of_others` shows a cluster with a leader, and without a member of that name.
inline bool RunsWithout(const absl::StatusOr<ClusterStatus>& of_others, const std::string& name) {
  const auto named = [&name](const MemberStatus& member) { return member.id.name == name; };
  return of_others.ok() && !of_others->leader.empty() &&
         std::ranges::none_of(of_others->members, named);
}

// Judges the member that gave `own`. Only the others know that it is not added yet. `runs_without`
// asks them, and is called only if its answer matters.
inline MemberReadiness ReadinessOf(const ClusterStatus& own,
                                   absl::FunctionRef<bool()> runs_without) {
  if (WhyNotFullyReady(own).empty() || conditions::Has(own.conditions, ConditionKind::kVolunteers))
    return MemberReadiness::kGrants;
  if (WhyNotReady(own).empty()) return MemberReadiness::kLacksLink;
  if (own.waits_for_start) return MemberReadiness::kAwaitsLaterMembers;
  const bool is_removed =
      std::ranges::contains(own.members, std::string("removed"), &MemberStatus::role);
  return is_removed || (own.leader.empty() && runs_without()) ? MemberReadiness::kOutside
                                                              : MemberReadiness::kNotReady;
}
// The same for a caller that cannot ask the others.
inline MemberReadiness ReadinessOf(const ClusterStatus& own) {
  return ReadinessOf(own, [] { return false; });
}

// The reason for kOutside. Only a member that knows of its removal can give it itself.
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

#endif  // TENURE_PROTOCOL_CONDITIONS_READINESS_H_
