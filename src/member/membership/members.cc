#include "member/membership/members.h"

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/cluster_list.h"
#include "base/require.h"
#include "member/bootstrap/servers.h"

namespace tenure::member {
namespace {

// A learner has caught up when it is within this many entries of the log's end one heartbeat ago.
// It then keeps pace, and lags only by disk and network latency (Ongaro's dissertation, section
// 4.2.1).
constexpr Index kCaughtUpEntries = 64;

}  // namespace

bool Members::InConfiguration(const MemberId& id) const {
  return has_core() && core().configuration().Find(id) != nullptr;
}

bool Members::HasName(const std::string& name) const {
  const auto has = [&name](const raft::Configuration& in) {
    return FindName(in.voters, name) != nullptr || FindName(in.voters_outgoing, name) != nullptr ||
           FindName(in.learners, name) != nullptr;
  };
  if (!has_core()) return false;
  return has(core().configuration()) || (leading() && committed_ != nullptr && has(*committed_));
}

std::set<std::string> Members::NamesInLog() const {
  std::set<std::string> names;
  const raft::Configuration& now = core().configuration();
  for (const auto* servers : {&now.voters, &now.voters_outgoing, &now.learners}) {
    for (const raft::Server& server : *servers) names.insert(server.id.name);
  }
  return names;
}

bool Members::MayConfigure() const {
  return leading() && !host_.failed() && core().commit_index() >= core().term_start_index() &&
         core().configuration_index() <= core().commit_index() && !core().configuration().joint() &&
         !core().transferring();
}

bool Members::CaughtUp(const MemberId& id) const {
  const auto progress = core().progress(id);
  return progress.has_value() && progress->active && !progress->snapshot &&
         progress->match_index + kCaughtUpEntries >= ended_before_ &&
         progress->match_index >= core().configuration_index();  // its log has the configuration
}

bool Members::MayTakeOver(const MemberId& id) const {
  const auto progress = core().progress(id);
  return id == self() ||
         (CaughtUp(id) && progress->may_lead && !peers().StorageOf(id, Now()).hangs);
}

bool Members::MajorityMayVote() const {
  const std::vector<raft::Server>& voters = core().configuration().voters;
  const auto may_vote = [this](const raft::Server& voter) { return MayTakeOver(voter.id); };
  return 2 * std::ranges::count_if(voters, may_vote) > std::ssize(voters);
}

bool Members::Answers(const MemberId& id) const {
  const auto progress = core().progress(id);
  return progress.has_value() && progress->active;
}

// A change would block the cluster if no majority of the new voters answers.
bool Members::MajorityAnswers(const std::vector<raft::Server>& voters) const {
  const auto answers =
      std::ranges::count_if(voters, [this](const raft::Server& s) { return Answers(s.id); });
  return static_cast<std::size_t>(answers) >= voters.size() / 2 + 1;
}

bool Members::Configure(raft::Configuration configuration) {
  const bool same_voters = configuration.voters == core().configuration().voters;
  if (!same_voters && !MajorityAnswers(configuration.voters)) return false;
  const Host::StepResult result = host_.Step(
      raft::Configure{std::move(configuration.voters), std::move(configuration.learners)});
  if (!result.refused.ok())
    Log(LogLevel::kWarning, absl::StrCat("no change of members: ", result.refused.message()),
        {{"event", "change_refused"}});
  return result.proposed.has_value();
}

raft::Server::Medium Members::MediumOf(const raft::Server& server) const {
  const bool recorded = server.medium != raft::Server::Medium::kUnknown;
  return recorded ? server.medium : peers().MediumOf(server.id);
}

void Members::RecordMedia() {
  if (state().version() < kMediumVersion || host_.RestoredAndWaiting() || !MayConfigure()) return;
  raft::Configuration next = core().configuration();
  for (auto* servers : {&next.voters, &next.learners}) {
    for (raft::Server& server : *servers) server.medium = MediumOf(server);
  }
  if (next != core().configuration()) Configure(std::move(next));
}

bool Members::Promote(const raft::Server& learner) {
  Require(MayConfigure(), "a leader promotes a learner between other changes");
  raft::Configuration next = core().configuration();
  EraseName(next.voters, learner.id.name);
  next.voters.push_back(learner);
  EraseName(next.learners, learner.id.name);
  return Configure(std::move(next));
}

void Members::PromoteLearners(absl::FunctionRef<bool(const MemberId&)> leaves) {
  if (!MayConfigure()) return;
  const raft::Configuration& now = core().configuration();
  // A learner replaces the voter of its name in one joint change, once that voter is reported lost.
  // A learner with the leader's name is an earlier incarnation, which is never reported lost.
  for (const raft::Server& learner : now.learners) {
    const raft::Server* voter = FindName(now.voters, learner.id.name);
    if (voter != nullptr && (core().lost(learner.id) || voter->id == self())) {
      Log(LogLevel::kWarning,
          absl::StrCat(learner.id.ToString(), ", a learner, is lost and is removed"),
          {{"event", "peer_removed"}, {"peer", learner.id.name}});
      raft::Configuration next = now;
      std::erase(next.learners, learner);
      Configure(std::move(next));
      return;
    }
    if ((voter != nullptr && !core().lost(voter->id)) || !CaughtUp(learner.id) ||
        leaves(learner.id)) {
      continue;
    }
    Log(LogLevel::kInfo,
        voter == nullptr
            ? absl::StrCat("makes a voter of ", learner.id.ToString())
            : absl::StrCat("exchanges ", voter->id.ToString(), " for ", learner.id.ToString()),
        {{"event", "peer_promoted"}, {"peer", learner.id.name}});
    Promote(learner);
    return;
  }
}

// ---- Restarted members

void Members::OnJoiner(const Joiner& joiner) {
  if (!leading() || core().commit_index() < core().term_start_index()) return;
  // The Hello may be a very late one from an incarnation that is lost. That one must not join
  // again.
  if (core().lost(joiner.id)) return SendLost(joiner.id);
  const raft::Configuration& now = core().configuration();
  const raft::Server* earlier = nullptr;
  for (const auto* servers : {&now.learners, &now.voters_outgoing, &now.voters}) {
    if (const raft::Server* found = FindName(*servers, joiner.id.name)) earlier = found;
  }
  std::string address = earlier == nullptr ? "" : earlier->address;
  // A member that restarted as a new incarnation may have a new address, which is adopted here. But
  // if the old incarnation still answers, the joiner is a duplicate process, and its address is
  // ignored.
  if (earlier != nullptr && MayMove(address, joiner.address) && !Answers(earlier->id)) {
    address = joiner.address;
    if (book_.AddFirst(joiner.id.name, address)) UpdatePeers();
  }
  for (const Peer& added : host_.ToBeAdded()) {
    if (added.name != joiner.id.name) continue;
    address = added.address;
    // The new member's static list may give it a second address that works too.
    if (MayMove(address, joiner.address) && book_.AddLast(joiner.id.name, joiner.address)) {
      UpdatePeers();
    }
  }
  if (address.empty()) {
    if (joiner.in && joiner.has_log) {
      removal_.Tell(joiner.id, joiner.number);
    }
    return;
  }
  if (!joiner.in) return admission_.Invite(joiner.id);
  if (!MayConfigure()) return;  // the joiner will say hello again
  raft::Configuration next = now;
  EraseName(next.learners, joiner.id.name);
  next.learners.push_back({joiner.id, std::move(address)});
  if (state().version() >= kMediumVersion)
    next.learners.back().medium = MediumOf(next.learners.back());
  Log(LogLevel::kInfo,
      absl::StrCat(joiner.id.ToString(), " joins as a learner",
                   earlier == nullptr || earlier->id.incarnation == kNotJoined
                       ? std::string()
                       : absl::StrCat(", to replace ", earlier->id.ToString())),
      {{"event", "peer_joined"}, {"peer", joiner.id.name}});
  if (earlier != nullptr && MediumOf(*earlier) == raft::Server::Medium::kDisk &&
      MediumOf(next.learners.back()) == raft::Server::Medium::kMemory) {
    Log(LogLevel::kWarning,
        absl::StrCat(joiner.id.name,
                     " had a data directory, and now runs in memory. If that is a mistake, restart "
                     "it with its directory (--data, TENURE_DATA), after you have moved the old "
                     "data aside. Restart only one member at a time"),
        {{"event", "peer_in_memory"}, {"peer", joiner.id.name}});
  }
  Configure(std::move(next));
}

void Members::OnMoved(const raft::Server& member) {
  const raft::Server* const known = has_core() ? core().configuration().Find(member.id) : nullptr;
  if (known == nullptr) {
    // The configuration lacks this incarnation, for example because the member restarted without
    // data. Followers answer its Hellos too, so they keep its address as a fallback.
    if (!MayMove(book_.Of(member.id.name).address, member.address)) return;
    // A removed member must hear at once of its removal or of a recovery, before it can vote.
    const bool is_outside = leading() && !HasName(member.id.name);
    const bool changed = is_outside ? book_.AddFirst(member.id.name, member.address)
                                    : book_.AddLast(member.id.name, member.address);
    if (changed) UpdatePeers();
    // No transport tries a fallback while another cluster's member of that name has the first
    // address. Only the leader can tell that from a duplicate process, and it may be missing from
    // the sender's list. A probe gives it the address.
    if (!leading() && !leader().empty() && HasName(member.id.name))
      admission_.SendProbe(book_.Of(leader().name));
    return;
  }
  if (core().lost(member.id) || !MayMove(known->address, member.address)) return;
  if (book_.AddFirst(member.id.name, member.address)) UpdatePeers();
  // Only a leader that may change the configuration records the move. Skipping it is safe, because
  // the member repeats its Hello. While the member is being added, the operator's address applies.
  if (!MayConfigure() || IsToBeAdded(member.id.name)) return;
  Log(LogLevel::kInfo,
      absl::StrCat(member.id.name, " is at ", member.address, " now, no longer at ",
                   known->address),
      {{"event", "peer_moved"}, {"peer", member.id.name}, {"address", member.address}});
  raft::Configuration next = core().configuration();
  for (auto* servers : {&next.voters, &next.learners}) {
    for (raft::Server& server : *servers) {
      if (server.id == member.id) server.address = member.address;
    }
  }
  Configure(std::move(next));
}

void Members::OnHint(const Peer& peer) {
  if (MayMove(book_.Of(peer.name).address, peer.address) && book_.AddLast(peer.name, peer.address))
    UpdatePeers();
  if (!leading()) return;
  const raft::Server* newest = FindName(core().configuration().learners, peer.name);
  if (newest == nullptr) newest = FindName(core().configuration().voters, peer.name);
  if (newest == nullptr || Answers(newest->id) || !MayMove(newest->address, peer.address)) return;
  if (book_.AddFirst(peer.name, peer.address)) UpdatePeers();
  admission_.SendProbe(peer);
}

void Members::OnLost(const MemberId& who) {
  if (!InConfiguration(who) || core().lost(who)) return;
  // A member that stops gracefully first gives up its vote.
  const bool votes = FindName(core().configuration().voters, who.name) != nullptr;
  Log(votes ? LogLevel::kWarning : LogLevel::kInfo,
      absl::StrCat(who.ToString(), " is lost: a younger incarnation reports it"),
      {{"event", "peer_lost"}, {"peer", who.name}});
  host_.Step(raft::AttestLost{who});
}

bool Members::TakeBack(const MemberId& who) {
  host_.Step(raft::HeardLost{who});
  if (core().lost(who)) return false;
  Log(LogLevel::kInfo, absl::StrCat(who.ToString(), " is back with its data"),
      {{"event", "peer_returned"}, {"peer", who.name}});
  return true;
}

void Members::AskForLosses() {
  // A copy, because OnLost() may change the core's configuration.
  const raft::Configuration now = core().configuration();
  // If a joint configuration replaces an earlier incarnation with this one, the earlier one is
  // lost: the leader began the exchange only after that loss was reported. This member may be the
  // only one left that knows of the loss.
  const raft::Server* const before = FindName(now.voters_outgoing, self().name);
  const raft::Server* const after = FindName(now.voters, self().name);
  if (before != nullptr && after != nullptr && before->id != self() && after->id == self())
    OnLost(MemberId(before->id));
  // If this member is a learner, any voter with its name is an earlier incarnation, and so is lost.
  const raft::Server* const learner = FindName(now.learners, self().name);
  if (learner != nullptr && learner->id == self()) {
    for (const raft::Server* earlier : {before, after}) {
      if (earlier != nullptr && earlier->id != self()) OnLost(MemberId(earlier->id));
    }
  }
  for (const auto* servers : {&now.voters, &now.voters_outgoing, &now.learners}) {
    for (const raft::Server& server : *servers) {
      const auto progress = core().progress(server.id);
      if (server.id.name == self().name || (progress.has_value() && progress->active)) continue;
      admission_.SendProbe({server.id.name, server.address});
      // A member that runs and stays silent may be in a recovered cluster. That cluster answers a
      // Hello even after it has removed this member.
      if (leading() && Reaches(server.id.name)) host_.hellos().Ask(server.id.name);
      if (core().lost(server.id) || server.id.incarnation == kNotJoined) continue;
      host_.Send({server.id.name, 0}, Handshake(LostQuery{server.id}));
    }
  }
}

bool Members::IsToBeAdded(const std::string& name) const {
  const std::vector<Peer> added = host_.ToBeAdded();
  return std::ranges::any_of(added, [&name](const Peer& peer) { return peer.name == name; });
}

bool Members::IsLeaderlessLearner() const {
  return has_core() && !host_.failed() && leader().empty() &&
         FindName(core().configuration().learners, self().name) != nullptr;
}

void Members::AskWhetherRemoved() {
  if (!IsLeaderlessLearner()) return;
  std::vector<std::string> names;
  for (const raft::Server& voter : core().configuration().voters) names.push_back(voter.id.name);
  for (const std::string& name : names) host_.hellos().Ask(name);
}

// Contacts the members that operators are adding. Such a member may stay silent: if its own log
// names it, it believes that it is a member, although that change may have been undone.
void Members::GreetTheAdded() {
  if (!leading()) return;
  for (const Peer& peer : host_.ToBeAdded()) {
    const raft::Configuration& now = core().configuration();
    if (FindName(now.voters, peer.name) != nullptr || FindName(now.learners, peer.name) != nullptr)
      continue;
    admission_.SendProbe(peer);
    host_.hellos().Ask(peer.name);
  }
}

// ---- Removed members

void Members::OnConfiguration(std::shared_ptr<const raft::Configuration> configuration) {
  const std::shared_ptr<const raft::Configuration> before =
      std::exchange(committed_, std::move(configuration));
  directory_.SetConfiguration(committed_);
  for (const MemberId& removed : removal_.OnConfiguration(before.get(), *committed_)) {
    UpdatePeers();
    if (leading()) removal_.Tell(removed);
  }
}

bool Members::IsSucceeded(const Peer& peer) const {
  if (!has_core() || HasName(peer.name)) return false;
  const std::vector<raft::Server>& voters = core().configuration().voters;
  return std::ranges::contains(voters, peer.address, &raft::Server::address);
}

void Members::TellDeparted() {
  removal_.TellDeparted(
      [this](const std::string& name) { return HasName(name) || IsToBeAdded(name); });
}

void Members::Follow(std::shared_ptr<const raft::Configuration> configuration) {
  removal_.Follow();
  committed_ = std::move(configuration);
  directory_.SetConfiguration(committed_);
}

void Members::SendLost(const MemberId& id) {
  const bool replaced = !InConfiguration(id);
  host_.Send(
      id, Handshake(NotAMember{
              .reason = replaced ? kReplaced : kReportedLost, .lost = true, .replaced = replaced}));
}

const std::set<std::string>& Members::ForgetFormerPeers() {
  if (removal_.ForgetTold()) UpdatePeers();
  book_.ForgetAllBut(peer_names_);
  return peer_names_;
}

void Members::UpdatePeers() {
  std::set<std::string> names;
  const auto hint = [&](const std::string& name, const std::string& address) {
    names.insert(name);
    book_.AddLast(name, address);
  };
  if (has_core()) {
    peers_since_ = core().configuration_index();
    const raft::Configuration& now = core().configuration();
    // Learners come first. If a learner and a voter share a name, the learner is the newer
    // incarnation, and its address applies.
    for (const auto* servers : {&now.learners, &now.voters, &now.voters_outgoing}) {
      for (const raft::Server& server : *servers) {
        if (names.insert(server.id.name).second) book_.AddFromLog(server.id.name, server.address);
      }
    }
  }
  // A removed member stays a peer until the change is committed.
  if (committed_ != nullptr) {
    for (const auto* servers :
         {&committed_->voters, &committed_->voters_outgoing, &committed_->learners}) {
      for (const raft::Server& server : *servers) hint(server.id.name, server.address);
    }
  }
  const auto hint_other = [&](const Peer& peer) {
    if (!IsSucceeded(peer)) hint(peer.name, peer.address);
  };
  for (const Removal::Departed& departed : removal_.departed()) hint_other(departed.peer);
  for (const Peer& peer : listed_) hint_other(peer);
  for (const Peer& peer : directory_.introduced()) hint(peer.name, peer.address);
  for (const Peer& added : host_.ToBeAdded()) {
    names.insert(added.name);
    book_.AddFirst(added.name, added.address);
  }
  for (const Peer& peer : host_.ToBeGreeted()) hint(peer.name, peer.address);
  peer_names_ = names;
  names.erase(self().name);
  std::vector<Peer> all;
  for (const std::string& name : names) all.push_back(book_.Of(name));
  transport_.SetPeers(all);
}

}  // namespace tenure::member
