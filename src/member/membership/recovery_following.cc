// What a member does when another cluster probes it: it follows a recovery, abstains, or reports a
// conflict (docs/internals/raft.md, Recovery and restore).
#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "member/membership/recovery.h"
#include "protocol/conditions/texts.h"

namespace tenure::member {
namespace {

// For how many heartbeat intervals a conflict with another cluster lasts after its last sign.
constexpr std::int64_t kConflictShownHeartbeats = 40;

}  // namespace

// Finds in `ancestors` the cluster that wrote this member's last entry. That may not be its current
// cluster: the member may have followed a recovery and crashed before it had the first entry.
raft::Ancestor Recovery::InheritedAncestor(const std::vector<raft::Ancestor>& ancestors) const {
  const auto find = [&ancestors](const ClusterId& cluster) {
    return std::ranges::find_if(
        ancestors, [&](const raft::Ancestor& each) { return each.cluster == cluster; });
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
    return ReportConflict(
        conditions::RecoveredBeside(successor.from.name, successor.probe.cluster, host_.cluster()));
  }
  const raft::Ancestor from = InheritedAncestor(successor.probe.configuration->line);
  if (host_.log_end() > LogEnd{from.term, from.index}) {
    // A member that lacks a configuration also gets here for a cluster that is no successor.
    if (from.cluster.empty() || core().abstains()) return;
    host_.Step(raft::Abstain{});
    leaderless_at_ = Now();
    return Log(LogLevel::kError, Abstention().message,
               {{"event", "recovery_refused"}, {"cluster", successor.probe.cluster.ToString()}});
  }
  const std::string ours = host_.cluster().ToString();
  const std::string theirs = successor.probe.cluster.ToString();
  if (from.cluster.empty()) {
    Log(LogLevel::kInfo,
        absl::StrCat("entered cluster ", theirs, ", because it had no data of cluster ", ours,
                     " yet"),
        {{"event", "cluster_entered"}, {"cluster", theirs}});
  } else {
    Log(LogLevel::kWarning,
        absl::StrCat("cluster ", theirs, " was recovered from cluster ", ours, ": follows it"),
        {{"event", "recovered"}, {"cluster", theirs}});
  }
  if (asking_.has_value())
    EndRecovery(absl::StrCat("another member was recovered: ", self().name, " joins it by itself"));
  // The change of cluster is stored with its first entry, which a removed member never gets.
  if (!from.cluster.empty() && !successor.probe.Counts(self().name)) host_.Step(raft::Abstain{});
  if (!core().awaits_cluster()) left_.clear();
  left_.push_back(host_.cluster());
  if (left_.size() > kAncestorsMax) left_.erase(left_.begin());
  life_.FollowCluster(successor.probe.cluster);
  members_.Follow(successor.probe.configuration);
  host_.Step(raft::Follow{host_.cluster(), successor.probe.configuration->line});
  members_.UpdatePeers();
}

Condition Recovery::Abstention() const {
  const Statement newest = Newest();
  return conditions::Abstains(self().name, newest.who.name, RecoverCommand(newest));
}

std::optional<Condition> Recovery::WhyAbstains() const {
  if (!core().abstains() || core().awaits_cluster()) return std::nullopt;
  return Abstention();
}

// Others have elected a leader without this member. So its abstention prevents nothing any more.
void Recovery::MaybeVoteAgain() {
  if (!core().abstains()) return;
  if (!leaderless_at_.has_value() || leader().empty() || core().awaits_cluster())
    leaderless_at_ = Now();
  if (Now().Reached(*leaderless_at_ + kConflictShownHeartbeats * heartbeat()) &&
      !Conflict(Now()).has_value()) {
    host_.Step(raft::Abstain{false});
  }
}

void Recovery::YieldTo(const std::string& name) {
  if (!asking_.has_value()) return;
  EndRecovery(absl::StrCat(name, " is being recovered at this moment: ", self().name,
                           " joins it by itself"));
}

std::optional<Condition> Recovery::Conflict(Instant now) const {
  const std::int64_t shown_ns = kConflictShownHeartbeats * absl::ToInt64Nanoseconds(heartbeat());
  return now.HolderElapsedNs(conflict_at_) < shown_ns ? conflict_ : std::nullopt;
}

void Recovery::ReportConflict(Condition what) {
  if (conflict_log_.Update({what}, Now()) == CauseTracker::Step::kReport)
    Log(LogLevel::kError, what.message, {{"event", "clusters_conflict"}});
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
  const std::vector<raft::Ancestor>& ancestors = another.probe.configuration->line;
  const std::string& peer = another.from.name;
  const ClusterId& theirs = another.probe.cluster;
  if (CameFrom(theirs) || std::ranges::any_of(ancestors, [this](const raft::Ancestor& each) {
        return CameFrom(each.cluster);
      })) {
    return ReportConflict(conditions::SameOrigin(peer, theirs, host_.cluster()));
  }
  // The operator has just chosen the restored data, so this member keeps it and waits.
  if (host_.RestoredAndWaiting()) return ReportConflict(conditions::RestoredBeside(peer, theirs));
  if (another.probe.IsOfRestoredAndWaiting())
    return ReportConflict(conditions::PeerWasRestored(peer, theirs));
  Condition what = conditions::HasOtherData(peer, theirs, host_.cluster());
  if (!leader().empty() || !host_.durable() || !another.includes_this_member)
    return ReportConflict(std::move(what));
  life_.FailAndStop(absl::AlreadyExistsError(what.message));
}

}  // namespace tenure::member
