// Where the errors of an elector, a job or a work group go if it has no `on_error`.
#ifndef TENURE_CLIENT_CORE_ERROR_LOG_H_
#define TENURE_CLIENT_CORE_ERROR_LOG_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "tenure/coordinator.h"

namespace tenure::client_internal {

// Returns a thread-safe function that never blocks. It logs to the coordinator's sink, or else to
// standard error. Null for a member's coordinator and in the test kit, unless they have a sink.
// `subject` is "election", "job", "group" or "scope".
std::function<void(const absl::Status&)> ErrorLogOf(const Coordinator& coordinator,
                                                    const char* subject, absl::string_view name);

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_CORE_ERROR_LOG_H_
