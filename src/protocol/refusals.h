// What a client must know of a member's refusals, beyond their Refusal code.
#ifndef TENURE_PROTOCOL_REFUSALS_H_
#define TENURE_PROTOCOL_REFUSALS_H_

#include <cstddef>
#include <cstdint>

#include "absl/status/status.h"
#include "tenure/command.h"
#include "tenure/condition.h"

namespace tenure {

// From tenure/transport.h, which the client and the state machine must not include.
enum class Busy : std::uint8_t;
struct ClientReply;

// Programs of 0.7.0 tell refusals apart by these sentences, so the sentences must not change. One
// function below reads each of them.
inline constexpr char kTooManyCommands[] = "too many commands under way";
inline constexpr char kTooManyRequests[] = "too many requests at once";
inline constexpr char kTooManyUnanswered[] =
    "too many requests of this connection have no answer yet";
inline constexpr char kAwaitsOrderText[] =
    "no member has data, so they wait for an order to form a cluster. At a first start, run "
    "`tenure init`. Otherwise mount their volumes, or run `tenure init --form` if their state "
    "was in memory. Give no order while another set of these members runs "
    "(docs/operate/deploying.md)";
inline constexpr char kSessionSharesLock[] = "this session shares the lock '";

// Why the member was too busy. kUnspecified only if the refusal is not kOverloaded.
Busy BusyOf(const ClientReply& reply);
// True if the member, or one of its peers, waits for an operator's order to form a cluster.
bool AsksForOrder(const Condition& condition);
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
// The same for replies below 4 KiB, which a client of 0.7.0 would resend only 32 at a time. It is
// half of a member's queue to a client, and the most that a client awaits for its reads.
inline constexpr std::size_t kRepliesBytesMax = 8 << 20;

}  // namespace tenure

#endif  // TENURE_PROTOCOL_REFUSALS_H_
