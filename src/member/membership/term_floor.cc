#include "member/membership/term_floor.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "base/first_revision.h"
#include "member/bootstrap/genesis.h"

namespace tenure::member {

Term TermOfFloors(const Host& host) {
  Term term = TermAboveFloor(host.options().revision_floor);
  const raft::Configuration& configuration = host.core()->configuration();
  for (const auto* servers : {&configuration.voters, &configuration.learners}) {
    for (const raft::Server& server : *servers)
      term = std::max(term, host.bootstrap().FirstTermsOf(server.id).by_floor);
  }
  return std::min(term, TermAboveFloor(kRevisionFloorMax));
}

Term TermFloor::TermOfClocks(Term own) const {
  std::vector<Term> terms;
  for (const raft::Server& voter : core().configuration().voters)
    terms.push_back(voter.id == self() ? own : host_.bootstrap().FirstTermsOf(voter.id).by_clock);
  std::ranges::sort(terms, std::greater());
  const Term term = terms.size() > 1 ? terms[1] : own;
  return term <= FirstTerm(kRevisionFloorMax) ? term : 0;
}

void TermFloor::AdvanceNow() {
  advance_at_ = Now() + heartbeat();
  awaits_leader_ &= leader().empty();
  const Term by_clock =
      awaits_leader_ ? FirstTerm(FirstRevisionAt(host_.WallClock()).value_or(0)) : 0;
  const Term by_floor = TermAboveFloor(host_.options().revision_floor);
  host_.bootstrap().SetFirstTerms({by_clock, by_floor});
  // RestoredStart chooses the term of a restored cluster.
  if (!has_core() || host_.RestoredAndWaiting()) return;
  if (leader().empty()) {
    const Term term = std::max(TermOfFloors(host_), awaits_leader_ ? TermOfClocks(by_clock) : 0);
    if (std::exchange(stepped_, term) != term) host_.Step(raft::RaiseTerm{term});
    return;
  }
  stepped_ = 0;
  if (!leading()) {
    if (core().term() < by_floor) host_.ExecuteBootstrap(host_.bootstrap().Tell(Now(), leader()));
  } else if (const Term term = TermOfFloors(host_);
             core().term() < term && members_.MayConfigure() && members_.MajorityMayVote()) {
    Log(LogLevel::kInfo, "begins a term above a member's revision floor",
        {{"event", "floor_raised"}});
    host_.Step(raft::RaiseTerm{term});
  }
}

}  // namespace tenure::member
