// SPDX-License-Identifier: Apache-2.0
// The types of parameters and options that take text or a duration. They let a program use either
// Abseil's types or those of the standard library.
#ifndef TENURE_ARGUMENTS_H_
#define TENURE_ARGUMENTS_H_

#include "tenure/internal/toolchain.h"

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace tenure {

// An absl::string_view that also converts from std::string_view. In some builds of Abseil the two
// are different types. A TextArg must not outlive the text.
class TextArg : public absl::string_view {
 public:
  constexpr TextArg() = default;
  constexpr TextArg(const char* data, std::size_t size) : absl::string_view(data, size) {}
  template <typename Text>
    requires std::convertible_to<const Text&, absl::string_view>
  constexpr TextArg(const Text& text) : absl::string_view(text) {}
  template <typename Text>
    requires(!std::convertible_to<const Text&, absl::string_view> &&
             std::convertible_to<const Text&, std::string_view>)
  constexpr TextArg(const Text& text)
      : TextArg(std::string_view(text).data(), std::string_view(text).size()) {}
};

// An absl::Duration that also converts from any std::chrono::duration. A value that is too long for
// absl::Duration becomes infinite. NaN becomes -absl::InfiniteDuration(), so it never means "for
// ever". A template that needs one type for two arguments must be told which:
// `std::min<absl::Duration>(options.wait, absl::Seconds(1))`.
//
// These rules hold for the durations of a coordinator and its handles, also in their options:
// - A wait or a limit of more than 292 years never ends.
// - A negative `wait`, `timeout`, `limit` or `at_least` counts as zero.
// - Other negative durations are refused with kInvalidArgument, even without a cluster, unless
//   their comments say otherwise. "Above zero" means at least a nanosecond.
class DurationArg : public absl::Duration {
 public:
  constexpr DurationArg() = default;
  constexpr DurationArg(absl::Duration duration) : absl::Duration(duration) {}
  template <typename Count, typename Period>
  DurationArg(std::chrono::duration<Count, Period> duration) : absl::Duration(From(duration)) {}

  // Without this, Abseil would take the divisor for a number.
  friend std::int64_t operator/(absl::Duration dividend, DurationArg divisor) {
    return dividend / static_cast<absl::Duration>(divisor);
  }

 private:
  template <typename Count, typename Period>
  static absl::Duration From(std::chrono::duration<Count, Period> duration) {
    if constexpr (!std::signed_integral<Count>) {
      // The exact conversion below works only for a whole count that fits into 63 bits.
      const auto count = static_cast<double>(duration.count());
      if (!(count > -0x1p63)) return -absl::InfiniteDuration();
      if (std::floating_point<Count> || count >= 0x1p63)
        return absl::Seconds(count * Period::num / Period::den);
    }
    return absl::Seconds(1) * duration.count() * Period::num / Period::den;
  }
};

}  // namespace tenure

#endif  // TENURE_ARGUMENTS_H_
