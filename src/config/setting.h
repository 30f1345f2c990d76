// One setting: its name and help, and how its text becomes a field of some options.
#ifndef TENURE_CONFIG_SETTING_H_
#define TENURE_CONFIG_SETTING_H_

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "tenure/limits.h"
#include "tenure/member_options.h"
#include "tenure/toggle.h"

namespace tenure::config {

// Reads and writes one variable, which must outlive this object.
struct Field {
  enum class Kind : std::uint8_t {
    kValue,
    kSwitch,  // its flag needs no value
    kPath,
    kList,  // its flag may be repeated
  };

  Kind kind = Kind::kValue;
  std::string placeholder;  // stands for the value in the help: "DURATION"
  // Stores the value. kInvalidArgument says what to write instead.
  std::function<absl::Status(absl::string_view text)> parse;
  // The value as `parse` reads it. Empty if there is none.
  std::function<std::string()> print;
};

Field TextField(std::string& text, std::string placeholder);
Field PathField(std::string& path, std::string placeholder = "FILE");
// A path that is refused if it seems to be the secret itself, so that nothing prints it.
Field SecretPathField(std::string& path);
Field SwitchField(bool& on);
Field SwitchField(Toggle& on);  // prints nothing while it is not set
Field DurationField(absl::Duration& duration, absl::Duration min = absl::ZeroDuration(),
                    absl::Duration max = absl::InfiniteDuration());
Field SizeField(std::size_t& bytes, std::uint64_t min = 1, std::uint64_t max = kNoLimit);
Field FractionField(double& fraction, double max);
Field TransportField(TransportKind& kind);
Field NamesField(std::vector<std::string>& names);  // separated by commas
Field LimitsField(ClusterLimits& limits);

absl::StatusOr<std::uint64_t> ParseNumber(absl::string_view text, std::uint64_t min,
                                          std::uint64_t max);
template <typename Number>
Field NumberField(Number& number, const char* placeholder, std::uint64_t min = 0,
                  std::uint64_t max = std::numeric_limits<Number>::max()) {
  return {.placeholder = placeholder,
          .parse =
              [&number, min, max](absl::string_view text) {
                const absl::StatusOr<std::uint64_t> parsed = ParseNumber(text, min, max);
                if (parsed.ok()) number = static_cast<Number>(*parsed);
                return parsed.status();
              },
          .print = [&number] { return absl::StrCat(number); }};
}

struct Setting {
  // The key in a file: "ttl-max". The flag is --ttl-max, and the variable TENURE_TTL_MAX.
  std::string name;
  Field field;
  std::string help;
  std::string group;  // the heading in the help; empty for the common settings
  // An empty variable counts as not set. For other settings it is an error.
  bool ignores_empty_variable = false;
  // It protects data or access. So a member refuses to start if only a misspelt variable gives it.
  bool protects = false;
};

// A setting's text, and where it came from.
struct Value {
  std::string text;
  std::string source;  // such as "--ttl-max", "TENURE_TTL_MAX" or "tenure.conf:3"
};
// By the setting's name.
using Values = std::map<std::string, Value>;

// Parses the value of each of `settings` that has one. kInvalidArgument begins with the source of
// the first value that is wrong or blank.
absl::Status Apply(const Values& values, absl::Span<const Setting> settings);

// Like Apply, for the text after a URI's '?': "tls_ca=FILE&require_tls=true". Its names have '_'
// for '-'. kInvalidArgument names the setting. It never repeats a value, which may be a secret.
absl::Status ApplyQuery(absl::string_view query, absl::Span<const Setting> settings);

}  // namespace tenure::config

#endif  // TENURE_CONFIG_SETTING_H_
