// The counts and metrics of a job's ticks.
#ifndef TENURE_CLIENT_JOBS_TICK_COUNTS_H_
#define TENURE_CLIENT_JOBS_TICK_COUNTS_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "client/metrics/client_metrics.h"
#include "tenure/scheduled_job.h"

namespace tenure::client_internal {

// Thread-safe.
class TickCounts {
 public:
  // `metrics` may be null.
  explicit TickCounts(std::shared_ptr<ClientMetrics> metrics) : metrics_(std::move(metrics)) {}

  void Count(TickEnd end, std::uint64_t ticks = 1) {
    CountOf(end) += ticks;
    if (metrics_ != nullptr) metrics_->OnTicksEnded(end, ticks);
  }
  JobCounts counts() {
    return {CountOf(TickEnd::kCompleted), CountOf(TickEnd::kFailed), CountOf(TickEnd::kSkipped)};
  }

 private:
  std::atomic<std::uint64_t>& CountOf(TickEnd end) {
    return counts_[static_cast<std::size_t>(end)];
  }

  const std::shared_ptr<ClientMetrics> metrics_;
  std::array<std::atomic<std::uint64_t>, 3> counts_ = {};
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_JOBS_TICK_COUNTS_H_
