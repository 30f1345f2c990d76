#include "base/tallies.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "base/require.h"

namespace tenure {

Tallies::Tallies(std::shared_ptr<MetricSink> sink, MetricLabels common)
    : sink_(std::move(sink)), common_(std::move(common)) {}

MetricLabels Tallies::Prepare(const MetricInfo& metric, MetricLabels labels) {
  if (!std::ranges::contains(described_, &metric)) {
    described_.push_back(&metric);
    sink_->Describe(metric);
  }
  labels.insert(common_.begin(), common_.end());
  return labels;
}

Tallies::Counter* Tallies::NewCounter(const MetricInfo& metric, MetricLabels labels) {
  Require(metric.type == MetricInfo::Type::kCounter, "a counter is described as one");
  Counter& counter = *counters_.emplace_back(std::make_unique<Counter>());
  counter.series_ = sink_->OpenCounter(metric, Prepare(metric, std::move(labels)));
  return &counter;
}

Tallies::Histogram* Tallies::NewHistogram(const MetricInfo& metric, MetricLabels labels) {
  Require(metric.type == MetricInfo::Type::kHistogram, "a histogram is described as one");
  Histogram& histogram = *histograms_.emplace_back(std::make_unique<Histogram>());
  histogram.series_ = sink_->OpenHistogram(metric, Prepare(metric, std::move(labels)));
  histogram.bounds_ = metric.bounds;
  histogram.counts_ = std::vector<std::atomic<std::uint64_t>>(metric.bounds.size() + 1);
  return &histogram;
}

void Tallies::Flush() {
  // Most are 0, and reading is cheaper than exchanging.
  const auto drain = [](std::atomic<std::uint64_t>& count) -> std::uint64_t {
    return count == 0 ? 0 : count.exchange(0);
  };
  for (const std::unique_ptr<Counter>& counter : counters_) {
    const std::uint64_t increase = drain(counter->increase_);
    if (increase != 0 && counter->series_ != nullptr) counter->series_->Add(increase);
  }
  for (const std::unique_ptr<Histogram>& histogram : histograms_) {
    counts_.clear();
    bool any = false;
    for (std::atomic<std::uint64_t>& count : histogram->counts_)
      any |= counts_.emplace_back(drain(count)) != 0;
    // Observe() adds to the sum first. So a value may be flushed before its count, but never after.
    if (any && histogram->series_ != nullptr)
      histogram->series_->Add(counts_, histogram->sum_.exchange(0));
  }
}

}  // namespace tenure
