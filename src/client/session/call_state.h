// The state of one call: the data that CallTable reads and changes.
#ifndef TENURE_CLIENT_SESSION_CALL_STATE_H_
#define TENURE_CLIENT_SESSION_CALL_STATE_H_

#include <cstdint>
#include <list>
#include <memory>
#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/command.h"
#include "tenure/types.h"

namespace tenure::client_internal {

class Call;
using CallPtr = std::shared_ptr<Call>;

// True for a "wait": an operation that the cluster may queue, such as AcquireLock or Observe.
// Whatever a wait is granted ends with its session. Any other command is a "change".
bool IsWait(const Operation& operation);
// True if the reply can carry the outcome of an idempotent operation, and so be long.
bool ReadsOutcome(const Operation& operation);
// True for a request with a lock_delay.
bool AsksForDelay(const Operation& operation);
// The token of a granted lock or a started attempt. 0 for any other answer.
Revision TokenOf(const absl::StatusOr<Reply>& answer);

// How long a "try", such as TryLock(), waits for the cluster's answer. An open session adds twice
// its round-trip time to this and to kCancelTimeout (SessionCore::PlusRoundTrips).
inline constexpr absl::Duration kTryTimeout = absl::Seconds(5);
// After a wait timed out or was cancelled, its callback is delayed at most this long for the
// cluster to confirm the CancelWait. Longer than a leader fail-over takes.
inline constexpr absl::Duration kCancelTimeout = absl::Seconds(2);
// That delay ends earlier once the leader has sent nothing for this long, plus twice the session's
// round-trip time.
inline constexpr absl::Duration kCancelSilenceMax = absl::Milliseconds(100);

// Where a call's command is. A call only moves down this list, and may skip stages.
enum class Stage : std::uint8_t {
  kNew,         // not started yet
  kBehindName,  // in NameOrder, behind an unanswered change of one of its names
  kBacklog,     // in the Backlog, until the session may send it
  kSent,        // numbered and passed to the backend
  kQueued,      // a wait that the cluster has queued, and that an event will answer
  kCancelling,  // a sent wait that the client has given up, until its CancelWait is answered
  kDone,
};

// What a call's caller still expects. kWantsLateGrant and kAwaitsUndo occur only after a sent wait
// was given up. The caller gets its error once the wait is undone (cancelled, and any grant
// released), so that the old wait cannot block the caller's next request.
enum class Caller : std::uint8_t {
  kWaiting,
  kWantsLateGrant,  // it has timed out, but takes a grant that came before the cancel
  kAwaitsUndo,      // it has requested a stop, and takes no grant
  kAnswered,        // also if there is no caller
};

// The order in which calls leave the backlog. Only new calls are limited under overload.
enum class Rank : std::uint8_t {
  kReserved,  // IsReserved(): may use the reserved share of the session's window
  kFetch,     // fetches an outcome, for which its caller has already waited
  kNew,
};

struct CallState {
  // `wait` becomes `timeout`. A negative one counts as zero.
  CallState(Operation&& asked, absl::Duration wait, bool has_caller);

  const Operation& operation() const { return command.operation; }
  Sequence sequence() const { return command.sequence; }  // 0 until it is sent
  bool is_try() const { return is_wait && timeout == absl::ZeroDuration(); }
  // A ReadValues is never sent. It waits for the unanswered write of its value, and then gets an
  // empty reply.
  bool is_read() const { return std::holds_alternative<ReadValues>(operation()); }
  // True if the call is dropped when its caller gives up before it is sent. A late write of a value
  // could replace one that another client has made since.
  bool is_droppable() const {
    return is_wait || is_read() || std::holds_alternative<WriteValue>(operation());
  }
  // How long the caller waits for an answer in all.
  absl::Duration total_timeout() const { return is_try() ? kTryTimeout : timeout; }

  // The caller's error at its timeout. OK if the caller gets `queued`, which names the holder.
  // `is_silent`: renewals go unanswered. `trouble`: why the cluster does not answer, or OK.
  absl::Status ErrorAtTimeout(bool is_silent, const absl::Status& trouble) const;
  // The caller's error if the backend fails the call with `why`.
  absl::Status ErrorAfterFailure(const absl::Status& why) const;
  // The caller's error if the session ends with `why` before the answer.
  absl::Status ErrorAfterSessionEnd(const absl::Status& why) const;
  // If `end` says why the wait has failed, `queued` takes that over.
  void NoteHindrance(const absl::StatusOr<Reply>& end);
  // `error`, or `queued` if `error` is OK.
  absl::StatusOr<Reply> ErrorOrQueued(absl::Status error) const;

  // ---- Constant once the call is started, except for the command's sequence and header.
  Command command;
  const absl::Duration timeout;  // of the caller; a wait with a timeout of zero is a "try"
  Instant deadline = Instant::InfiniteFuture();
  const bool is_wait;
  bool is_stoppable = false;  // its caller has passed a stop token
  Rank rank;

  // ---- Guarded by the session's mutex.
  Stage stage = Stage::kNew;
  Caller caller;
  bool waited = false;                  // its grant came from the lock's queue
  bool session_was_closed = false;      // it has ended with a session that was closed, and not lost
  std::shared_ptr<const Reply> queued;  // the reply that said that the wait is queued

  // For NameOrder.
  bool blocks_name;                    // later calls of its name wait for its answer
  std::uint32_t names_passed = 0;      // how many of its names are checked
  std::list<CallPtr>::iterator place;  // in the stage kBehindName: where it waits

  // For the Backlog.
  bool is_counted = false;       // the SendLimit counts it as in flight
  bool is_postponed = false;     // see EventSink::OnPostponed
  bool was_pushed_back = false;  // see EventSink::OnPushedBack
  Instant unsent_since;          // the call's start time; unset if it was sent at once

  // For a call that was given up, and the calls that undo it.
  CallPtr undoes;                 // the wait that this unfinished cancel or release undoes
  absl::Status give_up_error;     // the caller's error; if OK, the caller gets `queued`
  std::uint32_t undos = 0;        // unfinished calls whose `undoes` is this wait
  std::uint8_t doubts = 0;        // commands that the backend gave up: this wait, its cancel
  bool is_grant_settled = false;  // its late grant is released, or the caller has it
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_CALL_STATE_H_
