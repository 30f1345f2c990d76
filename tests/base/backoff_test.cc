#include "base/backoff.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <set>

namespace tenure {
namespace {

auto IsInUpperHalfOf(absl::Duration limit) {
  return ::testing::AllOf(::testing::Ge(limit / 2), ::testing::Le(limit));
}

TEST(BackoffTest, PausesDoubleUpToTheLongestAndBeginAgainAfterReset) {
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    Backoff backoff(absl::Seconds(1), absl::Seconds(6), seed);
    for (const int limit_s : {1, 2, 4, 6, 6, 6})
      EXPECT_THAT(backoff.Next(), IsInUpperHalfOf(absl::Seconds(limit_s)));
    backoff.Reset();
    EXPECT_THAT(backoff.Next(), IsInUpperHalfOf(absl::Seconds(1)));
  }
}

TEST(BackoffTest, LongestPauseAlsoLimitsTheFirst) {
  EXPECT_THAT(Backoff(absl::Minutes(1), absl::Seconds(1), 1).Next(),
              IsInUpperHalfOf(absl::Seconds(1)));
}

TEST(BackoffTest, NeighbouringSeedsSpreadOverTheWholeRange) {
  std::set<std::int64_t> seconds;
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    Backoff backoff(absl::Seconds(20), absl::Seconds(20), seed);
    seconds.insert(absl::ToInt64Seconds(backoff.Next()));
  }
  EXPECT_EQ(seconds.size(), 10u);
}

}  // namespace
}  // namespace tenure
