// Reads and writes durations and sizes as an operator types them: 1d12h, 64MiB. Units may be in any
// letter case.
#ifndef TENURE_CONFIG_UNITS_H_
#define TENURE_CONFIG_UNITS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace tenure::config {

// Like absl::ParseDuration, but also accepts leading days: 7d, 1d12h. Refuses negative durations,
// and a sign after the days. kInvalidArgument says what to write.
absl::StatusOr<absl::Duration> ParseDuration(absl::string_view text);

// Returns nothing unless `text` is a decimal number of at most kNoLimit.
std::optional<std::uint64_t> ParseCount(absl::string_view text);

inline constexpr char kSizeHint[] = "a whole number of bytes, or with KiB, MiB, GiB or TiB";

// Returns nothing if `text` is not as kSizeHint says, or is above kNoLimit.
std::optional<std::uint64_t> ParseSize(absl::string_view text);
// The exact size, in the largest unit that divides it.
std::string FormatSize(std::uint64_t bytes);
// The size with one decimal, such as 1.2GiB.
std::string FormatRoundedSize(std::uint64_t bytes);

}  // namespace tenure::config

#endif  // TENURE_CONFIG_UNITS_H_
