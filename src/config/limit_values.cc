#include "config/limit_values.h"

#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "base/text.h"
#include "config/units.h"
#include "machine/limit_rules.h"

namespace tenure::config {
namespace {

using machine::LimitRule;

const LimitRule* RuleNamed(absl::string_view name) {
  for (const LimitRule& rule : machine::LimitRules()) {
    if (rule.name == name) return &rule;
  }
  return nullptr;
}

// A newer cluster may have limits that this program does not know. They are shown as counts.
LimitRule::Unit UnitOfLimit(absl::string_view name) {
  const LimitRule* const rule = RuleNamed(name);
  return rule == nullptr ? LimitRule::Unit::kCount : rule->unit;
}

std::optional<std::uint64_t> ParseLimitValue(absl::string_view text, LimitRule::Unit unit) {
  if (absl::EqualsIgnoreCase(text, "none")) return kNoLimit;
  if (unit == LimitRule::Unit::kBytes) return ParseSize(text);
  if (unit == LimitRule::Unit::kNanoseconds) {
    const absl::StatusOr<absl::Duration> duration = ParseDuration(text);
    if (duration.ok()) return static_cast<std::uint64_t>(absl::ToInt64Nanoseconds(*duration));
  }
  return ParseCount(text);
}

std::string FormatLimitValue(std::uint64_t value, LimitRule::Unit unit) {
  if (value == kNoLimit) return "none";
  if (unit == LimitRule::Unit::kBytes) return FormatSize(value);
  if (unit == LimitRule::Unit::kCount) return absl::StrCat(value);
  return absl::FormatDuration(absl::Nanoseconds(value));
}

std::string AllowedValues(const LimitRule& rule) {
  const absl::string_view form = rule.unit == LimitRule::Unit::kBytes   ? kSizeHint
                                 : rule.unit == LimitRule::Unit::kCount ? "a whole number"
                                                                        : "a duration like 30s";
  if (rule.unit == LimitRule::Unit::kNanoseconds) {
    return absl::StrCat(form, ", at least ", FormatLimitValue(rule.min, rule.unit));
  }
  return absl::StrCat(form, ", from ", FormatLimitValue(rule.min, rule.unit), " to ",
                      rule.max == kNoLimit ? "2^53 - 1, or none for no limit"
                                           : FormatLimitValue(rule.max, rule.unit));
}

absl::Status ParseOneLimit(absl::string_view setting, ClusterLimits& limits) {
  const std::size_t equals = setting.find('=');
  if (equals == absl::string_view::npos) {
    return absl::InvalidArgumentError(absl::StrCat("'", Shown(setting), "' is not NAME=VALUE"));
  }
  const absl::string_view name = absl::StripAsciiWhitespace(setting.substr(0, equals));
  const LimitRule* const rule =
      RuleNamed(absl::StrReplaceAll(absl::AsciiStrToLower(name), {{"-", "_"}}));
  if (rule == nullptr) {
    std::string text = absl::StrCat("'", Shown(name), "' is not a limit; the limits are");
    for (const LimitRule& each : machine::LimitRules()) absl::StrAppend(&text, " ", each.name);
    return absl::InvalidArgumentError(text);
  }
  if (limits.*rule->setting != 0) {
    return absl::InvalidArgumentError(absl::StrCat(name, " is given twice"));
  }
  const auto value =
      ParseLimitValue(absl::StripAsciiWhitespace(setting.substr(equals + 1)), rule->unit);
  if (!value.has_value() || *value < rule->min || *value > rule->max) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", Shown(setting), "' is not allowed: write ", AllowedValues(*rule)));
  }
  limits.*rule->setting = *value;
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<ClusterLimits> ParseLimits(const std::vector<std::string>& lists) {
  ClusterLimits limits;
  for (const std::string& list : lists) {
    for (const absl::string_view setting : absl::StrSplit(list, ',')) {
      if (absl::Status status = ParseOneLimit(setting, limits); !status.ok()) return status;
    }
  }
  return limits;
}

std::string FormatLimits(const ClusterLimits& limits) {
  std::string list;
  for (const LimitRule& rule : machine::LimitRules()) {
    if (limits.*rule.setting == 0) continue;
    absl::StrAppend(&list, list.empty() ? "" : ",", rule.name, "=",
                    FormatLimitValue(limits.*rule.setting, rule.unit));
  }
  return list;
}

std::string FormatLimit(const LimitUse& use) {
  return FormatLimitValue(use.limit, UnitOfLimit(use.name));
}

std::string FormatUsed(const LimitUse& use) {
  return UnitOfLimit(use.name) == LimitRule::Unit::kBytes ? FormatRoundedSize(use.used)
                                                          : absl::StrCat(use.used);
}

}  // namespace tenure::config
