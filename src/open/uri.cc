#include "open/uri.h"

#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "config/settings.h"

namespace tenure {

absl::StatusOr<ClusterUri> ParseClusterUri(absl::string_view rest, ConnectOptions defaults) {
  ClusterUri uri = {.options = std::move(defaults)};
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(rest, absl::MaxSplits('?', 1));
  if (absl::Status valid = config::ApplyClusterQuery(parts.second, uri.options); !valid.ok())
    return valid;
  uri.endpoints = absl::StrSplit(absl::StripSuffix(parts.first, "/"), ',');
  return uri;
}

}  // namespace tenure
