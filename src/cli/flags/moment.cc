#include "cli/flags/moment.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/civil_time.h"
#include "base/text.h"
#include "config/units.h"

namespace tenure::cli {
namespace {

constexpr absl::Duration kTick = absl::Milliseconds(1);

std::optional<Moment> ParseDateAndTime(std::string text, absl::TimeZone zone) {
  if (text.size() > 10 && text[10] == ' ') text[10] = 'T';
  absl::Time time;
  if (absl::ParseTime("%Y-%m-%d", text, zone, &time, nullptr)) {
    return Moment{time, absl::FromCivil(absl::ToCivilDay(time, zone) + 1, zone) - kTick};
  }
  const std::pair<const char*, absl::Duration> forms[] = {{"%Y-%m-%dT%H:%M", absl::Minutes(1)},
                                                          {"%Y-%m-%dT%H:%M:%S", absl::Seconds(1)},
                                                          {"%Y-%m-%dT%H:%M:%E*S", kTick}};
  for (const auto& [form, length] : forms) {
    for (const char* const offset : {"", "%Ez", " %Ez"}) {
      if (absl::ParseTime(absl::StrCat(form, offset), text, zone, &time, nullptr))
        return Moment{time, time + length - kTick};
    }
  }
  return std::nullopt;
}

}  // namespace

absl::StatusOr<Moment> ParseMoment(absl::string_view text, absl::Time now, absl::TimeZone zone) {
  if (const absl::StatusOr<absl::Duration> ago =
          config::ParseDuration(absl::StripSuffix(text, " ago"));
      ago.ok()) {
    return Moment{now - *ago, now - *ago};
  }
  // absl::ParseTime also accepts words, such as "infinite-past".
  if (!text.empty() && absl::ascii_isdigit(static_cast<unsigned char>(text.front()))) {
    if (const std::optional<Moment> moment = ParseDateAndTime(std::string(text), zone))
      return *moment;
    const absl::CivilDay today = absl::ToCivilDay(now, zone);
    for (const absl::CivilDay day : {today + 1, today, today - 1, today - 2}) {
      const auto moment =
          ParseDateAndTime(absl::StrCat(absl::FormatCivilTime(day), "T", text), zone);
      if (moment.has_value() && moment->first <= now) return *moment;
    }
  }
  return absl::InvalidArgumentError(
      absl::StrCat("'", Shown(text),
                   "' is not a time: write 2h for two hours ago, 03:10, or 2026-03-01T03:10:00Z"));
}

}  // namespace tenure::cli
