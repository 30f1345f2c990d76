// Decides whether a member may be recovered. The member first asks which incarnations are running,
// and then each of them must agree. So two members are never recovered at once, and the recovered
// member has the newest log of all running members.
#include <algorithm>
#include <cstddef>
#include <limits>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/require.h"
#include "base/text.h"
#include "member/bootstrap/servers.h"
#include "member/membership/recovery.h"

namespace tenure::member {
namespace {

// kAnswerTimeoutHeartbeats: how many heartbeat intervals a recovery waits for a member named in
// --lost, and for a member's agreement before it asks again which incarnations run.
// kRecoveryTimeoutHeartbeats: after how many a recovery fails if a member stays silent.
constexpr int kAnswerTimeoutHeartbeats = 10;
constexpr int kRecoveryTimeoutHeartbeats = 50;
// Members that this one does not know need this long after its start to connect and to call.
constexpr int kCallersHeartbeats = 25;
// A member that was stopped just before the request counts as silent within this time.
constexpr int kReportedLogHeartbeats = PeerTable::kAnswersSteps + 10;

Statement StatementOf(const HeardLog& heard) {
  return {.who = {heard.name, 0}, .says = {.address = heard.address}};
}

bool HoldsMore(const Hello& says, const LogEnd& than) { return LogEnd::Of(says) > than; }

}  // namespace

bool Recovery::CameFrom(const ClusterId& cluster) const {
  const std::vector<raft::Ancestor>& ancestors = core().configuration().line;
  return std::ranges::contains(left_, cluster) ||
         std::ranges::any_of(ancestors,
                             [&](const raft::Ancestor& each) { return each.cluster == cluster; });
}

// Each question has a new number, so that earlier answers do not count.
void Recovery::AskWhoRuns() {
  Require(asking_.has_value() && Now().Reached(asking_->since), "a recovery asks after its wait");
  asking_->stage = Asking::Stage::kAsksWhoRuns;
  asking_->all.clear();
  asking_->who_runs = asking_->question = host_.hellos().NewQuestion();
  asking_->asked_since = asking_->ask_at = Now();
}

void Recovery::AskToAgree() {
  Require(IsAt(Asking::Stage::kAsksWhoRuns) && NotHeardYet().empty(),
          "a recovery asks for agreement once it knows who runs");
  asking_->stage = Asking::Stage::kAsksToAgree;
  for (const std::string& name : members_.NamesInLog()) {
    if (name == self().name) continue;
    if (const auto answer = peers().AnswerOf(name, Now(), asking_->question))
      asking_->all.push_back(answer->who);
  }
  asking_->end = host_.log_end();
  asking_->question = host_.hellos().NewQuestion();
  asking_->asked_since = asking_->ask_at = Now();
}

bool Recovery::IsNamedLost(const std::string& name) const {
  return std::ranges::contains(asking_->changes.front().change.lost, name);
}

std::string Recovery::AdviceToLookAt(const std::string& name) const {
  return absl::StrCat(": see `tenure status --endpoints=", members_.book().Of(name).address,
                      "`. If that cluster never had this one's data, add ", name, " to --lost");
}

std::vector<std::string> Recovery::NotHeardYet() const {
  Require(asking_.has_value() && !IsAt(Asking::Stage::kWaits), "only a question has answers");
  std::vector<std::string> silent;
  if (IsAt(Asking::Stage::kAsksToAgree)) {
    for (const MemberId& id : asking_->all) {
      const auto answer = peers().AgreementOf(id, asking_->question);
      const bool led = answer.has_value() && answer->cluster == host_.cluster() && answer->says.led;
      if (!answer.has_value() || led) silent.push_back(id.name);
    }
    return silent;
  }
  const bool waited = Now().Reached(asking_->since + kAnswerTimeoutHeartbeats * heartbeat());
  for (const std::string& name : OtherNames()) {
    const bool needed = !IsNamedLost(name) && (members_.HasName(name) || members_.Reaches(name));
    if (!needed && waited) continue;
    if (!peers().AnswerOf(name, Now(), asking_->question).has_value()) silent.push_back(name);
  }
  return silent;
}

std::string Recovery::WhyNotAgreed(const Statement& answer) const {
  const std::string& name = answer.who.name;
  const Hello& says = answer.says;
  if (!says.in || !says.has_log) return "";
  const bool ours = answer.cluster == host_.cluster();
  // The member still reports a leader, which may have just died. So it is asked again.
  if (ours && says.led) return "";
  if (!ours && core().abstains() && !CameFrom(answer.cluster)) {
    return absl::StrCat(
        name, " still runs in cluster ", answer.cluster.ToString(), ": to keep what ", self().name,
        " holds, first start all members of that cluster with their data moved aside");
  }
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
  if (ours && HoldsMore(says, host_.log_end())) {
    return absl::StrCat(name, " holds more than ", self().name, ": recover that member (",
                        RecoverCommand(answer), ")");
  }
  return "";
}

// Members that this log lacks need not agree (docs/internals/raft.md, Recovery and restore).
std::string Recovery::WhyLogIsStale() const {
  for (const std::string& name : OtherNames()) {
    const auto answer = peers().AnswerOf(name, Now(), asking_->question);
    if (members_.HasName(name) || !answer.has_value() || !answer->says.has_log) continue;
    if (answer->cluster == host_.cluster()) {
      if (HoldsMore(answer->says, host_.log_end()))
        return answer->says.led ? WhySilent({name}) : WhyNotAgreed(*answer);
      if (answer->says.recovers)
        return absl::StrCat(name, " is being recovered at this moment: try again if that fails");
    } else if (!CameFrom(answer->cluster) && !IsNamedLost(name)) {
      return absl::StrCat(name, " belongs to cluster ", answer->cluster.ToString(),
                          ", which may have been recovered from this one", AdviceToLookAt(name));
    }
  }
  for (const std::string& name : host_.IgnoredCallers()) {
    if (IsNamedLost(name)) continue;
    return absl::StrCat(JsonString(name), " speaks as a member that ", self().name,
                        " does not know, and may hold more: ask it for its status. If it is no "
                        "member, name it in --lost");
  }
  return "";
}

std::vector<HeardLog> Recovery::ReportedLogs() const {
  const std::uint64_t since = asking_.has_value() ? asking_->who_runs : 0;
  std::vector<HeardLog> all;
  for (const std::string& name : OtherNames()) {
    const std::optional<Statement> answer = peers().AnswerOf(name, Now(), since);
    if (!answer.has_value()) continue;
    for (const HeardLog& heard : answer->says.newer_logs) {
      const bool speaks_for_itself = peers().AnswerOf(heard.name, Now(), since).has_value();
      if (!speaks_for_itself && LogEnd::Of(heard) > host_.log_end()) all.push_back(heard);
    }
  }
  return all;
}

std::optional<HeardLog> Recovery::NewerReportedLog() const {
  std::optional<HeardLog> silent;
  for (const HeardLog& heard : ReportedLogs()) {
    if (heard.answers) return heard;
    // A silent member that this log names forbids it anyway (NotHeardYet).
    if (!IsNamedLost(heard.name) && !members_.HasName(heard.name)) silent = heard;
  }
  return silent;
}

std::string Recovery::AdviceOn(const HeardLog& newer) const {
  const std::string command = RecoverCommand(StatementOf(newer));
  if (newer.answers) {
    return absl::StrCat(newer.name, " holds more than ", self().name,
                        ", and answers other members: recover that member (", command, ")");
  }
  return absl::StrCat(newer.name, " held more than ", self().name,
                      ", and answers nobody now: start it, and recover it (", command,
                      "). If it is gone for good, add it to --lost");
}

Instant Recovery::CallersHeardAt() const {
  return resumed_at_.has_value() ? *resumed_at_ + kCallersHeartbeats * heartbeat() : Now();
}

void Recovery::EndRecovery(const std::string& why) {
  const std::vector<PendingChange> changes = std::exchange(asking_, std::nullopt)->changes;
  for (const PendingChange& change : changes) changes_.Fail(change, why);
}

std::string Recovery::WhySilent(const std::vector<std::string>& silent) const {
  for (const std::string& name : silent) {
    const auto answer = peers().AnswerOf(name, Now());
    if (answer.has_value() && answer->says.led) {
      return absl::StrCat(name, " hears a leader of cluster ", answer->cluster.ToString(), ", and ",
                          self().name, " does not: nothing has to be recovered");
    }
    if (!members_.Reaches(name)) continue;
    return absl::StrCat(name, " runs, but ignores ", self().name,
                        members_.HasName(name)
                            ? ": restart it with a --cluster list that has both"
                            : ", which may have been removed" + AdviceToLookAt(name));
  }
  const std::vector<std::string>& named = asking_->changes.front().change.lost;
  std::set<std::string> lost(named.begin(), named.end());
  lost.insert(silent.begin(), silent.end());
  return absl::StrCat(absl::StrJoin(silent, " and "), silent.size() == 1 ? " does" : " do",
                      " not answer, and may hold more: start every member that you can, and name "
                      "those that are gone for good (--lost=",
                      absl::StrJoin(lost, ","), ")",
                      core().abstains()
                          ? ". First move aside the data of each member of the recovered cluster"
                          : "");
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
  if (IsAt(Asking::Stage::kWaits)) AskWhoRuns();
  if (std::string why = WhyLogIsStale(); !why.empty()) return EndRecovery(why);
  const std::optional<HeardLog> newer = NewerReportedLog();
  if (newer.has_value() && Now().Reached(asking.since + kReportedLogHeartbeats * heartbeat()))
    return EndRecovery(AdviceOn(*newer));
  if (IsAt(Asking::Stage::kAsksWhoRuns) && !newer.has_value() && NotHeardYet().empty())
    AskToAgree();
  const std::vector<std::string> silent = NotHeardYet();
  if (IsAt(Asking::Stage::kAsksToAgree)) {
    for (const MemberId& id : asking.all) {
      const auto answer = peers().AgreementOf(id, asking.question);
      if (!answer.has_value()) continue;
      if (std::string why = WhyNotAgreed(*answer); !why.empty()) return EndRecovery(why);
    }
    const bool same = host_.log_end() == asking.end;
    if (silent.empty() && same && !newer.has_value()) {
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
  if (IsAt(Asking::Stage::kAsksToAgree)) {
    host_.hellos().AskToAgree(asking.question, asking.all);
  } else {
    host_.hellos().AskAll(asking.question, members_.NamesInLog());
  }
}

// The ancestors of the cluster that a recovery would begin. Each has the log position up to which
// the new cluster inherits it. A member with a longer log does not join. The position is this
// member's log end, also for a cluster that it follows but has no entry of yet. It is unlimited if
// all members answered and can commit nothing without this member, because further entries of an
// old leader then stay uncommitted. But a lost disk may return with committed entries.
std::vector<raft::Ancestor> Recovery::NextAncestors() const {
  Require(IsAt(Asking::Stage::kAsksToAgree) && asking_->end == host_.log_end(),
          "the others have agreed to a recovery from this very log");
  std::vector<raft::Ancestor> ancestors = core().configuration().line;
  LogEnd end = host_.log_end();
  const std::set<std::string> names = members_.NamesInLog();
  const std::size_t others = names.size() - names.count(self().name);
  if (asking_->all.size() == others && MayStillDecide({}).empty() && !LostVoterHadDisk()) {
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

Statement Recovery::Newest() const {
  LogEnd most = host_.log_end();
  Statement best{self(), host_.cluster(), {}};
  for (const std::string& name : OtherNames()) {
    const auto answer = peers().AnswerOf(name, Now());
    if (!answer.has_value() || !answer->says.has_log || answer->cluster != host_.cluster())
      continue;
    const Hello& says = answer->says;
    // With an equal log, a name that this log lacks was removed.
    const bool tie = LogEnd::Of(says) == most && members_.HasName(name) && name < best.who.name;
    if (!tie && !HoldsMore(says, most)) continue;
    most = LogEnd::Of(says);
    best = *answer;
  }
  for (const HeardLog& heard : ReportedLogs()) {
    if (!heard.answers || LogEnd::Of(heard) <= most) continue;
    most = LogEnd::Of(heard);
    best = StatementOf(heard);
  }
  return best;
}

std::string Recovery::RecoverCommand(const Statement& chosen) const {
  const std::string& name = chosen.who.name;
  // The command looks the address up in a status, and this member's lacks the others.
  const bool in_status = name == self().name || members_.HasName(name);
  std::string address = members_.book().Of(name).address;
  if (address.empty()) address = chosen.says.address;
  std::vector<std::string> lost;
  if (asking_.has_value()) lost = asking_->changes.front().change.lost;
  std::erase(lost, name);
  return absl::StrCat("tenure member recover ", name, in_status ? "" : " --endpoints=" + address,
                      lost.empty() ? "" : " --lost=", absl::StrJoin(lost, ","));
}

conditions::RecoveryAdvice Recovery::Advice() const {
  std::vector<std::string> silent;
  for (const std::string& name : members_.NamesInLog()) {
    if (name == self().name) continue;
    const auto answer = peers().AnswerOf(name, Now());
    if (!answer.has_value()) {
      silent.push_back(name);
    } else if (answer->says.has_log && answer->cluster != host_.cluster() &&
               !CameFrom(answer->cluster)) {
      return {.member = name, .other_cluster = answer->cluster};
    }
  }
  for (const HeardLog& heard : ReportedLogs()) {
    if (!heard.answers && !std::ranges::contains(silent, heard.name)) silent.push_back(heard.name);
  }
  const bool was_removed = FindName(core().configuration().voters, self().name) == nullptr &&
                           FindName(core().configuration().learners, self().name) == nullptr;
  const Statement best = Newest();
  // That member would refuse the recovery until it notices that the leader is gone.
  if (best.says.led) return {.member = best.who.name};
  return {.member = best.who.name,
          .command = RecoverCommand(best),
          .was_removed = best.who == self() && was_removed,
          .silent = std::move(silent)};
}

}  // namespace tenure::member
