// Rejects invalid durations (include/tenure/arguments.h). The state machine rejects them too, but
// this check lets the call fail at once, even without a cluster.
#ifndef TENURE_CLIENT_ERRORS_DURATIONS_H_
#define TENURE_CLIENT_ERRORS_DURATIONS_H_

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tenure/command.h"
#include "tenure/session.h"

namespace tenure::client_internal {

// Each returns OK, or kInvalidArgument with a message that says what to correct.
absl::Status CheckDurations(const Operation& operation);
absl::Status CheckDurations(const SessionOptions& options);

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_ERRORS_DURATIONS_H_
