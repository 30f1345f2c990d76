#include "client/jobs/cron_expression.h"

#include <algorithm>
#include <cstddef>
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
constexpr std::size_t kSecondSunday = 7;

// The values that one field may have.
struct CronRange {
  const char* what;
  std::size_t min;
  std::size_t max;
  absl::Span<const absl::string_view> names = {};  // from `min` on
};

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

// Adds one element of a list: a value, a range or `*`. The last two may have a step.
absl::Status AddCronElement(absl::string_view element, const CronRange& range, CronField& field) {
  const auto invalid = [element](const auto&... why) {
    return absl::InvalidArgumentError(absl::StrCat("'", Escaped(element), "' ", why...));
  };
  const std::vector<absl::string_view> stepped = absl::StrSplit(element, absl::MaxSplits('/', 1));
  const std::vector<absl::string_view> ends = absl::StrSplit(stepped[0], absl::MaxSplits('-', 1));
  const bool is_star = stepped[0] == "*";
  const absl::StatusOr<std::size_t> first =
      is_star ? range.min : ParseCronValue(ends.front(), range);
  absl::StatusOr<std::size_t> last = is_star ? range.max : ParseCronValue(ends.back(), range);
  if (!first.ok() || !last.ok()) return first.ok() ? last.status() : first.status();
  if (range.max == kSecondSunday && *last == 0 && *first > 0)
    last = kSecondSunday;  // as in SAT-SUN
  if (*first > *last) return invalid("runs backwards: write two ranges, with a comma");

  std::size_t step = 1;
  if (stepped.size() == 2) {
    if (!is_star && ends.size() == 1)
      return invalid("has a step without a range: write ", *first, "-", range.max, "/N");
    step = ParseCronNumber(stepped[1]).value_or(0);
    // A step begins again with each hour, day, month or year. So */90 would not mean 90 minutes.
    const std::size_t size = range.max - range.min + 1;
    if (step == 0 || step > size)
      return invalid("needs a step from 1 to ", size, ". For a longer period, use Every");
  }
  for (std::size_t value = *first; value <= *last; value += step) field.values.set(value);
  return absl::OkStatus();
}

absl::Status ParseCronField(absl::string_view text, const CronRange& range, CronField& field) {
  field.begins_with_star = absl::StartsWith(text, "*");
  absl::Status status;
  for (const absl::string_view element : absl::StrSplit(text, ','))
    status.Update(AddCronElement(element, range, field));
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
  absl::Status status = ParseCronField(fields[0], {"minute", 0, 59}, parsed.minute_);
  status.Update(ParseCronField(fields[1], {"hour", 0, 23}, parsed.hour_));
  status.Update(ParseCronField(fields[2], {"day of the month", 1, 31}, parsed.day_));
  status.Update(ParseCronField(fields[3], {"month", 1, 12, kMonthNames}, parsed.month_));
  status.Update(ParseCronField(fields[4], {"day of the week", 0, kSecondSunday, kWeekdayNames},
                               parsed.weekday_));
  if (!status.ok()) return status;
  if (parsed.weekday_.values[0]) parsed.weekday_.values.set(kSecondSunday);
  return parsed;
}

bool CronExpression::Matches(absl::CivilDay day) const {
  if (!month_.values[static_cast<std::size_t>(day.month())]) return false;
  const bool by_date = day_.values[static_cast<std::size_t>(day.day())];
  // Abseil counts from Monday as 0.
  const bool by_weekday = weekday_.values[static_cast<std::size_t>(absl::GetWeekday(day)) + 1];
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
