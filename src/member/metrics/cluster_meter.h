// Counts what happens in the cluster's state machine: commands, grants, losses and renewals.
#ifndef TENURE_MEMBER_METRICS_CLUSTER_METER_H_
#define TENURE_MEMBER_METRICS_CLUSTER_METER_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <utility>

#include "base/tallies.h"
#include "machine/meter.h"
#include "tenure/command.h"
#include "tenure/history.h"

namespace tenure::member {

class ClusterMeter final : public machine::Meter {
 public:
  // `tallies` must outlive this object.
  explicit ClusterMeter(Tallies& tallies);

  void OnReply(const Command& command, const Reply& reply);

  void OnGranted(ObjectKind kind, LockMode mode, std::int64_t waited_ns) override;
  void OnEnded(ObjectKind kind, HistoryEvent how, std::int64_t held_ns) override;
  void OnRenewed(std::int64_t left_ns, std::int64_t ttl_ns) override;
  void OnSessionEnded(HistoryEvent how) override;

 private:
  // Indexed by HistoryEvent. Null for an event that is not counted.
  using ByEnd =
      std::array<Tallies::Counter*, std::to_underlying(HistoryEvent::kEndedByRecovery) + 1>;
  struct OfKind {
    Tallies::Histogram* wait = nullptr;
    Tallies::Histogram* hold = nullptr;
    ByEnd lost = {};
  };

  void OnBegin(const Begin& begin, const Reply& reply);

  std::array<OfKind, std::size(kKindLabels)> kinds_;
  ByEnd sessions_ended_ = {};
  Tallies::Histogram* const wait_for_permits_;
  Tallies::Histogram* const lease_left_;
  Tallies::Counter* const commands_;
  // Indexed by ReplyCode.
  std::array<Tallies::Counter*, std::to_underlying(ReplyCode::kDeadlock) + 1> refused_ = {};
  Tallies::Counter* const replayed_;
  Tallies::Counter* const in_progress_;
  Tallies::Counter* const mismatched_;
  Tallies::Counter* const over_limit_;
  Tallies::Counter* const refused_otherwise_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_METRICS_CLUSTER_METER_H_
