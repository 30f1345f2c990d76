#include "member/reports/reporter.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "member/bootstrap/cluster_list.h"
#include "member/bootstrap/servers.h"
#include "member/membership/restored_start.h"
#include "member/membership/term_floor.h"

namespace tenure::member {
namespace {

// An unreachable member is logged only after this long, because every restart causes a short
// outage.
constexpr absl::Duration kUnreachableLogDelay = absl::Seconds(2);
// A member that is in no cluster yet logs the reason only after this delay, because members start
// at slightly different times.
constexpr absl::Duration kTroubleLogDelay = absl::Seconds(2);

}  // namespace

ClusterStatus Reporter::Status(absl::Span<const MemberStatus> of_leader) const {
  ClusterStatus status;
  status.cluster = host_.cluster();
  status.answered_by = self();
  status.newest_machine_version = versions_.newest();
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
  if (members_.IsOutside()) {
    std::erase_if(status.members, [this](const auto& each) { return each.id == self(); });
    status.members.push_back(
        {self(), host_.address(), "removed", true, host_.applied(), disks_.Of(self())});
  }
  Explain(status);
  return status;
}

// A member may be stopped if the remaining voters are a majority that can elect a leader at once,
// even if the stopped one is the leader. Never during a change of members, which also needs a
// majority of the old voters.
bool Reporter::MayStopOne(absl::Span<const MemberId> unheard) const {
  if (!members_.MayConfigure() || commits_.stalled()) return false;
  const std::vector<raft::Server>& voters = core().configuration().voters;
  const auto ready = std::ranges::count_if(voters, [&](const raft::Server& voter) {
    return members_.MayTakeOver(voter.id) && !disks_.Of(voter.id).hangs &&
           std::ranges::count(unheard, voter.id) == 0;
  });
  const auto quorum = std::ssize(voters) / 2 + 1;
  return ready > quorum;
}

void Reporter::Explain(ClusterStatus& status) const {
  status.message = Advice(status);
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
  status.waits_for_start = lacks_members && !host_.failed() && !members_.IsOutside() &&
                           peer_liveness_.AwaitsLaterMember();
}

std::string Reporter::WhyNoGrants() const {
  // Until then, the state does not show whether grants wait for an earlier cluster's holders.
  if (host_.applied() < (leading() ? core().term_start_index() : 1))
    return "the leader has only just begun";
  return WhyGrantsWait();
}

std::string Reporter::WhyGrantsWait() const {
  if (commits_.stalled()) return CommitWatch::kMessage;
  if (leading() && core().short_handed()) return "clients wait until a lost member is replaced";
  const std::size_t log_bytes_max = host_.options().log_bytes_max;
  if (core().log_bytes() >= log_bytes_max - log_bytes_max / 10)
    return "the log is nearly full: new commands are refused";
  return HeldBack();
}

std::string Reporter::OutOfReach(const std::string& name) const {
  const absl::Status trouble = transport_.Trouble(name);
  if (trouble.ok() || (!has_core() && absl::IsUnavailable(trouble))) return "";
  return absl::StrCat(name, " cannot be reached: ", trouble.message());
}

std::string Reporter::LongOutOfReach(const std::string& name) const {
  const auto since = out_of_reach_.find(name);
  const bool logged = since != out_of_reach_.end() && since->second == Instant::InfiniteFuture();
  return logged ? OutOfReach(name) : "";
}

void Reporter::OnFirstStart() { trouble_due_ = Now() + kTroubleLogDelay; }

std::string Reporter::WhyNoLeader() const {
  if (!has_core()) return peer_liveness_.WhyNoCluster();
  if (std::string why = recovery_.WhyAbstains(); !why.empty()) return why;
  if (!members_.IsOutside()) {
    std::string why = recovery_.WhyNeeded();
    return why.empty() ? peer_liveness_.WhyNoMajority() : why;
  }
  return absl::StrCat(self().name, " was removed from the cluster, and waits until `",
                      AddCommand(self().name, host_.address()), "` lets it return");
}

void Reporter::LogTrouble() {
  if (!leader().empty()) {
    trouble_due_ = Now() + absl::Seconds(1);  // a proxy that restarts is no lost majority
    return trouble_logged_.clear();
  }
  if (!Now().Reached(trouble_due_)) return;
  std::string trouble = WhyNoLeader();
  if (trouble.empty() || trouble == trouble_logged_) return;
  if (has_core() && members_.IsOutside()) {
    Log(LogLevel::kError, trouble, {{"event", "removed"}});
  } else if (!recovery_.WhyNeeded().empty() || peer_liveness_.MayHaveLastCopy()) {
    Log(LogLevel::kError, trouble, {{"event", "recovery_needed"}});
  } else {
    Log(LogLevel::kWarning, trouble, {{"event", has_core() ? "no_leader" : "no_cluster"}});
  }
  trouble_logged_ = std::move(trouble);
  trouble_due_ = Now() + kTroubleLogDelay;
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

void Reporter::LogOutOfReach() {
  if (!Now().Reached(reach_check_at_)) return;
  reach_check_at_ = Now() + kUnreachableLogDelay / 2;
  std::set<std::string> names;
  if (has_core()) {
    names = members_.NamesInLog();
  } else {
    for (const Peer& peer : members_.listed()) names.insert(peer.name);
  }
  std::erase_if(out_of_reach_, [&](const auto& each) { return !names.contains(each.first); });
  for (const std::string& name : names) {
    const std::string why = OutOfReach(name);
    if (why.empty()) {
      out_of_reach_.erase(name);
      continue;
    }
    Instant& since = out_of_reach_.try_emplace(name, Now()).first->second;
    if (since == Instant::InfiniteFuture() || !Now().Reached(since + kUnreachableLogDelay))
      continue;
    since = Instant::InfiniteFuture();
    Log(LogLevel::kWarning, why, {{"event", "peer_unreachable"}, {"peer", name}});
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

std::string Reporter::HeldBack() const {
  if (state().awaits_start()) return WhyRestoredWaits(host_);
  const std::int64_t ns = HeldBackNs();
  if (ns == 0) return "";
  const bool has_init =
      core().configuration().line.empty() && state().version() >= VersionFor(InitCluster{});
  return absl::StrCat(
      "a new cluster grants nothing for another ",
      absl::FormatDuration(absl::Ceil(absl::Nanoseconds(ns), absl::Seconds(1))),
      ", because processes may still hold locks of an earlier one",
      has_init ? ": if there are no such processes, `tenure init` ends this wait" : "");
}

std::string Reporter::WhyNoVote() const {
  const absl::Duration wait = absl::Nanoseconds(core().VoteWaitNs(loop_.Now()));
  if (wait <= host_.options().election_timeout_max) return "";
  return absl::StrCat(self().name, " gives no vote for another ",
                      absl::FormatDuration(absl::Ceil(wait, absl::Seconds(1))),
                      ", because it had a longer election timeout before this start: leave it "
                      "running, because a restart begins this wait again");
}

std::string Reporter::AdviceOn(const MemberStatus& member) const {
  const std::string& name = member.id.name;
  const ClusterId other = peers().OtherClusterOf(name, loop_.Now());
  const auto living = peers().AnswerOfLivingCluster(loop_.Now());
  if (other.empty() && !member.reachable && versions_.IsTooOld(name, loop_.Now())) {
    return absl::StrCat(name, " runs a program that is too old for machine version ",
                        state().version(), ": start the newer one");
  }
  // WhyRestoredWaits() has the advice on all other members that have not joined.
  if (host_.RestoredAndWaiting() && member.id.incarnation == kNotJoined) {
    return other.empty() || living.has_value()
               ? ""
               : absl::StrCat(name,
                              " still has other data: to use the backup, start it with that data "
                              "moved aside");
  }
  if (leading() && living.has_value() && living->who.name == name) {
    return absl::StrCat(name, " belongs to cluster ", living->cluster.ToString(),
                        ", which has a leader too, so ", kTwoClusters);
  }
  if (!other.empty()) {
    return absl::StrCat(name, " has the data of another cluster, ", other.ToString(),
                        ": correct the directory of whichever member has the wrong one "
                        "(docs/operate/recovering.md). If ",
                        self().name,
                        " was left out of that cluster, `tenure member add` lets it in");
  }
  if (member.role == "lost" && !transport_.Reaches(name) && !peers().Present(name, loop_.Now()) &&
      leading()) {
    return absl::StrCat(
        name, " restarted without its memory, and does not answer now: read its log, and start it");
  }
  if (member.role == "lost") {
    return absl::StrCat(name, " restarted without its memory: its incarnation ",
                        absl::Hex(member.id.incarnation, absl::kZeroPad16),
                        " is lost, and the new one votes once it has caught up and replaced it");
  }
  // Even a follower reports another member that it has long been unable to reach. That outage is
  // harmless now, but may prevent an election when the leader fails.
  if (!leading()) return leader().empty() ? "" : LongOutOfReach(name);
  if (member.storage.hangs) return "";  // Disks::Warnings() has the advice
  if (!member.reachable && peers().Abstains(name, loop_.Now())) {
    return absl::StrCat(
        name,
        " runs with data that the recovery lacks, and does not join: `tenure status --endpoints=",
        member.address, "` shows your choices");
  }
  if (!member.reachable) {
    const absl::Status trouble = transport_.Trouble(name);
    if (absl::IsPermissionDenied(trouble))
      return absl::StrCat(name, " does not answer (", trouble.message(),
                          "): correct the certificates");
    if (!trouble.ok() && transport_.Reaches(name)) {
      return absl::StrCat(
          name, " does not answer (", trouble.message(),
          "): it may be in another cluster, see `tenure status --endpoints=", member.address, "`");
    }
    return absl::StrCat(
        name, " does not answer", trouble.ok() ? "" : absl::StrCat(" (", trouble.message(), ")"),
        ": start it, or if it is gone for good, run `tenure member add NAME=ADDRESS --replace=",
        name, "`");
  }
  if (HeardAnother(member.id) && peers().Present(name, loop_.Now())) {
    return absl::StrCat(
        "another process says that it is ", name,
        ", which still answers: the other process is ignored; stop it if it keeps running");
  }
  if (const auto since = unelectable_since_.find(name);
      since != unelectable_since_.end() &&
      Now().Reached(since->second + host_.options().election_timeout_max + kUnreachableLogDelay)) {
    return absl::StrCat(name,
                        " could not be elected now: `tenure status --endpoints=", member.address,
                        "` says why");
  }
  return LongOutOfReach(name);
}

std::string Reporter::Advice(const ClusterStatus& status) const {
  std::vector<std::string> advice;
  if (host_.failed())
    advice.push_back(absl::StrCat(self().name, " has stopped: ", host_.failure().message()));
  if (members_.IsOutside()) return WhyNoLeader();
  if (std::string why = peer_liveness_.WhyNoCluster(); !why.empty())
    advice.push_back(std::move(why));
  if (const std::string warning = transport_.Warning(); !warning.empty())
    advice.push_back(absl::StrCat(self().name, " ", warning));
  if (const std::string trouble = gate_.Trouble(); !trouble.empty())
    advice.push_back(absl::StrCat(self().name, ": ", trouble));
  if (std::string why = roster_.Advice(loop_.Now()); !why.empty()) advice.push_back(std::move(why));
  if (!has_core()) {
    for (const Peer& peer : members_.listed()) {
      if (std::string why = OutOfReach(peer.name); !why.empty()) advice.push_back(std::move(why));
    }
    return absl::StrJoin(advice, "; ");
  }
  if (std::string why = state_check_.Advice(); !why.empty()) advice.push_back(std::move(why));
  if (std::string loading = host_.Loading(); !loading.empty()) advice.push_back(std::move(loading));
  if (leader().empty() && !host_.failed()) {
    advice.push_back("no leader is known");
    const std::string cause = core().abstains() ? WhyNoLeader() : peer_liveness_.WhyNoMajority();
    if (!cause.empty()) advice.push_back(cause);
    for (const std::string& name : members_.NamesInLog()) {
      // The cause names the members that are simply down.
      if (!cause.empty() && absl::IsUnavailable(transport_.Trouble(name))) continue;
      if (std::string why = OutOfReach(name); !why.empty()) advice.push_back(std::move(why));
    }
  }
  if (std::string why = WhyNoVote(); !why.empty()) advice.push_back(std::move(why));
  // A conflict with another cluster is the cause of the single members' problems. So it is reported
  // instead of the advice on each member.
  if (std::string conflict = recovery_.Conflict(loop_.Now()); !conflict.empty()) {
    advice.push_back(std::move(conflict));
  } else if (!core().abstains()) {
    for (const MemberStatus& member : status.members) {
      if (std::string why = AdviceOn(member); !why.empty()) advice.push_back(std::move(why));
    }
  }
  if (std::string lost = recovery_.MajorityLost();
      !lost.empty() && leader().empty() && !core().abstains())
    advice.push_back(std::move(lost));
  if (leading() &&
      (core().configuration().joint() || core().configuration_index() > core().commit_index())) {
    advice.push_back("a change of members is under way: stop none now");
  }
  if (std::string why = WhyGrantsWait(); !why.empty()) advice.push_back(std::move(why));
  if (std::string why = versions_.HeldBack(); !why.empty()) advice.push_back(std::move(why));
  if (leading() && state().version() < machine::kTermRevisionVersion &&
      state().revision() / machine::kRevisionsPerTerm < TermOfFloors(host_)) {
    advice.push_back(
        "the revision floor raises tokens only from machine version 5 on: upgrade all members");
  }
  if (const auto others = versions_.WithOtherPermissions(); leading() && !others.empty()) {
    advice.push_back(absl::StrCat("the permissions of ", absl::StrJoin(others, " and "),
                                  " are not those of ", self().name,
                                  ": give every member the same file"));
  }
  for (std::string& warning : disks_.Warnings(status.members)) advice.push_back(std::move(warning));
  for (std::string& warning : limit_warnings_.Current()) advice.push_back(std::move(warning));
  return absl::StrJoin(advice, "; ");
}

}  // namespace tenure::member
