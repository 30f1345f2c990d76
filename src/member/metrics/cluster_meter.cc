#include "member/metrics/cluster_meter.h"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <variant>

#include "base/require.h"
#include "member/metrics/catalog.h"

namespace tenure::member {
namespace {

const char* LabelOfCode(ReplyCode code) {
  switch (code) {
    case ReplyCode::kOk:
      break;
    case ReplyCode::kSessionEnded:
      return "session_ended";
    case ReplyCode::kWrongKey:
      return "wrong_key";
    case ReplyCode::kInvalid:
      return "invalid";
    case ReplyCode::kLimit:
      return "limit";
    case ReplyCode::kNotHeld:
      return "not_held";
    case ReplyCode::kForgotten:
      return "forgotten";
    case ReplyCode::kVersion:
      return "version";
    case ReplyCode::kAbsent:
      return "absent";
    case ReplyCode::kMismatch:
      return "mismatch";
    case ReplyCode::kConflict:
      return "conflict";
    case ReplyCode::kDeadlock:
      return "deadlock";
  }
  return "ok";
}

template <typename Counters, typename Enum>
void CountByEnum(const Counters& counters, Enum value) {
  const auto index = static_cast<std::size_t>(value);
  Require(index < counters.size() && counters[index] != nullptr, "each reason has a counter");
  counters[index]->Add();
}

}  // namespace

ClusterMeter::ClusterMeter(Tallies& tallies)
    : wait_for_permits_(tallies.NewHistogram(metric::kWait, {{"kind", kSemaphoreLabel}})),
      lease_left_(tallies.NewHistogram(metric::kLeaseLeft)),
      commands_(tallies.NewCounter(metric::kCommands)),
      replayed_(tallies.NewCounter(metric::kOperationsReplayed)),
      in_progress_(tallies.NewCounter(metric::kOperationsRefused, {{"reason", "in_progress"}})),
      mismatched_(tallies.NewCounter(metric::kOperationsRefused, {{"reason", "mismatch"}})),
      over_limit_(tallies.NewCounter(metric::kOperationsRefused, {{"reason", "limit"}})),
      refused_otherwise_(tallies.NewCounter(metric::kOperationsRefused, {{"reason", "other"}})) {
  using enum HistoryEvent;
  for (std::size_t i = 0; i < kinds_.size(); ++i) {
    kinds_[i].wait = tallies.NewHistogram(metric::kWait, {{"kind", kKindLabels[i]}});
    kinds_[i].hold = tallies.NewHistogram(metric::kHold, {{"kind", kKindLabels[i]}});
    for (const HistoryEvent loss : {kExpired, kLapsed, kBroken, kTakenOver, kEndedByRecovery}) {
      kinds_[i].lost[std::to_underlying(loss)] = tallies.NewCounter(
          metric::kGrantsLost, {{"kind", kKindLabels[i]}, {"reason", HistoryName(loss)}});
    }
  }
  for (const HistoryEvent end : {kClosed, kExpired, kLapsed, kEndedByRecovery}) {
    sessions_ended_[static_cast<std::size_t>(end)] =
        tallies.NewCounter(metric::kSessionsEnded, {{"reason", HistoryName(end)}});
  }
  for (std::size_t code = 1; code < refused_.size(); ++code) {
    refused_[code] = tallies.NewCounter(metric::kCommandsRefused,
                                        {{"reason", LabelOfCode(static_cast<ReplyCode>(code))}});
  }
}

void ClusterMeter::OnReply(const Command& command, const Reply& reply) {
  commands_->Add();
  if (reply.code != ReplyCode::kOk) CountByEnum(refused_, reply.code);
  if (const auto* const begin = std::get_if<Begin>(&command.operation)) OnBegin(*begin, reply);
}

void ClusterMeter::OnBegin(const Begin& begin, const Reply& reply) {
  if (reply.code == ReplyCode::kMismatch) return mismatched_->Add();
  if (reply.code == ReplyCode::kLimit) return over_limit_->Add();
  if (reply.code != ReplyCode::kOk) return refused_otherwise_->Add();
  if (std::holds_alternative<OperationDone>(reply.result)) return replayed_->Add();
  if (std::holds_alternative<AttemptInProgress>(reply.result) && begin.wait_ns == 0)
    in_progress_->Add();
}

void ClusterMeter::OnGranted(ObjectKind kind, LockMode mode, std::int64_t waited_ns) {
  if (mode == LockMode::kPermits) return wait_for_permits_->ObserveNs(waited_ns);
  kinds_[std::to_underlying(kind)].wait->ObserveNs(waited_ns);
}

void ClusterMeter::OnEnded(ObjectKind kind, HistoryEvent how, std::int64_t held_ns) {
  const OfKind& of_kind = kinds_[std::to_underlying(kind)];
  of_kind.hold->ObserveNs(held_ns);
  if (IsLoss(how)) CountByEnum(of_kind.lost, how);
}

void ClusterMeter::OnRenewed(std::int64_t left_ns, std::int64_t ttl_ns) {
  lease_left_->ObserveRatio(left_ns, ttl_ns);
}

void ClusterMeter::OnSessionEnded(HistoryEvent how) { CountByEnum(sessions_ended_, how); }

}  // namespace tenure::member
