// A MetricSink on prometheus-cpp.
//
// A scrape must not hold up a Loop. prometheus-cpp locks as follows
// (https://github.com/jupp0r/prometheus-cpp/tree/v1.0.1/core/src):
// - registry.cc: Collect() holds the registry's mutex while it copies all families, also the
//   embedder's. Registering a family needs that mutex, so only Describe() does it.
// - family.cc: adding or removing a series waits while that one family is copied.
// - histogram.cc: ObserveMultiple() waits while that one histogram is copied.
// - gauge.cc, counter.cc: these are atomic.
// No mutex is held while the copy is turned into text and sent.
#include <prometheus/counter.h>
#include <prometheus/family.h>
#include <prometheus/gauge.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "tenure/prometheus/metrics.h"

namespace tenure {
namespace {

class PrometheusCounter final : public MetricSink::Counter {
 public:
  explicit PrometheusCounter(prometheus::Counter& counter) : counter_(counter) {}
  void Add(std::uint64_t amount) override { counter_.Increment(static_cast<double>(amount)); }

 private:
  prometheus::Counter& counter_;
};

class PrometheusHistogram final : public MetricSink::Histogram {
 public:
  explicit PrometheusHistogram(prometheus::Histogram& histogram) : histogram_(histogram) {}
  void Add(absl::Span<const std::uint64_t> counts, double sum) override {
    histogram_.ObserveMultiple(std::vector<double>(counts.begin(), counts.end()), sum);
  }

 private:
  prometheus::Histogram& histogram_;
};

// Family::Add() returns the same gauge for the same labels, and Family::Remove() frees it. So the
// users of each gauge are counted, across all sinks.
class PrometheusGauge final : public MetricSink::Gauge {
 public:
  PrometheusGauge(prometheus::Family<prometheus::Gauge>& family, const MetricLabels& labels)
      : family_(family) {
    const std::lock_guard lock(users().mutex);
    gauge_ = &family_.Add(labels);
    ++users().counts[gauge_];
  }
  ~PrometheusGauge() override {
    const std::lock_guard lock(users().mutex);
    if (--users().counts[gauge_] != 0) return;
    users().counts.erase(gauge_);
    family_.Remove(gauge_);
  }
  void Set(double value) override { gauge_->Set(value); }

 private:
  struct Users {
    std::mutex mutex;
    std::map<const prometheus::Gauge*, int> counts;
  };
  // Never destroyed, because a member may stop during exit().
  static Users& users() {
    static Users& all = *new Users;
    return all;
  }

  prometheus::Family<prometheus::Gauge>& family_;
  prometheus::Gauge* gauge_ = nullptr;
};

class PrometheusSink final : public MetricSink {
 public:
  PrometheusSink(std::shared_ptr<prometheus::Registry> registry, MetricLabels labels)
      : registry_(std::move(registry)), labels_(std::move(labels)) {}

  void Describe(const MetricInfo& metric) override {
    switch (metric.type) {
      case MetricInfo::Type::kCounter:
        return Register(metric, prometheus::BuildCounter(), counters_);
      case MetricInfo::Type::kGauge:
        return Register(metric, prometheus::BuildGauge(), gauges_);
      case MetricInfo::Type::kHistogram:
        return Register(metric, prometheus::BuildHistogram(), histograms_);
    }
  }

  std::unique_ptr<Counter> OpenCounter(const MetricInfo& metric,
                                       const MetricLabels& labels) override {
    return Open<Counter>(metric, labels, counters_, [](auto& family, const MetricLabels& all) {
      return std::make_unique<PrometheusCounter>(family.Add(all));
    });
  }

  std::unique_ptr<Gauge> OpenGauge(const MetricInfo& metric, const MetricLabels& labels) override {
    return Open<Gauge>(metric, labels, gauges_, [](auto& family, const MetricLabels& all) {
      return std::make_unique<PrometheusGauge>(family, all);
    });
  }

  std::unique_ptr<Histogram> OpenHistogram(const MetricInfo& metric,
                                           const MetricLabels& labels) override {
    return Open<Histogram>(metric, labels, histograms_, [&](auto& family, const MetricLabels& all) {
      if (all.contains("le")) throw std::invalid_argument("le is the label of a bucket");
      const std::vector<double> bounds(metric.bounds.begin(), metric.bounds.end());
      return std::make_unique<PrometheusHistogram>(family.Add(all, bounds));
    });
  }

 private:
  // By name. Null if the registry has rejected the name.
  template <typename Metric>
  using Families = std::map<std::string, prometheus::Family<Metric>*>;

  // The families have no constant labels, because a registry refuses a second family of one name
  // with other constant labels (registry.cc).
  template <typename Metric, typename Builder>
  prometheus::Family<Metric>* TryRegister(const char* name, const char* help, Builder builder) {
    try {
      return &builder.Name(name).Help(help).Register(*registry_);
    } catch (const std::invalid_argument&) {
      return nullptr;
    }
  }

  template <typename Builder, typename Metric>
  void Register(const MetricInfo& metric, Builder builder, Families<Metric>& families) {
    const std::lock_guard registering(register_mutex_);
    if (families.contains(metric.name)) return;
    prometheus::Family<Metric>* const family =
        TryRegister<Metric>(metric.name, metric.help, std::move(builder));
    const std::lock_guard lock(mutex_);
    families.emplace(metric.name, family);
  }

  template <typename Series, typename Metric, typename Make>
  std::unique_ptr<Series> Open(const MetricInfo& metric, const MetricLabels& labels,
                               const Families<Metric>& families, Make make) {
    prometheus::Family<Metric>* family = nullptr;
    {
      const std::lock_guard lock(mutex_);
      if (const auto found = families.find(metric.name); found != families.end())
        family = found->second;
    }
    if (family == nullptr) return Reject<Series>("name");
    MetricLabels all = labels_;
    all.insert(labels.begin(), labels.end());
    if (all.size() != labels_.size() + labels.size()) return Reject<Series>("label");
    // One such value would make Prometheus reject the whole scrape.
    for (const auto& [name, value] : all) {
      if (!IsUtf8(value)) return Reject<Series>("label");
    }
    try {
      return make(*family, all);
    } catch (const std::invalid_argument&) {
      return Reject<Series>("label");
    }
  }

  template <typename Series>
  std::unique_ptr<Series> Reject(const char* reason) {
    if (rejected_ != nullptr) rejected_->Add({{"reason", reason}}).Increment();
    return nullptr;
  }

  const std::shared_ptr<prometheus::Registry> registry_;
  const MetricLabels labels_;
  // A family without series is not exported.
  prometheus::Family<prometheus::Counter>* const rejected_ = TryRegister<prometheus::Counter>(
      "tenure_rejected_series_total",
      "Series that are missing, because the registry rejected their name or one of their labels.",
      prometheus::BuildCounter());

  // A thread needs both mutexes to change the maps, and one to read them. Only the first is held
  // while waiting for the registry.
  std::mutex register_mutex_;
  std::mutex mutex_;
  Families<prometheus::Counter> counters_;
  Families<prometheus::Gauge> gauges_;
  Families<prometheus::Histogram> histograms_;
};

}  // namespace

std::shared_ptr<MetricSink> NewPrometheusMetrics(std::shared_ptr<prometheus::Registry> registry,
                                                 std::map<std::string, std::string> labels) {
  if (registry == nullptr) return nullptr;
  return std::make_shared<PrometheusSink>(std::move(registry), std::move(labels));
}

}  // namespace tenure
