#include "client/jobs/cron_expression.h"

#include <algorithm>
#include <cstddef>
#include <limits>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/types/span.h"
#include "base/escape.h"

namespace tenure::client_internal {
namespace {

constexpr std::pair<absl::string_view, absl::string_view> kCronMacros[] = {
    {"@hourly", "0 * * * *"},  {"@daily", "0 0 * * *"},   {"@midnight", "0 0 * * *"},
    {"@weekly", "0 0 * * 0"},  {"@monthly", "0 0 1 * *"}, {"@yearly", "0 0 1 1 *"},
    {"@annually", "0 0 1 1 *"}};

constexpr absl::string_view kMonthNames[] = {"january",   "february", "march",    "april",
                                             "may",       "june",     "july",     "august",
                                             "september", "october",  "november", "december"};
constexpr absl::string_view kWeekdayNames[] = {"sunday",   "monday", "tuesday", "wednesday",
                                               "thursday", "friday", "saturday"};
constexpr std::size_t kSaturday = 6;
constexpr std::size_t kSecondSunday = 7;

// The values that one field may have.
struct CronRange {
  const char* what;
  std::size_t min;
  std::size_t max;
  absl::Span<const absl::string_view> names = {};  // from `min` on
  // Users read a larger step as an interval, such as */90 for 90 minutes, but it selects only the
  // first value. In the other fields, such a step is a known way to select one value.
  std::size_t step_max = std::numeric_limits<std::size_t>::max();
};
constexpr CronRange kMinutes = {.what = "minute", .min = 0, .max = 59, .step_max = 60};
constexpr CronRange kHours = {.what = "hour", .min = 0, .max = 23, .step_max = 24};
constexpr CronRange kDays = {"day of the month", 1, 31};
constexpr CronRange kMonths = {"month", 1, 12, kMonthNames};
constexpr CronRange kWeekdays = {"day of the week", 0, kSecondSunday, kWeekdayNames};

bool IsStar(absl::string_view text) { return text == "*" || text == "?"; }

std::optional<std::size_t> ParseCronNumber(absl::string_view text) {
  std::size_t number = 0;
  if (!std::ranges::all_of(text, absl::ascii_isdigit) || !absl::SimpleAtoi(text, &number))
    return std::nullopt;
  return number;
}

absl::StatusOr<std::size_t> ParseCronValue(absl::string_view text, const CronRange& range) {
  for (std::size_t i = 0; i < range.names.size(); ++i) {
    if (text.size() >= 3 && absl::StartsWithIgnoreCase(range.names[i], text)) return range.min + i;
  }
  const std::optional<std::size_t> number = ParseCronNumber(text);
  if (number.has_value() && *number >= range.min && *number <= range.max) return *number;
  return absl::InvalidArgumentError(absl::StrCat("'", Escaped(text), "' is no ", range.what,
                                                 ": give ", range.min, " to ", range.max,
                                                 range.names.empty() ? "" : ", or a name"));
}

// Adds an element such as MON#1.
absl::Status AddNthWeekday(absl::string_view element, CronField& field) {
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(element, absl::MaxSplits('#', 1));
  if (ParseCronNumber(parts.first).has_value()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", Escaped(element),
        "' is ambiguous, because Quartz numbers Sunday as 1 and cron as 0: write the day's name "
        "before the #, as in FRI#3"));
  }
  const absl::StatusOr<std::size_t> weekday = ParseCronValue(parts.first, kWeekdays);
  if (!weekday.ok()) return weekday.status();
  const std::size_t week = ParseCronNumber(parts.second).value_or(0);
  if (week == 0 || week > field.by_week.size()) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", Escaped(element), "' needs a number from 1 to 5 after the #"));
  }
  field.by_week[week - 1].set(*weekday == 0 ? kSecondSunday : *weekday);
  return absl::OkStatus();
}

// Adds one element of a list: a value, a range or `*`. Each may have a step.
absl::Status AddCronElement(absl::string_view element, const CronRange& range, CronField& field) {
  const auto invalid = [element](const auto&... why) {
    return absl::InvalidArgumentError(absl::StrCat("'", Escaped(element), "' ", why...));
  };
  const std::vector<absl::string_view> stepped = absl::StrSplit(element, absl::MaxSplits('/', 1));
  const std::vector<absl::string_view> ends = absl::StrSplit(stepped[0], absl::MaxSplits('-', 1));
  const bool is_star = IsStar(stepped[0]);
  const absl::StatusOr<std::size_t> first =
      is_star ? range.min : ParseCronValue(ends.front(), range);
  absl::StatusOr<std::size_t> last = is_star ? range.max : ParseCronValue(ends.back(), range);
  if (!first.ok() || !last.ok()) return first.ok() ? last.status() : first.status();
  if (&range == &kWeekdays && *last == 0 && *first > 0) last = kSecondSunday;  // as in SAT-SUN
  if (*first > *last) return invalid("runs backwards: write two ranges, with a comma");

  std::size_t step = 1;
  if (stepped.size() == 2) {
    // As in Kubernetes, 5/15 runs to the field's end, and a week ends on Saturday.
    if (!is_star && ends.size() == 1)
      last = &range == &kWeekdays ? std::max(*first, kSaturday) : range.max;
    step = ParseCronNumber(stepped[1]).value_or(0);
    if (step == 0) return invalid("needs a step of 1 or more");
    if (step > range.step_max) {
      return invalid("has a step above ", range.step_max, ", so it would not run every ", step, " ",
                     range.what, "s: for such an interval, use Every in place of Cron");
    }
    step = std::min(step, field.values.size());  // so that the sum below cannot overflow
  }
  for (std::size_t value = *first; value <= *last; value += step) field.values.set(value);
  return absl::OkStatus();
}

absl::Status ParseCronField(absl::string_view text, const CronRange& range, CronField& field) {
  field.begins_with_star = IsStar(text.substr(0, 1));
  absl::Status status;
  for (const absl::string_view element : absl::StrSplit(text, ',')) {
    if (&range == &kDays && absl::EqualsIgnoreCase(element, "L")) {
      field.has_last_day = true;
    } else if (&range == &kWeekdays && absl::StrContains(element, '#')) {
      status.Update(AddNthWeekday(element, field));
    } else {
      status.Update(AddCronElement(element, range, field));
    }
  }
  return status;
}

}  // namespace

absl::StatusOr<CronExpression> CronExpression::Parse(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text);
  if (absl::EqualsIgnoreCase(text, "@reboot")) {
    return absl::InvalidArgumentError(
        "@reboot names no time: for work at the start, use an idempotency key (docs/use/jobs.md)");
  }
  for (const auto& [macro, fields] : kCronMacros) {
    if (absl::EqualsIgnoreCase(text, macro)) text = fields;
  }
  const std::vector<absl::string_view> fields =
      absl::StrSplit(text, absl::ByAnyChar(" \t"), absl::SkipEmpty());
  if (fields.size() != 5) {
    return absl::InvalidArgumentError(
        "it needs five fields: minute, hour, day of the month, month and day of the week. Or write "
        "@hourly, @daily, @weekly, @monthly or @yearly");
  }
  CronExpression parsed;
  absl::Status status = ParseCronField(fields[0], kMinutes, parsed.minute_);
  status.Update(ParseCronField(fields[1], kHours, parsed.hour_));
  status.Update(ParseCronField(fields[2], kDays, parsed.day_));
  status.Update(ParseCronField(fields[3], kMonths, parsed.month_));
  status.Update(ParseCronField(fields[4], kWeekdays, parsed.weekday_));
  if (!status.ok()) return status;
  if (parsed.weekday_.values[0]) parsed.weekday_.values.set(kSecondSunday);
  return parsed;
}

bool CronExpression::Matches(absl::CivilDay day) const {
  if (!month_.values[static_cast<std::size_t>(day.month())]) return false;
  const auto date = static_cast<std::size_t>(day.day());
  const bool by_date = day_.values[date] || (day_.has_last_day && (day + 1).day() == 1);
  // Abseil counts from Monday as 0.
  const std::size_t weekday = static_cast<std::size_t>(absl::GetWeekday(day)) + 1;
  const bool by_weekday = weekday_.values[weekday] || weekday_.by_week[(date - 1) / 7][weekday];
  return day_.begins_with_star || weekday_.begins_with_star ? by_date && by_weekday
                                                            : by_date || by_weekday;
}

std::optional<absl::CivilMinute> CronExpression::FirstFrom(absl::CivilMinute first,
                                                           absl::CivilDay last) const {
  for (absl::CivilMinute minute = first; absl::CivilDay(minute) <= last;) {
    if (!Matches(absl::CivilDay(minute))) {
      minute = absl::CivilDay(minute) + 1;
    } else if (!hour_.values[static_cast<std::size_t>(minute.hour())]) {
      minute = absl::CivilHour(minute) + 1;
    } else if (!minute_.values[static_cast<std::size_t>(minute.minute())]) {
      ++minute;
    } else {
      return minute;
    }
  }
  return std::nullopt;
}

}  // namespace tenure::client_internal
