// Raises the term of an existing cluster, and with it the tokens, above those of a cluster that
// served in its place (docs/internals/raft.md, Terms carry the tokens).
#ifndef TENURE_MEMBER_MEMBERSHIP_TERM_FLOOR_H_
#define TENURE_MEMBER_MEMBERSHIP_TERM_FLOOR_H_

#include <map>

#include "member/host.h"
#include "member/membership/members.h"

namespace tenure::member {

// The least term that the revision floors of this member and of its configuration ask for.
Term TermOfFloors(const Host& host);

class TermFloor final : private Part {
 public:
  TermFloor(Host* host, const Members* members) : Part(host), members_(*members) {}

  // Call it when the member starts from its disk.
  void OnResumed() { awaits_leader_ = true; }
  // Clocks travel in the RestartCheck's messages, because those come before any vote.
  Term ClockTerm();
  void NoteClock(const MemberId& from, const Handshake& query_or_answer);
  // Call it in each turn, before the core's timer.
  void Advance() {
    if (awaits_leader_ || Now().Reached(advance_at_)) AdvanceNow();
  }

 private:
  void AdvanceNow();
  // The term that the clocks of two voters have reached, so that one wrong clock does not count.
  Term TermOfClocks();

  const Members& members_;
  bool awaits_leader_ = false;  // it has known none since its start from disk
  Term stepped_ = 0;            // the last raft::RaiseTerm while no leader was known
  Instant advance_at_;
  std::map<MemberId, Term> clocks_;  // of members of the configuration
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_TERM_FLOOR_H_
