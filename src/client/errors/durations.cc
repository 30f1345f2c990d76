#include "client/errors/durations.h"

#include <cmath>
#include <variant>

#include "absl/strings/str_cat.h"

namespace tenure::client_internal {
namespace {

// Checks delay_ns, lasts_ns, deadline_ns and retention_ns in any command that has such a field.
template <typename T>
absl::Status CheckFields(const T& command) {
  if constexpr (requires { command.delay_ns; }) {
    const absl::Duration delay = absl::Nanoseconds(command.delay_ns);
    if (delay < absl::ZeroDuration() || delay > absl::Hours(1)) {
      return absl::InvalidArgumentError(
          "a lock_delay must be between zero (no delay) and one hour");
    }
  }
  if constexpr (requires { command.lasts_ns; }) {
    if (command.lasts_ns < 0 || absl::Nanoseconds(command.lasts_ns) > absl::Hours(24))
      return absl::InvalidArgumentError("a reservation lasts from zero to 24 hours");
  }
  if constexpr (requires { command.deadline_ns; }) {
    if (command.deadline_ns <= 0) {
      return absl::InvalidArgumentError(
          "an attempt's deadline must be above zero: leave it unset for no deadline");
    }
  }
  if constexpr (requires { command.retention_ns; }) {
    if (command.retention_ns <= 0) {
      return absl::InvalidArgumentError(
          "a retention must be above zero: set it to the time within which callers may retry");
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckDurations(const Operation& operation) {
  return std::visit([](const auto& command) { return CheckFields(command); }, operation);
}

absl::Status CheckDurations(const SessionOptions& options) {
  if (options.ttl < absl::Nanoseconds(1) || options.ttl == absl::InfiniteDuration()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "a session's TTL must be positive and finite, not ", absl::FormatDuration(options.ttl)));
  }
  if (options.grace < absl::ZeroDuration()) {
    return absl::InvalidArgumentError(
        "a session's grace must not be negative: give zero to stop work only when the lease ends");
  }
  if (std::isnan(options.clock_drift_max)) {
    return absl::InvalidArgumentError(
        "clock_drift_max is not a number: set it to a fraction, such as 0.01 for 1 %");
  }
  return absl::OkStatus();
}

}  // namespace tenure::client_internal
