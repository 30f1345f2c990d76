#include "member/reports/reporter.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/cluster_list.h"
#include "member/bootstrap/servers.h"
#include "member/membership/restored_start.h"
#include "member/membership/term_floor.h"
#include "protocol/conditions/lists.h"
#include "protocol/conditions/texts.h"

namespace tenure::member {

ClusterStatus Reporter::Status(absl::Span<const MemberStatus> of_leader) const {
  ClusterStatus status;
  status.cluster = host_.cluster();
  status.answered_by = self();
  status.newest_machine_version = versions_.newest();
  status.machine_version_hold = versions_.Hold();
  status.version = TENURE_VERSION_STRING;
  status.wire_protocol = kWireProtocolVersion;
  status.data_format = kDataFormatVersion;
  if (!has_core()) {
    for (const Peer& peer : members_.listed()) {
      const bool own = peer.name == self().name;
      const std::uint64_t heard = own ? self().incarnation : peers().HeardIncarnation(peer.name);
      status.members.push_back(
          {.id = {peer.name, heard},
           .address = peer.address,
           .role = own ? "free" : "unknown",
           .reachable = own ? !host_.failed() : peers().Present(peer.name, loop_.Now()),
           .applied = 0,
           .storage = disks_.Of({peer.name, heard})});
    }
    Explain(status);
    return status;
  }
  // Naming a leader means that this member is ready. A rolling restart must wait until it can lead.
  if (leading() || !core().catching_up()) status.leader = leader();
  status.term = core().term();
  status.revision = state().revision();
  status.commit = core().commit_index();
  status.applied = host_.applied();
  status.log_bytes = core().log_bytes();
  status.cluster_time_ns = host_.ClusterTimeNs();
  status.held_back_ns = HeldBackNs();
  status.sessions = state().session_count();
  status.locks = state().lock_count();
  status.state_hash = state().StateHash();
  status.machine_version = state().version();
  status.limits = state().ListLimits();
  status.data_since_unix_ms = DataSinceUnixMs();
  status.recovered_unix_ms = state().recovered_unix_ms();
  status.restored_unix_ms = state().restored_unix_ms();

  const raft::Configuration& configuration = core().configuration();
  for (const raft::Server& server : configuration.voters)
    status.members.push_back(StatusOf(server));
  for (const raft::Server& server : configuration.learners) {
    status.members.push_back(StatusOf(server));
    if (status.members.back().role != "lost") status.members.back().role = "learner";
  }
  for (MemberStatus& member : status.members) {
    const auto told = std::ranges::find(of_leader, member.id, &MemberStatus::id);
    if (told != of_leader.end() && member.id != self()) member = *told;
  }
  status.may_stop_one = MayStopOne();
  if (members_.removal().IsOutside()) {
    std::erase_if(status.members, [this](const auto& each) { return each.id == self(); });
    status.members.push_back(
        {self(), host_.address(), "removed", true, host_.applied(), disks_.Of(self())});
  }
  Explain(status);
  recruiter_.AddTo(status);
  return status;
}

// A member may be stopped if the remaining voters are a majority that can elect a leader at once,
// even if the stopped one is the leader. Never during a change of members, which also needs a
// majority of the old voters.
bool Reporter::MayStopOne(absl::Span<const MemberId> unheard) const {
  if (!members_.MayConfigure() || commits_.stalled()) return false;
  const std::vector<raft::Server>& voters = core().configuration().voters;
  std::vector<MemberStatus> statuses;
  for (const raft::Server& voter : voters) statuses.push_back(StatusOf(voter));
  if (!links_.Missing(statuses).empty()) return false;
  const auto ready = std::ranges::count_if(voters, [&](const raft::Server& voter) {
    return members_.MayTakeOver(voter.id) && !disks_.Of(voter.id).hangs &&
           !std::ranges::contains(unheard, voter.id);
  });
  const auto quorum = std::ssize(voters) / 2 + 1;
  return ready > quorum;
}

void Reporter::Explain(ClusterStatus& status) const {
  for (Condition& each : Conditions(status.members)) conditions::AddTo(status, std::move(each));
  if (!status.leader.empty()) {
    status.not_ready = WhyNoGrants();
  } else if (!status.message.empty()) {
    status.not_ready = status.message;
  } else {
    status.not_ready = absl::StrCat(
        self().name, has_core() ? " still applies its log" : " is not in a cluster yet");
  }
  const bool lacks_members =
      leader().empty() || (leading() && core().short_handed()) ||
      (host_.RestoredAndWaiting() && !peers().AnswerOfLivingCluster(loop_.Now()));
  status.waits_for_start = lacks_members && !host_.failed() && !members_.removal().IsOutside() &&
                           peer_liveness_.AwaitsLaterMember();
}

std::string Reporter::WhyNoGrants() const {
  // Until then, the state does not show whether grants wait for an earlier cluster's holders.
  if (host_.applied() < (leading() ? core().term_start_index() : 1))
    return "the leader has only just begun";
  return WhyGrantsWait().value_or(Condition()).message;
}

std::optional<Condition> Reporter::WhyGrantsWait() const {
  if (commits_.stalled()) return conditions::CommitsStalled();
  if (leading() && core().short_handed()) return conditions::ShortHanded();
  const std::size_t log_bytes_max = host_.options().log_bytes_max;
  if (core().log_bytes() >= log_bytes_max - log_bytes_max / 10)
    return conditions::LogFull(self().name);
  return HeldBack();
}

std::vector<Condition> Reporter::WhyNoLeader() const {
  if (!has_core()) return peer_liveness_.WhyNoCluster();
  if (auto why = recovery_.WhyAbstains()) return {*std::move(why)};
  if (members_.removal().IsOutside())
    return {conditions::Removed(self().name, AddCommand(self().name, host_.address()))};
  if (auto why = recovery_.WhyNeeded()) return {*std::move(why)};
  if (auto why = peer_liveness_.WhyNoMajority()) return {*std::move(why)};
  return {};
}

void Reporter::LogNews() {
  trouble_log_.Advance([this] {
    std::vector<Condition> why = WhyNoLeader();
    std::erase_if(why, [](const Condition& each) { return conditions::IsNotice(each.kind); });
    return why;
  });
  limit_warnings_.LogNew();
}

void Reporter::NoteUnelectable() {
  if (!leading()) return unelectable_since_.clear();
  std::map<std::string, Instant> earlier = std::exchange(unelectable_since_, {});
  for (const raft::Server& voter : core().configuration().voters) {
    const auto progress = core().progress(voter.id);
    if (!progress.has_value() || !progress->active || progress->may_lead) continue;
    unelectable_since_.insert(*earlier.try_emplace(voter.id.name, Now()).first);
  }
}

bool Reporter::HeardAnother(const MemberId& id) const {
  const std::uint64_t heard = peers().HeardIncarnation(id.name);
  return id != self() && id.incarnation != kNotJoined && heard != 0 && heard != id.incarnation;
}

MemberStatus Reporter::StatusOf(const raft::Server& server) const {
  MemberStatus member;
  member.id = server.id;
  // Only a leader records a move, and `tenure member recover` must find a member without one.
  const std::string listed =
      server.id == self() ? host_.address() : members_.book().Of(server.id.name).address;
  member.address = leader().empty() && MayMove(server.address, listed) ? listed : server.address;
  member.storage = disks_.Of(server.id);
  // The figures of an absent member are unknown, but its medium is not.
  if (members_.MediumOf(server) == raft::Server::Medium::kDisk) member.storage.medium = "disk";
  if (server.id == self()) {
    member.reachable = !host_.failed();
    member.applied = host_.applied();
    member.role = leading()                                ? "leader"
                  : core().role() == raft::Role::kFollower ? "follower"
                                                           : "candidate";
    return member;
  }
  const auto progress = core().progress(server.id);
  const bool answers = progress.has_value() && progress->active;
  if (core().lost(server.id) || (HeardAnother(server.id) && !answers)) {
    member.role = "lost";  // only another incarnation of that name answers
    return member;
  }
  if (progress.has_value()) {
    member.role = "follower";
    member.reachable = progress->active;
    member.applied = progress->applied;
    return member;
  }
  member.role = server.id == leader() ? "leader" : "unknown";
  member.reachable = server.id == leader() || (peer_liveness_.Runs(server.id.name) &&
                                               transport_.Trouble(server.id.name).ok());
  return member;
}

std::int64_t Reporter::DataSinceUnixMs() const {
  if (data_since_.first == host_.cluster()) return data_since_.second;
  const Reply reply = state().Query(ReadHistory{{.limit = 1}});
  const auto* const page = std::get_if<HistoryPage>(&reply.result);
  if (page == nullptr || page->records.empty()) return 0;
  const HistoryRecord& first = page->records.front();
  data_since_ = {host_.cluster(), first.event == HistoryEvent::kStarted ? first.time_unix_ms : 0};
  return data_since_.second;
}

std::int64_t Reporter::HeldBackNs() const {
  if (state().awaits_start()) return 0;  // the wait has not begun
  return std::max<std::int64_t>(state().grants_from_ns() - host_.ClusterTimeNs(), 0);
}

std::optional<Condition> Reporter::HeldBack() const {
  if (state().awaits_start()) return WhyRestoredWaits(host_);
  const std::int64_t ns = HeldBackNs();
  if (ns == 0) return std::nullopt;
  const bool has_init =
      core().configuration().line.empty() && state().version() >= VersionFor(InitCluster{});
  return conditions::GrantsDelayed(absl::Nanoseconds(ns), has_init);
}

// ---- The conditions of a status

std::vector<Condition> Reporter::Conditions(absl::Span<const MemberStatus> members) const {
  if (members_.removal().IsOutside()) return WhyNoLeader();
  std::vector<Condition> all = OfProcess();
  if (!has_core()) {
    for (const Peer& peer : members_.listed())
      conditions::Append(all, peer_liveness_.OutOfReach(peer.name));
    return all;
  }
  conditions::Append(all, state_check_.Advice());
  conditions::Append(all, host_.Loading());
  conditions::Append(all, OfElection());
  // A conflict with another cluster is the cause of the single members' problems. So it is reported
  // instead of them.
  if (std::optional<Condition> conflict = recovery_.Conflict(loop_.Now())) {
    all.push_back(*std::move(conflict));
  } else if (!core().abstains()) {
    for (const MemberStatus& member : members) conditions::Append(all, OfMember(member));
    for (Condition& missing : links_.Missing(members)) {
      // Its own would fail this member's probe.
      if (!leader().empty() && (missing.member != self().name || !links_.has_passed_probe()))
        all.push_back(std::move(missing));
    }
  }
  conditions::Append(all, OfCluster());
  conditions::Append(all, disks_.Warnings(members));
  conditions::Append(all, limit_warnings_.Current());
  conditions::Append(all, trouble_log_.LeaderChanges(loop_.Now()));
  return all;
}

std::vector<Condition> Reporter::OfProcess() const {
  std::vector<Condition> all;
  if (host_.failed()) all.push_back(conditions::Failed(self().name, host_.failure()));
  conditions::Append(all, peer_liveness_.WhyNoCluster());
  if (std::vector<Condition> typed = transport_.WarningsAbout(self().name); !typed.empty()) {
    conditions::Append(all, std::move(typed));
  } else if (const std::string warning = transport_.Warning(); !warning.empty()) {
    all.push_back(conditions::OfOwnTransport(self().name, warning));
  }
  if (const std::string fault = gate_.Trouble(); !fault.empty())
    all.push_back(conditions::RulesDoubtful(self().name, fault));
  conditions::Append(all, roster_.Advice(loop_.Now()));
  return all;
}

std::vector<Condition> Reporter::OfElection() const {
  std::vector<Condition> all;
  if (leader().empty() && !host_.failed()) {
    all.push_back(conditions::NoLeader());
    if (core().abstains()) {
      conditions::Append(all, WhyNoLeader());
    } else {
      conditions::Append(all, peer_liveness_.WhyNoMajority());
    }
    const bool has_cause = all.size() > 1;
    for (const std::string& name : members_.NamesInLog()) {
      // The cause names the members that are simply down.
      if (has_cause && absl::IsUnavailable(transport_.Trouble(name))) continue;
      conditions::Append(all, peer_liveness_.OutOfReach(name));
    }
  }
  // A stored promise can keep this member from voting for longer than any restart does.
  const absl::Duration wait = absl::Nanoseconds(core().VoteWaitNs(loop_.Now()));
  if (wait > host_.options().election_timeout_max)
    all.push_back(conditions::GivesNoVote(self().name, wait));
  return all;
}

std::optional<Condition> Reporter::OfMember(const MemberStatus& member) const {
  const std::string& name = member.id.name;
  const Instant now = loop_.Now();
  const ClusterId other = peers().OtherClusterOf(name, now);
  const auto living = peers().AnswerOfLivingCluster(now);
  if (other.empty() && !member.reachable && versions_.IsTooOld(name, now))
    return conditions::ProgramTooOld(name, state().version());
  // WhyRestoredWaits() has the advice on all other members that have not joined.
  if (host_.RestoredAndWaiting() && member.id.incarnation == kNotJoined) {
    if (other.empty() || living.has_value()) return std::nullopt;
    return conditions::RestoreAwaitsEmptyPeer(name);
  }
  if (leading() && living.has_value() && living->who.name == name)
    return conditions::PeerInLivingCluster(name, living->cluster);
  if (!other.empty()) return conditions::PeerHasOtherData(name, other, self().name);
  if (member.role == "lost")
    return conditions::PeerLost(member.id, leading() && !peer_liveness_.Runs(name));
  // Even a follower reports another member that it has long been unable to reach. That outage is
  // harmless now, but may prevent an election when the leader fails.
  if (!leading()) return leader().empty() ? std::nullopt : trouble_log_.LongOutOfReach(name);
  if (member.storage.hangs) return std::nullopt;  // Disks::Warnings() has the advice
  if (!member.reachable && peers().Abstains(name, now)) {
    // The log does not record the move of a member that has not joined.
    const std::string& said = peers().Last(name)->says.address;
    return conditions::PeerAbstains(name, MayMove(member.address, said) ? said : member.address);
  }
  if (!member.reachable) {
    return conditions::DoesNotAnswer(name, member.address, transport_.Trouble(name),
                                     transport_.Reaches(name));
  }
  if (HeardAnother(member.id) && peers().Present(name, now)) return conditions::SecondProcess(name);
  if (const auto since = unelectable_since_.find(name);
      since != unelectable_since_.end() &&
      Now().Reached(since->second + host_.options().election_timeout_max + TroubleLog::kDelay)) {
    return conditions::PeerNotElectable(name, member.address);
  }
  return trouble_log_.LongOutOfReach(name);
}

std::vector<Condition> Reporter::OfCluster() const {
  std::vector<Condition> all;
  if (leader().empty() && !core().abstains()) conditions::Append(all, recovery_.MajorityLost());
  if (leading() &&
      (core().configuration().joint() || core().configuration_index() > core().commit_index())) {
    all.push_back(conditions::MembersChanging());
  }
  conditions::Append(all, WhyGrantsWait());
  conditions::Append(all, versions_.HeldBack());
  if (leading() && state().version() < machine::kTermRevisionVersion &&
      state().revision() / machine::kRevisionsPerTerm < TermOfFloors(host_)) {
    all.push_back(conditions::FloorNeedsUpgrade());
  }
  if (const auto others = versions_.WithOtherPermissions(); leading() && !others.empty())
    all.push_back(conditions::RulesDiffer(self().name, others));
  return all;
}

}  // namespace tenure::member
