// The gauges of a member. They are set in rounds, and a gauge that a round leaves out disappears.
#ifndef TENURE_MEMBER_METRICS_GAUGE_SET_H_
#define TENURE_MEMBER_METRICS_GAUGE_SET_H_

#include <initializer_list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "tenure/metrics.h"

namespace tenure::member {

// Not thread-safe.
class GaugeSet {
 public:
  // Each label's name, and its value in any bytes.
  using Labels = std::initializer_list<std::pair<const char*, absl::string_view>>;

  // Describes `metrics` to the sink. Each series gets the labels `common` besides its own.
  GaugeSet(std::shared_ptr<MetricSink> sink, MetricLabels common,
           absl::Span<const MetricInfo* const> metrics);

  // Sets a gauge of one of the `metrics`. All its series must have the same label names, in the
  // same order. If a round sets a series twice, the first value counts.
  template <typename Number>
  void Set(const MetricInfo& metric, Number value, Labels labels = {}) {
    SetValue(metric, static_cast<double>(value), labels);
  }
  // Removes the gauges that were not set since the last call.
  void EndRound();

 private:
  struct Series {
    std::vector<std::string> label_values;
    std::unique_ptr<MetricSink::Gauge> gauge;
    bool in_round = false;
  };
  struct Family {
    const MetricInfo* metric = nullptr;
    std::vector<Series> series;
  };

  void SetValue(const MetricInfo& metric, double value, Labels labels);
  Series& FindOrOpen(Family& family, Labels labels);

  const std::shared_ptr<MetricSink> sink_;
  const MetricLabels common_;
  std::vector<Family> families_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_METRICS_GAUGE_SET_H_
