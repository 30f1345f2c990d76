// Reads values from a registry, as a scrape would.
#ifndef TENURE_TESTS_METRICS_SCRAPE_H_
#define TENURE_TESTS_METRICS_SCRAPE_H_

#include <prometheus/registry.h>

#include <algorithm>
#include <optional>
#include <string>

#include "tenure/metrics.h"

namespace tenure {

// The sum of the series of that name which have these labels. Absent if there is none. A histogram
// has the series NAME_count and NAME_sum.
inline std::optional<double> Scrape(const prometheus::Registry& registry, const std::string& name,
                                    const MetricLabels& labels = {}) {
  std::optional<double> total;
  for (const prometheus::MetricFamily& family : registry.Collect()) {
    if (!name.starts_with(family.name)) continue;
    const std::string suffix = name.substr(family.name.size());
    const bool is_histogram = family.type == prometheus::MetricType::Histogram;
    if (is_histogram ? suffix != "_count" && suffix != "_sum" : !suffix.empty()) continue;
    for (const prometheus::ClientMetric& series : family.metric) {
      MetricLabels own;
      for (const auto& label : series.label) own[label.name] = label.value;
      if (!std::includes(own.begin(), own.end(), labels.begin(), labels.end())) continue;
      const double value = suffix == "_count" ? static_cast<double>(series.histogram.sample_count)
                           : suffix == "_sum" ? series.histogram.sample_sum
                                              : series.counter.value + series.gauge.value;
      total = total.value_or(0) + value;
    }
  }
  return total;
}

}  // namespace tenure

#endif  // TENURE_TESTS_METRICS_SCRAPE_H_
