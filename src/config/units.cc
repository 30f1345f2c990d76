#include "config/units.h"

#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/text.h"
#include "tenure/limits.h"

namespace tenure::config {
namespace {

// The name of each unit and its power of two, the largest first.
constexpr std::pair<absl::string_view, int> kSizeUnits[] = {
    {"TiB", 40}, {"GiB", 30}, {"MiB", 20}, {"KiB", 10}};

bool ParseWithDays(absl::string_view text, absl::Duration* value) {
  const std::size_t end = text.find('d');
  if (end == absl::string_view::npos) return absl::ParseDuration(text, value);
  double days = 0;
  // absl::ParseDuration would take a sign after the days.
  if (text.find_first_of("+-") != absl::string_view::npos ||
      text.substr(0, end).find_first_not_of("0123456789.") != absl::string_view::npos ||
      !absl::SimpleAtod(text.substr(0, end), &days)) {
    return false;
  }
  *value = absl::ZeroDuration();
  if (end + 1 < text.size() && !absl::ParseDuration(text.substr(end + 1), value)) return false;
  *value += days * absl::Hours(24);
  return true;
}

}  // namespace

absl::StatusOr<absl::Duration> ParseDuration(absl::string_view text) {
  absl::Duration value;
  if (ParseWithDays(absl::AsciiStrToLower(text), &value) && value >= absl::ZeroDuration()) {
    return value;
  }
  return absl::InvalidArgumentError(
      absl::StrCat("'", Shown(text),
                   "' is not a duration: write a duration like 500ms, 30s, 1m, 1h or 7d, or inf"));
}

std::optional<std::uint64_t> ParseCount(absl::string_view text) {
  std::uint64_t count = 0;
  if (text.find_first_not_of("0123456789") != absl::string_view::npos ||
      !absl::SimpleAtoi(text, &count) || count > kNoLimit) {
    return std::nullopt;
  }
  return count;
}

std::optional<std::uint64_t> ParseSize(absl::string_view text) {
  for (const auto& [unit, shift] : kSizeUnits) {
    if (!absl::EndsWithIgnoreCase(text, unit)) continue;
    text.remove_suffix(unit.size());
    const std::optional<std::uint64_t> count = ParseCount(text);
    if (!count.has_value() || *count > kNoLimit >> shift) return std::nullopt;
    return *count << shift;
  }
  return ParseCount(text);
}

std::string FormatSize(std::uint64_t bytes) {
  for (const auto& [unit, shift] : kSizeUnits) {
    if (bytes != 0 && bytes >> shift << shift == bytes) return absl::StrCat(bytes >> shift, unit);
  }
  return absl::StrCat(bytes);
}

std::string FormatRoundedSize(std::uint64_t bytes) {
  for (const auto& [unit, shift] : kSizeUnits) {
    if (bytes >> shift == 0) continue;
    const auto one = static_cast<double>(std::uint64_t{1} << shift);
    return absl::StrFormat("%.1f%s", static_cast<double>(bytes) / one, unit);
  }
  return absl::StrCat(bytes);
}

}  // namespace tenure::config
