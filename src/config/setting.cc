#include "config/setting.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <iterator>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "base/tls_settings.h"
#include "config/limit_values.h"
#include "config/units.h"
#include "tenure/own_backend.h"

namespace tenure::config {
namespace {

absl::Status Refusal(absl::string_view text, absl::string_view why) {
  return absl::InvalidArgumentError(absl::StrCat("'", Shown(text), "' ", why));
}

// Accepts the words and numbers that CLI11 accepts for a flag (to_flag_value in CLI/TypeTools.hpp).
std::optional<bool> ParseSwitch(absl::string_view text) {
  const auto is = [text](absl::string_view word) { return absl::EqualsIgnoreCase(text, word); };
  if (std::ranges::any_of(std::array{"true", "yes", "on", "enable", "t", "y", "+"}, is))
    return true;
  if (std::ranges::any_of(std::array{"false", "no", "off", "disable", "f", "n", "-"}, is))
    return false;
  double number = 0;
  if (absl::SimpleAtod(text, &number) && std::isfinite(number)) return number >= 1;
  return std::nullopt;
}

// `on` is a bool or a Toggle.
auto SwitchParser(auto& on) {
  return [&on](absl::string_view text) {
    const std::optional<bool> parsed = ParseSwitch(text);
    if (!parsed.has_value()) return Refusal(text, "is neither true nor false");
    on = *parsed;
    return absl::OkStatus();
  };
}

}  // namespace

Field TextField(std::string& text, std::string placeholder) {
  return {.placeholder = std::move(placeholder),
          .parse =
              [&text](absl::string_view given) {
                text = std::string(given);
                return absl::OkStatus();
              },
          .print = [&text] { return text; }};
}

Field PathField(std::string& path, std::string placeholder) {
  Field field = TextField(path, std::move(placeholder));
  field.kind = Field::Kind::kPath;
  return field;
}

Field SecretPathField(std::string& path) {
  Field field = PathField(path);
  field.parse = [store = std::move(field.parse)](absl::string_view text) {
    const absl::Status is_path = CheckIsNoSecret(std::string(text));
    return is_path.ok() ? store(text) : is_path;
  };
  return field;
}

Field SwitchField(bool& on) {
  return {.kind = Field::Kind::kSwitch, .parse = SwitchParser(on), .print = [&on] {
            return on ? "true" : "false";
          }};
}

Field SwitchField(Toggle& on) {
  return {.kind = Field::Kind::kSwitch, .parse = SwitchParser(on), .print = [&on] {
            if (!on.is_set()) return "";
            return on.value_or(false) ? "true" : "false";
          }};
}

Field DurationField(absl::Duration& duration, absl::Duration min, absl::Duration max) {
  return {.placeholder = "DURATION",
          .parse =
              [&duration, min, max](absl::string_view text) {
                const absl::StatusOr<absl::Duration> parsed = ParseDuration(text);
                if (!parsed.ok()) return parsed.status();
                if (*parsed < min) {
                  return Refusal(text,
                                 "is too short: it must be at least " + absl::FormatDuration(min));
                }
                if (*parsed > max) {
                  return Refusal(text,
                                 "is too long: it must be at most " + absl::FormatDuration(max));
                }
                duration = *parsed;
                return absl::OkStatus();
              },
          .print = [&duration] { return absl::FormatDuration(duration); }};
}

Field SizeField(std::size_t& bytes, std::uint64_t min, std::uint64_t max) {
  return {.placeholder = "SIZE",
          .parse =
              [&bytes, min, max](absl::string_view text) {
                const std::uint64_t parsed = ParseSize(text).value_or(0);
                if (parsed == 0) {
                  return Refusal(text, absl::StrCat("is not a size above 0: write ", kSizeHint));
                }
                if (parsed < min) {
                  return Refusal(text, "is too small: it must be at least " + FormatSize(min));
                }
                if (parsed > max) {
                  return Refusal(text, "is too large: it must be at most " + FormatSize(max));
                }
                bytes = parsed;
                return absl::OkStatus();
              },
          .print = [&bytes] { return FormatSize(bytes); }};
}

Field FractionField(double& fraction, double max) {
  return {.placeholder = "FRACTION",
          .parse =
              [&fraction, max](absl::string_view text) {
                double parsed = 0;
                if (absl::SimpleAtod(text, &parsed) && parsed >= 0 && parsed <= max) {
                  fraction = parsed;
                  return absl::OkStatus();
                }
                return Refusal(text, absl::StrCat("is not a number from 0 to ", max));
              },
          .print =
              [&fraction] {
                // absl::StrCat would round to six digits.
                char digits[32];
                return std::string(digits, std::to_chars(digits, std::end(digits), fraction).ptr);
              }};
}

Field TransportField(TransportKind& kind) {
  return {.placeholder = "NAME",
          .parse =
              [&kind](absl::string_view text) {
                const bool http2 = absl::EqualsIgnoreCase(text, "http2");
                if (!http2 && !absl::EqualsIgnoreCase(text, "grpc")) {
                  return Refusal(text, "is neither grpc nor http2");
                }
                kind = http2 ? TransportKind::kHttp2 : TransportKind::kGrpc;
                return absl::OkStatus();
              },
          .print = [&kind] { return kind == TransportKind::kHttp2 ? "http2" : "grpc"; }};
}

Field NamesField(std::vector<std::string>& names) {
  return {.kind = Field::Kind::kList,
          .placeholder = "LIST",
          .parse =
              [&names](absl::string_view text) {
                names = absl::StrSplit(text, absl::ByAnyChar(", \t"), absl::SkipEmpty());
                return absl::OkStatus();
              },
          .print = [&names] { return absl::StrJoin(names, ","); }};
}

Field LimitsField(ClusterLimits& limits) {
  return {.kind = Field::Kind::kList,
          .placeholder = "LIST",
          .parse =
              [&limits](absl::string_view text) {
                const absl::StatusOr<ClusterLimits> parsed = ParseLimits({std::string(text)});
                if (parsed.ok()) limits = *parsed;
                return parsed.status();
              },
          .print = [&limits] { return FormatLimits(limits); }};
}

absl::StatusOr<std::uint64_t> ParseNumber(absl::string_view text, std::uint64_t min,
                                          std::uint64_t max) {
  // strtoull(3) would read 010 as octal with base 0, and turn a negative number into a large one.
  const int base = text.find_first_of("xX") == text.npos ? 10 : 16;
  const std::string digits(text);
  char* end = nullptr;
  errno = 0;
  const std::uint64_t number = std::strtoull(digits.c_str(), &end, base);
  if (errno != 0 || digits.empty() || end != digits.c_str() + digits.size() ||
      absl::StrContains(text, '-') || number < min || number > max) {
    return Refusal(text, absl::StrCat("is not a whole number from ", min, " to ", max));
  }
  return number;
}

absl::Status Apply(const Values& values, absl::Span<const Setting> settings) {
  for (const Setting& setting : settings) {
    const auto found = values.find(setting.name);
    if (found == values.end()) continue;
    const Value& value = found->second;
    const absl::string_view stripped = absl::StripAsciiWhitespace(value.text);
    // An empty value usually comes from a template or a shell variable that was not set. To take
    // the default would be dangerous: a member would run without its disk or its permissions.
    if (stripped.empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat(value.source, " has no value: give it one, or leave it out"));
    }
    const bool is_path = setting.field.kind == Field::Kind::kPath;
    const absl::Status parsed = setting.field.parse(is_path ? value.text : stripped);
    if (!parsed.ok()) {
      return absl::InvalidArgumentError(absl::StrCat(value.source, ": ", parsed.message()));
    }
  }
  return absl::OkStatus();
}

absl::Status ApplyQuery(absl::string_view query, absl::Span<const Setting> settings) {
  const auto key_of = [](const Setting& each) {
    return absl::StrReplaceAll(each.name, {{"-", "_"}});
  };
  for (const absl::string_view part : absl::StrSplit(query, '&', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> given = absl::StrSplit(part, absl::MaxSplits('=', 1));
    const auto& [key, text] = given;
    const auto named = std::ranges::find(settings, key, key_of);
    const bool known = named != settings.end();
    // Apply's own error would repeat the value.
    if (known && Apply({{named->name, {.text = text}}}, settings).ok()) continue;
    std::string message =
        known && absl::StripAsciiWhitespace(text).empty()
            ? absl::StrCat("'", key, "' has no value: give it one, or leave it out. After ?, give ")
            : absl::StrCat("'", key, text.empty() ? "" : "=...",
                           "' is not a valid setting: after ?, give ");
    for (const Setting& setting : settings) {
      const bool is_switch = setting.field.kind == Field::Kind::kSwitch;
      absl::StrAppend(&message, key_of(setting), "=",
                      is_switch ? "true" : setting.field.placeholder, ", ");
    }
    return absl::InvalidArgumentError(message + "separated by &");
  }
  return absl::OkStatus();
}

}  // namespace tenure::config

absl::Status tenure::ReadUriSettings(absl::string_view query,
                                     const std::vector<UriSetting>& settings) {
  std::vector<config::Setting> table;
  for (const UriSetting& each : settings)
    table.push_back({.name = each.name, .field = config::TextField(*each.value, each.placeholder)});
  return config::ApplyQuery(query, table);
}
