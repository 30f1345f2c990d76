// Handles the requests of members that are about to stop. A member without a disk asks to leave,
// and becomes a learner first. Then no majority needs its data, and its next incarnation joins like
// any other learner. A member with a disk asks to pause, and only waits until the others can do
// without it.
#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "machine/codec.h"
#include "member/bootstrap/servers.h"
#include "member/membership/changes.h"

namespace tenure::member {
namespace {

// A request to leave waits up to this many heartbeat intervals for learners and for voters that are
// not ready. In that time a restarted member says hello and catches up, unless it needs a lot of
// data.
constexpr int kLeaveWaitHeartbeats = 30;

}  // namespace

// Returns the sender's id, or an empty id if the request names another member. The id includes the
// incarnation, because an earlier incarnation's request may arrive late.
MemberId Changes::LeavingMember(const PendingChange& change) {
  const MemberId who = responder_.MemberBehind(change.asked.requester);
  return who.name == change.change.name ? who : MemberId();
}

bool Changes::AnswerIfOutside(const RequestRef& asked, const ClientRequest& request) {
  if (request.kind != RequestKind::kRead || !members_.removal().IsOutside()) return false;
  const absl::StatusOr<Command> command =
      machine::DecodeCommand(request.command, kNewestMachineVersion);
  const auto* const change =
      command.ok() ? std::get_if<ChangeMembers>(&command->operation) : nullptr;
  const bool stops =
      change != nullptr && change->name == self().name &&
      (change->action == MemberAction::kLeave || change->action == MemberAction::kPause);
  if (stops) responder_.AnswerStatus(asked, host_.Status());
  return stops;
}

void Changes::NoteLeaving(const MemberId& who) {
  if (members_.InConfiguration(who)) leaving_.try_emplace(who, Now());
}

// A member with a disk stays a voter. Otherwise the members in memory would acknowledge commands
// that no disk has. A voter of unknown medium counts as one with a disk if any voter has a disk.
bool Changes::MayDemote(const raft::Server& voter) const {
  using Medium = raft::Server::Medium;
  return members_.MediumOf(voter) == Medium::kMemory ||
         std::ranges::none_of(core().configuration().voters, [this](const raft::Server& each) {
           return members_.MediumOf(each) == Medium::kDisk;
         });
}

// A name has one learner at most. If there is one already, it is the voter's next incarnation,
// unless the voter still runs.
void Changes::Demote(const raft::Server& voter, raft::Configuration& next) const {
  const std::string& name = voter.id.name;
  EraseName(next.voters, name);
  if (members_.Answers(voter.id) && !core().lost(voter.id)) EraseName(next.learners, name);
  if (FindName(next.learners, name) == nullptr) next.learners.push_back(voter);
}

bool Changes::AdvanceLeave(const PendingChange& change) {
  const MemberId who = LeavingMember(change);
  NoteLeaving(who);
  if (!members_.MayConfigure()) return false;
  const raft::Configuration& now = core().configuration();
  const auto leaves = [this](const raft::Server& server) { return leaving_.contains(server.id); };
  const bool votes = std::ranges::any_of(
      now.voters, [&who](const raft::Server& server) { return server.id == who; });
  const bool alone = now.voters.size() == 1;
  // A learner may stop at once. So may a voter if it is the only member, or if all voters are
  // leaving, because then no member would remain to keep the data.
  if (!votes || (alone ? now.learners.empty() : std::ranges::all_of(now.voters, leaves))) {
    return Done(change);
  }
  raft::Configuration next = now;
  std::size_t ready = 0;
  for (const raft::Server& server : now.voters) {
    const bool stays = server.id != who && members_.MayTakeOver(server.id);
    // Waits until each remaining voter has answered since the request to leave, because a voter
    // that has just died still looks active. With a dead voter the change could not commit, and no
    // leader could be elected.
    if (stays && server.id != self() &&
        core().progress(server.id)->contact.LeaderElapsedNs(leaving_.at(who)) < 0) {
      return false;
    }
    if (stays) {
      ++ready;
    } else if (server.id == who || MayDemote(server)) {
      Demote(server, next);
    }
  }
  // The next leader waits for the same members, so a leader that can hand over does not wait too.
  const bool hands_over = who == self() && ready > next.voters.size() / 2 &&
                          std::ranges::count_if(now.voters, leaves) == 1;
  if (!hands_over && (!now.learners.empty() || ready + 1 < now.voters.size())) {
    const absl::Duration timeout = kLeaveWaitHeartbeats * heartbeat();
    // Counts from the first request, because the leaving member retries when it gets no answer.
    if (!Now().Reached(leaving_.at(who) + timeout)) return false;
    if (ready == 0) {
      if (AnotherIsRunning(who)) return false;
      leaving_.erase(who);  // if the member stays, a later request starts a new wait
      return Fail(change, "no other member is there", ReplyCode::kLimit);
    }
  }
  if (ready <= next.voters.size() / 2) return false;  // waits for a member with a disk
  if (who == self()) {  // the leader hands over, and the next leader makes it a learner
    (void)host_.BeginTransfer({});
    return false;
  }
  Log(LogLevel::kInfo, absl::StrCat(who.ToString(), " is about to stop, and becomes a learner"),
      {{"event", "peer_leaving"}, {"peer", who.name}});
  members_.Configure(std::move(next));
  return false;
}

// The voter must have answered since the request to pause, because a voter that has just died still
// looks active. A voter that was itself allowed to stop answers until it does. So it counts again
// only if it answers an election timeout later. After a restart it cannot lead earlier anyway.
bool Changes::StaysReady(const raft::Server& voter, const PendingChange& pause) const {
  if (!members_.MayTakeOver(voter.id)) return false;
  const Instant heard = voter.id == self() ? Now() : core().progress(voter.id)->contact;
  const auto paused = paused_.find(voter.id.name);
  return heard.LeaderElapsedNs(pause.since) >= 0 &&
         (paused == paused_.end() ||
          heard.Reached(paused->second + host_.options().election_timeout_max));
}

// A member with a disk may stop when the other voters are a ready majority. With two voters it
// waits for the other voter, so that the cluster serves clients between their restarts.
bool Changes::AdvancePause(const PendingChange& change) {
  if (!members_.MayConfigure()) return false;
  const std::string& name = change.change.name;
  const std::vector<raft::Server>& voters = core().configuration().voters;
  if (FindName(voters, name) == nullptr) return Done(change);
  const auto others = std::ranges::count_if(voters, [&](const raft::Server& voter) {
    return voter.id.name != name && StaysReady(voter, change);
  });
  const std::size_t needed = std::min(voters.size() / 2 + 1, voters.size() - 1);
  if (static_cast<std::size_t>(others) < needed) return false;
  paused_[name] = Now();
  return Done(change);
}

bool Changes::AnotherIsRunning(const MemberId& than) const {
  const raft::Configuration& now = core().configuration();
  const auto is_there = [this, &than](const raft::Server& server) {
    const auto progress = core().progress(server.id);
    return server.id.name != than.name &&
           ((progress.has_value() && progress->active) || peers().Present(server.id.name, Now()));
  };
  return std::ranges::any_of(now.voters, is_there) || std::ranges::any_of(now.learners, is_there);
}

}  // namespace tenure::member
