// Decides whether a member may be recovered, and whether the others follow it. The member first
// asks which incarnations are running, and then each of them must agree. So two members are never
// recovered at once, and the recovered member has the newest log of all running members.
#include <algorithm>
#include <cstddef>
#include <limits>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "member/membership/recovery.h"

namespace tenure::member {
namespace {

// kAnswerTimeoutHeartbeats: how many heartbeat intervals a recovery waits for a member named in
// --lost, and for a member's agreement before it asks again which incarnations run.
// kRecoveryTimeoutHeartbeats: after how many a recovery fails if a member stays silent.
constexpr int kAnswerTimeoutHeartbeats = 10;
constexpr int kRecoveryTimeoutHeartbeats = 50;
constexpr std::size_t kAncestorsMax = 16;
// For how many heartbeat intervals the status shows a conflict with another cluster.
constexpr std::int64_t kConflictShownHeartbeats = 40;

}  // namespace

Bootstrap::LogEnd Recovery::LogEnd() const {
  if (!has_core()) return {};
  return {core().TermAt(core().last_index()), core().last_index(), !leader().empty()};
}

void Recovery::UpdateBootstrap() {
  host_.bootstrap().SetHoldsCommands(host_.HoldsCommands());
  host_.bootstrap().SetLogEnd(LogEnd());
  host_.bootstrap().SetRecovers(asking_.has_value());
  host_.bootstrap().SetRestoredAndWaiting(host_.RestoredAndWaiting());
}

bool Recovery::CameFrom(const ClusterId& cluster) const {
  const std::vector<raft::Ancestor>& ancestors = core().configuration().line;
  return std::find(left_.begin(), left_.end(), cluster) != left_.end() ||
         std::any_of(ancestors.begin(), ancestors.end(),
                     [&](const raft::Ancestor& each) { return each.cluster == cluster; });
}

// ---- The member that is being recovered

// Each question has a new number, so that earlier answers do not count.
void Recovery::AskWhoRuns() {
  asking_->all.reset();
  asking_->question = host_.NewQuestion();
  asking_->asked_since = asking_->ask_at = Now();
}

void Recovery::AskToAgree() {
  asking_->all.emplace();
  for (const std::string& name : members_.NamesInLog()) {
    if (name == self().name) continue;
    if (const auto answer = host_.bootstrap().AnswerOf(name, Now(), asking_->question))
      asking_->all->push_back(answer->who);
  }
  asking_->end = LogEnd();
  asking_->question = host_.NewQuestion();
  asking_->asked_since = asking_->ask_at = Now();
}

std::vector<std::string> Recovery::NotHeardYet() const {
  std::vector<std::string> silent;
  if (asking_->all.has_value()) {
    for (const MemberId& id : *asking_->all) {
      const auto answer = host_.bootstrap().AgreementOf(id, asking_->question);
      const bool led = answer.has_value() && answer->cluster == host_.cluster() && answer->says.led;
      if (!answer.has_value() || led) silent.push_back(id.name);
    }
    return silent;
  }
  const std::vector<std::string>& lost = asking_->changes.front().change.lost;
  const bool waited = Now().Reached(asking_->since + kAnswerTimeoutHeartbeats * heartbeat());
  for (const std::string& name : members_.NamesInLog()) {
    const bool named = std::find(lost.begin(), lost.end(), name) != lost.end();
    if (name == self().name || (named && waited)) continue;
    if (!host_.bootstrap().AnswerOf(name, Now(), asking_->question).has_value())
      silent.push_back(name);
  }
  return silent;
}

std::string Recovery::WhyNotAgreed(const Bootstrap::Answer& answer) const {
  const std::string& name = answer.who.name;
  const Hello& says = answer.says;
  if (!says.in || !says.has_log) return "";
  const bool ours = answer.cluster == host_.cluster();
  // The member still reports a leader, which may have just died. So it is asked again.
  if (ours && says.led) return "";
  if (says.led || (!ours && !CameFrom(answer.cluster))) {
    return absl::StrCat(
        name, " belongs to cluster ", answer.cluster.ToString(),
        says.led ? ", which has a leader: " : ": if that cluster was recovered from this one, ",
        self().name, " joins it by itself; do not recover it");
  }
  if (says.recovers) {
    return absl::StrCat(name, " is being recovered at this moment: ", self().name,
                        " joins it by itself");
  }
  const Bootstrap::LogEnd end = LogEnd();
  if (ours && std::tie(says.last_term, says.last_index) > std::tie(end.term, end.index)) {
    return absl::StrCat(name, " holds more than ", self().name,
                        ": recover that member (tenure member recover ", name, ")");
  }
  return "";
}

void Recovery::EndRecovery(const std::string& why) {
  const std::vector<PendingChange> changes = std::exchange(asking_, std::nullopt)->changes;
  for (const PendingChange& change : changes) changes_.Fail(change, why);
}

std::string Recovery::WhySilent(const std::vector<std::string>& silent) const {
  for (const std::string& name : silent) {
    const auto answer = host_.bootstrap().AnswerOf(name, Now());
    if (!answer.has_value() || !answer->says.led) continue;
    return absl::StrCat(name, " hears a leader of cluster ", answer->cluster.ToString(), ", and ",
                        self().name, " does not: nothing has to be recovered");
  }
  return absl::StrCat(absl::StrJoin(silent, " and "), silent.size() == 1 ? " does" : " do",
                      " not answer, and may hold more: start every member that you can, and name "
                      "those that are gone for good (--lost=",
                      absl::StrJoin(silent, ","), ")");
}

void Recovery::Advance() {
  if (!asking_.has_value() || host_.failed()) return;
  Asking& asking = *asking_;
  if (AlreadyRecovered()) {
    std::vector<PendingChange> changes = std::exchange(asking_, std::nullopt)->changes;
    for (PendingChange& change : changes) AnswerRecovered(std::move(change));
    return;
  }
  if (std::string why = WhyNotRecover(asking.changes.front().change); !why.empty())
    return EndRecovery(why);
  if (!Now().Reached(asking.since)) return;
  if (asking.question == 0) AskWhoRuns();
  if (!asking.all.has_value() && NotHeardYet().empty()) AskToAgree();
  const std::vector<std::string> silent = NotHeardYet();
  if (asking.all.has_value()) {
    for (const MemberId& id : *asking.all) {
      const auto answer = host_.bootstrap().AgreementOf(id, asking.question);
      if (!answer.has_value()) continue;
      if (std::string why = WhyNotAgreed(*answer); !why.empty()) return EndRecovery(why);
    }
    const Bootstrap::LogEnd end = LogEnd();
    const bool same = end.term == asking.end.term && end.index == asking.end.index;
    if (silent.empty() && same) {
      std::vector<raft::Ancestor> ancestors = NextAncestors();
      std::vector<PendingChange> changes = std::exchange(asking_, std::nullopt)->changes;
      const absl::Status begun = Recover(std::move(ancestors), changes.front().change.assert_new);
      for (PendingChange& change : changes) {
        if (begun.ok()) {
          AnswerRecovered(std::move(change));
        } else {
          changes_.Fail(change, std::string(begun.message()));
        }
      }
      return;
    }
    if (!same || Now().Reached(asking.asked_since + kAnswerTimeoutHeartbeats * heartbeat()))
      AskWhoRuns();
  }
  if (!silent.empty() && Now().Reached(asking.since + kRecoveryTimeoutHeartbeats * heartbeat()))
    return EndRecovery(WhySilent(silent));
  if (!Now().Reached(asking.ask_at)) return;
  asking.ask_at = Now() + heartbeat();
  UpdateBootstrap();
  host_.ExecuteBootstrap(
      asking.all.has_value()
          ? host_.bootstrap().AskToAgree(Now(), asking.question, *asking.all)
          : host_.bootstrap().AskWhoHolds(Now(), asking.question, members_.NamesInLog()));
}

// ---- The other members

// The ancestors of the cluster that a recovery would begin. Each has the log position up to which
// the new cluster inherits it. A member with a longer log does not join. The position is this
// member's log end, also for a cluster that it follows but has no entry of yet. It is unlimited if
// all members answered and can commit nothing without this member, because further entries of an
// old leader then stay uncommitted.
std::vector<raft::Ancestor> Recovery::NextAncestors() const {
  std::vector<raft::Ancestor> ancestors = core().configuration().line;
  Bootstrap::LogEnd end = LogEnd();
  const std::set<std::string> names = members_.NamesInLog();
  const std::size_t others = names.size() - names.count(self().name);
  if (asking_->all->size() == others && MayStillDecide({}).empty()) {
    end.term = std::numeric_limits<Term>::max();
    end.index = std::numeric_limits<Index>::max();
  }
  std::vector<ClusterId> clusters = core().awaits_cluster() ? left_ : std::vector<ClusterId>();
  clusters.push_back(host_.cluster());
  for (const ClusterId& cluster : clusters) ancestors.push_back({cluster, end.term, end.index});
  if (ancestors.size() > kAncestorsMax)
    ancestors.erase(ancestors.begin(),
                    ancestors.end() - static_cast<std::ptrdiff_t>(kAncestorsMax));
  return ancestors;
}

// Finds in `ancestors` the cluster that wrote this member's last entry. That may not be its current
// cluster: the member may have followed a recovery and crashed before it had the first entry.
raft::Ancestor Recovery::InheritedAncestor(const std::vector<raft::Ancestor>& ancestors) const {
  const auto find = [&ancestors](const ClusterId& cluster) {
    return std::find_if(ancestors.begin(), ancestors.end(),
                        [&](const raft::Ancestor& each) { return each.cluster == cluster; });
  };
  const std::vector<raft::Ancestor>& own = core().configuration().line;
  auto at = own.empty() ? ancestors.end() : find(own.back().cluster);
  at = at == ancestors.end() ? find(host_.cluster()) : std::next(at);
  return at == ancestors.end() ? raft::Ancestor() : *at;
}

// A log that is at least as up-to-date as this member's has all its committed entries (Ongaro's
// dissertation, section 3.6.1). So the member can follow a cluster recovered from such a log.
void Recovery::OnSuccessor(const Bootstrap::Output::OtherCluster& successor) {
  if (!has_core() || host_.failed()) return;
  if (!leader().empty()) {
    return ReportConflict(absl::StrCat(
        "cluster ", successor.cluster.ToString(), ", of ", successor.from.name,
        ", was recovered from cluster ", host_.cluster().ToString(),
        ", which still has a leader: both may grant the same locks. "
        "Stop the members of one of them, and start them without their data: then they join the "
        "other"));
  }
  const Bootstrap::LogEnd end = LogEnd();
  const raft::Ancestor from = InheritedAncestor(successor.configuration->line);
  if (std::tie(end.term, end.index) > std::tie(from.term, from.index)) {
    std::string why = absl::StrCat(
        "cluster ", successor.cluster.ToString(), " was recovered from cluster ",
        host_.cluster().ToString(), " without what ", self().name, " still holds: ", self().name,
        " does not join. Start it without its data, or, to keep that, stop the members of the "
        "other cluster first");
    if (why_not_following_ != why)
      Log(LogLevel::kError, why,
          {{"event", "recovery_refused"}, {"cluster", successor.cluster.ToString()}});
    why_not_following_ = std::move(why);
    return;
  }
  Log(LogLevel::kWarning,
      absl::StrCat("cluster ", successor.cluster.ToString(), " was recovered from cluster ",
                   host_.cluster().ToString(), ": follows it"),
      {{"event", "recovered"}, {"cluster", successor.cluster.ToString()}});
  if (asking_.has_value())
    EndRecovery(absl::StrCat("another member was recovered: ", self().name, " joins it by itself"));
  if (!core().awaits_cluster()) left_.clear();
  left_.push_back(host_.cluster());
  if (left_.size() > kAncestorsMax) left_.erase(left_.begin());
  host_.ChangeCluster(successor.cluster, /*begins=*/false);
  why_not_following_.clear();
  members_.Follow(successor.configuration);
  host_.bootstrap().Follow(host_.cluster());
  host_.bootstrap().SetConfiguration(successor.configuration);
  host_.Step(raft::Follow{host_.cluster(), successor.configuration->line});
  members_.UpdatePeers();
  host_.ExecuteBootstrap(host_.bootstrap().Timer(Now()));
}

void Recovery::YieldTo(const std::string& name) {
  if (!asking_.has_value()) return;
  EndRecovery(absl::StrCat(name, " is being recovered at this moment: ", self().name,
                           " joins it by itself"));
}

std::string Recovery::Conflict(Instant now) const {
  const std::int64_t shown_ns = kConflictShownHeartbeats * absl::ToInt64Nanoseconds(heartbeat());
  return now.HolderElapsedNs(conflict_at_) < shown_ns ? conflict_ : "";
}

void Recovery::ReportConflict(std::string what) {
  if (conflict_ != what) Log(LogLevel::kError, what, {{"event", "clusters_conflict"}});
  conflict_ = std::move(what);
  conflict_at_ = Now();
}

// Either two clusters share an ancestor, because an operator wrongly declared members lost, or this
// member was started on another cluster's data. In the second case this member trusts the members
// of its static list, and may have to stop. It keeps running if it has a leader of its own.
void Recovery::OnForeignCluster(const Bootstrap::Output::OtherCluster& another) {
  if (!has_core() || host_.failed()) return;
  // A member without a log has nothing to lose. It may have followed a cluster that has no leader.
  if (core().last_index() == 0 && leader().empty()) return OnSuccessor(another);
  const std::vector<raft::Ancestor>& ancestors = another.configuration->line;
  const std::string theirs =
      absl::StrCat("cluster ", another.cluster.ToString(), ", which ", another.from.name, " leads");
  if (CameFrom(another.cluster) ||
      std::any_of(ancestors.begin(), ancestors.end(),
                  [this](const raft::Ancestor& each) { return CameFrom(each.cluster); })) {
    return ReportConflict(absl::StrCat(
        theirs, ", runs at the same time as cluster ", host_.cluster().ToString(),
        ", and both have the same origin: both may grant the same locks. Stop the members of one "
        "of them, and start them without their data: then they join the other"));
  }
  // The operator has just chosen the restored data, so this member keeps it and waits.
  if (host_.RestoredAndWaiting()) {
    return ReportConflict(absl::StrCat(
        "it was restored from a backup, but the members of its list belong to ", theirs,
        ". To use the backup, stop them, and start them with empty directories"));
  }
  if (another.restored_and_waiting) {
    const std::string& name = another.from.name;
    return ReportConflict(absl::StrCat(
        name,
        " waits in a cluster that was restored from a backup, and serves nobody. To keep the ",
        "present data, stop ", name,
        ", and start it with an empty directory. To use the backup, "
        "do that with all other members instead"));
  }
  std::string what =
      absl::StrCat("it holds the data of another cluster, ", host_.cluster().ToString(),
                   ": the members of its list belong to ", theirs,
                   ". Check the data directory of every member. If this member's is wrong, give it "
                   "its own data, or start it without any");
  if (!leader().empty() || !host_.durable() || !another.includes_this_member)
    return ReportConflict(std::move(what));
  host_.FailAndStop(absl::AlreadyExistsError(what));
}

std::string Recovery::RecoveryAdvice() const {
  Bootstrap::LogEnd most = LogEnd();
  std::string best = self().name;
  std::vector<std::string> silent;
  for (const std::string& name : members_.NamesInLog()) {
    if (name == self().name) continue;
    const auto answer = host_.bootstrap().AnswerOf(name, Now());
    if (!answer.has_value()) {
      silent.push_back(name);
      continue;
    }
    const Hello& says = answer->says;
    if (!says.in || !says.has_log) continue;
    if (answer->cluster != host_.cluster()) {
      if (CameFrom(answer->cluster)) continue;
      return absl::StrCat(name, " belongs to cluster ", answer->cluster.ToString(),
                          ": if that cluster was recovered from this one, ", self().name,
                          " joins it by itself");
    }
    const auto theirs = std::tie(says.last_term, says.last_index);
    const auto greatest = std::tie(most.term, most.index);
    if (theirs < greatest || (theirs == greatest && best < name)) continue;
    most = {says.last_term, says.last_index, says.led};
    best = name;
  }
  // The member with the newest log still reports a leader. It would refuse the recovery until it
  // notices that the leader is gone.
  if (best != self().name && most.led) {
    return absl::StrCat(best, " holds most, and may still hear a leader: wait a moment");
  }
  return absl::StrCat(
      "an operator must choose whose state goes on (tenure member recover ", best,
      "), or stop all members and start a new cluster",
      silent.empty()
          ? std::string()
          : absl::StrCat("; ", absl::StrJoin(silent, " and "), silent.size() == 1 ? " does" : " do",
                         " not answer: first start every member that you can, and name those that "
                         "are gone for good (--lost=",
                         absl::StrJoin(silent, ","), ")"));
}

}  // namespace tenure::member
