#include "client/session/call_table.h"

#include <algorithm>
#include <memory>
#include <ranges>
#include <utility>
#include <variant>

#include "base/require.h"
#include "client/errors/describe.h"
#include "tenure/errors.h"

namespace tenure::client_internal {
namespace {

using CallAnswer = CallActions::Answer;
using CallTimer = CallActions::Timer;

bool IsOpen(const CallState& call) {
  return call.stage >= Stage::kSent && call.stage <= Stage::kCancelling;
}

// True if the backend has given up a command that may still run.
bool IsInDoubt(const absl::StatusOr<Reply>& answer) {
  return !answer.ok() && KindOf(answer.status()) == ErrorKind::kUncertain;
}

// True if `reply` only says that the wait is queued. The final answer then follows as an event.
bool IsQueuedReply(const CallState& call, const Reply& reply) {
  return std::holds_alternative<LockQueued>(reply.result) ||
         std::holds_alternative<Observing>(reply.result) ||
         (std::holds_alternative<AttemptInProgress>(reply.result) && !call.is_try());
}

void AnswerCaller(Call& call, CallAnswer answer, CallActions& actions) {
  Require(call.caller != Caller::kAnswered, "a caller is answered once");
  Require(actions.answered == nullptr, "an event answers at most one caller");
  call.caller = Caller::kAnswered;
  actions.answer = answer;
  actions.answered = &call;
}

void EndRead(const CallPtr& read, CallActions& actions) {
  Require(read->caller == Caller::kWaiting, "a read ends when its caller gives up");
  read->stage = Stage::kDone;
  read->caller = Caller::kAnswered;
  actions.reads.push_front(read);
}

void StartUndo(const CallPtr& wait, Operation&& undo, CallActions& actions) {
  actions.start.emplace_back(NewChange(std::move(undo)))->undoes = wait;
  ++wait->undos;
}

// Ends an undo: a wait's cancel, or the release of its late grant. The last undo answers the wait's
// caller, if that caller still waits. The undo drops its reference to the wait, because a backend
// resends a command for as long as its call exists.
void EndUndo(Call& undo, CallActions& actions) {
  actions.undone = std::move(undo.undoes);
  Call& wait = *actions.undone;
  Require(wait.undos > 0, "each undo of a wait is counted");
  if (--wait.undos == 0 && wait.caller != Caller::kAnswered)
    AnswerCaller(wait, CallAnswer::kGiveUp, actions);
}

void BeginCancel(const CallPtr& wait, CallActions& actions) {
  Require(wait->is_wait && (wait->stage == Stage::kSent || wait->stage == Stage::kQueued),
          "only a sent wait is cancelled, and only once");
  wait->stage = Stage::kCancelling;
  StartUndo(wait, CancelWait{wait->sequence()}, actions);
}

// If `answer` grants a wait that was given up, passes the grant to the caller or releases it. The
// wait's reply, its event and the reply to its cancel may all report that grant. Only the first
// report counts: a second release could drop a hold that the same owner has acquired since.
void SettleLateGrant(const CallPtr& wait, const absl::StatusOr<Reply>& answer,
                     CallActions& actions) {
  const Revision token = TokenOf(answer);
  if (token == 0 || std::exchange(wait->is_grant_settled, true)) return;
  const Operation& asked = wait->operation();
  if (wait->caller == Caller::kWantsLateGrant) {
    wait->waited = true;
    AnswerCaller(*wait, CallAnswer::kEvent, actions);
  } else if (const auto* all = std::get_if<AcquireAll>(&asked)) {
    for (const LockInSet& one : all->locks) StartUndo(wait, ReleaseLock{one.name, token}, actions);
  } else if (const auto* begin = std::get_if<Begin>(&asked)) {
    StartUndo(wait, FinishAttempt{begin->scope, begin->key, token, Outcome::kAbandoned, ""},
              actions);
  } else if (std::holds_alternative<Campaign>(asked)) {
    StartUndo(wait, Resign{NameOf(asked), token}, actions);
  } else {
    StartUndo(wait, ReleaseLock{NameOf(asked), token}, actions);
  }
}

// Ends a call without the cluster's answer. Its sequence number stays unfinished, because an
// acknowledgement would keep a command from running that is still on its way.
void FailCall(Call& call, CallActions& actions) {
  if (std::exchange(call.stage, Stage::kDone) == Stage::kDone) return;
  actions.run_outcome = true;
  if (call.caller == Caller::kWaiting) AnswerCaller(call, CallAnswer::kFailure, actions);
  if (call.undoes != nullptr) EndUndo(call, actions);
}

}  // namespace

// ---- Events of the caller

CallActions CallTable::Start(const CallPtr& call, Now now) {
  Require(call->stage == Stage::kNew, "a call is started once");
  CallActions actions;
  if (!order_.Admit(call)) {
    call->stage = Stage::kBehindName;
    call->unsent_since = now();
    actions.timer = CallTimer::kOwn;
  } else if (call->is_read()) {
    EndRead(call, actions);
  } else if (!is_sending_ && (backlog_.empty() || !backlog_.WouldOvertake(*call)) &&
             backlog_.MaySend(*call)) {
    Send(call, actions);
    if (call->deadline != Instant::InfiniteFuture()) actions.timer = CallTimer::kShared;
  } else {
    AddToBacklog(call, actions);
    call->unsent_since = now();
    actions.timer = call->rank == Rank::kNew ? CallTimer::kInBacklog : CallTimer::kOwn;
  }
  Conclude(actions);
  return actions;
}

CallActions CallTable::Refuse(Call& call) {
  Require(call.stage == Stage::kNew, "only a new call is refused");
  CallActions actions;
  FailCall(call, actions);
  Conclude(actions);
  return actions;
}

CallActions CallTable::OnTimeout(const CallPtr& call, bool is_silent, const absl::Status& trouble,
                                 Instant now) {
  CallActions actions;
  if (call->caller != Caller::kWaiting) return actions;
  const bool ends_now = call->is_wait || (call->is_droppable() && call->sequence() == 0);
  actions.warn_of_overload = ends_now && backlog_.WasCrowdedOut(*call, trouble, now);
  // A cluster that has left a request unanswered for long is unlikely to answer its cancel.
  const bool expects_undo = !is_silent && (call->stage == Stage::kQueued ||
                                           (!call->is_try() && call->timeout < kCancelTimeout));
  call->give_up_error =
      actions.warn_of_overload ? OverloadStatus() : call->ErrorAtTimeout(is_silent, trouble);
  GiveUp(call, expects_undo ? Caller::kWantsLateGrant : Caller::kAnswered, now, actions);
  return actions;
}

CallActions CallTable::OnStop(const CallPtr& call, bool is_silent, Instant now) {
  CallActions actions;
  if (call->caller == Caller::kWantsLateGrant) call->caller = Caller::kAwaitsUndo;
  if (call->caller != Caller::kWaiting) return actions;
  call->give_up_error =
      absl::CancelledError("the wait for " + NameOf(call->operation()) + " was cancelled");
  GiveUp(call, is_silent ? Caller::kAnswered : Caller::kAwaitsUndo, now, actions);
  return actions;
}

void CallTable::GiveUp(const CallPtr& call, Caller during_undo, Instant now, CallActions& actions) {
  Require(call->stage != Stage::kNew && call->stage < Stage::kCancelling,
          "a waiting caller's call is under way");
  if (call->is_droppable() && !IsOpen(*call)) {
    DropUnsent(*call, now, actions);
  } else if (call->is_wait) {
    BeginCancel(call, actions);
  } else if (std::holds_alternative<ReleaseLock>(call->operation())) {
    order_.Block(*call);
  }
  // An Observe blocks no other request, so its caller need not wait for the cancel.
  if (call->stage == Stage::kCancelling && during_undo != Caller::kAnswered &&
      !std::holds_alternative<Observe>(call->operation())) {
    call->caller = during_undo;
    actions.timer = CallTimer::kUndo;
  } else {
    AnswerCaller(*call, CallAnswer::kGiveUp, actions);
  }
  Conclude(actions);
}

CallActions CallTable::OnUndoOverdue(Call& wait) {
  Require(wait.caller != Caller::kWaiting, "only a wait that was given up is undone");
  CallActions actions;
  if (wait.caller != Caller::kAnswered) AnswerCaller(wait, CallAnswer::kGiveUp, actions);
  return actions;
}

// ---- Events of the backend

CallActions CallTable::OnAnswer(const CallPtr& call, absl::StatusOr<Reply>& answer, Now now) {
  Require(call->sequence() != 0 && call->stage != Stage::kQueued, "a sent call gets one answer");
  CallActions actions;
  if (!answer.ok()) {
    window_.sequences.ResendAcks(call->command.acknowledged);
  } else if (answer->code == ReplyCode::kSessionEnded || answer->code == ReplyCode::kWrongKey) {
    actions.end_session = RefusalStatus(*answer);
  } else if (call->is_counted && limit_.applies()) {
    limit_.OnServed(now());
  }
  Discount(*call);
  if (call->stage == Stage::kSent) {
    OnAnswerToSent(call, answer, actions);
  } else if (call->stage == Stage::kCancelling) {
    // The wait leaves the window now, because its cancel may need that room. The cluster then
    // forgets this reply, so the cancel's answer may not report the grant again.
    IsInDoubt(answer) ? CountDoubt(*call) : window_.sequences.Finish(call->sequence());
    SettleLateGrant(call, answer, actions);
  }  // Otherwise an event or the session's end has answered the call.
  Conclude(actions);
  return actions;
}

void CallTable::OnAnswerToSent(const CallPtr& call, absl::StatusOr<Reply>& answer,
                               CallActions& actions) {
  if (answer.ok() && call->is_wait && IsQueuedReply(*call, *answer)) {
    window_.sequences.Finish(call->sequence());
    call->stage = Stage::kQueued;
    actions.timer = CallTimer::kOwn;
    // An Observe ends now if its wait is zero, or if its revision is ahead of this cluster's.
    const auto* observe = std::get_if<Observe>(&call->operation());
    actions.time_out = call->is_try() || (observe != nullptr && observe->after > answer->revision);
    call->queued = std::make_shared<const Reply>(*std::move(answer));
    return;
  }
  if (IsInDoubt(answer) && call->is_wait) {
    CountDoubt(*call);
    BeginCancel(call, actions);
  } else {
    if (IsInDoubt(answer)) window_.sequences.Revoke(call->sequence());
    Finish(*call, actions);
    actions.run_outcome = true;
  }
  if (!answer.ok()) answer = call->ErrorAfterFailure(answer.status());
  if (call->caller == Caller::kWaiting) AnswerCaller(*call, CallAnswer::kEvent, actions);
  if (call->undoes == nullptr) return;
  if (std::holds_alternative<CancelWait>(call->operation())) {
    answer.ok() ? Finish(*call->undoes, actions) : CountDoubt(*call->undoes);
    call->undoes->NoteHindrance(answer);
    SettleLateGrant(call->undoes, answer, actions);
  }
  EndUndo(*call, actions);
}

CallActions CallTable::OnWaitEnded(const CallPtr& wait, const absl::StatusOr<Reply>& reply) {
  Require(wait->is_wait && IsOpen(*wait), "an event ends only an open wait");
  CallActions actions;
  wait->NoteHindrance(reply);
  if (wait->stage == Stage::kCancelling) {
    SettleLateGrant(wait, reply, actions);  // it stays open until its cancel is answered
  } else {
    Finish(*wait, actions);  // also if its reply has not arrived
    wait->waited = true;
    AnswerCaller(*wait, CallAnswer::kEvent, actions);
  }
  Conclude(actions);
  return actions;
}

CallActions CallTable::OnPostponed(Call& call) {
  Require(IsOpen(call), "only an open call is postponed");
  call.is_postponed = true;
  Discount(call);
  CallActions actions;
  Conclude(actions);
  return actions;
}

void CallTable::OnPushedBack(Call& call, Instant now) {
  Require(IsOpen(call), "only an open call is pushed back");
  call.was_pushed_back = true;
  limit_.OnPushedBack(now);
}

// ---- Events of the session

std::vector<CallTable::Step> CallTable::OnErasureEnded(bool is_erased) {
  std::vector<Step> steps;
  for (const CallPtr& call : backlog_.queue(Rank::kNew)) {
    if (!backlog_.AwaitsErasure(*call)) continue;
    CallActions& actions = steps.emplace_back(Step{.call = call}).actions;
    if (!is_erased) FailCall(*call, actions);
    Conclude(actions);
  }
  backlog_.set_is_recorded(!is_erased);
  return steps;
}

std::vector<CallTable::Step> CallTable::OnSessionEnd(bool sends_reserved) {
  std::vector<Step> steps;
  for (const CallPtr& call : AllCalls()) {
    CallActions& actions = steps.emplace_back(Step{.call = call}).actions;
    if (sends_reserved && call->rank == Rank::kReserved && call->sequence() == 0 &&
        window_.HasRoomFor(*call)) {
      call->command.sequence = window_.sequences.Next();
      actions.send = true;
    }
    FailCall(*call, actions);
  }
  window_.open.clear();
  backlog_.Clear();
  order_ = {};
  return steps;
}

// ---- Sending the backlog

CallPtr CallTable::NextToSend(Instant now) {
  Require(is_sending_, "BeginSending() comes first");
  CallPtr next = backlog_.PopSendable(now);
  while (next != nullptr && next->stage == Stage::kDone) next = backlog_.PopSendable(now);
  is_sending_ = next != nullptr;
  return next;
}

CallActions CallTable::OnTurn(const CallPtr& call, Instant now) {
  Require(call->stage == Stage::kBacklog, "only a call of the backlog gets a turn");
  CallActions actions;
  // The timers of a busy Loop are late, and such a call must not be sent after its deadline.
  if (call->is_droppable() && now.Reached(call->deadline)) {
    // The table no longer has the call, and the session may end before that timeout.
    if (std::exchange(call->blocks_name, false)) FreeName(*call, actions);
    actions.time_out_later = true;
  } else {
    Send(call, actions);
  }
  return actions;
}

std::vector<CallPtr> CallTable::AllCalls() const {
  std::vector<CallPtr> calls;
  const auto add = [&calls](const CallPtr& call) { calls.push_back(call); };
  std::ranges::for_each(window_.open | std::views::values, add);
  std::ranges::sort(calls, {}, &Call::sequence);
  for (const Rank rank : {Rank::kReserved, Rank::kFetch, Rank::kNew})
    std::ranges::for_each(backlog_.queue(rank), add);
  order_.ForEach(add);
  return calls;
}

// ---- Transitions that several events share

void CallTable::AddToBacklog(const CallPtr& call, CallActions& actions) {
  Require(call->stage <= Stage::kBehindName, "a call enters the backlog once");
  call->stage = Stage::kBacklog;
  backlog_.Add(call);
  actions.erase_record |= backlog_.AwaitsErasure(*call);
}

void CallTable::Send(const CallPtr& call, CallActions& actions) {
  Require(call->stage <= Stage::kBacklog, "a call is sent once");
  Require(!backlog_.AwaitsErasure(*call), "a recorded session asks for no lock_delay");
  call->stage = Stage::kSent;
  call->command.sequence = window_.sequences.Next();
  window_.open.emplace(call->sequence(), call);
  call->is_counted = call->rank == Rank::kNew;
  if (call->is_counted) limit_.OnSent();
  actions.send = true;
}

void CallTable::Finish(Call& call, CallActions& actions) {
  Require(IsOpen(call), "only an open call gets a final answer");
  call.stage = Stage::kDone;
  Discount(call);
  window_.sequences.Finish(call.sequence());
  if (call.blocks_name) FreeName(call, actions);
  window_.open.erase(call.sequence());
}

void CallTable::DropUnsent(Call& call, Instant now, CallActions& actions) {
  if (call.stage == Stage::kBehindName) {
    order_.Remove(call);
  } else {
    backlog_.OnGaveUp(call, now);
    if (call.blocks_name) FreeName(call, actions);
  }
  call.stage = Stage::kDone;
}

void CallTable::FreeName(const Call& change, CallActions& actions) {
  order_.Finish(change, [&](const CallPtr& next) {
    next->is_read() ? EndRead(next, actions) : AddToBacklog(next, actions);
  });
}

// Counts that the backend has given up `wait` or its cancel. After both, no answer will come, so
// the wait leaves the window.
void CallTable::CountDoubt(Call& wait) {
  if (++wait.doubts == 2) window_.sequences.Finish(wait.sequence());
}

// The call no longer counts against the SendLimit.
void CallTable::Discount(Call& call) {
  if (std::exchange(call.is_counted, false)) limit_.OnReturned(call.was_pushed_back);
}

}  // namespace tenure::client_internal
