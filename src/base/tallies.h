// Counters and histograms that are cheap to update, and that pass their increase to a MetricSink
// only when they are flushed.
#ifndef TENURE_BASE_TALLIES_H_
#define TENURE_BASE_TALLIES_H_

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "tenure/metrics.h"

namespace tenure {

// How long a measurement may wait until it reaches the sink.
inline constexpr absl::Duration kMetricsFlushEvery = absl::Seconds(1);

// Bounds of histograms. Members and clients share them, so that their figures can be compared.
inline constexpr double kLatencyBounds[] = {0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005,
                                            0.01,   0.025,   0.05,   0.1,   0.25,   0.5,
                                            1,      2.5,     5,      10};
inline constexpr double kWaitAndHoldBounds[] = {0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1,
                                                2.5,   5,     10,   30,    60,   300, 1800, 7200};
// A healthy session renews when two thirds of its lease are left.
inline constexpr double kLeaseLeftBounds[] = {0.05, 0.1, 0.25, 0.4, 0.5, 0.6, 0.75, 1};

// The values of the label `kind`, in the order of ObjectKind.
inline constexpr const char* kKindLabels[] = {"lock", "election", "operation"};
// The histograms of waits have this `kind` for permits. In other metrics, a semaphore is a lock.
inline constexpr const char* kSemaphoreLabel = "semaphore";

// Any thread may update a counter or a histogram at any time. Only one thread at a time may call
// the methods of Tallies itself.
class Tallies {
 public:
  class Counter {
   public:
    void Add(std::uint64_t amount = 1) { increase_ += amount; }

   private:
    friend class Tallies;
    std::unique_ptr<MetricSink::Counter> series_;
    std::atomic<std::uint64_t> increase_{0};
  };

  class Histogram {
   public:
    void Observe(double value) {
      sum_ += value;
      ++counts_[std::ranges::lower_bound(bounds_, value) - bounds_.begin()];
    }
    // Observes a duration in seconds.
    void ObserveNs(std::int64_t ns) {
      Observe(static_cast<double>(std::max<std::int64_t>(ns, 0)) / 1e9);
    }
    // Observes `part / whole`. `whole` must be above 0.
    void ObserveRatio(std::int64_t part, std::int64_t whole) {
      Observe(static_cast<double>(std::max<std::int64_t>(part, 0)) / static_cast<double>(whole));
    }

   private:
    friend class Tallies;
    std::unique_ptr<MetricSink::Histogram> series_;
    absl::Span<const double> bounds_;
    std::vector<std::atomic<std::uint64_t>> counts_;
    std::atomic<double> sum_{0};
  };

  // Each series gets the labels `common` besides its own.
  Tallies(std::shared_ptr<MetricSink> sink, MetricLabels common);

  // Both open a series in the sink. The result lives as long as this object.
  Counter* NewCounter(const MetricInfo& metric, MetricLabels labels = {});
  Histogram* NewHistogram(const MetricInfo& metric, MetricLabels labels = {});

  void Flush();

 private:
  // Describes the metric if it is new, and returns all labels of the series.
  MetricLabels Prepare(const MetricInfo& metric, MetricLabels labels);

  const std::shared_ptr<MetricSink> sink_;
  const MetricLabels common_;
  std::vector<const MetricInfo*> described_;
  std::vector<std::unique_ptr<Counter>> counters_;
  std::vector<std::unique_ptr<Histogram>> histograms_;
  std::vector<std::uint64_t> counts_;  // for Flush(); a field so that its memory is reused
};

}  // namespace tenure

#endif  // TENURE_BASE_TALLIES_H_
