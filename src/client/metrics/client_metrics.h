// Measures a coordinator and its sessions, and passes the figures to CoordinatorOptions::metrics
// (docs/operate/metrics.md). A coordinator has this object only if that option is set.
#ifndef TENURE_CLIENT_METRICS_CLIENT_METRICS_H_
#define TENURE_CLIENT_METRICS_CLIENT_METRICS_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "base/tallies.h"
#include "base/threads/scoped_lock.h"
#include "client/errors/fork_check.h"
#include "client/metrics/job_metrics.h"
#include "client/metrics/leading_gauge.h"
#include "tenure/backend.h"
#include "tenure/command.h"
#include "tenure/loop.h"

namespace tenure::client_internal {

// Why a holder lost a grant or a session.
enum class Loss : std::uint8_t {
  kLapsed,          // the lease ran out by this host's clocks
  kEndedByCluster,  // the cluster ended the session first
  kRevoked,         // a grant was broken or taken over
  kHoldLimit,       // the holder reported no progress within its hold_limit
};

// Thread-safe. A measurement reaches the MetricSink within a second, or when this object is
// destroyed. An idle coordinator has no flush timer. The methods run no user code, so callers may
// hold a mutex. Do not call the methods in a forked child.
class ClientMetrics : public std::enable_shared_from_this<ClientMetrics> {
 public:
  ClientMetrics(std::shared_ptr<MetricSink> sink, std::shared_ptr<Backend> backend);
  ~ClientMetrics();

  bool InForkedChild() const { return fork_check_.InChild(); }
  Instant Now() const { return loop_.Now(); }

  // Counts the answer to the request `asked`, such as an AcquireLock. The caller got the answer
  // `waited_ns` after the request.
  void OnAnswer(const Operation& asked, const absl::StatusOr<Reply>& answer,
                std::int64_t waited_ns);
  void OnHoldEnded(ObjectKind kind, std::int64_t held_ns);
  void OnGrantLost(ObjectKind kind, Loss loss);

  void OnSessionOpened();
  void OnSessionLost(Loss loss);  // kLapsed or kEndedByCluster
  // `left_ns` is what was left of the lease when the renewal's answer arrived.
  void OnRenewed(std::int64_t left_ns, std::int64_t ttl_ns);
  void OnRenewalFailed();

  JobMetrics& jobs() { return jobs_; }

  // Opens the election's series in the sink, unless it is open. It lasts as long as the result.
  // Unlike the other methods, this one calls the sink.
  std::shared_ptr<LeadingGauge> OpenLeading(const std::string& election);

 private:
  struct OfKind {
    Tallies::Histogram* wait = nullptr;
    Tallies::Histogram* hold = nullptr;
    std::array<Tallies::Counter*, 4> lost = {};     // by Loss
    std::array<Tallies::Counter*, 7> refused = {};  // by the reasons in client_metrics.cc
  };

  // Sets the timer for the next flush, unless the timer is already set. Call FlushLater() after
  // each measurement.
  void FlushLater() {
    if (!flush_pending_) SetTimer();
  }
  void SetTimer();

  const std::shared_ptr<Backend> backend_;  // keeps the timer's Loop alive
  const ForkCheck fork_check_;
  Loop& loop_;

  const std::shared_ptr<MetricSink> sink_;
  Tallies tallies_;  // only the timer and the destructor flush it
  std::array<OfKind, std::size(kKindLabels)> kinds_;
  Tallies::Histogram* const wait_for_permits_;
  Tallies::Counter* const replayed_;
  Tallies::Counter* const sessions_opened_;
  std::array<Tallies::Counter*, 2> sessions_lost_ = {};  // by Loss
  Tallies::Counter* const renewals_failed_;
  Tallies::Histogram* const lease_left_;
  JobMetrics jobs_{sink_};

  std::atomic<bool> flush_pending_{false};
  AnnotatedMutex mutex_;
  TimerHandle timer_ ABSL_GUARDED_BY(mutex_);
  AnnotatedMutex leading_mutex_;
  std::map<std::string, std::weak_ptr<LeadingGauge>> leading_ ABSL_GUARDED_BY(leading_mutex_);
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_METRICS_CLIENT_METRICS_H_
