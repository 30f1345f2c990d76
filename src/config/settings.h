// The table of settings, which StartReplica and `tenure serve` share (docs/configuration.md).
#ifndef TENURE_CONFIG_SETTINGS_H_
#define TENURE_CONFIG_SETTINGS_H_

#include <vector>

#include "config/setting.h"
#include "tenure/replica.h"

namespace tenure::config {

// The settings of a member and its transport. They read and write `options`, which must outlive
// them.
std::vector<Setting> MemberSettings(ReplicaOptions& options);
// The settings that only a replica has, because it is also a client.
std::vector<Setting> ClientSettings(ReplicaOptions& options);

}  // namespace tenure::config

#endif  // TENURE_CONFIG_SETTINGS_H_
