// RemoteEngine: its requests, and its end.
#include "backends/remote/remote_engine.h"

#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "backends/remote/refusal_rules.h"
#include "tenure/errors.h"

namespace tenure::backends {

RemoteEngine::RemoteEngine(Loop* loop, LinkFactory factory, const RemoteBackendOptions& options)
    : loop_(loop),
      calls_max_(options.calls_max),
      cluster_(loop, std::move(factory), options, this) {}

void RemoteEngine::Start(RequestPtr request) {
  RequireOnLoop(*loop_);
  absl::Status refused;
  if (phase_ != Phase::kRunning) {
    refused = ClosedStatus(*request);
  } else if (requests_.CountLike(request->traits) >= calls_max_ && !request->traits.reserved) {
    // Reserved requests, such as releases, need no limit, because each belongs to an earlier grant.
    refused = WithRetryAfter(absl::ResourceExhaustedError(
                                 absl::StrCat(calls_max_, " calls are under way; try again later")),
                             kBusyPause);
  }
  if (!refused.ok()) {
    // Posted, because a caller that retries at once would otherwise recurse.
    return loop_->Post([request = std::move(request), why = std::move(refused)]() mutable {
      std::move(request->done)(std::move(why));
    });
  }
  ArmTick();
  Request& started = *request;
  Run(started, [&] { return requests_.Start(std::move(request), reach(), Clock()); });
}

// ---- The connection

Route::Demand::Needs RemoteEngine::needs() const {
  if (!subscriptions_.empty() || requests_.needs_leader()) return Route::Demand::Needs::kLeader;
  return requests_.empty() ? Route::Demand::Needs::kNothing : Route::Demand::Needs::kAnyMember;
}

bool RemoteEngine::HasUnrepeatableRequest() {
  return requests_.AnyOf(
      [](const Request& each) { return each.stage == Stage::kInFlight && !each.traits.retry; });
}

bool RemoteEngine::HasResentRequest() {
  return subscriptions_.awaits_reply() || requests_.AnyOf([](const Request& each) {
    return each.stage == Stage::kInFlight && each.may_have_run;
  });
}

bool RemoteEngine::MayUseReserve() {
  return !subscriptions_.empty() || requests_.has_reserved() ||
         !requests_.AnyOf(
             [](const Request& each) { return each.traits.kind == RequestKind::kWrite; });
}

// The subscriptions go first. They name the client's sessions, and a member at its client limit
// still admits clients that have sessions.
void RemoteEngine::OnConnected() {
  SendListens();
  requests_.ForEach([this](Request& request) {
    Run(request, [&] { return requests_.OnConnected(request, reach()); });
  });
}

void RemoteEngine::OnDisconnected(bool none_ran) {
  batcher_.OnDisconnected();
  overtaken_ = {};
  subscriptions_.OnDisconnected();
  for (const std::uint64_t id : requests_.OnDisconnected(none_ran)) {
    Request* const lost = requests_.Find(id);
    if (lost == nullptr) continue;  // an earlier callback has closed the backend
    Fail(*lost,
         absl::UnknownError(absl::StrCat("the connection to ", cluster_.address(),
                                         " was lost before an answer: it may have happened")));
  }
}

// The cluster refuses this client's certificate or token. Reserved requests, such as renewals, and
// those with an unknown outcome keep trying, because the certificate or token may be replaced
// before their deadline.
void RemoteEngine::OnRefused(const absl::Status& why) {
  requests_.ForEach([&](Request& request) {
    if (!request.traits.reserved && !request.may_have_happened()) Fail(request, why);
  });
}

// ---- Replies

void RemoteEngine::OnMessage(ServerMessage message) {
  const auto self = shared_from_this();
  TurnBudget budget(*loop_);
  bool not_leader = false;
  for (ClientReply& reply : message.replies) {
    not_leader |= reply.refusal == Refusal::kNotLeader;
    OnReply(reply, budget);
    cluster_.buffers().Keep(reply.reply);
  }
  for (const std::string& bytes : message.events) OnEventOrHint(bytes, budget);
  batcher_.FlushSoon();  // with fewer requests in flight, the batch may now be large enough
  if (!not_leader) SendQueued();
}

void RemoteEngine::OnReply(const ClientReply& reply, TurnBudget& budget) {
  if ((reply.id & kListenBit) != 0) return OnListenReply(reply);
  Request* const request = requests_.Find(reply.id);
  // A reply is late if its request has timed out, or if the shortcut has answered it.
  if (request == nullptr || request->stage != Stage::kInFlight) {
    requests_.OnLateReply(reply.id, reply.reply.size());
    if (overtaken_.RemoveReply(reply.id) && reply.refusal == Refusal::kNone) OnServed(nullptr);
    return;
  }
  if (reply.refusal != Refusal::kNone) return OnRefusal(*request, reply);
  if (request->traits.needs_leader()) OnServed(request);
  Complete(*request, reply, budget);
}

void RemoteEngine::OnServed(const Request* served) {
  cluster_.OnServed(served == nullptr || served->traits.needs_majority);
  // An earlier refusal explains timeouts only as long as a refused request waits.
  if (!requests_.HasRefusedBeside(served)) cluster_.ForgetRefusal();
}

void RemoteEngine::OnRefusal(Request& request, const ClientReply& reply) {
  absl::Status trouble = TroubleStatus(cluster_.address(), reply);
  const Verdict verdict = requests_.OnRefusal(request, reply.refusal, reply.busy, trouble, Clock());
  if (verdict.concerns_others) cluster_.NoteRefusal(std::move(trouble));
  Notify(request, verdict.notice);
  if (verdict.resend == Verdict::Resend::kNever) Fail(request, FailureStatus(verdict, reply));
}

// ---- The end of a request

void RemoteEngine::Complete(Request& request, const ClientReply& reply, TurnBudget& budget) {
  const RequestPtr ended = requests_.OnReply(request, reply.reply.size(), Clock());
  if (requests_.NextPushedBack() != nullptr) ResendPushedBack();
  if (request.traits.renews || MayCallBack(budget)) {
    std::move(request.done)(AnswerTo(request, reply));
  } else {
    callbacks_.Add(*loop_,
                   [done = std::move(request.done), answer = AnswerTo(request, reply)]() mutable {
                     std::move(done)(std::move(answer));
                   });
  }
  AfterCallback(*ended);
}

void RemoteEngine::Fail(Request& request, absl::Status why) {
  const RequestPtr ended = requests_.Remove(request);
  std::move(ended->done)(std::move(why));
  AfterCallback(*ended);
}

void RemoteEngine::TimeOut(Request& request) {
  const bool is_leader_heard =
      (cluster_.leader_heard_at() + request.timeout).Reached(request.deadline);
  const TimeoutFacts facts = {
      .address = cluster_.address(),
      .trouble = last_error(),
      .has_route = request.stage != Stage::kHeld && HasRoute(request, reach()),
      .is_crowded_out = requests_.IsCrowdedOut(request, is_leader_heard)};
  Fail(request, TimeoutStatus(request, facts));
}

void RemoteEngine::AfterCallback(const Request& ended) {
  if (ended.traits.stores_progress) SendCloses(ended.session, /*is_in_hurry=*/false);
  if (ended.traits.settles && !settled_.empty() && !requests_.has_settling()) {
    for (auto& settled : std::exchange(settled_, {})) callbacks_.Add(*loop_, std::move(settled));
  }
  if (drained_ && requests_.empty()) std::exchange(drained_, nullptr)();
}

// ---- Actions

void RemoteEngine::CarryOut(Request& request, RequestAction action, bool awaited_answer) {
  switch (action) {
    case RequestAction::kNone:
      return;
    case RequestAction::kConnect:
      return cluster_.Connect();
    case RequestAction::kSend:
    case RequestAction::kSendAtOnce:
      if (!awaited_answer) cluster_.StartWaiting();
      request.message.forward = cluster_.forwards();
      batcher_.Add(request.message);
      if (action == RequestAction::kSendAtOnce) batcher_.Flush();
      return;
    case RequestAction::kTimeOut:
      return TimeOut(request);
    case RequestAction::kCancel:
      return Fail(request, absl::CancelledError("the caller no longer waits for this call"));
  }
}

void RemoteEngine::GiveTurn(Request& request) {
  Run(request, [&] { return requests_.OnTurn(request, reach()); });
}

void RemoteEngine::SendQueued() {
  while (Request* const next = requests_.NextQueued()) GiveTurn(*next);
}

void RemoteEngine::ResendPushedBack() {
  while (Request* const next = requests_.NextPushedBack()) {
    GiveTurn(*next);
    if (next->stage == Stage::kInFlight || next->stage == Stage::kQueued) return;
  }
}

void RemoteEngine::SendCloses(SessionId session, bool is_in_hurry) {
  while (Request* const close = requests_.NextClose(session, is_in_hurry)) GiveTurn(*close);
}

// One coarse timer is enough for all deadlines, because requests are short: even a wait for a lock
// is answered at once, and ends later with an event. The timer runs only while something is
// pending.
void RemoteEngine::ArmTick() {
  if (std::exchange(is_tick_armed_, true)) return;
  tick_ = loop_->At(loop_->Now() + requests_.TickInterval(), [this] { OnTick(); });
}

// Ends overdue requests, resends refused ones, and watches the connection.
void RemoteEngine::OnTick() {
  const auto self = shared_from_this();
  is_tick_armed_ = false;
  const Instant now = loop_->Now();
  requests_.ForEach([&](Request& request) {
    if (requests_.IsCloseInHurry(request, now)) SendCloses(request.session, /*is_in_hurry=*/true);
    Run(request, [&] { return requests_.OnTick(request, reach(), now); });
  });
  if (phase_ == Phase::kStopped) return;
  if (const Request* first = requests_.NextPushedBack(); first != nullptr && first->pause_ticks < 0)
    ResendPushedBack();
  SendQueued();
  const bool are_confirmed = subscriptions_.AreConfirmed();
  SendListens();
  // A client that only listens gets no other answer.
  if (requests_.empty() && !subscriptions_.empty() && are_confirmed)
    cluster_.OnServed(/*needs_majority=*/true);
  cluster_.Tick(now);
  if (phase_ != Phase::kStopped && (!requests_.empty() || !are_confirmed || AwaitsAnswer()))
    ArmTick();
}

// ---- The end of the engine

void RemoteEngine::Settle(absl::AnyInvocable<void() &&> settled) {
  RequireOnLoop(*loop_);
  if (requests_.has_settling() && cluster_.reaches_leader())
    return settled_.push_back(std::move(settled));
  callbacks_.Add(*loop_, std::move(settled));
}

void RemoteEngine::Drain(absl::AnyInvocable<void() &&> drained) {
  RequireOnLoop(*loop_);
  if (phase_ == Phase::kStopped) return std::move(drained)();
  phase_ = Phase::kDraining;
  requests_.ForEach([this](Request& request) {
    if (request.stage == Stage::kHeld) SendCloses(request.session, /*is_in_hurry=*/true);
    if (!request.traits.reserved || !cluster_.reaches_leader())
      Fail(request, ClosedStatus(request));
  });
  SendQueued();
  if (requests_.empty()) return std::move(drained)();
  drained_ = std::move(drained);
}

void RemoteEngine::StopWithin(absl::Duration limit) {
  RequireOnLoop(*loop_);
  if (phase_ == Phase::kStopped) return;
  stop_timer_ = loop_->At(loop_->Now() + limit, [self = shared_from_this()] { self->Stop(); });
  // Stop() is posted, because it destroys the link, which is still delivering the last answer.
  Drain([weak = weak_from_this(), loop = loop_] {
    loop->Post([weak] {
      if (const auto self = weak.lock()) self->Stop();
    });
  });
}

void RemoteEngine::Stop() {
  if (std::exchange(phase_, Phase::kStopped) == Phase::kStopped) return;
  if (shortcut_ != nullptr) shortcut_->Close(shortcut_inbox_);
  tick_.Cancel();
  batcher_.Stop();
  stop_timer_.Cancel();
  cluster_.Stop();
  callbacks_.RunAll();
  // The sinks hear of the end before the requests fail. Otherwise a wait for a lock whose request
  // is in flight would end with kUnknown instead of kCancelled.
  for (const Subscriptions::Sink& sink : subscriptions_.RemoveAll()) sink->OnShutdown();
  requests_.ForEach([this](Request& request) { Fail(request, ClosedStatus(request)); });
}

}  // namespace tenure::backends
