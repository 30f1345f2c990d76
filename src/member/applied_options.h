// Finds the options of a member that its transport would ignore.
#ifndef TENURE_MEMBER_APPLIED_OPTIONS_H_
#define TENURE_MEMBER_APPLIED_OPTIONS_H_

#include "absl/status/status.h"
#include "tenure/member_options.h"
#include "tenure/transport.h"

namespace tenure::member {

// Returns kInvalidArgument if `options` has a TLS setting that `transport` does not use, or has
// permissions although the transport allows plain text. The message says what to change.
absl::Status CheckApplied(const MemberOptions& options, const Transport& transport);

}  // namespace tenure::member

#endif  // TENURE_MEMBER_APPLIED_OPTIONS_H_
