#include "member/membership/changes.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/cluster_list.h"
#include "machine/codec.h"
#include "member/bootstrap/servers.h"

namespace tenure::member {
namespace {

constexpr std::size_t kChangesMax = 64;
// The leader fails an operator's change of members or leadership that is not done after this time.
constexpr absl::Duration kChangeLimit = absl::Minutes(2);
// Clients wait during a hand-over, so their leases would end during a long series.
constexpr int kHandOversMax = 3;
constexpr char kNoSuccessor[] =
    "the leader was not removed, because no other member took over; `tenure status` shows which "
    "of them is down, lags, or has a state that differs";
constexpr char kNotTakenOver[] =
    "leadership was not taken in time: the target does not answer, lags, has started "
    "only now, or has a state that differs; see `tenure status`, and try again";

}  // namespace

void Changes::Admit(const RequestRef& request, ChangeMembers change) {
  PendingChange pending{request, std::move(change), Now()};
  const std::string& name = pending.change.name;
  const bool leaves = pending.change.action == MemberAction::kLeave ||
                      pending.change.action == MemberAction::kPause;
  if (pending.change.action > MemberAction::kTransfer && !leaves) {
    Fail(pending, "this member does not know such a change; upgrade it");
    return;
  }
  if (leaves && LeavingMember(pending).empty()) {
    Fail(pending, "only the member itself can ask to leave; remove it instead");
    return;
  }
  if (name.empty() && pending.change.action != MemberAction::kTransfer) {
    Fail(pending, "which member?");
    return;
  }
  if (changes_.size() >= kChangesMax) {
    return responder_.Refuse(pending.asked, Busy::kOtherLimit,
                             "too many changes of members at once");
  }
  // Earlier requests to leave must see this one. If all voters leave, the leader answers them all
  // before it stops.
  if (pending.change.action == MemberAction::kLeave) NoteLeaving(LeavingMember(pending));
  if (pending.change.action == MemberAction::kAdd) {
    if (pending.change.address.empty()) {
      Fail(pending, absl::StrCat("at which address is ", name, "?"));
      return;
    }
    if (pending.change.replaced == name) {
      Fail(pending,
           absl::StrCat(name,
                        " cannot replace itself: start it again, and it takes its own place, "
                        "also if its data is gone"));
      return;
    }
    const std::string& address = pending.change.address;
    const auto list = ParseClusterList(absl::StrCat(name, "=", address));
    if (!list.ok() || list->size() != 1) {
      Fail(pending,
           list.ok() ? absl::StrCat("'", address, "' is not one host:port")
                     : std::string(list.status().message()),
           ReplyCode::kInvalid);
      return;
    }
    if (has_core()) {
      for (const auto* servers :
           {&core().configuration().voters, &core().configuration().learners}) {
        for (const raft::Server& server : *servers) {
          if (server.id.name == name || server.address != address) continue;
          if (server.id.name == pending.change.replaced && !members_.Answers(server.id)) continue;
          Fail(pending, absl::StrCat(server.id.name, " is the member at ", address,
                                     ": if it is gone for good, add --replace=", server.id.name));
          return;
        }
      }
    }
    members_.directory().Welcome(name);
  }
  Add(std::move(pending));
  members_.UpdatePeers();  // connects to the members that are to be added
}

void Changes::Add(PendingChange change) {
  changes_.push_back(std::move(change));
  Advance();
}

bool Changes::HasSeatFor(const ChangeMembers& add) const {
  if (!has_core() || members_.HasName(add.name)) return true;
  const raft::Configuration& now = core().configuration();
  const std::size_t seats = kMembersMax + (members_.HasName(add.replaced) ? 1 : 0);
  return now.voters.size() + now.learners.size() < seats;
}

std::vector<Peer> Changes::ToBeAdded() const {
  std::vector<Peer> added;
  for (const PendingChange& pending : changes_) {
    if (pending.change.action == MemberAction::kAdd && HasSeatFor(pending.change))
      added.push_back({pending.change.name, pending.change.address});
  }
  return added;
}

void Changes::Advance() {
  if (changes_.empty() || !leading() || host_.failed()) return;
  std::deque<PendingChange> waiting = std::exchange(changes_, {});
  while (!waiting.empty()) {
    PendingChange change = std::move(waiting.front());
    waiting.pop_front();
    if (!responder_.Waits(change.asked)) continue;
    if (!leading()) {
      Abandon(change);
    } else if (!Advance(change)) {
      changes_.push_back(std::move(change));
    }
  }
}

bool Changes::Done(const PendingChange& change) {
  responder_.AnswerStatus(change.asked, host_.Status());
  return true;
}

bool Changes::Fail(const PendingChange& change, std::string why, ReplyCode code) {
  Reply reply;
  reply.code = code;
  reply.message = std::move(why);
  responder_.Answer(change.asked, machine::EncodeReply(reply));
  return true;
}

// The next leader may commit what this one has proposed for the change.
void Changes::Abandon(const PendingChange& change) {
  responder_.Refuse(change.asked, Refusal::kUncertain,
                    "leadership ended while the change was under way");
}

bool Changes::Advance(const PendingChange& change) {
  if (Now().HolderElapsedNs(change.since) > absl::ToInt64Nanoseconds(kChangeLimit)) {
    return Fail(change,
                absl::StrCat("gave up after ", absl::FormatDuration(kChangeLimit), ": ",
                             host_.Status().message),
                ReplyCode::kLimit);
  }
  switch (change.change.action) {
    case MemberAction::kAdd:
    case MemberAction::kPromote:
      return AdvanceAdd(change);
    case MemberAction::kRemove:
      return AdvanceRemove(change);
    case MemberAction::kTransfer:
      return AdvanceTransfer(change);
    case MemberAction::kRecover:
      return members_.MayConfigure() && Done(change);
    case MemberAction::kLeave:
      return AdvanceLeave(change);
    case MemberAction::kPause:
      return AdvancePause(change);
    case MemberAction::kForm:
    case MemberAction::kVolunteer:
      break;  // Admit() has refused it
  }
  return Fail(change, "this member does not know such a change");
}

bool Changes::AdvanceAdd(const PendingChange& change) {
  if (!members_.MayConfigure()) return false;
  const std::string& name = change.change.name;
  const std::string& replaced = change.change.replaced;
  const bool add = change.change.action == MemberAction::kAdd;
  const raft::Configuration& now = core().configuration();
  const raft::Server* learner = FindName(now.learners, name);
  const bool replaces =
      FindName(now.voters, replaced) != nullptr || FindName(now.learners, replaced) != nullptr;
  const bool replaces_self = replaced == self().name;
  // This leader is the member to be replaced. It transfers leadership before the new member joins.
  // Otherwise the next leader could promote the new member before the client has repeated its
  // request there.
  if (replaces_self && now.voters.size() > 1 && FindName(now.voters, name) == nullptr) {
    return HandOverToBeLeftOut(change);
  }
  if (const raft::Server* voter = FindName(now.voters, name); voter != nullptr) {
    if (add && !members_.book().Knows(name, change.change.address)) {
      return Fail(change, absl::StrCat(name, " is a member at ", voter->address,
                                       ": to move it, start it with a --cluster list that gives "
                                       "its new address"));
    }
    // The new member is a voter already. If PromoteLearners() promoted it, the member that it
    // replaces may still be there, and is removed now.
    if (!replaces) return Done(change);
    if (voter->id != self() && !members_.CaughtUp(voter->id)) return false;
    return LeaveOut(change, replaced, now);
  }
  if (learner == nullptr) {
    if (!add) return Fail(change, absl::StrCat(name, " is not a learner of this cluster"));
    if (!HasSeatFor(change.change)) {
      return Fail(change, absl::StrCat("a cluster has ", kMembersMax, " members at most"));
    }
    return false;  // waits for the new member's Hello: see OnJoiner
  }
  // PromoteLearners promotes a learner that has caught up. If the learner replaces another member,
  // promotion and removal happen here, in one change. A leader that is the only voter first needs
  // the learner as a second voter, to hand over to.
  if (!replaces || replaces_self || !members_.CaughtUp(learner->id)) return false;
  raft::Configuration next = now;
  next.voters.push_back(*learner);
  EraseName(next.learners, name);
  return LeaveOut(change, replaced, std::move(next));
}

bool Changes::AdvanceRemove(const PendingChange& change) {
  if (!members_.MayConfigure()) return false;
  const std::string& name = change.change.name;
  const raft::Configuration& now = core().configuration();
  if (FindName(now.voters, name) == nullptr && FindName(now.learners, name) == nullptr) {
    return Done(change);
  }
  return LeaveOut(change, name, now);
}

bool Changes::LeaveOut(const PendingChange& change, const std::string& name,
                       raft::Configuration next) {
  EraseName(next.voters, name);
  EraseName(next.learners, name);
  if (next.voters.empty()) return Fail(change, "a cluster needs a voter: this is the last");
  if (name == self().name) return HandOverToBeLeftOut(change);
  if (!members_.MajorityAnswers(next.voters)) {
    const std::int64_t timeout_ns =
        2 * absl::ToInt64Nanoseconds(host_.options().election_timeout_max);
    if (Now().HolderElapsedNs(change.since) < timeout_ns) return false;
    return Fail(
        change,
        absl::StrCat("without ", name,
                     " too few members would answer for a majority: start the others first, "
                     "or remove one of those that are gone instead"),
        ReplyCode::kLimit);
  }
  Log(LogLevel::kInfo, absl::StrCat("removes ", name), {{"event", "peer_removed"}, {"peer", name}});
  members_.Configure(std::move(next));
  return false;
}

// A leader does not remove itself. It hands over, and the client repeats its request at the next
// leader.
bool Changes::HandOverToBeLeftOut(const PendingChange& change) {
  if (change.failed_hand_overs >= kHandOversMax)
    return Fail(change, kNoSuccessor, ReplyCode::kLimit);
  const absl::Status status = host_.BeginTransfer({});
  return !status.ok() &&
         Fail(change, absl::StrCat("cannot hand over before it is removed: ", status.message()));
}

bool Changes::AdvanceTransfer(const PendingChange& change) {
  if (core().transferring()) return false;
  const std::string& name = change.change.name;
  const std::string& from = change.change.replaced;
  if (name == self().name || (name.empty() && !from.empty() && from != self().name))
    return Done(change);
  MemberId target;
  if (!name.empty()) {
    const raft::Server* voter = FindName(core().configuration().voters, name);
    if (voter == nullptr)
      return Fail(change, absl::StrCat(name, " is not a voter of this cluster"));
    target = voter->id;
    // Clients wait during a hand-over, so none begins that the target cannot complete.
    if (!members_.Answers(target) || !core().progress(target)->may_lead) {
      return Now().Reached(change.since + host_.options().election_timeout_min) &&
             Fail(change, kNotTakenOver, ReplyCode::kLimit);
    }
  }
  if (absl::Status status = host_.BeginTransfer(target); !status.ok()) {
    return Fail(change, std::string(status.message()), ReplyCode::kLimit);
  }
  return false;
}

void Changes::OnTransferEnded(bool still_leads) {
  for (auto& done : std::exchange(handovers_, {})) {
    std::move(done)(still_leads
                        ? absl::UnavailableError("no other member took over leadership in time")
                        : absl::OkStatus());
  }
  std::deque<PendingChange> changes = std::exchange(changes_, {});
  for (PendingChange& change : changes) {
    const bool transfer = change.change.action == MemberAction::kTransfer;
    const bool survives_leader_change = transfer || change.change.action == MemberAction::kRecover;
    if (transfer && still_leads) {
      Fail(change, kNotTakenOver, ReplyCode::kLimit);
    } else if (still_leads || survives_leader_change) {
      ++change.failed_hand_overs;
      changes_.push_back(std::move(change));  // Advance() or OnLeader() completes it
    } else {
      Abandon(change);
    }
  }
}

void Changes::OnLeader(const MemberId& leader) {
  const std::string predecessor = std::exchange(last_leader_, leader.name);
  if (leader == self()) {
    // The predecessor may have allowed its own stop, and handed over for that reason. It then still
    // answers for a moment, so it must not count as a voter that stays.
    if (!predecessor.empty() && predecessor != leader.name) paused_[predecessor] = Now();
    return;
  }
  std::deque<PendingChange> changes = std::exchange(changes_, {});
  for (PendingChange& change : changes) {
    if (change.change.action == MemberAction::kTransfer ||
        change.change.action == MemberAction::kRecover) {
      Done(change);
    } else {
      changes_.push_back(std::move(change));
    }
  }
}

void Changes::HandOver(absl::AnyInvocable<void(absl::Status) &&> done) {
  if (host_.closed() || !leading() || host_.failed()) return std::move(done)(absl::OkStatus());
  if (core().configuration().voters.size() == 1 && !core().configuration().joint()) {
    return std::move(done)(absl::OkStatus());  // there is no other voter
  }
  if (!core().transferring()) {
    if (absl::Status status = host_.BeginTransfer({}); !status.ok()) {
      return std::move(done)(absl::UnavailableError(
          absl::StrCat("leadership cannot be handed over: ", status.message())));
    }
  }
  handovers_.push_back(std::move(done));
}

}  // namespace tenure::member
