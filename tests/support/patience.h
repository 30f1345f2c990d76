// The timeout of every wait in real time that must succeed. Only a failing test waits for so long.
// PATIENCE in processes.py has the same value.
//
// A wait says nothing about speed. To show that something happens before a lease or a timeout ends,
// make that last an hour.
#ifndef TENURE_TESTS_SUPPORT_PATIENCE_H_
#define TENURE_TESTS_SUPPORT_PATIENCE_H_

#include <chrono>
#include <string>

#include "absl/time/time.h"

namespace tenure {

inline constexpr int kPatienceSeconds = 60;
inline constexpr int kPatienceMs = 1000 * kPatienceSeconds;
inline constexpr absl::Duration kPatience = absl::Seconds(kPatienceSeconds);
inline constexpr std::chrono::seconds kChronoPatience(kPatienceSeconds);

// For a command line: WithPatience("--wait") is "--wait=60s".
inline std::string WithPatience(const std::string& flag) {
  return flag + "=" + std::to_string(kPatienceSeconds) + "s";
}

}  // namespace tenure

#endif  // TENURE_TESTS_SUPPORT_PATIENCE_H_
