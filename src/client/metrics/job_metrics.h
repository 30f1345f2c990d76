// The metrics of scheduled jobs, by their names.
#ifndef TENURE_CLIENT_METRICS_JOB_METRICS_H_
#define TENURE_CLIENT_METRICS_JOB_METRICS_H_

#include <array>
#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "absl/time/time.h"
#include "base/threads/scoped_lock.h"
#include "tenure/metrics.h"

namespace tenure::client_internal {

// How a tick of a ScheduledJob has ended.
enum class TickEnd : std::uint8_t { kCompleted, kFailed, kSkipped };

// The series of one job. Thread-safe. It calls the sink, so do not use it with a mutex held.
class JobSeries {
 public:
  // With an empty `name`, it has only the counters.
  JobSeries(std::shared_ptr<MetricSink> sink, const std::string& name);

  void OnTicksEnded(TickEnd end, std::uint64_t ticks);
  void OnSuccess(absl::Time now);
  void OnNextDue(absl::Time due);
  void OnEndedByError();
  // Removes the gauges of a job that was stopped on purpose.
  void CloseGauges();

 private:
  void Set(std::unique_ptr<MetricSink::Gauge> JobSeries::* gauge, double value);

  const std::shared_ptr<MetricSink> sink_;  // must outlive the series
  AnnotatedMutex mutex_;                    // guards the rest; each series may be null
  std::array<std::unique_ptr<MetricSink::Counter>, 3> ticks_;  // by TickEnd
  std::unique_ptr<MetricSink::Gauge> last_success_;
  std::unique_ptr<MetricSink::Gauge> next_due_;
  std::unique_ptr<MetricSink::Gauge> ended_;
};

// Opens the series of a coordinator's jobs. Thread-safe.
class JobMetrics {
 public:
  explicit JobMetrics(std::shared_ptr<MetricSink> sink);

  // Counters outlive their jobs, so only the first 100 names get series of their own. Later ones
  // count under the empty name.
  std::unique_ptr<JobSeries> Open(absl::string_view name);

 private:
  const std::shared_ptr<MetricSink> sink_;
  AnnotatedMutex mutex_;
  std::set<std::string> names_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_METRICS_JOB_METRICS_H_
