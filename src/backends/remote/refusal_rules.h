// Pure functions that decide whether a request is sent again, and which error it gets otherwise.
// They keep the promise of docs/reference/errors.md (Did it happen?).
#ifndef TENURE_BACKENDS_REMOTE_REFUSAL_RULES_H_
#define TENURE_BACKENDS_REMOTE_REFUSAL_RULES_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "backends/remote/request.h"
#include "tenure/command.h"
#include "tenure/transport.h"

namespace tenure::backends {

// How long a busy member is left alone. It is also the RetryAfter of the errors for overload.
inline constexpr absl::Duration kBusyPause = absl::Milliseconds(100);

struct Verdict {
  enum class Resend : std::uint8_t {
    kNever,       // the request fails with `code`
    kSoon,        // at the next tick, or on the next connection
    kAfterPause,  // after kBusyPause
    kInTurn,      // when a reply shows that the member has room, or else after kBusyPause
  };
  // What the request's session hears through its EventSink.
  enum class Notice : std::uint8_t { kNone, kPostponed, kPushedBack };

  Resend resend = Resend::kNever;
  absl::StatusCode code = absl::StatusCode::kOk;
  Notice notice = Notice::kNone;
  bool may_have_run = false;     // the refused send may have run
  bool concerns_others = false;  // the refusal can explain why other requests get no answer
};

// What follows from a member's refusal. `may_have_run` describes the earlier sends of the request.
Verdict Decide(const Traits& traits, bool may_have_run, Refusal refusal, Busy busy);

// The error for a Verdict that resends nothing.
absl::Status FailureStatus(const Verdict& verdict, const ClientReply& reply);
// The refusal from `address`, as a cause for later errors.
absl::Status TroubleStatus(const std::string& address, const ClientReply& reply);
// The error of a request whose backend has closed.
absl::Status ClosedStatus(const Request& request);

// What is known at a request's timeout.
struct TimeoutFacts {
  const std::string& address;   // of the member that was asked last
  absl::Status trouble = {};    // ClusterLink::last_error()
  bool has_route = false;       // a connection takes the request
  bool is_crowded_out = false;  // it waits because of overload
};
absl::Status TimeoutStatus(const Request& request, const TimeoutFacts& facts);

// The caller's result for a reply that is no refusal.
absl::StatusOr<Reply> AnswerTo(const Request& request, const ClientReply& reply);

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_REFUSAL_RULES_H_
