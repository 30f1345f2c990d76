// What a member does when another cluster summons it: it follows a recovery, abstains, or reports a
// conflict (docs/internals/raft.md, Recovery and restore).
#include <algorithm>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "member/membership/recovery.h"

namespace tenure::member {
namespace {

// For how many heartbeat intervals a conflict with another cluster lasts after its last sign.
constexpr std::int64_t kConflictShownHeartbeats = 40;

}  // namespace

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
void Recovery::OnSuccessor(const OtherCluster& successor) {
  if (!has_core() || host_.failed()) return;
  if (!leader().empty()) {
    return ReportConflict(absl::StrCat("cluster ", successor.summons.cluster.ToString(), ", of ",
                                       successor.from.name, ", was recovered from cluster ",
                                       host_.cluster().ToString(),
                                       ", which still has a leader: ", kTwoClusters));
  }
  const raft::Ancestor from = InheritedAncestor(successor.summons.configuration->line);
  if (host_.log_end() > LogEnd{from.term, from.index}) {
    // A member that lacks a configuration also gets here for a cluster that is no successor.
    if (from.cluster.empty() || core().abstains()) return;
    host_.Step(raft::Abstain{});
    leaderless_at_ = Now();
    return Log(LogLevel::kError, WhyAbstains(),
               {{"event", "recovery_refused"}, {"cluster", successor.summons.cluster.ToString()}});
  }
  Log(LogLevel::kWarning,
      absl::StrCat("cluster ", successor.summons.cluster.ToString(), " was recovered from cluster ",
                   host_.cluster().ToString(), ": follows it"),
      {{"event", "recovered"}, {"cluster", successor.summons.cluster.ToString()}});
  if (asking_.has_value())
    EndRecovery(absl::StrCat("another member was recovered: ", self().name, " joins it by itself"));
  // The change of cluster is stored with its first entry, which a removed member never gets.
  if (!from.cluster.empty() && !successor.summons.Counts(self().name)) host_.Step(raft::Abstain{});
  if (!core().awaits_cluster()) left_.clear();
  left_.push_back(host_.cluster());
  if (left_.size() > kAncestorsMax) left_.erase(left_.begin());
  life_.FollowCluster(successor.summons.cluster);
  members_.Follow(successor.summons.configuration);
  host_.Step(raft::Follow{host_.cluster(), successor.summons.configuration->line});
  members_.UpdatePeers();
}

std::string Recovery::WhyAbstains() const {
  if (!core().abstains() || core().awaits_cluster()) return "";
  return absl::StrCat(
      "its cluster was recovered without what ", self().name, " still holds: ", self().name,
      " does not join, and gives no vote. To keep the recovered cluster, move the data of ",
      self().name,
      " aside, and restart it. To keep the old data, stop all members of the recovered cluster, "
      "start them with their data moved aside, and run `",
      RecoverCommand(Newest()), "`");
}

// Others have elected a leader without this member. So its abstention prevents nothing any more.
void Recovery::MaybeVoteAgain() {
  if (!core().abstains()) return;
  if (!leaderless_at_.has_value() || leader().empty() || core().awaits_cluster())
    leaderless_at_ = Now();
  if (Now().Reached(*leaderless_at_ + kConflictShownHeartbeats * heartbeat()) &&
      Conflict(Now()).empty()) {
    host_.Step(raft::Abstain{false});
  }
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
void Recovery::OnForeignCluster(const OtherCluster& another) {
  if (!has_core() || host_.failed()) return;
  // A member without a log has nothing to lose. It may have followed a cluster that has no leader.
  if (core().last_index() == 0 && leader().empty()) return OnSuccessor(another);
  const std::vector<raft::Ancestor>& ancestors = another.summons.configuration->line;
  const std::string theirs = absl::StrCat("cluster ", another.summons.cluster.ToString(),
                                          ", which ", another.from.name, " leads");
  if (CameFrom(another.summons.cluster) ||
      std::any_of(ancestors.begin(), ancestors.end(),
                  [this](const raft::Ancestor& each) { return CameFrom(each.cluster); })) {
    return ReportConflict(absl::StrCat(theirs, ", runs at the same time as cluster ",
                                       host_.cluster().ToString(),
                                       ", and both have the same origin: ", kTwoClusters));
  }
  // The operator has just chosen the restored data, so this member keeps it and waits.
  if (host_.RestoredAndWaiting()) {
    return ReportConflict(absl::StrCat(
        "it was restored from a backup, but the members of its list belong to ", theirs,
        ". To use the backup, stop them, and start them with their data moved aside"));
  }
  if (another.summons.IsOfRestoredAndWaiting()) {
    const std::string& name = another.from.name;
    return ReportConflict(absl::StrCat(
        name,
        " waits in a cluster that was restored from a backup, and serves nobody. To keep the ",
        "present data, stop ", name,
        ", and start it with its data moved aside. To use the backup, "
        "do that with all other members instead"));
  }
  std::string what = absl::StrCat(
      "it holds the data of another cluster, ", host_.cluster().ToString(),
      ": the members of its list belong to ", theirs,
      ". Check the data directory of every member. If clients have used that cluster, follow "
      "docs/operate/runbook.md, All data is lost. Otherwise give each member its own data. Move "
      "this member's data aside only if you choose to keep the other cluster");
  if (!leader().empty() || !host_.durable() || !another.includes_this_member)
    return ReportConflict(std::move(what));
  life_.FailAndStop(absl::AlreadyExistsError(what));
}

}  // namespace tenure::member
