// The rules under dns:// for a member that has no leader: whom it follows while it is free, and
// when it becomes free again. They rest on what the client of its replica knows.
#ifndef TENURE_MEMBER_VOLUNTEERS_VOLUNTEER_STATE_H_
#define TENURE_MEMBER_VOLUNTEERS_VOLUNTEER_STATE_H_

#include <optional>
#include <string>
#include <vector>

#include "member/member_view.h"
#include "member/membership/members.h"
#include "protocol/replica_board.h"
#include "tenure/condition.h"

namespace tenure::member {

// For a member with a list, it allows everything and knows nothing. Use it only on the Loop.
class VolunteerState final : private ReadingPart {
 public:
  // `board` is null for a member with a list.
  VolunteerState(const MemberView* host, Members* members, client_internal::ReplicaBoard* board)
      : ReadingPart(host), members_(*members), board_(board) {}

  // Tells the replica where its member is. Call it after each transition of the LifeCycle.
  void Publish();

  // ---- While the member is free

  void OnHandshake(const ClusterId& of_sender);
  bool MayFound() const;
  bool MayJoin(const ClusterId& cluster) const;
  // The address of the leader that the replica's client hears. Empty if there is none.
  std::string LeaderAddress(Instant now) const;
  // Replaces `of_formation`, which is meant for a member with a list.
  std::vector<Condition> WhyFree(std::vector<Condition> of_formation, Instant now) const;

  // ---- Afterwards

  // Why the member should erase its data, and start again as a free one. Call it in each turn.
  std::optional<std::string> WhyToBecomeFree();

 private:
  bool IsLeftOut(const client_internal::ReplicaBoard::Facts& facts) const;

  Members& members_;
  client_internal::ReplicaBoard* const board_;
  // Since then, the member has had to do with a cluster, but has known no leader.
  std::optional<Instant> unled_since_;
  // The first of the answers in a row, all after `unled_since_`, that have left the member out.
  std::optional<Instant> left_out_since_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_VOLUNTEERS_VOLUNTEER_STATE_H_
