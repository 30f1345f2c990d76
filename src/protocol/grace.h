// The report to `on_error` when work is told to stop because its lease is about to end.
#ifndef TENURE_PROTOCOL_GRACE_H_
#define TENURE_PROTOCOL_GRACE_H_

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace tenure {

// `work` is the subject of the message, such as "the leader of 'billing'". The code is not
// kUnavailable, because the default log omits such errors during an outage.
inline absl::Status GraceStatus(absl::string_view work) {
  return absl::AbortedError(absl::StrCat(
      work,
      " is told to stop, because no renewal was answered in time, and only the grace is left of "
      "its lease. If this recurs without an outage, choose a longer TTL, or a zero grace"));
}

}  // namespace tenure

#endif  // TENURE_PROTOCOL_GRACE_H_
