#include "tenure/schedule.h"

#include <gtest/gtest.h>

#include <chrono>
#include <iterator>
#include <random>
#include <set>
#include <stdexcept>

#include "absl/time/civil_time.h"
#include "tests/support/status.h"

namespace tenure::schedule_test {
namespace {

using absl::Hours;
using absl::Minutes;

absl::Time Utc(int month, int day, int hour, int minute = 0) {
  return absl::FromCivil(absl::CivilMinute(2030, month, day, hour, minute), absl::UTCTimeZone());
}

TEST(ScheduleTest, PeriodHasItsOffsetAndExcludesTheGivenTime) {
  const Schedule schedule = Every(std::chrono::hours(1), Minutes(5));
  EXPECT_EQ(*schedule.After(Utc(1, 1, 3)), Utc(1, 1, 3, 5));
  EXPECT_EQ(*schedule.After(Utc(1, 1, 3, 5)), Utc(1, 1, 4, 5));
  EXPECT_EQ(*schedule.UpTo(Utc(1, 1, 3, 5)), Utc(1, 1, 3, 5));
  EXPECT_EQ(*Every(Hours(1), -Minutes(65)).After(Utc(1, 1, 3)), Utc(1, 1, 3, 55));
  EXPECT_EQ(*Every(Hours(1)).After(absl::UnixEpoch() - Minutes(1)), absl::UnixEpoch());
}

TEST(ScheduleTest, DailyTickComesOnceOnEachDayOfAYear) {
  for (const char* name : {"Europe/Berlin", "America/Santiago", "Australia/Lord_Howe"}) {
    absl::TimeZone zone;
    ASSERT_TRUE(absl::LoadTimeZone(name, &zone)) << "install tzdata";
    for (const int minutes : {0, 105, 120, 150, 1410}) {
      const Schedule schedule = DailyAt(Minutes(minutes), zone);
      absl::Time tick = absl::FromCivil(absl::CivilDay(2030, 1, 1), zone) - absl::Seconds(1);
      for (absl::CivilDay day(2030, 1, 1); day.year() == 2030; ++day) {
        tick = *schedule.After(tick);
        ASSERT_EQ(absl::ToCivilDay(tick, zone), day) << name << " " << minutes;
        ASSERT_EQ(*schedule.UpTo(tick + Hours(1)), tick) << name << " " << minutes;
      }
    }
  }
}

TEST(ScheduleTest, SkippedTimeIsDueAtTheJumpAndARepeatedOneAtFirst) {
  absl::TimeZone berlin;
  ASSERT_TRUE(absl::LoadTimeZone("Europe/Berlin", &berlin));
  const Schedule schedule = DailyAt(Minutes(150), berlin);
  EXPECT_EQ(*schedule.After(Utc(3, 30, 12)), Utc(3, 31, 1));
  EXPECT_EQ(*schedule.After(Utc(10, 26, 12)), Utc(10, 27, 0, 30));
}

TEST(ScheduleTest, LastTickIsFoundWithFewCallsAmongBurstsAndGaps) {
  std::mt19937_64 random(1);
  const auto up_to_years = [&] {
    return absl::Nanoseconds(random() % (std::uint64_t{1} << (random() % 57)));
  };
  for (int round = 0; round < 50; ++round) {
    const absl::Time burst = Utc(1, 1, 0) - up_to_years() / 2;
    std::set<absl::Time> ticks = {absl::InfinitePast(), absl::InfiniteFuture()};
    for (int i = 0; i < round * round; ++i) ticks.insert(burst - up_to_years() / 2);
    int calls = 0;
    const Schedule schedule = [&](absl::Time time) {
      ++calls;
      return *ticks.upper_bound(time);
    };
    for (const absl::Time now : {Utc(1, 1, 0), burst, burst - absl::Seconds(1)}) {
      calls = 0;
      ASSERT_EQ(*schedule.UpTo(now), *std::prev(ticks.upper_bound(now))) << round;
      EXPECT_LT(calls, 300);
    }
  }
}

TEST(ScheduleTest, InfiniteTimeIsRefused) {
  for (const absl::Time time : {absl::InfinitePast(), absl::InfiniteFuture()})
    EXPECT_TRUE(absl::IsInvalidArgument(DailyAt(Hours(3)).After(time).status()));
}

TEST(ScheduleTest, WhatIsNoScheduleIsRefused) {
  for (const Schedule& schedule : {
           Schedule(),
           Every(absl::ZeroDuration()),
           Every(absl::Nanoseconds(0.25)),
           Every(-Hours(1)),
           Every(absl::InfiniteDuration()),
           Every(Hours(1), -absl::InfiniteDuration()),
           DailyAt(Hours(24)),
           DailyAt(-Hours(1)),
           DailyAt(absl::Milliseconds(3)),
           Schedule([](absl::Time time) { return time; }),
           Schedule([](absl::Time time) { return time + Hours(1); }),
           Schedule([](absl::Time) -> absl::Time { throw std::runtime_error("bad expression"); }),
       }) {
    EXPECT_TRUE(absl::IsInvalidArgument(schedule.After(Utc(1, 1, 0)).status()));
    EXPECT_TRUE(absl::IsInvalidArgument(schedule.UpTo(Utc(1, 1, 0)).status()));
  }
}

TEST(ScheduleTest, NullFunctionIsAnEmptySchedule) {
  const Schedule null = std::function<absl::Time(absl::Time)>();
  EXPECT_EQ(null.status(), Schedule().status());
  EXPECT_EQ(null.After(absl::UnixEpoch()).status(), Schedule().status());
}

}  // namespace
}  // namespace tenure::schedule_test
