// When a member that is not ready still passes a platform's readiness probe (docs/use/replicas.md).
#ifndef TENURE_BASE_READINESS_H_
#define TENURE_BASE_READINESS_H_

#include <algorithm>

#include "tenure/reply.h"

namespace tenure {

// Whether the member that gave `own` waits for later members, or knows that it was removed. A
// member that is not added yet passes too, but only the other members can tell that.
inline bool HoldsUpNoPlatform(const ClusterStatus& own) {
  return own.waits_for_start ||
         std::any_of(own.members.begin(), own.members.end(),
                     [](const MemberStatus& member) { return member.role == "removed"; });
}

}  // namespace tenure

#endif  // TENURE_BASE_READINESS_H_
