// One call of a remote backend, from Backend::Call to its answer.
#ifndef TENURE_BACKENDS_REMOTE_PENDING_CALL_H_
#define TENURE_BACKENDS_REMOTE_PENDING_CALL_H_

#include <compare>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "tenure/backend.h"
#include "tenure/transport.h"
#include "tenure/types.h"

namespace tenure::backends {

// Where a call waits if it has no room in flight.
enum class Lane : std::uint8_t {
  kUrgent,     // reserved, or CallOptions::urgent
  kLongReply,  // a member had no room for its reply, so few such calls are resent at a time
  kOrdinary,
};

struct CallState {
  Lane lane = Lane::kOrdinary;
  bool changes = true;            // the command changes the cluster's state
  bool outlives_session = false;  // the command's effect remains after its session ends
  bool renews = false;            // a renewal, which overtakes queued calls
  bool stores_progress = false;   // an attempt's outcome or checkpoint
  bool closes = false;            // a CloseSession
  bool is_held = false;           // a close that waits for its session's outcomes
  bool administers = false;       // members can be too busy for this call, and still serve others
  bool retry = true;
  bool settles = false;     // Backend::Settle() waits for this call
  bool insist = false;      // CallOptions::insist
  bool queued = false;      // waits because too many calls are in flight
  bool in_flight = false;   // sent on the present link, not answered
  bool unresolved = false;  // an earlier send got no answer and may have taken effect
  bool refused = false;     // a member has refused an earlier send, in a way that concerns others
  bool was_pushed_back = false;  // its last refusal was for a member's full queue
  bool has_owner = false;
  int resend_in_ticks = 0;   // after an overload refusal: the engine's ticks until it is sent again
  absl::Status own_refusal;  // its last refusal, if that concerns only this call
  std::weak_ptr<const void> owner;
  SessionId session = 0;
  Sequence sequence = 0;
  Instant deadline = Instant::InfiniteFuture();
  Backend::Done done;

  // True if the object that CallOptions::wanted points to was destroyed. The call is then not sent
  // again.
  bool abandoned() const { return has_owner && owner.expired(); }
  bool may_have_happened() const { return changes && (unresolved || in_flight); }
};
struct PendingCall : CallState {
  ClientRequest request;  // RemoteEngine::Start sets request.id
};
using PendingPtr = std::unique_ptr<PendingCall>;

// The order in which calls that were pushed back are resent: reserved ones first, then the oldest.
struct ResendRank {
  bool is_new_work = false;
  std::uint64_t id = 0;

  auto operator<=>(const ResendRank&) const = default;
};
inline ResendRank ResendRankOf(const PendingCall& call) {
  return {!call.request.reserved, call.request.id};
}

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_PENDING_CALL_H_
