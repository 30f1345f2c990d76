// The types that TextArg and DurationArg accept.
#include "tenure/arguments.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

#include "gtest/gtest.h"
#include "tenure/local.h"
#include "tests/support/status.h"

namespace tenure::arguments_test {
namespace {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

std::string Text(TextArg text) { return std::string(text); }
absl::Duration Time(DurationArg duration) { return duration; }

TEST(ArgumentsTest, TextArgAcceptsAllStringTypes) {
  struct Name {
    operator absl::string_view() const { return "own"; }
  };
  const std::string text = "text";
  EXPECT_EQ(Text("text"), text);
  EXPECT_EQ(Text(text), text);
  EXPECT_EQ(Text(std::string_view(text)), text);
  EXPECT_EQ(Text(absl::string_view(text)), text);
  EXPECT_EQ(Text(Name()), "own");
  EXPECT_EQ(Text({text.data(), 2}), "te");
  EXPECT_EQ(Text({}), "");
}

TEST(ArgumentsTest, DurationArgAcceptsAbseilAndChronoDurations) {
  EXPECT_EQ(Time(absl::Seconds(2)), absl::Seconds(2));
  EXPECT_EQ(Time(2s), absl::Seconds(2));
  EXPECT_EQ(Time(-1500ms), absl::Milliseconds(-1500));
  EXPECT_EQ(Time(std::chrono::days(2)), absl::Hours(48));
  EXPECT_EQ(Time(std::chrono::duration<double>(0.25)), absl::Milliseconds(250));
  EXPECT_EQ(Time(std::chrono::duration<double, std::chrono::days::period>(3600s)), absl::Hours(1));
  EXPECT_EQ(Time(std::chrono::nanoseconds::max()),
            absl::Nanoseconds(std::numeric_limits<std::int64_t>::max()));
  EXPECT_EQ(Time(std::chrono::hours::max()), absl::InfiniteDuration());
}

TEST(ArgumentsTest, OverflowingDurationsBecomeInfiniteAndNanBecomesNegativeInfinite) {
  using Seconds = std::chrono::duration<double>;
  using Limits = std::numeric_limits<double>;
  EXPECT_EQ(Time(std::chrono::hours::min()), -absl::InfiniteDuration());
  EXPECT_EQ(Time(Seconds::max()), absl::InfiniteDuration());
  EXPECT_EQ(Time(Seconds(Limits::infinity())), absl::InfiniteDuration());
  EXPECT_EQ(Time(Seconds(-Limits::infinity())), -absl::InfiniteDuration());
  EXPECT_EQ(Time(Seconds(Limits::quiet_NaN())), -absl::InfiniteDuration());
  EXPECT_EQ(Time(std::chrono::duration<std::uint64_t>::max()), absl::InfiniteDuration());
  EXPECT_GT(Time(std::chrono::duration<std::uint64_t, std::nano>::max()), absl::Hours(5'000'000));
  EXPECT_EQ(Time(std::chrono::duration<double, std::pico>(1e19)), absl::Seconds(10'000'000));
}

TEST(ArgumentsTest, CallsAcceptStdStringViewAndChronoDurations) {
  Coordinator coordinator = *OpenLocal();
  const std::string_view name = "a";
  absl::StatusOr<LockGuard> guard = coordinator.mutex(name).Lock({.wait = 1s});
  ASSERT_OK(guard);
  EXPECT_OK(guard->Unlock(1s));
  absl::StatusOr<Leadership> leadership = coordinator.election(name).Campaign(name);
  ASSERT_OK(leadership);
  EXPECT_EQ(leadership->value(), name);
  EXPECT_OK(coordinator.idempotency(name).Begin(name, name, {.wait = 1s}));
}

TEST(ArgumentsTest, OptionsTakeChronoDurationsAndGiveAbseilDurations) {
  LockOptions options{.wait = 3s, .lock_delay = absl::Seconds(2)};
  options.hold_limit = 1500ms;
  EXPECT_EQ(options.wait + options.lock_delay + options.hold_limit, absl::Milliseconds(6500));
  EXPECT_EQ(absl::Minutes(1) / options.wait, 20);
  EXPECT_EQ(options.wait / options.hold_limit, 2);
  EXPECT_EQ(options.wait / absl::Seconds(1), 3);
  EXPECT_EQ(options.wait / 3, absl::Seconds(1));
  EXPECT_EQ(std::min<absl::Duration>(options.wait, absl::Seconds(1)), absl::Seconds(1));
  EXPECT_EQ(OpenLocal()->OpenSession({.ttl = 7s})->ttl(), absl::Seconds(7));
}

}  // namespace
}  // namespace tenure::arguments_test
