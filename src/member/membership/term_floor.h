// Raises the term of an existing cluster, and with it the tokens, above its members' revision
// floors (docs/internals/raft.md, Terms carry the tokens).
#ifndef TENURE_MEMBER_MEMBERSHIP_TERM_FLOOR_H_
#define TENURE_MEMBER_MEMBERSHIP_TERM_FLOOR_H_

#include "member/host.h"
#include "member/membership/members.h"

namespace tenure::member {

// The least term that the revision floors of this member and of its configuration ask for.
Term TermOfFloors(const MemberView& host);

class TermFloor final : private Part {
 public:
  TermFloor(Host* host, const Members* members) : Part(host), members_(*members) {}

  // Call it in each turn, before the core's timer.
  void Advance() {
    if (leader().empty() || stepped_ != 0 || Now().Reached(advance_at_)) AdvanceNow();
  }

 private:
  void AdvanceNow();

  const Members& members_;
  Term stepped_ = 0;  // the last raft::RaiseTerm while no leader was known
  Instant advance_at_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_TERM_FLOOR_H_
