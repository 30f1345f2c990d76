// Carries out operators' changes of members and leadership. Each change waits until it is done or
// its requester is gone. Also handles members that are about to stop (changes_leave.cc).
#ifndef TENURE_MEMBER_MEMBERSHIP_CHANGES_H_
#define TENURE_MEMBER_MEMBERSHIP_CHANGES_H_

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "member/host.h"
#include "member/membership/members.h"
#include "member/replies/responder.h"
#include "tenure/command.h"

namespace tenure::member {

struct PendingChange {
  RequestRef asked;
  ChangeMembers change;
  Instant since;
  int failed_hand_overs = 0;
};

class Changes final : private Part {
 public:
  Changes(Host* host, Members* members, Responder* responder)
      : Part(host), members_(*members), responder_(*responder) {}

  void Admit(const RequestRef& request, ChangeMembers change);
  // Queues a change without Admit()'s checks. Used for a request to recover, which is answered once
  // the recovered cluster has a leader.
  void Add(PendingChange change);
  // Advances the pending changes. Called once a heartbeat, and when a change is added.
  void Advance();
  std::vector<Peer> ToBeAdded() const;

  // Done() answers with the cluster's status, Fail() with an error. Both return true, which means
  // that the change is over.
  bool Done(const PendingChange& change);
  bool Fail(const PendingChange& change, std::string why, ReplyCode code = ReplyCode::kInvalid);

  // Transfers leadership to another voter. `done` runs once this member no longer leads, or the
  // transfer has failed.
  void HandOver(absl::AnyInvocable<void(absl::Status) &&> done);
  void OnTransferEnded(bool still_leads);
  void OnLeader(const MemberId& leader);  // call when any member has become the leader

  // Lets this member stop at once if the cluster has removed it. True if `request` was its request
  // to leave or pause, and is answered.
  bool AnswerIfOutside(const RequestRef& asked, const ClientRequest& request);
  // Whether that member told this leader that it is about to stop.
  bool Leaves(const MemberId& id) const { return leaving_.contains(id); }
  void OnConfiguration(const raft::Configuration& committed) {
    std::erase_if(leaving_,
                  [&](const auto& each) { return committed.Find(each.first) == nullptr; });
    std::erase_if(paused_, [this](const auto& each) { return !members_.HasName(each.first); });
  }
  // Destroys the pending callbacks of HandOver() without calling them. That wakes callers that
  // block in Await.
  void Close() { handovers_.clear(); }

 private:
  // Answers a change that this member cannot finish, because it no longer leads.
  void Abandon(const PendingChange& change);
  // Whether the limit on the number of members admits the member that `add` names.
  bool HasSeatFor(const ChangeMembers& add) const;

  // Each takes the next step of one change. Returns true if the change is over, so that its
  // requester has an answer.
  bool Advance(const PendingChange& change);
  bool AdvanceAdd(const PendingChange& change);
  bool AdvanceRemove(const PendingChange& change);
  // Removes the member `name` from `next`, and proposes that configuration. Returns true only if
  // the change has failed. Success is noticed later, after the commit.
  bool LeaveOut(const PendingChange& change, const std::string& name, raft::Configuration next);
  bool HandOverToBeLeftOut(const PendingChange& change);
  bool AdvanceTransfer(const PendingChange& change);

  // ---- changes_leave.cc
  // The id of the member that asks to leave or pause. Empty unless that member's own process sent
  // the request.
  MemberId LeavingMember(const PendingChange& change);
  void NoteLeaving(const MemberId& who);
  bool AdvanceLeave(const PendingChange& change);
  // Whether a voter that is not ready may become a learner, so that another member can leave.
  bool MayDemote(const raft::Server& voter) const;
  void Demote(const raft::Server& voter, raft::Configuration& next) const;
  bool AdvancePause(const PendingChange& change);
  // Whether that voter could serve after the member that asks in `pause` has stopped.
  bool StaysReady(const raft::Server& voter, const PendingChange& pause) const;
  // Whether any member other than `than` is running, even one that has not caught up.
  bool AnotherIsRunning(const MemberId& than) const;

  Members& members_;
  Responder& responder_;
  std::deque<PendingChange> changes_;
  // The members that have asked to leave, and when each first asked. They are not promoted to
  // voters again.
  std::map<MemberId, Instant> leaving_;
  // By name: when this leader last allowed a member with a disk to stop, or took over from it.
  std::map<std::string, Instant> paused_;
  std::string last_leader_;
  std::vector<absl::AnyInvocable<void(absl::Status) &&>> handovers_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_CHANGES_H_
