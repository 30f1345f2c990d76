// Reads and writes limits as an operator types them: key_memory_bytes=8GiB.
#ifndef TENURE_CONFIG_LIMIT_VALUES_H_
#define TENURE_CONFIG_LIMIT_VALUES_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tenure/limits.h"

namespace tenure::config {

// Each of `lists` is NAME=VALUE, or several of those with commas. kInvalidArgument says what to
// correct.
absl::StatusOr<ClusterLimits> ParseLimits(const std::vector<std::string>& lists);
// The limits that are not 0, as ParseLimits reads them.
std::string FormatLimits(const ClusterLimits& limits);
// The limit's exact value, as ParseLimits reads it.
std::string FormatLimit(const LimitUse& use);
// What is in use. A size is rounded, such as 1.2GiB.
std::string FormatUsed(const LimitUse& use);

}  // namespace tenure::config

#endif  // TENURE_CONFIG_LIMIT_VALUES_H_
