// The schedule and the histogram of `tenure bench`.
#include "cli/bench/schedule.h"

#include <gtest/gtest.h>

#include <chrono>

#include "cli/bench/histogram.h"

namespace tenure::bench {
namespace {

using namespace std::chrono_literals;

TEST(Schedule, GapsAreExponentialWithTheMeanOfTheRate) {
  Schedule schedule(1000, Schedule::Time(), /*seed=*/1);
  Histogram gaps;
  while (schedule.due() < Schedule::Time(100s)) {
    const Schedule::Time last = schedule.due();
    schedule.Advance();
    gaps.Add(schedule.due() - last);
  }
  EXPECT_NEAR(gaps.total(), 100'000, 1000);
  EXPECT_NEAR(gaps.Quantile(0.5), 693, 20);     // ln 2 ms
  EXPECT_NEAR(gaps.Quantile(0.99), 4605, 200);  // ln 100 ms
}

TEST(Histogram, LastQuantileIsTheLongestLatency) {
  Histogram latencies;
  EXPECT_EQ(latencies.Quantile(1), 0);
  latencies.Add(1ms);
  latencies.Add(64ms);
  EXPECT_NEAR(latencies.Quantile(0), 1000, 16);
  EXPECT_NEAR(latencies.Quantile(1), 64'000, 1000);
}

}  // namespace
}  // namespace tenure::bench
