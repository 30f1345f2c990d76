// Builds Instants from milliseconds.
#ifndef TENURE_TESTS_SUPPORT_INSTANTS_H_
#define TENURE_TESTS_SUPPORT_INSTANTS_H_

#include <cstdint>

#include "tenure/loop.h"

namespace tenure {

inline constexpr std::int64_t kMs = 1'000'000;

// Takes a reading for each clock, or one reading for both.
inline Instant At(std::int64_t boottime_ms, std::int64_t raw_ms) {
  return Instant::FromReadings(boottime_ms * kMs, raw_ms * kMs);
}
inline Instant At(std::int64_t ms) { return At(ms, ms); }

}  // namespace tenure

#endif  // TENURE_TESTS_SUPPORT_INSTANTS_H_
