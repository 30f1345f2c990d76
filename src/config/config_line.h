// The syntax of one line of a configuration file: `key = value  # comment`.
#ifndef TENURE_CONFIG_CONFIG_LINE_H_
#define TENURE_CONFIG_CONFIG_LINE_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace tenure::config {

struct ConfigLine {
  std::string key;    // as written
  std::string value;  // without its quotes
  bool quoted = false;
};

// Returns nothing for an empty line or a comment. kInvalidArgument gives the cause.
absl::StatusOr<std::optional<ConfigLine>> ParseConfigLine(absl::string_view line);

// `value` as it must stand after the `=`, in quotes if it needs them.
std::string QuoteValue(absl::string_view value);

}  // namespace tenure::config

#endif  // TENURE_CONFIG_CONFIG_LINE_H_
