// One request of a remote backend, from Backend::Call to its answer.
#ifndef TENURE_BACKENDS_REMOTE_REQUEST_H_
#define TENURE_BACKENDS_REMOTE_REQUEST_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <variant>

#include "absl/container/btree_map.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tenure/backend.h"
#include "tenure/command.h"
#include "tenure/transport.h"
#include "tenure/types.h"

namespace tenure::backends {

// Where a request waits if it has no room in flight.
enum class Lane : std::uint8_t {
  kUrgent,     // reserved, or CallOptions::urgent
  kLongReply,  // a member had no room for its reply, so few such requests are resent at a time
  kOrdinary,
  kRead,  // changes nothing; the ReadWindow limits these requests
};

// One for each operation, and one for lists of values.
inline constexpr std::size_t kReplyKinds = std::variant_size_v<Operation::variant> + 1;

// What follows from a request's command and options. It never changes.
struct Traits {
  RequestKind kind = RequestKind::kWrite;
  Lane lane = Lane::kOrdinary;
  bool reserved = false;          // IsReserved()
  bool changes = true;            // the command changes the cluster's state
  bool outlives_session = false;  // the command's effect remains after its session ends
  bool renews = false;            // a renewal, which overtakes queued requests
  bool stores_progress = false;   // an attempt's outcome or checkpoint
  bool closes = false;            // a CloseSession
  bool administers = false;       // members can be too busy for it, and still serve other requests
  bool needs_majority = true;     // a leader with only half of the voters refuses it
  bool retry = true;              // CallOptions::retry
  bool insist = false;            // CallOptions::insist, or reserved
  bool settles = false;           // CallOptions::settles

  // Of a read, and below kReplyKinds. Replies of one kind have similar lengths.
  std::uint8_t reply_kind = 0;

  bool needs_leader() const { return kind != RequestKind::kStatus && kind != RequestKind::kMember; }
};
Traits TraitsOf(const Command& command, const CallOptions& options);

// Where a request is. src/backends/remote/README.md has the transitions.
enum class Stage : std::uint8_t {
  kNew,          // not started yet
  kHeld,         // a close that waits in CloseOrder for its session's outcomes
  kAwaitsRoute,  // no connection takes it
  kQueued,       // waits in the SendQueue for room in flight
  kInFlight,     // sent on the present connection, and not answered
  kPushedBack,   // refused for a member's full queue; each reply resends one such request
  kPaused,       // a tick resends it, or ends it if it is abandoned
  kDone,
};

// What has held a request up. Only the error at its timeout depends on it.
struct Delays {
  bool any_concerned_others = false;  // see Verdict::concerns_others
  bool last_was_push_back = false;
  bool was_queued = false;
  absl::Status own_refusal;  // the last refusal, if that concerns only this request
};

struct Request {
  std::uint64_t id() const { return message.id; }
  // True if the object that CallOptions::wanted points to was destroyed. The request is then not
  // sent again.
  bool is_abandoned() const { return owner.has_value() && owner->expired(); }
  bool may_have_happened() const {
    return traits.changes && (may_have_run || stage == Stage::kInFlight);
  }

  // ---- Constant once the request is started.
  Traits traits;
  SessionId session = 0;
  Sequence sequence = 0;
  absl::Duration timeout;
  Instant deadline = Instant::InfiniteFuture();
  Instant eager_until = Instant::InfiniteFuture();  // see CallOptions::eager_for
  std::optional<std::weak_ptr<const void>> owner;

  // ---- Only the RequestTable changes these.
  Stage stage = Stage::kNew;
  bool may_have_run = false;  // an earlier send has got no answer
  bool is_patient = false;    // it is reserved, and `eager_until` has passed
  Lane lane = Lane::kOrdinary;
  int pause_ticks = 0;  // in kPaused and kPushedBack: the ticks that pass before one resends it
  std::size_t reply_bytes = 0;  // in flight in Lane::kRead: its share of the ReadWindow
  Delays delays;

  Backend::Done done;
  ClientRequest message;
};
using RequestPtr = std::unique_ptr<Request>;
using RequestsById = absl::btree_map<std::uint64_t, RequestPtr>;

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_REQUEST_H_
