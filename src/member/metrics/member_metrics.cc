#include "member/metrics/member_metrics.h"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <utility>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "base/require.h"
#include "member/metrics/catalog.h"
#include "protocol/conditions/lists.h"

namespace tenure::member {
namespace {

// Reading the quotas visits every client that uses one, and certificates must be parsed.
constexpr absl::Duration kSlowGaugesEvery = absl::Seconds(10);

constexpr std::pair<Refusal, const char*> kRefusalLabels[] = {
    {Refusal::kNotLeader, "not_leader"}, {Refusal::kOverloaded, "overloaded"},
    {Refusal::kInvalid, "invalid"},      {Refusal::kUncertain, "uncertain"},
    {Refusal::kVersion, "version"},      {Refusal::kDenied, "denied"}};

constexpr std::pair<std::uint64_t Quota::*, const char*> kQuotaLabels[] = {
    {&Quota::sessions, "sessions"}, {&Quota::locks, "locks"}, {&Quota::bytes, "bytes"}};

}  // namespace

MemberMetrics::MemberMetrics(const MemberView* host, Transport* transport, Responder* responder)
    : ReadingPart(host),
      transport_(*transport),
      responder_(*responder),
      loop_(transport->loop()),
      tallies_(host->options().metrics, {{"member", self().name}}),
      gauges_(host->options().metrics, {{"member", self().name}}, metric::kQuickGauges),
      slow_gauges_(host->options().metrics, {{"member", self().name}}, metric::kSlowGauges),
      meter_(tallies_),
      updates_(tallies_.NewCounter(metric::kUpdates)),
      leader_changes_(tallies_.NewCounter(metric::kLeaderChanges)),
      snapshots_taken_(tallies_.NewCounter(metric::kSnapshotsTaken)),
      snapshots_installed_(tallies_.NewCounter(metric::kSnapshotsInstalled)),
      early_answers_(tallies_.NewCounter(metric::kEarlyAnswers)),
      commit_(tallies_.NewHistogram(metric::kCommit)),
      sync_(tallies_.NewHistogram(metric::kSync)),
      apply_(tallies_.NewHistogram(metric::kApply)),
      update_at_(loop_.Now()),
      slow_update_at_(update_at_) {
  for (const auto& [refusal, label] : kRefusalLabels) {
    refusals_[std::to_underlying(refusal)] =
        tallies_.NewCounter(metric::kRequestsRefused, {{"reason", label}});
  }
}

// ---- Events

void MemberMetrics::OnRoleChange(const raft::RoleChange& change) {
  NoteOwnTerm();
  if (change.role != raft::Role::kLeader) proposed_.clear();
  if (!change.leader.empty() && std::exchange(leader_term_, change.term) != change.term)
    leader_changes_->Add();
  update_at_ = Now();
}

void MemberMetrics::OnClusterChanged() {
  leader_term_ = 0;
  own_terms_.clear();
  proposed_.clear();
}

void MemberMetrics::OnWriteEnded() {
  Require(!writes_.empty(), "a write ends once");
  sync_->ObserveNs(loop_.Now().LeaderElapsedNs(writes_.front()));
  writes_.pop_front();
}

void MemberMetrics::NoteOwnTerm() {
  if (leading() && (own_terms_.empty() || own_terms_.back() != core().term()))
    own_terms_.push_back(core().term());
}

void MemberMetrics::BeginApplying(absl::Span<const raft::Entry> entries) {
  NoteOwnTerm();  // the actor applies entries before it handles a change of role
  applying_since_ = loop_.Now();
  if (!leading()) return;
  while (!proposed_.empty() && proposed_.front().first <= entries.back().index) {
    commit_->ObserveNs(applying_since_.LeaderElapsedNs(proposed_.front().second));
    proposed_.pop_front();
  }
}

ClusterMeter* MemberMetrics::MeterFor(const raft::Entry& entry) {
  // No leader proposes the first entry of a recovered cluster. Its first leader counts it.
  if (entry.BeginsCluster())
    return leading() && core().term_start_index() == entry.index + 1 ? &meter_ : nullptr;
  while (!own_terms_.empty() && own_terms_.front() < entry.term) own_terms_.pop_front();
  return !own_terms_.empty() && own_terms_.front() == entry.term ? &meter_ : nullptr;
}

// ---- Updating the sink

void MemberMetrics::Update(const Load& load) {
  update_at_ = Now() + kMetricsFlushEvery;
  updates_->Add();
  FlushTallies();
  const ClusterStatus status = host_.Status();
  SetGaugesOfMember(status, load);
  // The log and the state of a failed member no longer describe the cluster.
  if (has_core() && !host_.failed()) {
    SetGaugesOfConsensus(status);
    gauges_.Set(metric::kStateMismatches, load.state_mismatches);
    if (state().version() != 0) SetGaugesOfState(status);
  }
  gauges_.EndRound();
  if (!Now().Reached(slow_update_at_) && state().quotas() == quotas_) return;
  quotas_ = state().quotas();
  slow_update_at_ = Now() + kSlowGaugesEvery;
  SetSlowGauges();
  slow_gauges_.EndRound();
}

void MemberMetrics::Close() {
  FlushTallies();
  gauges_.EndRound();
  slow_gauges_.EndRound();
}

void MemberMetrics::FlushTallies() {
  const auto counts = responder_.PopRefusalCounts();
  for (const auto& [refusal, label] : kRefusalLabels) {
    const auto index = static_cast<std::size_t>(refusal);
    refusals_[index]->Add(counts[index]);
  }
  tallies_.Flush();
}

void MemberMetrics::SetGaugesOfMember(const ClusterStatus& status, const Load& load) {
  const bool runs = !host_.failed();
  gauges_.Set(metric::kBuildInfo, 1, {{"version", status.version}});
  gauges_.Set(metric::kFailed, !runs);
  gauges_.Set(metric::kReady, runs && WhyNotReady(status).empty());
  gauges_.Set(metric::kHasLeader, runs && !status.leader.empty());
  gauges_.Set(metric::kIsLeader, runs && leading());
  gauges_.Set(metric::kConnections, load.connections);
  gauges_.Set(metric::kRequestsPending, load.requests_pending);
  gauges_.Set(metric::kRequestsPendingMax, host_.options().commands_pending_max);
  gauges_.Set(metric::kDurable, host_.durable());
  if (!host_.durable()) return;
  if (load.storage.disk_bytes != 0) {
    gauges_.Set(metric::kDiskBytes, load.storage.disk_bytes);
    gauges_.Set(metric::kDiskFree, load.storage.disk_free_bytes);
    gauges_.Set(metric::kDiskKeyRoom, load.storage.key_room_bytes);
    gauges_.Set(metric::kDiskLow, load.disk_low);
    gauges_.Set(metric::kFilesMissing, load.storage.files_missing);
  }
  const std::int64_t age_ns = writes_.empty() ? 0 : loop_.Now().LeaderElapsedNs(writes_.front());
  gauges_.Set(metric::kSyncsPending, writes_.size());
  gauges_.Set(metric::kSyncAge, static_cast<double>(age_ns) / 1e9);
}

void MemberMetrics::SetGaugesOfConsensus(const ClusterStatus& status) {
  gauges_.Set(metric::kClusterInfo, 1, {{"cluster_id", status.cluster.ToString()}});
  gauges_.Set(metric::kTerm, status.term);
  gauges_.Set(metric::kCommitIndex, core().commit_known_index());
  gauges_.Set(metric::kAppliedIndex, status.applied);
  gauges_.Set(metric::kLogBytes, status.log_bytes);
  gauges_.Set(metric::kLogMaxBytes, host_.options().log_bytes_max);
  gauges_.Set(metric::kSnapshotBytes, core().snapshot().bytes);
  gauges_.Set(metric::kMembers, core().configuration().voters.size(), {{"role", "voter"}});
  gauges_.Set(metric::kMembers, core().configuration().learners.size(), {{"role", "learner"}});
  if (!leading()) return;
  gauges_.Set(metric::kMayStopOne, status.may_stop_one);
  if (host_.volunteers()) SetGaugesOfVolunteers(status);
  // Voters come first. So a member that lost its data is down until it votes again.
  for (const MemberStatus& member : status.members) {
    const auto progress = core().progress(member.id);
    if (member.id == self() || !progress.has_value()) continue;
    gauges_.Set(metric::kPeerUp, member.reachable, {{"peer", member.id.name}});
    gauges_.Set(metric::kPeerLag, core().last_index() - progress->match_index,
                {{"peer", member.id.name}});
  }
}

void MemberMetrics::SetGaugesOfVolunteers(const ClusterStatus& status) {
  gauges_.Set(metric::kVotersWanted, status.voters_wanted);
  gauges_.Set(metric::kVolunteers, status.volunteers);
  gauges_.Set(metric::kCopyTooSlow,
              conditions::Has(status.conditions, ConditionKind::kCopyTooSlow));
  for (const MemberStatus& member : status.members) {
    if (member.role != "learner")
      gauges_.Set(metric::kVoterInfo, 1, {{"peer", member.id.name}, {"place", member.place}});
  }
}

void MemberMetrics::SetGaugesOfState(const ClusterStatus& status) {
  gauges_.Set(metric::kMachineVersion, status.machine_version);
  gauges_.Set(metric::kNoRoom, state().LacksRoomForKeys());
  gauges_.Set(metric::kSessions, status.sessions);
  const std::uint64_t objects[] = {status.locks, state().election_count(), state().key_count()};
  for (std::size_t i = 0; i < std::size(kKindLabels); ++i) {
    gauges_.Set(metric::kObjects, objects[i], {{"kind", kKindLabels[i]}});
    gauges_.Set(metric::kWaiters, state().waiter_count(static_cast<ObjectKind>(i)),
                {{"kind", kKindLabels[i]}});
  }
  for (const LimitUse& use : status.limits) {
    if (!use.counted) continue;
    const double limit = use.limit == kNoLimit ? std::numeric_limits<double>::infinity()
                                               : static_cast<double>(use.limit);
    gauges_.Set(metric::kLimitUsed, use.used, {{"limit", use.name}});
    gauges_.Set(metric::kLimitMax, limit, {{"limit", use.name}});
  }
}

void MemberMetrics::SetSlowGauges() {
  for (const CertificateExpiry& expiry : transport_.CertificateExpiries()) {
    slow_gauges_.Set(metric::kCertificateExpiry, absl::ToUnixSeconds(expiry.not_after),
                     {{"file", expiry.option}});
  }
  if (host_.failed() || state().version() == 0 || state().quotas().empty()) return;
  const Reply reply = state().Query(ListQuotas{});
  for (const QuotaUse& use : std::get<QuotaList>(reply.result).quotas) {
    for (const auto& [amount, resource] : kQuotaLabels) {
      if (use.quota.*amount == 0) continue;
      const GaugeSet::Labels labels = {{"of", use.quota.of_names ? "prefix" : "client"},
                                       {"quota", use.quota.whose},
                                       {"resource", resource}};
      slow_gauges_.Set(metric::kQuotaUsed, use.used.*amount, labels);
      slow_gauges_.Set(metric::kQuotaMax, use.quota.*amount, labels);
    }
  }
}

}  // namespace tenure::member
