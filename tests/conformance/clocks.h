// Lets a test shift the wall clock of this process, or simulate a suspend. Members and clients run
// in this process, so both are affected.
#ifndef TENURE_TESTS_CONFORMANCE_CLOCKS_H_
#define TENURE_TESTS_CONFORMANCE_CLOCKS_H_

#include "absl/time/time.h"

namespace tenure::conformance {

// Shifts the wall clock while this object lives. Thread-safe.
class WallClock {
 public:
  WallClock() = default;
  WallClock(const WallClock&) = delete;
  WallClock& operator=(const WallClock&) = delete;
  ~WallClock() { Set(absl::ZeroDuration()); }

  // Makes the wall clock read the real time plus `off`.
  void Set(absl::Duration off);
};

// Simulates a suspend of the computer: advances CLOCK_BOOTTIME, but not CLOCK_MONOTONIC.
void SimulateSuspend(absl::Duration duration);

}  // namespace tenure::conformance

#endif  // TENURE_TESTS_CONFORMANCE_CLOCKS_H_
