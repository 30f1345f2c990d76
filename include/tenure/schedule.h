// SPDX-License-Identifier: Apache-2.0
// The times at which a ScheduledJob is due. Each such time is a *tick*.
#ifndef TENURE_SCHEDULE_H_
#define TENURE_SCHEDULE_H_

#include "tenure/internal/toolchain.h"

#include <chrono>
#include <functional>
#include <string>
#include <type_traits>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"

namespace tenure {

// Copyable. Thread-safe if its function is.
class Schedule {
 public:
  Schedule() = default;  // is empty
  // Your own ticks, for example from a calendar. `next(time)` returns the first tick after
  // `time`, or absl::InfiniteFuture() if there is none. All replicas must compute the same ticks,
  // so `time + absl::Hours(1)` is no schedule. `next` also gets times of the last four years.
  template <typename Next>
    requires std::is_invocable_r_v<absl::StatusOr<absl::Time>, Next&, absl::Time>
  Schedule(Next next) : next_(std::move(next)) {}
  // A schedule whose arguments are not allowed. `why` becomes the message of status().
  static Schedule Invalid(std::string why);

  // kInvalidArgument if the schedule is empty, or its arguments are not allowed. Such a schedule
  // ends its job. An error of your own function does not: the job reports it, and asks again.
  absl::Status status() const;

  // The first tick after `time`, or absl::InfiniteFuture(). kInvalidArgument: status()
  // is an error, or the function has failed, thrown or contradicted itself.
  absl::StatusOr<absl::Time> After(absl::Time time) const;
  // The last tick up to and including `time`. absl::InfinitePast() if there is none in the four
  // years before. The errors are those of After, which it calls up to about a hundred times.
  absl::StatusOr<absl::Time> UpTo(absl::Time time) const;

 private:
  std::function<absl::StatusOr<absl::Time>(absl::Time)> next_;
  std::string why_invalid_;
};

// Each multiple of `period` since 1970-01-01 00:00 UTC, plus `offset`. Every(1h, 5min) is due five
// minutes after each full hour. `period` must be above zero, and both must be finite. `offset` may
// be negative.
Schedule Every(DurationArg period, DurationArg offset = absl::ZeroDuration());
// std::chrono's months and years have an average length, and do not follow the calendar. Use Cron.
Schedule Every(std::chrono::months, auto...) = delete;  // use Cron
Schedule Every(std::chrono::years, auto...) = delete;   // use Cron

// Once a day, when the clocks of `zone` show `time_of_day`, such as 2h + 30min. That must be whole
// seconds, and below 24 h. If the clocks repeat that time, the tick is the first of the two. If
// they skip it, the tick is the moment of their jump.
Schedule DailyAt(DurationArg time_of_day, absl::TimeZone zone = absl::UTCTimeZone());

// The ticks of a line of crontab(5), such as "0 3 * * MON-FRI", in the time zone of that name, such
// as "Europe/Berlin". Schedule::status() says if the expression is malformed or never fires, or if
// the zone cannot be loaded.
//
// The five fields are minute, hour, day of the month, month and day of the week (0 and 7 are
// Sunday). Each is a list of values, ranges and `*`, which may also be written `?`. Months and
// weekdays also have English names. `L` is a month's last day, and `MON#1` its first Monday. The
// day before a `#` must be a name, because other schedulers disagree about its number. In place of
// the fields, you can write @hourly, @daily, @midnight, @weekly, @monthly, @yearly or @annually.
//
// An element may have a step, as in `*/5`. `5/15` runs from 5 to the field's end, which for
// weekdays is Saturday. A step begins again with each hour, day, month or year. So a step above 60
// for minutes, or above 24 for hours, is refused. For a period of 90 minutes, use Every.
//
// If one of the two day fields begins with `*`, a day must match both. Otherwise either suffices.
//
// If the minute or the hour begins with `*`, the ticks follow the clocks of `zone`. They come in
// both repeated hours, and not in a skipped one. Other times follow the rules of DailyAt.
Schedule Cron(TextArg expression, TextArg zone = "UTC");

}  // namespace tenure

#endif  // TENURE_SCHEDULE_H_
