#include "member/membership/term_floor.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <variant>
#include <vector>

#include "base/first_revision.h"
#include "member/bootstrap/genesis.h"

namespace tenure::member {

Term TermOfFloors(const Host& host) {
  Term term = TermAboveFloor(host.options().revision_floor);
  const raft::Configuration& configuration = host.core()->configuration();
  for (const auto* servers : {&configuration.voters, &configuration.learners}) {
    for (const raft::Server& server : *servers)
      term = std::max(term, host.bootstrap().FloorTermOf(server.id));
  }
  return std::min(term, TermAboveFloor(kRevisionFloorMax));
}

Term TermFloor::ClockTerm() {
  return awaits_leader_ ? FirstTerm(FirstRevisionAt(host_.WallClock()).value_or(0)) : 0;
}

void TermFloor::NoteClock(const MemberId& from, const Handshake& query_or_answer) {
  if (!awaits_leader_ || host_.failed() || !members_.InConfiguration(from)) return;
  const auto* const query = std::get_if<AttestationQuery>(&query_or_answer);
  const Term term =
      query != nullptr ? query->clock_term : std::get<Attestation>(query_or_answer).clock_term;
  clocks_[from] = std::max(clocks_[from], term);
  AdvanceNow();
}

Term TermFloor::TermOfClocks() {
  const std::vector<raft::Server>& voters = core().configuration().voters;
  std::vector<Term> terms = {ClockTerm()};
  for (const raft::Server& voter : voters) {
    // This member can win without its only peer, if that one has lost its memory.
    const bool dispensable = voters.size() == 2 && voter.medium == raft::Server::Medium::kMemory;
    if (voter.id != self() && !dispensable) terms.push_back(clocks_[voter.id]);
  }
  std::ranges::sort(terms, std::greater());
  const Term term = terms[terms.size() > 1 ? 1 : 0];
  return term <= FirstTerm(kRevisionFloorMax) ? term : 0;
}

void TermFloor::AdvanceNow() {
  advance_at_ = Now() + heartbeat();
  awaits_leader_ &= leader().empty();
  // RestoredStart chooses the term of a restored cluster.
  if (!has_core() || host_.RestoredAndWaiting()) return;
  if (leader().empty()) {
    const Term term = std::max(TermOfFloors(host_), awaits_leader_ ? TermOfClocks() : 0);
    if (std::exchange(stepped_, term) != term) host_.Step(raft::RaiseTerm{term});
    return;
  }
  stepped_ = 0;
  if (!leading()) {
    if (core().term() < TermAboveFloor(host_.options().revision_floor))
      host_.ExecuteBootstrap(host_.bootstrap().Tell(Now(), leader()));
  } else if (const Term term = TermOfFloors(host_);
             core().term() < term && members_.MayConfigure() && members_.MajorityMayVote()) {
    Log(LogLevel::kInfo, "begins a term above a member's revision floor",
        {{"event", "floor_raised"}});
    host_.Step(raft::RaiseTerm{term});
  }
}

}  // namespace tenure::member
