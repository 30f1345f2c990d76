#include "member/membership/term_floor.h"

#include <algorithm>
#include <utility>

#include "member/bootstrap/genesis.h"

namespace tenure::member {

Term TermOfFloors(const MemberView& host) {
  Term term = TermAboveFloor(host.options().revision_floor);
  const raft::Configuration& configuration = host.core()->configuration();
  for (const auto* servers : {&configuration.voters, &configuration.learners}) {
    for (const raft::Server& server : *servers) {
      const Statement* const hello = host.peers().Last(server.id);
      if (hello != nullptr) term = std::max(term, hello->says.floor_term);
    }
  }
  return std::min(term, TermAboveFloor(kRevisionFloorMax));
}

void TermFloor::AdvanceNow() {
  advance_at_ = Now() + heartbeat();
  // RestoredStart chooses the term of a restored cluster.
  if (!has_core() || host_.RestoredAndWaiting()) return;
  if (leader().empty()) {
    const Term term = TermOfFloors(host_);
    if (std::exchange(stepped_, term) != term) host_.Step(raft::RaiseTerm{term});
    return;
  }
  stepped_ = 0;
  if (!leading()) {
    if (core().term() < TermAboveFloor(host_.options().revision_floor))
      host_.hellos().Tell(leader());
  } else if (const Term term = TermOfFloors(host_);
             core().term() < term && members_.MayConfigure() && members_.MajorityMayVote()) {
    Log(LogLevel::kInfo, "begins a term above a member's revision floor",
        {{"event", "floor_raised"}});
    host_.Step(raft::RaiseTerm{term});
  }
}

}  // namespace tenure::member
