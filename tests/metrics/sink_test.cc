// Tests the sink for prometheus-cpp, and the tallies that feed a sink.
#include <prometheus/counter.h>
#include <prometheus/gauge.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <thread>
#include <vector>

#include "base/tallies.h"
#include "gtest/gtest.h"
#include "tenure/local.h"
#include "tenure/prometheus/metrics.h"
#include "tests/metrics/scrape.h"
#include "tests/support/status.h"

namespace tenure {
namespace {

constexpr double kTestBounds[] = {0.001, 1};
constexpr MetricInfo kTestCounter = {MetricInfo::Type::kCounter, "test_total", "A counter."};
constexpr MetricInfo kTestGauge = {MetricInfo::Type::kGauge, "test_level", "A gauge."};
constexpr MetricInfo kTestHistogram = {MetricInfo::Type::kHistogram, "test_seconds", "A histogram.",
                                       kTestBounds};

class SinkTest : public ::testing::Test {
 protected:
  std::shared_ptr<MetricSink> NewSink(const MetricLabels& labels = {}) {
    std::shared_ptr<MetricSink> sink = NewPrometheusMetrics(registry_, labels);
    for (const MetricInfo* metric : {&kTestCounter, &kTestGauge, &kTestHistogram})
      sink->Describe(*metric);
    return sink;
  }

  const std::shared_ptr<prometheus::Registry> registry_ = std::make_shared<prometheus::Registry>();
};

TEST_F(SinkTest, NullRegistryGivesNoSink) { EXPECT_EQ(NewPrometheusMetrics(nullptr), nullptr); }

TEST_F(SinkTest, GaugeThatTwoSinksOpenedStaysUntilBothHaveClosedIt) {
  const auto first_sink = NewSink();
  const auto second_sink = NewSink();
  auto first = first_sink->OpenGauge(kTestGauge, {{"a", "1"}});
  auto second = second_sink->OpenGauge(kTestGauge, {{"a", "1"}});
  first = nullptr;
  second->Set(7);
  EXPECT_EQ(Scrape(*registry_, "test_level"), 7);
  second = nullptr;
  EXPECT_EQ(Scrape(*registry_, "test_level"), std::nullopt);
}

TEST_F(SinkTest, SinksWithDifferentLabelsShareARegistry) {
  NewSink({{"shard", "a"}})->OpenCounter(kTestCounter, {})->Add(2);
  NewSink({{"shard", "b"}})->OpenCounter(kTestCounter, {})->Add(3);
  NewSink({{"shard", "b"}})->OpenCounter(kTestCounter, {})->Add(4);
  EXPECT_EQ(Scrape(*registry_, "test_total", {{"shard", "a"}}), 2);
  EXPECT_EQ(Scrape(*registry_, "test_total", {{"shard", "b"}}), 7);
  EXPECT_EQ(Scrape(*registry_, "tenure_rejected_series_total"), std::nullopt);
}

TEST_F(SinkTest, RejectedSeriesAreLeftOutAndCounted) {
  prometheus::BuildCounter().Name("test_level").Register(*registry_);
  EXPECT_EQ(NewSink()->OpenGauge(kTestGauge, {}), nullptr);
  EXPECT_EQ(NewSink({{"no name", "x"}})->OpenCounter(kTestCounter, {}), nullptr);
  EXPECT_EQ(NewSink({{"kind", "x"}})->OpenCounter(kTestCounter, {{"kind", "lock"}}), nullptr);
  EXPECT_EQ(NewSink({{"le", "x"}})->OpenHistogram(kTestHistogram, {}), nullptr);
  EXPECT_EQ(NewSink({{"shard", "e\xff"}})->OpenCounter(kTestCounter, {}), nullptr);
  EXPECT_EQ(Scrape(*registry_, "tenure_rejected_series_total", {{"reason", "name"}}), 1);
  EXPECT_EQ(Scrape(*registry_, "tenure_rejected_series_total", {{"reason", "label"}}), 4);
}

TEST_F(SinkTest, CoordinatorsShareASinkWhoseRegistryRefusesDuplicates) {
  const auto strict =
      std::make_shared<prometheus::Registry>(prometheus::Registry::InsertBehavior::Throw);
  const std::shared_ptr<MetricSink> sink = NewPrometheusMetrics(strict);
  EXPECT_OK(OpenLocal({.metrics = sink}));
  EXPECT_OK(OpenLocal({.metrics = sink}));
  EXPECT_EQ(Scrape(*strict, "tenure_client_sessions_opened_total"), 0);
  EXPECT_EQ(Scrape(*strict, "tenure_rejected_series_total"), std::nullopt);
}

TEST_F(SinkTest, ValueOnABoundFallsIntoThatBucket) {
  Tallies tallies(NewSink(), {});
  Tallies::Histogram* const histogram = tallies.NewHistogram(kTestHistogram);
  for (const std::int64_t ns : {-5, 1'000'000, 1'000'001, 2'000'000'000}) histogram->ObserveNs(ns);
  tallies.Flush();
  tallies.Flush();
  std::vector<std::uint64_t> counts;
  const std::vector<prometheus::MetricFamily> families = registry_->Collect();
  for (const auto& bucket : families.at(0).metric.at(0).histogram.bucket)
    counts.push_back(bucket.cumulative_count);
  EXPECT_EQ(counts, (std::vector<std::uint64_t>{2, 3, 4}));
  EXPECT_DOUBLE_EQ(Scrape(*registry_, "test_seconds_sum").value_or(0), 2.002000001);
}

TEST_F(SinkTest, NoObservationIsLostWhileOtherThreadsFlushAndScrape) {
  Tallies tallies(NewSink(), {});
  Tallies::Histogram* const histogram = tallies.NewHistogram(kTestHistogram);
  std::atomic<int> running = 2;
  const auto observe = [&] {
    for (int i = 0; i < 20'000; ++i) histogram->Observe(2);
    --running;
  };
  {
    const std::jthread first(observe);
    const std::jthread second(observe);
    const std::jthread scraper([&] {
      while (running > 0) registry_->Collect();
    });
    while (running > 0) tallies.Flush();
  }
  tallies.Flush();
  EXPECT_EQ(Scrape(*registry_, "test_seconds_count"), 40'000);
  EXPECT_EQ(Scrape(*registry_, "test_seconds_sum"), 80'000);
}

}  // namespace
}  // namespace tenure
