#include "monitoring/metric_tee.h"

#include <cstdint>
#include <utility>

#include "absl/types/span.h"

namespace tenure::monitoring {
namespace {

struct CounterTee final : MetricSink::Counter {
  void Add(std::uint64_t amount) override {
    first->Add(amount);
    second->Add(amount);
  }
  std::unique_ptr<Counter> first, second;
};

struct GaugeTee final : MetricSink::Gauge {
  void Set(double value) override {
    first->Set(value);
    second->Set(value);
  }
  std::unique_ptr<Gauge> first, second;
};

struct HistogramTee final : MetricSink::Histogram {
  void Add(absl::Span<const std::uint64_t> counts, double sum) override {
    first->Add(counts, sum);
    second->Add(counts, sum);
  }
  std::unique_ptr<Histogram> first, second;
};

template <typename Tee, typename Series>
std::unique_ptr<Series> BothSeries(std::unique_ptr<Series> first, std::unique_ptr<Series> second) {
  if (first == nullptr) return second;
  if (second == nullptr) return first;
  auto tee = std::make_unique<Tee>();
  tee->first = std::move(first);
  tee->second = std::move(second);
  return tee;
}

class MetricTee final : public MetricSink {
 public:
  MetricTee(std::shared_ptr<MetricSink> first, std::shared_ptr<MetricSink> second)
      : first_(std::move(first)), second_(std::move(second)) {}

  void Describe(const MetricInfo& metric) override {
    first_->Describe(metric);
    second_->Describe(metric);
  }
  std::unique_ptr<Counter> OpenCounter(const MetricInfo& metric,
                                       const MetricLabels& labels) override {
    return BothSeries<CounterTee>(first_->OpenCounter(metric, labels),
                                  second_->OpenCounter(metric, labels));
  }
  std::unique_ptr<Gauge> OpenGauge(const MetricInfo& metric, const MetricLabels& labels) override {
    return BothSeries<GaugeTee>(first_->OpenGauge(metric, labels),
                                second_->OpenGauge(metric, labels));
  }
  std::unique_ptr<Histogram> OpenHistogram(const MetricInfo& metric,
                                           const MetricLabels& labels) override {
    return BothSeries<HistogramTee>(first_->OpenHistogram(metric, labels),
                                    second_->OpenHistogram(metric, labels));
  }

 private:
  const std::shared_ptr<MetricSink> first_, second_;
};

}  // namespace

std::shared_ptr<MetricSink> NewMetricTee(std::shared_ptr<MetricSink> first,
                                         std::shared_ptr<MetricSink> second) {
  if (first == nullptr) return second;
  if (second == nullptr) return first;
  return std::make_shared<MetricTee>(std::move(first), std::move(second));
}

}  // namespace tenure::monitoring
