#include "client/metrics/client_metrics.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "base/escape.h"
#include "base/threads/scoped_lock.h"
#include "client/errors/describe.h"

namespace tenure::client_internal {
namespace {
namespace metric {

using enum MetricInfo::Type;

constexpr MetricInfo kWait = {kHistogram, "tenure_client_wait_seconds",
                              "The time from a request to its grant.", kWaitAndHoldBounds};
constexpr MetricInfo kHold = {kHistogram, "tenure_client_hold_seconds",
                              "The time from a grant until its holder gave it up.",
                              kWaitAndHoldBounds};
constexpr MetricInfo kLeaseLeft = {
    kHistogram, "tenure_client_lease_left_ratio",
    "The part of a session's TTL that was left when a renewal was answered.", kLeaseLeftBounds};
constexpr MetricInfo kGrantsLost = {kCounter, "tenure_client_grants_lost_total",
                                    "The locks, leaderships and attempts that were lost."};
constexpr MetricInfo kRefused = {kCounter, "tenure_client_requests_refused_total",
                                 "The requests that ended without a grant or an outcome."};
constexpr MetricInfo kReplayed = {kCounter, "tenure_client_operations_replayed_total",
                                  "The requests to begin an operation that got a stored outcome."};
constexpr MetricInfo kSessionsOpened = {kCounter, "tenure_client_sessions_opened_total",
                                        "The sessions that were opened."};
constexpr MetricInfo kSessionsLost = {kCounter, "tenure_client_sessions_lost_total",
                                      "The sessions that were lost."};
constexpr MetricInfo kRenewalsFailed = {kCounter, "tenure_client_renewals_failed_total",
                                        "The renewals that ended with an error."};
constexpr MetricInfo kLeading = {kGauge, "tenure_client_leading",
                                 "1 while an Elector leads the election, and otherwise 0."};

constexpr const char* kLossLabels[] = {"lapsed", "ended_by_cluster", "revoked", "hold_limit"};

enum Reason : std::uint8_t {
  kBusy,
  kMismatch,
  kLimit,
  kCancelled,
  kUnavailable,
  kOverloaded,
  kOther
};
constexpr const char* kReasonLabels[] = {"busy",        "mismatch",   "limit", "cancelled",
                                         "unavailable", "overloaded", "other"};

}  // namespace metric

// The kind of object that the operation requests. Absent for an operation that requests no grant.
std::optional<ObjectKind> KindAskedFor(const Operation& asked) {
  if (std::holds_alternative<AcquireLock>(asked) || std::holds_alternative<AcquireAll>(asked))
    return ObjectKind::kLock;
  if (std::holds_alternative<Campaign>(asked)) return ObjectKind::kElection;
  if (std::holds_alternative<Begin>(asked)) return ObjectKind::kOperation;
  return std::nullopt;
}

metric::Reason ReasonOfRefusal(const absl::StatusOr<Reply>& answer) {
  if (answer.ok()) return metric::kBusy;
  const absl::Status& why = answer.status();
  if (absl::IsAlreadyExists(why)) return metric::kMismatch;
  if (absl::IsResourceExhausted(why)) return metric::kLimit;
  if (absl::IsCancelled(why)) return metric::kCancelled;
  if (IsOverload(why)) return metric::kOverloaded;
  return absl::IsUnavailable(why) ? metric::kUnavailable : metric::kOther;
}

}  // namespace

ClientMetrics::ClientMetrics(std::shared_ptr<MetricSink> sink, std::shared_ptr<Backend> backend)
    : backend_(std::move(backend)),
      loop_(backend_->loop()),
      sink_(std::move(sink)),
      tallies_(sink_, {}),
      wait_for_permits_(tallies_.NewHistogram(metric::kWait, {{"kind", kSemaphoreLabel}})),
      replayed_(tallies_.NewCounter(metric::kReplayed)),
      sessions_opened_(tallies_.NewCounter(metric::kSessionsOpened)),
      renewals_failed_(tallies_.NewCounter(metric::kRenewalsFailed)),
      lease_left_(tallies_.NewHistogram(metric::kLeaseLeft)) {
  for (std::size_t i = 0; i < kinds_.size(); ++i) {
    OfKind& of_kind = kinds_[i];
    const auto counter = [this, i](const MetricInfo& info, const char* reason) {
      return tallies_.NewCounter(info, {{"kind", kKindLabels[i]}, {"reason", reason}});
    };
    of_kind.wait = tallies_.NewHistogram(metric::kWait, {{"kind", kKindLabels[i]}});
    of_kind.hold = tallies_.NewHistogram(metric::kHold, {{"kind", kKindLabels[i]}});
    for (std::size_t loss = 0; loss < of_kind.lost.size(); ++loss)
      of_kind.lost[loss] = counter(metric::kGrantsLost, metric::kLossLabels[loss]);
    for (std::size_t reason = 0; reason < of_kind.refused.size(); ++reason)
      of_kind.refused[reason] = counter(metric::kRefused, metric::kReasonLabels[reason]);
  }
  for (std::size_t loss = 0; loss < sessions_lost_.size(); ++loss) {
    sessions_lost_[loss] =
        tallies_.NewCounter(metric::kSessionsLost, {{"reason", metric::kLossLabels[loss]}});
  }
  sink_->Describe(metric::kLeading);
}

ClientMetrics::~ClientMetrics() { tallies_.Flush(); }

// Sets the flush timer. No measurement is missed: the timer clears flush_pending_ before it
// flushes, and a measurement is recorded before flush_pending_ is read. So each measurement is
// included in the pending flush, or sets the next timer.
void ClientMetrics::SetTimer() {
  if (flush_pending_.exchange(true)) return;
  const ScopedLock lock(mutex_);
  timer_ = loop_.At(Now() + kMetricsFlushEvery, [weak = weak_from_this()] {
    const std::shared_ptr<ClientMetrics> self = weak.lock();
    if (self == nullptr) return;
    self->flush_pending_ = false;
    self->tallies_.Flush();
  });
}

void ClientMetrics::OnAnswer(const Operation& asked, const absl::StatusOr<Reply>& answer,
                             std::int64_t waited_ns) {
  const std::optional<ObjectKind> kind = KindAskedFor(asked);
  if (!kind.has_value()) return;
  const OfKind& of_kind = kinds_[static_cast<std::size_t>(*kind)];
  const ReplyResult* const result = answer.ok() ? &answer->result : nullptr;
  if (std::get_if<LockGranted>(result) != nullptr ||
      std::get_if<AttemptStarted>(result) != nullptr) {
    const auto* const lock = std::get_if<AcquireLock>(&asked);
    const bool has_permits = lock != nullptr && lock->mode == LockMode::kPermits;
    (has_permits ? wait_for_permits_ : of_kind.wait)->ObserveNs(waited_ns);
  } else if (std::get_if<OperationDone>(result) != nullptr) {
    replayed_->Add();
  } else if (std::get_if<std::monostate>(result) == nullptr) {
    // An empty reply is no refusal: it makes the client ask again.
    of_kind.refused[ReasonOfRefusal(answer)]->Add();
  }
  FlushLater();
}

void ClientMetrics::OnHoldEnded(ObjectKind kind, std::int64_t held_ns) {
  kinds_[std::to_underlying(kind)].hold->ObserveNs(held_ns);
  FlushLater();
}

void ClientMetrics::OnGrantLost(ObjectKind kind, Loss loss) {
  kinds_[std::to_underlying(kind)].lost[std::to_underlying(loss)]->Add();
  FlushLater();
}

void ClientMetrics::OnSessionOpened() {
  sessions_opened_->Add();
  FlushLater();
}

void ClientMetrics::OnSessionLost(Loss loss) {
  sessions_lost_.at(std::to_underlying(loss))->Add();
  FlushLater();
}

void ClientMetrics::OnRenewed(std::int64_t left_ns, std::int64_t ttl_ns) {
  lease_left_->ObserveRatio(left_ns, ttl_ns);
  FlushLater();
}

void ClientMetrics::OnRenewalFailed() {
  renewals_failed_->Add();
  FlushLater();
}

std::shared_ptr<LeadingGauge> ClientMetrics::OpenLeading(const std::string& election) {
  const ScopedLock lock(leading_mutex_);
  std::erase_if(leading_, [](const auto& each) { return each.second.expired(); });
  std::shared_ptr<LeadingGauge> gauge = leading_[election].lock();
  if (gauge != nullptr) return gauge;
  gauge = std::make_shared<LeadingGauge>(
      sink_, sink_->OpenGauge(metric::kLeading, {{"election", Escaped(election)}}));
  leading_[election] = gauge;
  return gauge;
}

}  // namespace tenure::client_internal
