// Measures a member, and passes the figures to MemberOptions::metrics about once a second
// (docs/operate/metrics.md). The actor has this part only if that option is set.
#ifndef TENURE_MEMBER_METRICS_MEMBER_METRICS_H_
#define TENURE_MEMBER_METRICS_MEMBER_METRICS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "base/tallies.h"
#include "member/member_view.h"
#include "member/metrics/cluster_meter.h"
#include "member/metrics/gauge_set.h"
#include "member/replies/responder.h"
#include "tenure/transport.h"

namespace tenure::member {

class MemberMetrics final : private ReadingPart {
 public:
  // What the MemberView does not show.
  struct Load {
    std::size_t connections = 0;
    std::size_t requests_pending = 0;
    StorageStatus storage = {};
    bool disk_low = false;
    std::size_t state_mismatches = 0;
  };

  // Opens all counters and histograms. Must not run on the Loop (MetricSink::Describe).
  MemberMetrics(const MemberView* host, Transport* transport, Responder* responder);

  // ---- Updating the sink

  bool UpdateIsDue() const { return Now().Reached(update_at_); }
  // The latest time for the next turn. Most updates happen in a turn that has another cause.
  Instant deadline() const { return update_at_ + kMetricsFlushEvery / 2; }
  void Update(const Load& load);
  // Makes an update of all gauges due.
  void UpdateSoon() { update_at_ = slow_update_at_ = Now(); }
  // Passes on the last counts, and removes the gauges. Do not call Update() afterwards.
  void Close();

  // ---- Events

  void OnRoleChange(const raft::RoleChange& change);
  void OnClusterChanged();
  void OnProposed(Index index) { proposed_.emplace_back(index, Now()); }
  // For the writes to a disk, which end in the order in which they begin.
  void OnWriteBegun() { writes_.push_back(loop_.Now()); }
  void OnWriteEnded();
  void OnSnapshotTaken() { snapshots_taken_->Add(); }
  void OnSnapshotInstalled() { snapshots_installed_->Add(); }
  void OnEarlyAnswers(std::uint64_t count) { early_answers_->Add(count); }

  // Call these around the application of committed entries.
  void BeginApplying(absl::Span<const raft::Entry> entries);
  void EndApplying() { apply_->ObserveNs(loop_.Now().LeaderElapsedNs(applying_since_)); }
  // The meter for what this entry does, or null. All members apply an entry, and again after a
  // restart. So only the process that proposed it counts it, and the members' counts add up.
  ClusterMeter* MeterFor(const raft::Entry& entry);

 private:
  void NoteOwnTerm();
  void FlushTallies();
  void SetGaugesOfMember(const ClusterStatus& status, const Load& load);
  void SetGaugesOfConsensus(const ClusterStatus& status);
  void SetGaugesOfVolunteers(const ClusterStatus& status);
  void SetGaugesOfState(const ClusterStatus& status);
  void SetSlowGauges();

  Transport& transport_;
  Responder& responder_;
  Loop& loop_;

  Tallies tallies_;
  GaugeSet gauges_;
  GaugeSet slow_gauges_;
  ClusterMeter meter_;
  Tallies::Counter* const updates_;
  Tallies::Counter* const leader_changes_;
  Tallies::Counter* const snapshots_taken_;
  Tallies::Counter* const snapshots_installed_;
  Tallies::Counter* const early_answers_;
  std::array<Tallies::Counter*, Responder::kRefusalKinds> refusals_ = {};  // by Refusal
  Tallies::Histogram* const commit_;
  Tallies::Histogram* const sync_;
  Tallies::Histogram* const apply_;

  Instant update_at_;
  Instant slow_update_at_;
  std::vector<Quota> quotas_;  // at the last update of slow_gauges_
  Term leader_term_ = 0;       // of the last leader that was counted
  // The terms in which this process has led, and of which it may still apply entries. Rising.
  std::deque<Term> own_terms_;
  std::deque<std::pair<Index, Instant>> proposed_;  // this leader's entries until their commit
  std::deque<Instant> writes_;                      // when each unfinished write began
  Instant applying_since_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_METRICS_MEMBER_METRICS_H_
