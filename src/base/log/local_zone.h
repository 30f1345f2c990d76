// The time zone in which the program prints and reads times.
#ifndef TENURE_BASE_LOG_LOCAL_ZONE_H_
#define TENURE_BASE_LOG_LOCAL_ZONE_H_

#include <ctime>

#include "absl/time/time.h"

namespace tenure {

// The local zone, at least for times around `time`. Only the first call reads a file.
inline absl::TimeZone LocalZoneAt(absl::Time time) {
  // Abseil takes a rule of POSIX, such as TZ=JST-9, for UTC. The C library knows it (tzset(3)).
  static const absl::TimeZone named = [] {
    tzset();
    return absl::LocalTimeZone();
  }();
  if (named != absl::UTCTimeZone()) return named;
  const std::time_t seconds = absl::ToTimeT(time);
  std::tm local = {};
  return localtime_r(&seconds, &local) == nullptr
             ? named
             : absl::FixedTimeZone(static_cast<int>(local.tm_gmtoff));
}

}  // namespace tenure

#endif  // TENURE_BASE_LOG_LOCAL_ZONE_H_
