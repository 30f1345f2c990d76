// The default error log of an elector, a job or a work group that has no `on_error` callback.
#ifndef TENURE_CLIENT_CORE_ERROR_LOG_H_
#define TENURE_CLIENT_CORE_ERROR_LOG_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "tenure/coordinator.h"
#include "tenure/log_record.h"

namespace tenure::client_internal {

// Returns a thread-safe, non-blocking function that logs an error to the coordinator's log sink, or
// else to standard error. Returns null if there is no sink and the coordinator belongs to an
// embedded member or to the test kit. `subject` is "election", "job", "group" or "scope".
std::function<void(const absl::Status&)> ErrorLogOf(
    const Coordinator& coordinator, const char* subject, absl::string_view name,
    LogRecord::Level level = LogRecord::Level::kWarning);

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_CORE_ERROR_LOG_H_
