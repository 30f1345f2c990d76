// The state machine of a session's calls (src/client/session/README.md).
#ifndef TENURE_CLIENT_SESSION_CALL_TABLE_H_
#define TENURE_CLIENT_SESSION_CALL_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/session/backlog.h"
#include "client/session/call.h"
#include "client/session/command_window.h"
#include "client/session/name_order.h"
#include "client/session/send_limit.h"
#include "tenure/command.h"
#include "tenure/types.h"

namespace tenure::client_internal {

// What the session must do after an event, in the order of these fields. Each action concerns the
// event's call, unless its comment names another.
struct CallActions {
  enum class Timer : std::uint8_t {
    kUnchanged,
    kShared,     // watch the deadline with the timer that the sent calls share
    kInBacklog,  // like kShared, but add the call to DueCalls if its deadline is near
    kOwn,        // set a timer of its own for the deadline
    kUndo,       // set a timer that ends the caller's wait for the undo
  };
  enum class Answer : std::uint8_t {
    kNone,
    kEvent,    // the event's reply or error
    kFailure,  // an error that arose in the client, which the CallbackRunner delivers
    kGiveUp,   // CallState::give_up_error
  };

  Timer timer = Timer::kUnchanged;
  bool erase_record = false;      // erase the session's record in the SessionJournal
  bool send = false;              // the call has got its sequence number
  absl::Status end_session;       // not OK if the reply says that the session has ended
  bool warn_of_overload = false;  // log a warning about overload
  std::vector<CallPtr> start;     // the cancel of a wait, or the releases of its late grant
  bool send_backlog = false;      // see CallTable::BeginSending()
  bool time_out = false;          // report its timeout at once
  bool time_out_later = false;    // report its timeout on the Loop
  bool run_outcome = false;       // the call is done
  Answer answer = Answer::kNone;
  Call* answered = nullptr;          // whose caller gets `answer`: the call, or `undone`
  CallPtr undone;                    // the wait that this finished cancel or release has undone
  std::forward_list<CallPtr> reads;  // their callers get an empty reply: see CallState::is_read()
};

// Holds a session's calls from their start to their final answer, and decides what happens to each.
// A method takes an event, changes the CallState, and returns actions. The table has no mutex and
// no timer, and runs no callback. Not thread-safe.
//
// If a wait's caller gives up, the table cancels the wait in the cluster. A change continues in the
// background, until the cluster answers or the session ends. An unsent write of a value is dropped.
class CallTable {
 public:
  // Returns the event's time. Most starts and replies need none, and so read no clock.
  using Now = absl::FunctionRef<Instant()>;
  // For an event that concerns several calls.
  struct Step {
    CallPtr call;
    CallActions actions = {};
  };

  explicit CallTable(std::size_t window)
      : window_{.size = window}, limit_(static_cast<double>(window)), backlog_(window_, limit_) {}

  // ---- Events of the caller

  CallActions Start(const CallPtr& call, Now now);
  // Fails a new call in place of Start(), for example because the session has ended.
  CallActions Refuse(Call& call);
  // The call's deadline has come. The other arguments are those of CallState::ErrorAtTimeout().
  CallActions OnTimeout(const CallPtr& call, bool is_silent, const absl::Status& trouble,
                        Instant now);
  // The caller's stop token has fired.
  CallActions OnStop(const CallPtr& call, bool is_silent, Instant now);
  // The timer of CallActions::Timer::kUndo has fired.
  CallActions OnUndoOverdue(Call& wait);

  // ---- Events of the backend

  // Handles a sent call's reply or backend error. Replaces an error in `answer` with the caller's.
  CallActions OnAnswer(const CallPtr& call, absl::StatusOr<Reply>& answer, Now now);
  // A session event has ended an open wait. `reply` is the equivalent of that event.
  CallActions OnWaitEnded(const CallPtr& wait, const absl::StatusOr<Reply>& reply);
  // Handle the EventSink events of the same names. `call` must be sent and unfinished.
  CallActions OnPostponed(Call& call);
  void OnPushedBack(Call& call, Instant now);

  // ---- Events of the session

  void OnRecorded() { backlog_.set_is_recorded(true); }
  // Handles the end of an attempt to erase the session from the session file (SessionJournal).
  // Requests with a lock_delay wait for that erasure. They can now be sent if `is_erased`, and fail
  // otherwise.
  std::vector<Step> OnErasureEnded(bool is_erased);
  // Fails all calls, open ones first. With `sends_reserved`, the reserved commands that are still
  // unsent get a sequence number, as far as the window has room.
  std::vector<Step> OnSessionEnd(bool sends_reserved);

  // ---- Sending the backlog

  // Begins CallActions::send_backlog. False if that is already under way, because only one thread
  // at a time can keep the order of calls. Otherwise pass each result of NextToSend() to OnTurn().
  // The sending ends when NextToSend() returns null.
  bool BeginSending() { return !std::exchange(is_sending_, true); }
  CallPtr NextToSend(Instant now);
  CallActions OnTurn(const CallPtr& call, Instant now);

  // ---- Queries and acknowledgements

  const CommandWindow& window() const { return window_; }
  const Backlog& backlog() const { return backlog_; }
  Sequences& sequences() { return window_.sequences; }
  // The unsent calls, except for those in the backlog whose rank is not kNew.
  std::size_t unsent_count() const { return order_.size() + backlog_.queue(Rank::kNew).size(); }
  bool IsBlocked(const Operation& operation) const { return order_.IsBlocked(operation); }
  std::vector<CallPtr> AllCalls() const;  // open ones first

 private:
  // Sets CallActions::send_backlog if needed. Each event that can make room in the window calls
  // this last, so that no sendable call stays in the backlog.
  void Conclude(CallActions& actions) const {
    actions.send_backlog = !backlog_.empty() && !is_sending_;
  }
  void AddToBacklog(const CallPtr& call, CallActions& actions);
  void Send(const CallPtr& call, CallActions& actions);
  void OnAnswerToSent(const CallPtr& call, absl::StatusOr<Reply>& answer, CallActions& actions);
  void Finish(Call& call, CallActions& actions);
  // The caller stops waiting. If the call needs a cancel, the caller's state is then `during_undo`.
  void GiveUp(const CallPtr& call, Caller during_undo, Instant now, CallActions& actions);
  void DropUnsent(Call& call, Instant now, CallActions& actions);
  void FreeName(const Call& change, CallActions& actions);
  void CountDoubt(Call& wait);
  void Discount(Call& call);

  CommandWindow window_;
  SendLimit limit_;
  Backlog backlog_;
  NameOrder order_;
  bool is_sending_ = false;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_CALL_TABLE_H_
