// SPDX-License-Identifier: Apache-2.0
// The interface through which members and clients report their metrics (docs/operate/metrics.md).
// tenure/prometheus/metrics.h implements it for Prometheus. Implement it for another system.
#ifndef TENURE_METRICS_H_
#define TENURE_METRICS_H_

#include "tenure/internal/toolchain.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "absl/types/span.h"

namespace tenure {

// Describes one metric. The object and all that it points to live as long as the process.
struct MetricInfo {
  enum class Type : std::uint8_t { kCounter, kGauge, kHistogram };

  Type type = Type::kCounter;
  const char* name = "";  // with its unit, such as "tenure_commit_seconds"
  const char* help = "";  // one sentence for people
  // For a histogram: the upper bounds of its buckets, inclusive and rising.
  absl::Span<const double> bounds = {};
};

// The labels that tell the series of one metric apart. The values are UTF-8, and never the names of
// locks or keys. Only Electors and ScheduledJobs give their names.
using MetricLabels = std::map<std::string, std::string>;

// Receives the metrics of members and clients, for a monitoring system.
//
// Tenure opens each series once, and then reports to it about once a second. It calls a sink from
// several threads at once, and each series from one thread at a time. It destroys a series before
// it releases the sink. No method may throw or call Tenure. All except Describe may run on a Loop,
// so they must not block.
//
// Several members and coordinators may share a sink. So a series can be open several times at once,
// or be opened again after it was destroyed.
//
// If a member stops while its process goes on, its counters and histograms stay, but its gauges
// disappear. If a leader dies, the changes that it had not yet applied go uncounted.
class MetricSink {
 public:
  // Starts at 0. What was added stays when this object is destroyed.
  class Counter {
   public:
    virtual ~Counter() = default;
    virtual void Add(std::uint64_t amount) = 0;
  };

  // The series disappears when its last object is destroyed.
  class Gauge {
   public:
    virtual ~Gauge() = default;
    virtual void Set(double value) = 0;
  };

  // Starts empty. What was added stays when this object is destroyed.
  class Histogram {
   public:
    virtual ~Histogram() = default;
    // Adds new observations, whose values total `sum`. `counts[i]` of them are at most `bounds[i]`,
    // and above the bound before. The last count is for those above all bounds.
    virtual void Add(absl::Span<const std::uint64_t> counts, double sum) = 0;
  };

  virtual ~MetricSink() = default;

  // Announces a metric before its first series is opened. Each member and each coordinator calls
  // this for all its metrics, on the thread that creates it. Do slow work here.
  virtual void Describe(const MetricInfo& /*metric*/) {}

  // Each opens one series of a metric of its type. Return null to leave the series out.
  virtual std::unique_ptr<Counter> OpenCounter(const MetricInfo& metric,
                                               const MetricLabels& labels) = 0;
  virtual std::unique_ptr<Gauge> OpenGauge(const MetricInfo& metric,
                                           const MetricLabels& labels) = 0;
  virtual std::unique_ptr<Histogram> OpenHistogram(const MetricInfo& metric,
                                                   const MetricLabels& labels) = 0;
};

}  // namespace tenure

#endif  // TENURE_METRICS_H_
