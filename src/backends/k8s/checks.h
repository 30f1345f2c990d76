// Which commands Leases can carry.
#ifndef TENURE_BACKENDS_K8S_CHECKS_H_
#define TENURE_BACKENDS_K8S_CHECKS_H_

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "tenure/backend.h"

namespace tenure::k8s {

// kUnimplemented for a command or an option that they cannot, and kInvalidArgument beyond a limit.
absl::Status CheckOperation(const Operation& operation, const CallOptions& options);
// The lock or election that the command names.
std::pair<ObjectKind, std::string> SubjectOf(const Operation& operation);

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_CHECKS_H_
