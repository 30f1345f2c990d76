#include "open/uri.h"

#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_split.h"
#include "config/address.h"
#include "config/settings.h"

namespace tenure {

absl::StatusOr<ClusterUri> ParseClusterUri(absl::string_view rest, ConnectOptions defaults) {
  if (absl::Status plain = config::RefusePassword(rest); !plain.ok()) return plain;
  ClusterUri uri = {.options = std::move(defaults)};
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(rest, absl::MaxSplits('?', 1));
  if (absl::Status valid = config::ApplyClusterQuery(parts.second, uri.options); !valid.ok())
    return valid;
  uri.endpoints = config::SplitEndpoints(parts.first);
  return uri;
}

}  // namespace tenure
