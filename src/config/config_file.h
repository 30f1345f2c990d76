// Reads and writes a file of `key = value` lines (docs/reference/configuration.md, The file).
#ifndef TENURE_CONFIG_CONFIG_FILE_H_
#define TENURE_CONFIG_CONFIG_FILE_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "config/setting.h"

namespace tenure::config {

inline constexpr std::size_t kConfigFileBytesMax = 1 << 20;

// The values in `bytes`, which are the content of the file `path`. Each key must be the name of one
// of `settings`. Relative paths get the file's directory in front. Apply checks the values.
// kInvalidArgument is one line: "path:line: cause".
absl::StatusOr<Values> ParseConfigFile(absl::string_view bytes, const std::string& path,
                                       absl::Span<const Setting> settings);
// Reads the file and parses it. Blocks if it is a pipe. All errors are kInvalidArgument.
absl::StatusOr<Values> ReadConfigFile(const std::string& path, absl::Span<const Setting> settings);

// A file with the current value of each setting, and its source from `values` as a comment. Paths
// are absolute. kInvalidArgument: a value would not read back the same, such as a path with a
// line feed.
absl::StatusOr<std::string> FormatConfigFile(absl::Span<const Setting> settings,
                                             const Values& values);

}  // namespace tenure::config

#endif  // TENURE_CONFIG_CONFIG_FILE_H_
