// The series of the metric tenure_client_leading for one election.
#ifndef TENURE_CLIENT_METRICS_LEADING_GAUGE_H_
#define TENURE_CLIENT_METRICS_LEADING_GAUGE_H_

#include <memory>
#include <utility>

#include "base/threads/scoped_lock.h"
#include "tenure/metrics.h"
#include "tenure/types.h"

namespace tenure::client_internal {

// A coordinator's Electors of one election share this object, so the series is 1 while any of them
// leads. Thread-safe. It calls the sink, so do not use it with a mutex held.
class LeadingGauge {
 public:
  // `series` is null if the sink leaves it out.
  LeadingGauge(std::shared_ptr<MetricSink> sink, std::unique_ptr<MetricSink::Gauge> series)
      : sink_(std::move(sink)), series_(std::move(series)) {
    if (series_ != nullptr) series_->Set(0);
  }

  void OnTermBegan(Revision term) {
    const ScopedLock lock(mutex_);
    term_ = term;
    if (series_ != nullptr) series_->Set(1);
  }
  // Does nothing if a later term has begun.
  void OnTermEnded(Revision term) {
    const ScopedLock lock(mutex_);
    if (term == term_ && series_ != nullptr) series_->Set(0);
  }

 private:
  const std::shared_ptr<MetricSink> sink_;  // must outlive the series
  const std::unique_ptr<MetricSink::Gauge> series_;
  AnnotatedMutex mutex_;
  Revision term_ ABSL_GUARDED_BY(mutex_) = 0;  // the latest that has begun
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_METRICS_LEADING_GAUGE_H_
