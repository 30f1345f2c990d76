// Cron expressions: their syntax, and their ticks around changes of the clocks.
#include <gmock/gmock.h>

#include <chrono>
#include <iterator>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/civil_time.h"
#include "tenure/schedule.h"
#include "tests/support/status.h"

namespace tenure::cron_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// The next ticks after the start of `day`, as the clocks of `zone` show them.
std::vector<std::string> Ticks(const char* expression, absl::CivilDay day, int count,
                               const char* name = "UTC") {
  absl::TimeZone zone;
  EXPECT_TRUE(absl::LoadTimeZone(name, &zone));
  const Schedule schedule = Cron(expression, name);
  std::vector<std::string> ticks;
  for (absl::Time time = absl::FromCivil(day, zone); count > 0; --count) {
    time = schedule.After(time).value();
    ticks.push_back(absl::FormatTime("%F %R%z", time, zone));
  }
  return ticks;
}

constexpr absl::CivilDay kTuesday(2030, 1, 1);

TEST(CronTest, EachSpellingEqualsItsPlainForm) {
  for (const auto& [spelled, plain] : std::vector<std::pair<const char*, const char*>>{
           {"0 3 * * MON-FRI", "0 3 * * 1-5"},
           {" 00\t03  * Jan,june,SEPT sunday\n", "0 3 * 1,6,9 7"},
           {"0 0 * * sat-sun", "0 0 * * 0,6"},
           {"0 0 ? * MON", "0 0 * * 1"},
           {"?/20 ? 5 ? ?", "*/20 * 5 * *"},
           {"0/15 5/6 * * *", "0,15,30,45 5,11,17,23 * * *"},
           {"0 0 * * MON/2", "0 0 * * 1,3,5"},
           {"0 0 * * 7/2", "0 0 * * 0"},
           {"*/60 */24 * * *", "0 0 * * *"},
           {"0 0 5-31/18446744073709551615 */13 MON/8", "0 0 5 1 MON"},
           {"0 0 */100,1-7 * MON", "0 0 ? * mon#1"},
           {"0 0 * * SUN#5,SAT#2", "0 0 * * saturday#2,sunday#5"},
           {"@hourly", "0 * * * *"},
           {"@DAILY", "0 0 * * *"},
           {"@midnight", "0 0 * * *"},
           {"@weekly", "0 0 * * 0"},
           {"@monthly", "0 0 1 * *"},
           {"@yearly", "0 0 1 1 *"},
           {"@annually", "0 0 1 1 *"}})
    EXPECT_EQ(Ticks(spelled, kTuesday, 20), Ticks(plain, kTuesday, 20)) << spelled;
}

TEST(CronTest, DayMatchesEitherFieldUnlessOneBeginsWithAStar) {
  EXPECT_THAT(Ticks("0 0 1-31/2 * MON", kTuesday, 4),
              ElementsAre("2030-01-03 00:00+0000", "2030-01-05 00:00+0000", "2030-01-07 00:00+0000",
                          "2030-01-09 00:00+0000"));
  EXPECT_THAT(Ticks("0 0 */2 * MON", kTuesday, 2),
              ElementsAre("2030-01-07 00:00+0000", "2030-01-21 00:00+0000"));
  EXPECT_THAT(Ticks("0 0 29 2 */7", absl::CivilDay(2088, 3, 1), 1),
              ElementsAre("2128-02-29 00:00+0000"));
}

TEST(CronTest, LastDayAndNthWeekdayFollowTheMonth) {
  EXPECT_THAT(
      Ticks("0 0 15,L * *", absl::CivilDay(2032, 1, 20), 3),
      ElementsAre("2032-01-31 00:00+0000", "2032-02-15 00:00+0000", "2032-02-29 00:00+0000"));
  EXPECT_THAT(Ticks("0 0 * * MON#1", kTuesday, 4),
              ElementsAre("2030-01-07 00:00+0000", "2030-02-04 00:00+0000", "2030-03-04 00:00+0000",
                          "2030-04-01 00:00+0000"));
  EXPECT_THAT(Ticks("0 0 * 2 SUN#5", kTuesday, 1), ElementsAre("2032-02-29 00:00+0000"));
}

TEST(CronTest, OnlyAStarInTheMinuteOrTheHourFollowsTheClock) {
  constexpr absl::CivilDay kSpring(2030, 3, 31), kAutumn(2030, 10, 27);
  EXPECT_THAT(Ticks("15,30 2 * * *", kSpring, 2, "Europe/Berlin"),
              ElementsAre("2030-03-31 03:00+0200", "2030-04-01 02:15+0200"));
  EXPECT_THAT(Ticks("30 2 * * *", kAutumn, 2, "Europe/Berlin"),
              ElementsAre("2030-10-27 02:30+0200", "2030-10-28 02:30+0100"));
  EXPECT_THAT(Ticks("*/60 2 * * *", kSpring, 1, "Europe/Berlin"),
              ElementsAre("2030-04-01 02:00+0200"));
  EXPECT_THAT(
      Ticks("30 */2 * * *", kAutumn, 3, "Europe/Berlin"),
      ElementsAre("2030-10-27 00:30+0200", "2030-10-27 02:30+0200", "2030-10-27 02:30+0100"));
}

TEST(CronTest, EachErrorNamesItsCause) {
  for (const auto& [expression, cause] :
       std::vector<std::pair<const char*, const char*>>{{"", "five fields"},
                                                        {"0 0 3 * * *", "five fields"},
                                                        {"@often", "five fields"},
                                                        {"@reboot", "names no time"},
                                                        {"60 * * * *", "'60' is no minute"},
                                                        {"+1 * * * *", "no minute"},
                                                        {"1,,2 * * * *", "no minute"},
                                                        {"* 24 * * *", "no hour"},
                                                        {"* * 0 * *", "no day of the month"},
                                                        {"* * L-3 * *", "no day of the month"},
                                                        {"L * * * *", "no minute"},
                                                        {"* * 1#1 * *", "no day of the month"},
                                                        {"* * * ma *", "no month"},
                                                        {"* * * * MON#6", "from 1 to 5"},
                                                        {"* * * * MON#", "from 1 to 5"},
                                                        {"* * * * *#1", "no day of the week"},
                                                        {"* * * * 8", "no day of the week"},
                                                        {"* 22-2 * * *", "backwards"},
                                                        {"*/0 * * * *", "step"},
                                                        {"*/61 * * * *", "use Every"},
                                                        {"5,10-50/90 * * * *", "every 90 minutes"},
                                                        {"0 */25 * * *", "use Every"},
                                                        {"0 0/36 * * *", "every 36 hours"},
                                                        {"15 10 ? * 6#3", "as in FRI#3"},
                                                        {"15 10 ? * MON#1,0#3", "the day's name"},
                                                        {"0 0 30 2 *", "never fires"},
                                                        {"0 0 31 4,6 *", "never fires"},
                                                        {"* 2 25-31 3 */7", "never fires"}}) {
    const Schedule schedule = Cron(expression, "Europe/Berlin");
    EXPECT_TRUE(absl::IsInvalidArgument(schedule.status())) << expression;
    EXPECT_THAT(schedule.status().message(), HasSubstr(cause));
    EXPECT_EQ(schedule.After(absl::UnixEpoch()).status(), schedule.status());
  }
  for (const char* zone : {"Europe/Nowhere", ""})
    EXPECT_THAT(Cron("@daily", zone).status().message(), HasSubstr("tzdata")) << zone;
}

template <typename Period>
constexpr bool kIsPeriod = requires(Period period) { Every(period); };
static_assert(kIsPeriod<std::chrono::weeks> && kIsPeriod<std::chrono::duration<double>> &&
              kIsPeriod<absl::Duration>);
static_assert(!kIsPeriod<std::chrono::months> && !kIsPeriod<std::chrono::years>);

// A random field, as a text and as the values that it stands for.
struct Field {
  Field(std::mt19937& random, int min, int max, int star_percent) {
    const auto draw = [&random](int from, int to) {
      return std::uniform_int_distribution(from, to)(random);
    };
    is_star = draw(1, 100) <= star_percent;
    for (int element = 0, count = is_star ? 1 : draw(1, 3); element < count; ++element) {
      // Most changes of the clocks come in the first hours of a day.
      const int first = is_star ? min : draw(min, max == 23 && draw(0, 1) == 0 ? 3 : max);
      const int last = is_star ? max : draw(0, 1) == 0 ? first : draw(first, max);
      const int step = first < last && draw(0, 2) == 0 ? draw(1, max / 2) : 1;
      absl::StrAppend(&text, element == 0 ? "" : ",",
                      is_star         ? "*"
                      : first == last ? absl::StrCat(first)
                                      : absl::StrCat(first, "-", last),
                      step == 1 ? "" : absl::StrCat("/", step));
      for (int value = first; value <= last; value += step) values.insert(value);
    }
  }
  bool Has(int value) const { return values.contains(value); }

  bool is_star = false;
  std::string text;
  std::set<int> values;
};

// The search wakes each minute, as cron does. For a fixed time it checks all minutes that the
// clocks have newly passed.
TEST(CronTest, AgreesWithAPlainSearchAroundChangesOfTheClocks) {
  const std::pair<const char*, absl::CivilDay> changes[] = {
      {"UTC", absl::CivilDay(2028, 2, 29)},
      {"Europe/Berlin", absl::CivilDay(2030, 3, 31)},
      {"Europe/Berlin", absl::CivilDay(2030, 10, 27)},
      {"America/New_York", absl::CivilDay(2050, 11, 6)},
      {"America/Havana", absl::CivilDay(2030, 3, 10)},
      {"America/Santiago", absl::CivilDay(2030, 4, 7)},
      {"Australia/Lord_Howe", absl::CivilDay(2030, 4, 7)},
      {"Australia/Lord_Howe", absl::CivilDay(2030, 10, 6)},
      {"Pacific/Apia", absl::CivilDay(2011, 12, 30)},
      {"Asia/Kathmandu", absl::CivilDay(2031, 1, 1)}};
  int ticks = 0;
  for (unsigned seed = 0; seed < 300; ++seed) {
    std::mt19937 random(seed);
    const auto& [name, day_of_change] = changes[seed % std::size(changes)];
    const Field minute(random, 0, 59, 25), hour(random, 0, 23, 25), day(random, 1, 31, 70),
        month(random, 1, 12, 90), weekday(random, 0, 7, 70);
    const auto matches = [&](absl::CivilMinute time) {
      const int number = (static_cast<int>(absl::GetWeekday(time)) + 1) % 7;
      const bool by_weekday = weekday.Has(number) || weekday.Has(number + 7),
                 by_date = day.Has(time.day());
      return minute.Has(time.minute()) && hour.Has(time.hour()) && month.Has(time.month()) &&
             (day.is_star || weekday.is_star ? by_date && by_weekday : by_date || by_weekday);
    };
    const std::string text = absl::StrCat(minute.text, " ", hour.text, " ", day.text, " ",
                                          month.text, " ", weekday.text);
    SCOPED_TRACE(absl::StrCat(text, " in ", name));
    const Schedule schedule = Cron(text, name);
    absl::TimeZone zone;
    ASSERT_TRUE(absl::LoadTimeZone(name, &zone));

    const absl::Time start = absl::FromCivil(day_of_change - 1, zone),
                     end = start + absl::Hours(72);
    absl::CivilMinute passed = absl::ToCivilMinute(start, zone);
    absl::Time last = start;
    for (absl::Time now = start + absl::Minutes(1); now <= end; now += absl::Minutes(1)) {
      const absl::CivilMinute shown = absl::ToCivilMinute(now, zone);
      bool is_due = (minute.is_star || hour.is_star) && matches(shown);
      while (!minute.is_star && !hour.is_star && passed < shown) is_due |= matches(++passed);
      if (!is_due) continue;
      ASSERT_EQ(schedule.After(last).value(), now) << "after " << last;
      ASSERT_EQ(schedule.After(now - absl::Nanoseconds(1)).value(), now);
      last = now;
      ++ticks;
    }
    EXPECT_GT(schedule.After(last).value_or(absl::InfiniteFuture()), end);
  }
  EXPECT_GT(ticks, 10'000);
}

}  // namespace
}  // namespace tenure::cron_test
