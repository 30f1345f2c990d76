// Reads settings from environment variables. No other thread may change the environment meanwhile.
#ifndef TENURE_CONFIG_ENVIRONMENT_H_
#define TENURE_CONFIG_ENVIRONMENT_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "config/setting.h"
#include "tenure/replica.h"

namespace tenure::config {

// TENURE_TTL_MAX for "ttl-max".
std::string VariableOf(absl::string_view name);

// A value that a platform took from a file often has that file's line end.
absl::string_view WithoutLineEnd(absl::string_view text);

// The values of the variables of `settings`, without line ends at their end. Other variables are
// ignored, because platforms set some: Kubernetes sets TENURE_PORT for a service named tenure.
Values EnvironmentValues(absl::Span<const Setting> settings);

// A warning for each variable that is ignored, but is nearly that of a setting. `more`: the names
// of the caller's settings besides those of a replica.
std::vector<std::string> WarningsOfVariables(std::vector<std::string> more = {});
// The same, and a line for each variable that has no effect on a replica of `cluster`.
std::vector<std::string> WarningsOfReplicaVariables(absl::string_view cluster,
                                                    bool has_http = false);

// kInvalidArgument if one of the variables of WarningsOfVariables is nearly that of a setting which
// protects data or access, and neither `options` nor `given` has that setting. `protective`:
// those of `more` that protect.
absl::Status CheckVariablesOfMember(ReplicaOptions options, const Values& given,
                                    std::vector<std::string> more = {},
                                    std::vector<std::string> protective = {});

// Overrides `options` with the variables that are set. kInvalidArgument names the variable, and
// says what to write.
absl::Status ReadEnvironment(ReplicaOptions& options);

}  // namespace tenure::config

#endif  // TENURE_CONFIG_ENVIRONMENT_H_
