// The table of settings, which StartReplica and `tenure serve` share
// (docs/reference/configuration.md).
#ifndef TENURE_CONFIG_SETTINGS_H_
#define TENURE_CONFIG_SETTINGS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "config/setting.h"
#include "tenure/replica.h"

namespace tenure::config {

// The settings of a member and its transport. They read and write `options`, which must outlive
// them.
std::vector<Setting> MemberSettings(ReplicaOptions& options);
// The settings that only a replica has, because it is also a client.
std::vector<Setting> ReplicaSettings(ReplicaOptions& options);

// ApplyQuery for the settings of a tenure:// URI.
absl::Status ApplyClusterQuery(absl::string_view query, ConnectOptions& options);

// A warning if `path` is probably not what its author meant, or else "". Such a path is still used
// as it is, because a member may have its data there.
std::string DataPathWarning(absl::string_view path);

}  // namespace tenure::config

#endif  // TENURE_CONFIG_SETTINGS_H_
