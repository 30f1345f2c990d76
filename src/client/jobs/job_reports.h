// A job's log, counts and metrics. Callbacks on the Loop hold this object, and never the job.
#ifndef TENURE_CLIENT_JOBS_JOB_REPORTS_H_
#define TENURE_CLIENT_JOBS_JOB_REPORTS_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "client/session/client_metrics.h"
#include "client/waiting/error_reporter.h"
#include "tenure/scheduled_job.h"

namespace tenure::client_internal {

// Thread-safe.
class JobReports {
 public:
  // Both may be null.
  JobReports(std::function<void(const absl::Status&)> on_error,
             std::shared_ptr<ClientMetrics> metrics)
      : reporter_(std::move(on_error)), metrics_(std::move(metrics)) {}

  bool has_recipient() const { return reporter_.has_recipient(); }
  // Ignores OK.
  void Report(const absl::Status& error) {
    const JobReports* const outer = std::exchange(reporting_, this);
    reporter_.Report(error);
    reporting_ = outer;
  }
  // Whether this thread is in `on_error`.
  bool IsInReport() const { return reporting_ == this; }
  void Close() { reporter_.Close(); }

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

  static inline thread_local const JobReports* reporting_ = nullptr;

  ErrorReporter reporter_;
  const std::shared_ptr<ClientMetrics> metrics_;
  std::array<std::atomic<std::uint64_t>, 3> counts_ = {};
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_JOBS_JOB_REPORTS_H_
