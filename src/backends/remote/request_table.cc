#include "backends/remote/request_table.h"

#include <utility>

#include "base/require.h"
#include "protocol/refusals.h"

namespace tenure::backends {
namespace {

bool IsStarted(const Request& request) {
  return request.stage != Stage::kNew && request.stage != Stage::kDone;
}

// True for the stages from which a new connection sends a request.
bool AwaitsResend(Stage stage) {
  return stage == Stage::kAwaitsRoute || stage == Stage::kPushedBack || stage == Stage::kPaused;
}

}  // namespace

// ---- Events

RequestAction RequestTable::Start(RequestPtr added, Reach reach, Now now) {
  Request& request = *added;
  request.message.id = ++last_id_;
  request.lane = request.traits.lane;
  requests_.emplace_hint(requests_.end(), last_id_, std::move(added));
  if (request.traits.closes && closes_.HasOutcomes(request.session)) {
    Move(request, Stage::kNew, Stage::kHeld);
    closes_.Hold(request, now());
    return RequestAction::kConnect;
  }
  const RequestAction action = Offer(request, Stage::kNew, reach);
  return request.stage == Stage::kAwaitsRoute ? RequestAction::kConnect : action;
}

RequestAction RequestTable::OnConnected(Request& request, Reach reach) {
  Require(IsStarted(request) && reach != Reach::kNobody, "a started request gets a connection");
  return AwaitsResend(request.stage) ? Offer(request, request.stage, reach) : RequestAction::kNone;
}

RequestAction RequestTable::OnTick(Request& request, Reach reach, Instant now) {
  Require(IsStarted(request), "only a started request gets a tick");
  if (request.traits.reserved && now.Reached(request.eager_until) &&
      !std::exchange(request.is_patient, true)) {
    ++patient_;
  }
  if (now.Reached(request.deadline)) {
    if (request.stage == Stage::kQueued && request.lane == Lane::kRead) queue_.OnGaveUp(request);
    return RequestAction::kTimeOut;
  }
  if (request.stage == Stage::kInFlight) return RequestAction::kNone;
  if (request.is_abandoned()) return RequestAction::kCancel;
  if (!AwaitsResend(request.stage) || !HasRoute(request, reach)) return RequestAction::kNone;
  if (--request.pause_ticks >= 0 || request.stage == Stage::kPushedBack)
    return RequestAction::kNone;
  return Offer(request, request.stage, reach);
}

RequestAction RequestTable::OnTurn(Request& request, Reach reach) {
  Require(request.stage == Stage::kHeld || request.stage == Stage::kQueued ||
              request.stage == Stage::kPushedBack,
          "only a request that waits in a queue gets a turn");
  return Offer(request, request.stage, reach);
}

Verdict RequestTable::OnRefusal(Request& request, Refusal refusal, Busy busy,
                                const absl::Status& trouble, Now now) {
  using enum Verdict::Resend;
  const Verdict verdict = Decide(request.traits, request.may_have_run, refusal, busy);
  if (verdict.resend == kInTurn && request.lane == Lane::kRead) queue_.reads().OnPushedBack(now());
  Move(request, Stage::kInFlight, verdict.resend == kInTurn ? Stage::kPushedBack : Stage::kPaused);
  if (verdict.resend == kInTurn || verdict.resend == kAfterPause)
    request.pause_ticks = static_cast<int>(kBusyPause / kRequestTick);
  // A change of the leader refuses a request once, and should not slow its resend. A member that
  // has no room for long replies refuses most of them again and again.
  if (verdict.may_have_run && request.may_have_run && !request.traits.reserved &&
      request.lane != Lane::kRead)
    request.lane = Lane::kLongReply;
  request.may_have_run |= verdict.may_have_run;
  request.delays.last_was_push_back = busy == Busy::kQueueFull;
  NoteRefusal(request, verdict, trouble);
  return verdict;
}

void RequestTable::NoteRefusal(Request& request, const Verdict& verdict,
                               const absl::Status& trouble) {
  request.delays.own_refusal = verdict.concerns_others ? absl::OkStatus() : trouble;
  if (verdict.concerns_others && !std::exchange(request.delays.any_concerned_others, true))
    ++refused_;
}

RequestPtr RequestTable::OnReply(Request& request, std::size_t bytes, Now now) {
  if (request.lane == Lane::kRead) queue_.reads().OnReply(request, bytes, now());
  if (request.lane == Lane::kLongReply) queue_.OnLongReply(bytes);
  Move(request, Stage::kInFlight, Stage::kDone);
  return std::move(requests_.extract(request.id()).mapped());
}

RequestPtr RequestTable::Remove(Request& request) {
  Require(IsStarted(request), "a request ends once");
  if (request.stage == Stage::kInFlight && request.lane == Lane::kRead)
    queue_.reads().OnOverdue(request);
  Move(request, request.stage, Stage::kDone);
  return std::move(requests_.extract(request.id()).mapped());
}

std::vector<std::uint64_t> RequestTable::OnDisconnected(bool none_ran) {
  std::vector<std::uint64_t> lost;
  ForEach([&](Request& request) {
    if (request.stage == Stage::kHeld) return;
    if (request.stage == Stage::kInFlight && !none_ran) {
      request.may_have_run = true;
      if (!request.traits.retry) lost.push_back(request.id());
    }
    Move(request, request.stage, Stage::kAwaitsRoute);
    request.lane = request.traits.lane;
  });
  queue_.reads().OnDisconnected();
  Require(queue_.in_flight() == 0 && pushed_back_.empty(), "no request outlasts its connection");
  return lost;
}

// ---- Transitions

// A new request is sent once even if it is abandoned, as is the release by a guard's destructor.
[[gnu::always_inline]] inline RequestAction RequestTable::Offer(Request& request, Stage from,
                                                                Reach reach) {
  Stage to = Stage::kInFlight;
  RequestAction action = RequestAction::kNone;
  if (!HasRoute(request, reach)) {
    to = Stage::kAwaitsRoute;
  } else if (from != Stage::kNew && request.is_abandoned()) {
    to = Stage::kPaused;
  } else if (from == Stage::kQueued || queue_.IsNext(request)) {
    action = RequestAction::kSend;
  } else if (request.traits.renews) {
    action = RequestAction::kSendAtOnce;
  } else {
    to = Stage::kQueued;
  }
  Move(request, from, to);
  return action;
}

// Most callers know the stages, so inlining removes most branches.
[[gnu::always_inline]] inline void RequestTable::Move(Request& request, Stage from, Stage to) {
  Require(request.stage == from && from != Stage::kDone && to != Stage::kNew,
          "a request moves on from its own stage");
  request.stage = to;
  request.pause_ticks = 0;

  if (from == Stage::kNew) {
    counts_.Add(request.traits, 1);
    if (command_ids_.has_value()) IndexCommand(request);
  } else if (from == Stage::kInFlight) {
    queue_.OnReturned(request);
  } else if (from == Stage::kQueued) {
    queue_.Remove(request);
  } else if (from == Stage::kHeld) {
    closes_.Remove(request);
  } else if (from == Stage::kPushedBack) {
    Require(pushed_back_.erase(ResendRank(request)) == 1, "each request that is pushed back waits");
  }

  if (request.traits.stores_progress) closes_.OnOutcomeMoved(request.session, from, to);

  if (to == Stage::kInFlight) {
    queue_.OnSent(request);
  } else if (to == Stage::kDone) {
    counts_.Add(request.traits, -1);
    if (request.delays.any_concerned_others) --refused_;
    if (request.is_patient) --patient_;
    if (command_ids_.has_value()) command_ids_->erase({request.session, request.sequence});
  } else if (to == Stage::kQueued) {
    queue_.Add(request);
    request.delays.was_queued = true;
  } else if (to == Stage::kPushedBack) {
    pushed_back_.emplace(request);
  }
}

// ---- Queries

Request* RequestTable::NextClose(SessionId session, bool is_in_hurry) const {
  const std::optional<std::uint64_t> id = closes_.Next(session, is_in_hurry);
  return id.has_value() ? Find(*id) : nullptr;
}

void RequestTable::IndexCommand(const Request& request) {
  if (request.sequence != 0) (*command_ids_)[{request.session, request.sequence}] = request.id();
}

Request* RequestTable::FindCommand(SessionId session, Sequence sequence) {
  if (!command_ids_.has_value()) {
    command_ids_.emplace();
    ForEach([this](const Request& request) { IndexCommand(request); });
  }
  const auto id = command_ids_->find({session, sequence});
  return id == command_ids_->end() ? nullptr : Find(id->second);
}

bool RequestTable::AnyOf(absl::FunctionRef<bool(const Request&)> matches) const {
  bool is_found = false;
  ForEach([&](const Request& request) { is_found = is_found || matches(request); });
  return is_found;
}

bool RequestTable::IsCrowdedOut(const Request& request, bool is_leader_heard) const {
  // A full window means overload while the leader answers, and an outage otherwise.
  const bool met_full_window = request.delays.was_queued || queue_.has_queued_reads();
  if (request.lane == Lane::kRead && met_full_window && is_leader_heard) return true;
  return request.delays.last_was_push_back ||
         (request.stage == Stage::kQueued && !pushed_back_.empty());
}

}  // namespace tenure::backends
