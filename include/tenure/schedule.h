// SPDX-License-Identifier: Apache-2.0
// The times at which a ScheduledJob is due. Each such time is a *tick*.
#ifndef TENURE_SCHEDULE_H_
#define TENURE_SCHEDULE_H_

#include <functional>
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
  Schedule() = default;  // has no ticks, and its calls fail
  // Your own ticks, for example from a cron library. `next(time)` returns the first tick after
  // `time`, or absl::InfiniteFuture() if there is none. All replicas must compute the same ticks,
  // so `time + absl::Hours(1)` is no schedule. `next` also gets times of the last four years.
  template <typename Next>
  requires std::is_invocable_r_v<absl::StatusOr<absl::Time>, Next&, absl::Time> Schedule(Next next)
      : next_(std::move(next)) {}

  // The first tick after `time`, or absl::InfiniteFuture(). kInvalidArgument: the schedule's
  // arguments are not allowed, or its function has failed, thrown or contradicted itself.
  absl::StatusOr<absl::Time> After(absl::Time time) const;
  // The last tick up to and including `time`. absl::InfinitePast() if there is none in the four
  // years before. The errors are those of After, which it calls up to about a hundred times.
  absl::StatusOr<absl::Time> UpTo(absl::Time time) const;

 private:
  std::function<absl::StatusOr<absl::Time>(absl::Time)> next_;
};

// Each multiple of `period` since 1970-01-01 00:00 UTC, plus `offset`. Every(1h, 5min) is due five
// minutes after each full hour. `period` must be above zero, and both must be finite. `offset` may
// be negative.
Schedule Every(DurationArg period, DurationArg offset = absl::ZeroDuration());

// Once a day, when the clocks of `zone` show `time_of_day`, such as 2h + 30min. That must be whole
// seconds, and below 24 h. If the clocks repeat that time, the tick is the first of the two. If
// they skip it, the tick is the moment of their jump.
Schedule DailyAt(DurationArg time_of_day, absl::TimeZone zone = absl::UTCTimeZone());

}  // namespace tenure

#endif  // TENURE_SCHEDULE_H_
