#include "member/metrics/gauge_set.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/escape.h"
#include "base/require.h"

namespace tenure::member {

GaugeSet::GaugeSet(std::shared_ptr<MetricSink> sink, MetricLabels common,
                   absl::Span<const MetricInfo* const> metrics)
    : sink_(std::move(sink)), common_(std::move(common)) {
  for (const MetricInfo* const metric : metrics) {
    Require(metric->type == MetricInfo::Type::kGauge, "a gauge is described as one");
    sink_->Describe(*metric);
    families_.push_back({.metric = metric});
  }
}

void GaugeSet::SetValue(const MetricInfo& metric, double value, Labels labels) {
  const auto family = std::ranges::find_if(
      families_, [&metric](const Family& one) { return one.metric == &metric; });
  Require(family != families_.end(), "a gauge is described before it is set");
  Series& series = FindOrOpen(*family, labels);
  if (!std::exchange(series.in_round, true) && series.gauge != nullptr) series.gauge->Set(value);
}

GaugeSet::Series& GaugeSet::FindOrOpen(Family& family, Labels labels) {
  const auto is_value_of = [](const std::string& value, const auto& label) {
    return value == label.second;
  };
  for (Series& series : family.series) {
    const std::vector<std::string>& values = series.label_values;
    if (std::ranges::equal(values, labels, is_value_of)) return series;
  }
  Series& series = family.series.emplace_back();
  MetricLabels all = common_;
  for (const auto& [name, value] : labels) {
    series.label_values.emplace_back(value);
    // A label's value must be UTF-8, or Prometheus rejects the whole scrape.
    all[name] = Escaped(value);
  }
  series.gauge = sink_->OpenGauge(*family.metric, all);
  return series;
}

void GaugeSet::EndRound() {
  for (Family& family : families_) {
    std::erase_if(family.series, [](const Series& series) { return !series.in_round; });
    for (Series& series : family.series) series.in_round = false;
  }
}

}  // namespace tenure::member
