#include "tenure/schedule.h"

#include "absl/strings/str_cat.h"
#include "absl/time/civil_time.h"
#include "client/waiting/user_code.h"

namespace tenure {
namespace {

// How far UpTo() searches into the past. Four years, so that it finds a tick on 29 February.
constexpr absl::Duration kScheduleLooksBack = absl::Hours(24 * 366 * 4);

}  // namespace

Schedule Schedule::Invalid(std::string why) {
  Schedule invalid;
  invalid.why_invalid_ = std::move(why);
  return invalid;
}

absl::Status Schedule::status() const {
  if (next_ != nullptr) return absl::OkStatus();
  if (!why_invalid_.empty()) return absl::InvalidArgumentError(why_invalid_);
  return absl::InvalidArgumentError("the job has no schedule: give it one, such as Every(1h)");
}

absl::StatusOr<absl::Time> Schedule::After(absl::Time time) const {
  if (next_ == nullptr) return status();
  if (time == absl::InfinitePast() || time == absl::InfiniteFuture())
    return absl::InvalidArgumentError("a schedule needs a finite time");
  absl::StatusOr<absl::Time> tick;
  bool is_fixed = true;
  absl::Status status = client_internal::RunCatching("the schedule", [&] {
    tick = next_(time);
    if (!tick.ok() || *tick == absl::InfiniteFuture()) return;
    is_fixed = *tick > time && next_(time + (*tick - time) / 2) == tick;
  });
  status.Update(tick.status());
  if (!status.ok()) return absl::InvalidArgumentError(status.message());
  if (is_fixed) return tick;
  return absl::InvalidArgumentError(
      "a schedule's function must return the first of fixed times after its argument, so that all "
      "replicas agree on them. For a period, use Every");
}

// Finds the last tick up to `time`. Doubles the look-back interval until the interval contains a
// tick, and then bisects. A walk over the ticks could take long: a schedule may have thousands on
// Friday, and none at the weekend.
absl::StatusOr<absl::Time> Schedule::UpTo(absl::Time time) const {
  absl::Time last = absl::InfinitePast();
  absl::Time none_after = time;  // no tick lies after this and up to `time`
  for (absl::Duration back = absl::Seconds(1); last == absl::InfinitePast(); back *= 2) {
    if (back > 2 * kScheduleLooksBack) return last;
    const absl::StatusOr<absl::Time> tick = After(time - back);
    if (!tick.ok()) return tick;
    *tick <= time ? last = *tick : none_after = time - back;
  }
  while (last < none_after) {
    for (const absl::Time from : {last, last + (none_after - last) / 2}) {
      const absl::StatusOr<absl::Time> tick = After(from);
      if (!tick.ok()) return tick;
      *tick <= time ? last = *tick : none_after = from;
      if (last >= none_after) break;
    }
  }
  return last;
}

Schedule Every(DurationArg period, DurationArg offset) {
  if (period < absl::Nanoseconds(1) || period == absl::InfiniteDuration() ||
      absl::AbsDuration(offset) == absl::InfiniteDuration()) {
    return Schedule::Invalid(
        absl::StrCat("Every needs a finite period above zero and a finite offset, and got ",
                     absl::FormatDuration(period), " and ", absl::FormatDuration(offset)));
  }
  return [period, offset](absl::Time time) {
    const absl::Time origin = absl::UnixEpoch() + offset;
    return origin + absl::Floor(time - origin, period) + period;
  };
}

Schedule DailyAt(DurationArg time_of_day, absl::TimeZone zone) {
  if (time_of_day < absl::ZeroDuration() || time_of_day >= absl::Hours(24) ||
      time_of_day % absl::Seconds(1) != absl::ZeroDuration()) {
    return Schedule::Invalid(
        absl::StrCat("DailyAt needs whole seconds from 0 to below 24h, and got ",
                     absl::FormatDuration(time_of_day)));
  }
  return [time_of_day, zone](absl::Time time) {
    // At a daylight saving change, FromCivil returns the moment of the change for a skipped time,
    // and the earlier moment for a repeated time (absl/time/time.h).
    for (absl::CivilDay day = absl::ToCivilDay(time, zone);; ++day) {
      const absl::Time tick =
          absl::FromCivil(absl::CivilSecond(day) + absl::ToInt64Seconds(time_of_day), zone);
      if (tick > time) return tick;
    }
  };
}

}  // namespace tenure
