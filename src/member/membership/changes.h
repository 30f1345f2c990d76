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
};

class Changes final : private Part {
 public:
  Changes(Host* host, Members* members, Responder* responder)
      : Part(host), members_(*members), responder_(*responder) {}

  void Admit(const RequestRef& request, ChangeMembers change);
  // Queues a change without Admit()'s checks. A recovery waits here until there is a leader.
  void Add(PendingChange change);
  // Advances the pending changes. Called once a heartbeat, and when a change is added.
  void Advance();
  std::vector<Peer> ToBeAdded() const;

  // Done() answers with the cluster's status, Fail() with an error. Both return true, which means
  // that the change is over.
  bool Done(const PendingChange& change);
  bool Fail(const PendingChange& change, std::string why, ReplyCode code = ReplyCode::kInvalid);

  // `done` runs once this member no longer leads, or the hand-over has failed.
  void HandOver(absl::AnyInvocable<void(absl::Status) &&> done);
  void OnTransferEnded(bool still_leads);
  void OnLeader();  // another member leads now

  // Whether that member told this leader that it is about to stop.
  bool Leaves(const MemberId& id) const { return leaving_.contains(id); }
  void OnConfiguration(const raft::Configuration& committed) {
    std::erase_if(leaving_,
                  [&](const auto& each) { return committed.Find(each.first) == nullptr; });
  }
  // Drops the callbacks of HandOver(), which wakes their callers (backends::Await).
  void Close() { handovers_.clear(); }

 private:
  // True if the change is over: answered or refused.
  bool Advance(const PendingChange& change);
  bool AdvanceAdd(const PendingChange& change);
  bool AdvanceRemove(const PendingChange& change);
  // Proposes `next` without the member of that name. True if the change is over.
  bool LeaveOut(const PendingChange& change, const std::string& name, raft::Configuration next);
  bool HandOverToBeLeftOut(const PendingChange& change);
  bool AdvanceTransfer(const PendingChange& change);

  // ---- changes_leave.cc
  // The leaving member, if it sent the request itself. Otherwise empty.
  MemberId LeavingMember(const PendingChange& change);
  bool AdvanceLeave(const PendingChange& change);
  bool AdvancePause(const PendingChange& change);
  // Whether a member with another name is running, even one that has not caught up.
  bool AnotherIsRunning(const MemberId& than) const;

  Members& members_;
  Responder& responder_;
  std::deque<PendingChange> changes_;
  std::map<MemberId, Instant> leaving_;  // since when; these members are not promoted again
  std::vector<absl::AnyInvocable<void(absl::Status) &&>> handovers_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_CHANGES_H_
