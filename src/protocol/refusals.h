// What a client must know of a member's refusals, beyond their Refusal code.
#ifndef TENURE_PROTOCOL_REFUSALS_H_
#define TENURE_PROTOCOL_REFUSALS_H_

#include <cstddef>
#include <string_view>

namespace tenure {

// The messages of Refusal::kOverloaded that mean a full queue. A quota has the same code, so
// clients tell the two apart by these words. All releases send them, so they must not change.
inline constexpr char kTooManyCommands[] = "too many commands under way";
inline constexpr char kTooManyRequests[] = "too many requests at once";
inline constexpr char kTooManyUnanswered[] =
    "too many requests of this connection have no answer yet";

inline bool MeansFullQueue(std::string_view message) {
  return message.ends_with(kTooManyCommands) || message.ends_with(kTooManyRequests) ||
         message.ends_with(kTooManyUnanswered);
}

// Begins the message of a ReplyCode::kConflict that ends with the session's shares of that lock.
// All releases send it, so it must not change.
inline constexpr char kSessionSharesLock[] = "this session shares the lock '";

// The limit for one requester's long replies and missed events in one message. Without the limit,
// thousands of waiters for one outcome could overflow their process's stream. The client asks again
// for the rest. Short replies are always sent.
inline constexpr std::size_t kLongRepliesBytesMax = 2 << 20;

}  // namespace tenure

#endif  // TENURE_PROTOCOL_REFUSALS_H_
