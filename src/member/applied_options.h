// Compares a member's options with its transport, and decides the defaults that depend on both.
#ifndef TENURE_MEMBER_APPLIED_OPTIONS_H_
#define TENURE_MEMBER_APPLIED_OPTIONS_H_

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "tenure/member_options.h"
#include "tenure/transport.h"

namespace tenure::member {

// Returns kInvalidArgument if `options` has a TLS setting that `transport` does not use, or has
// permissions that the transport cannot enforce. The message says what to change.
absl::Status CheckApplied(const MemberOptions& options, Transport& transport);

// Whether each sender has proved its name.
bool RequiresTls(const MemberOptions& options, const Transport& transport);

// MemberOptions::form_on_order, or its default. `members` is the parsed list of `options`.
bool FormsOnOrder(const MemberOptions& options, absl::Span<const Peer> members,
                  Transport& transport);

}  // namespace tenure::member

#endif  // TENURE_MEMBER_APPLIED_OPTIONS_H_
