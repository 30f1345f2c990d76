// What a client must know of a member's refusals, beyond their Refusal code.
#ifndef TENURE_PROTOCOL_REFUSALS_H_
#define TENURE_PROTOCOL_REFUSALS_H_

#include <cstddef>

#include "absl/status/status.h"
#include "tenure/command.h"

namespace tenure {

// MetSessionsShare() recognises a stored reply by these words, so they must not change.
inline constexpr char kSessionSharesLock[] = "this session shares the lock '";

// True if the request was refused because its own session holds the lock in shared mode. The state
// machine stores its replies, so a field for this cause would need a new machine version.
bool MetSessionsShare(const Reply& reply);

// These causes travel as payloads of a Status, from the backend and the session to their callers.
absl::Status WithFullQueue(absl::Status status);  // for Busy::kQueueFull
bool IsFullQueue(const absl::Status& status);
absl::Status WithSessionsShare(absl::Status status);  // for MetSessionsShare()
bool IsSessionsShare(const absl::Status& status);

// The limit for one requester's long replies and missed events in one message. Without the limit,
// thousands of waiters for one outcome could overflow their process's stream. The client asks again
// for the rest. Short replies are always sent.
inline constexpr std::size_t kLongRepliesBytesMax = 2 << 20;
// The same limit for replies below 4 KiB. It is half of a member's queue to a client. A client's
// read window relies on it, because that is the most that a client awaits for its reads.
inline constexpr std::size_t kRepliesBytesMax = 8 << 20;

}  // namespace tenure

#endif  // TENURE_PROTOCOL_REFUSALS_H_
