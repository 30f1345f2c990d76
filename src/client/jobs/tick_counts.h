// The counts and metrics of a job's ticks.
#ifndef TENURE_CLIENT_JOBS_TICK_COUNTS_H_
#define TENURE_CLIENT_JOBS_TICK_COUNTS_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "client/metrics/job_metrics.h"
#include "tenure/scheduled_job.h"

namespace tenure::client_internal {

// Thread-safe.
class TickCounts {
 public:
  explicit TickCounts(std::unique_ptr<JobSeries> series) : series_(std::move(series)) {}

  JobSeries* series() const { return series_.get(); }  // null without metrics

  void Count(TickEnd end, std::uint64_t ticks = 1) {
    CountOf(end) += ticks;
    if (series_ != nullptr) series_->OnTicksEnded(end, ticks);
  }
  JobCounts counts() {
    return {CountOf(TickEnd::kCompleted), CountOf(TickEnd::kFailed), CountOf(TickEnd::kSkipped)};
  }

 private:
  std::atomic<std::uint64_t>& CountOf(TickEnd end) {
    return counts_[static_cast<std::size_t>(end)];
  }

  const std::unique_ptr<JobSeries> series_;
  std::array<std::atomic<std::uint64_t>, 3> counts_ = {};
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_JOBS_TICK_COUNTS_H_
