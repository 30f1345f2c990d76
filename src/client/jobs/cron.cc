// Cron(): the ticks of a cron expression in a time zone.
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/civil_time.h"
#include "base/escape.h"
#include "client/jobs/cron_expression.h"
#include "tenure/schedule.h"

namespace tenure {
namespace {

using client_internal::CronExpression;

// A date falls on each weekday within 40 years, even 29 February.
constexpr int kCronLooksAheadDays = 41 * 366;

// The rule of DailyAt: each matching time of day is due once.
absl::Time NextFixedTick(const CronExpression& expression, absl::TimeZone zone, absl::Time time) {
  const absl::CivilDay last = absl::ToCivilDay(time, zone) + kCronLooksAheadDays;
  std::optional<absl::CivilMinute> minute = absl::ToCivilMinute(time, zone);
  while ((minute = expression.FirstFrom(*minute + 1, last))) {
    const absl::Time tick = absl::FromCivil(*minute, zone);
    if (tick > time) return tick;  // it is not, during the second of two repeated hours
  }
  return absl::InfiniteFuture();
}

// The first moment after `time` at which the clocks show a matching minute. It searches one stretch
// between two changes of the clocks after the other.
absl::Time NextTickOfClock(const CronExpression& expression, absl::TimeZone zone, absl::Time time) {
  const absl::CivilDay last = absl::ToCivilDay(time, zone) + kCronLooksAheadDays;
  for (absl::Time from = absl::FromUnixSeconds(absl::ToUnixSeconds(time) + 1);;) {
    const absl::CivilSecond shown = absl::ToCivilSecond(from, zone);
    absl::TimeZone::CivilTransition change;
    const bool changes = zone.NextTransition(from, &change) && absl::CivilDay(change.from) <= last;
    const std::optional<absl::CivilMinute> minute = expression.FirstFrom(
        absl::CivilMinute(shown + 59), changes ? absl::CivilDay(change.from) : last);
    if (minute.has_value() && (!changes || *minute < change.from))
      return from + absl::Seconds(absl::CivilSecond(*minute) - shown);
    if (!changes) return absl::InfiniteFuture();
    from += absl::Seconds(change.from - shown);
  }
}

}  // namespace

Schedule Cron(TextArg expression, TextArg zone) {
  const auto invalid = [&](const auto&... why) {
    return Schedule::Invalid(
        absl::StrCat("the cron expression '", Escaped(expression), "' ", why...));
  };
  const absl::StatusOr<CronExpression> parsed = CronExpression::Parse(expression);
  if (!parsed.ok()) return invalid("is not valid: ", parsed.status().message());
  absl::TimeZone loaded;
  if (!absl::LoadTimeZone(std::string(zone), &loaded)) {
    return invalid("has the time zone '", Escaped(zone),
                   "', which cannot be loaded: give a name such as Europe/Berlin, "
                   "and install the package tzdata");
  }
  const auto next = [expression = *parsed, loaded](absl::Time time) {
    return expression.follows_clock() ? NextTickOfClock(expression, loaded, time)
                                      : NextFixedTick(expression, loaded, time);
  };
  // Any moment will do from which the zone has today's rules.
  if (next(absl::FromCivil(absl::CivilYear(2030), loaded)) == absl::InfiniteFuture())
    return invalid("never fires: check its day and its month");
  return next;
}

}  // namespace tenure
