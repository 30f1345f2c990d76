// A parsed expression of crontab(5). It knows no time zone.
#ifndef TENURE_CLIENT_JOBS_CRON_EXPRESSION_H_
#define TENURE_CLIENT_JOBS_CRON_EXPRESSION_H_

#include <array>
#include <bitset>
#include <optional>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/civil_time.h"

namespace tenure::client_internal {

struct CronField {
  std::bitset<60> values;
  bool begins_with_star = false;
  bool has_last_day = false;  // `L`
  // For each week of the month, its weekdays. MON#2 is Monday in the second.
  std::array<std::bitset<8>, 5> by_week = {};
};

class CronExpression {
 public:
  // kInvalidArgument says what is wrong.
  static absl::StatusOr<CronExpression> Parse(absl::string_view text);

  // The first matching minute from `first` on, if there is one up to the day `last`.
  std::optional<absl::CivilMinute> FirstFrom(absl::CivilMinute first, absl::CivilDay last) const;
  // Whether the minute or the hour begins with `*` or `?`.
  bool follows_clock() const { return minute_.begins_with_star || hour_.begins_with_star; }

 private:
  bool Matches(absl::CivilDay day) const;

  CronField minute_;
  CronField hour_;
  CronField day_;
  CronField month_;
  CronField weekday_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_JOBS_CRON_EXPRESSION_H_
