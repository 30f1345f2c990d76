#include "backends/remote/remote_engine.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "machine/codec.h"
#include "protocol/refusals.h"
#include "tenure/errors.h"

namespace tenure::backends {
namespace {

// How often deadlines are checked while calls are pending. An exact timer for each call would cost
// more than the call.
constexpr std::int64_t kTickNs = 20'000'000;
constexpr int kOverloadTicks = 5;
constexpr absl::Duration kOverloadRetryAfter = absl::Nanoseconds(kOverloadTicks * kTickNs);

// The most requests sent in one message: a quarter of what the benchmarks in bench/ need in flight
// to keep a member busy. With larger batches, client and members would take turns instead of
// working in parallel.
constexpr std::size_t kBatchRequestsMax = 256;

// A client sends its batch once the batch holds half of all unanswered requests. Batching pays
// because a network message costs about the same, whatever its size. With two messages in flight,
// no request is held back for a whole round trip.
constexpr std::size_t kFramesUnderWay = 2;

// The longest time for which requests are held back to form a batch: far above a round trip on a
// local network, and small against one between regions.
constexpr std::int64_t kBatchDelayMaxNs = 1'000'000;

constexpr std::size_t kCacheLineBytes = 64;

template <std::size_t kBytes>
void Prefetch(const void* address) {
  for (std::size_t offset = 0; offset < kBytes; offset += kCacheLineBytes) {
    __builtin_prefetch(static_cast<const char*>(address) + offset);
  }
}

bool IsForLeader(RequestKind kind) {
  return kind != RequestKind::kStatus && kind != RequestKind::kMember;
}

// Whether this refusal of `call` can explain why other calls get no answer. kUncertain cannot,
// because a healthy leader sends it in place of a long answer for which it has no room.
bool ConcernsOthers(const PendingCall& call, Refusal refusal) {
  if (refusal == Refusal::kOverloaded) return !call.administers;
  return refusal == Refusal::kNotLeader || call.renews;
}

absl::Status ClosedStatus(const PendingCall& call) {
  if (!call.may_have_happened())
    return absl::CancelledError("the coordinator is closed; open another");
  return absl::UnknownError("the coordinator was closed before an answer: it may have happened");
}

absl::StatusOr<Reply> AnswerTo(const PendingCall& call, const ClientReply& reply) {
  absl::StatusOr<Reply> answer = reply.answer == nullptr
                                     ? machine::DecodeReply(reply.reply)
                                     : absl::StatusOr<Reply>(std::move(*reply.answer));
  // Turns kSessionEnded into an unknown outcome for a resent command, because its earlier,
  // unanswered send may have taken effect before the session ended.
  if (call.outlives_session && call.unresolved && answer.ok() &&
      answer->code == ReplyCode::kSessionEnded) {
    answer = absl::UnknownError(answer->message);
  }
  return answer;  // a single return statement lets the compiler elide the move
}

}  // namespace

RemoteEngine::RemoteEngine(Loop* loop, LinkFactory factory, const RemoteBackendOptions& options)
    : loop_(loop), options_(options), cluster_(loop, std::move(factory), options, this) {}

void RemoteEngine::Start(PendingPtr call) {
  RequireOnLoop(*loop_);
  absl::Status refused;
  if (stopped_ || draining_) {
    refused = ClosedStatus(*call);
  } else if (calls_.size() >= options_.calls_max && !call->request.reserved) {
    // Reserved calls, such as releases, are exempt from the limit: earlier grants bound their
    // number.
    refused = WithRetryAfter(absl::ResourceExhaustedError(absl::StrCat(
                                 options_.calls_max, " calls are under way; try again later")),
                             kOverloadRetryAfter);
  }
  if (!refused.ok()) {
    // Posted, because a caller that retries at once would otherwise recurse.
    return loop_->Post([call = std::move(call), why = std::move(refused)]() mutable {
      std::move(call->done)(std::move(why));
    });
  }
  PendingCall& added = *call;
  added.request.id = ++last_call_;
  if (added.settles) ++settling_;
  if (!IsForLeader(added.request.kind)) ++member_calls_;
  if (added.request.reserved) ++reserved_calls_;
  if (added.stores_progress) ++storing_[added.session];
  added.is_held = added.closes && storing_.contains(added.session);
  if (added.is_held) {
    const Instant now = loop_->Now();
    held_closes_[{added.session, added.request.id}] =
        now.PlusNs(added.deadline.HolderElapsedNs(now) / 2);
  }
  if (indexes_calls_) IndexCall(added);
  calls_.Add(last_call_, std::move(call));
  ArmTick();
  if (CanSend(added)) {
    Submit(added);
  } else {
    cluster_.Connect();
  }
}

void RemoteEngine::Listen(SessionId session, Revision after, std::shared_ptr<EventSink> sink) {
  if (stopped_) return sink->OnShutdown();
  Listener& listener = listeners_[session];
  if (listener.request != 0) listen_requests_.erase(listener.request);
  if (shortcut_ != nullptr) shortcut_->Listen(session, sink->key(), after, shortcut_inbox_);
  listener = Listener{.after = after, .sink = std::move(sink)};
  if (cluster_.reaches_leader()) {
    SendListen(session, &listener);
  } else {
    cluster_.Connect();
  }
}

void RemoteEngine::Unlisten(SessionId session) {
  RequireOnLoop(*loop_);
  const auto it = listeners_.find(session);
  if (it == listeners_.end()) return;
  if (it->second.request != 0) listen_requests_.erase(it->second.request);
  listeners_.erase(it);
  if (shortcut_ != nullptr) shortcut_->Unlisten(session);
  overtaken_.RemoveEvents(session);
  if (cluster_.reaches_leader()) {
    QueueRequest(
        {.kind = RequestKind::kUnlisten, .session = session, .forward = cluster_.forwards()});
  }
}

Route::Demand::Needs RemoteEngine::needs() const {
  if (!listeners_.empty() || calls_.size() > member_calls_) return Route::Demand::Needs::kLeader;
  return calls_.empty() ? Route::Demand::Needs::kNothing : Route::Demand::Needs::kAnyMember;
}

bool RemoteEngine::HasUnrepeatableRequest() {
  bool found = false;
  ForEachCall([&](const PendingCall& call) { found |= call.in_flight && !call.retry; });
  return found;
}

bool RemoteEngine::HasResentRequest() {
  bool found = false;
  ForEachCall([&](const PendingCall& call) { found |= call.in_flight && call.unresolved; });
  return found || !listen_requests_.empty();
}

bool RemoteEngine::MayUseReserve() {
  if (!listeners_.empty() || HasReservedRequest()) return true;
  bool writes = false;
  ForEachCall([&](const PendingCall& call) { writes |= call.request.kind == RequestKind::kWrite; });
  return !writes;
}

// Sends the listen requests first. They name the client's sessions, and a member at its client
// limit still admits clients that have sessions.
void RemoteEngine::OnConnected() {
  pushed_back_.clear();
  if (cluster_.reaches_leader()) {
    for (auto& [session, listener] : listeners_) SendListen(session, &listener);
  }
  ForEachCall([this](PendingCall& call) {
    if (CanSend(call) && !call.in_flight && !call.queued && !call.abandoned()) Submit(call);
  });
}

// A report waits behind the callbacks before it, and the replies after it wait for the report.
void RemoteEngine::Report(SessionId session, absl::AnyInvocable<void(EventSink&)> report) {
  const auto it = listeners_.find(session);
  if (it == listeners_.end()) return;
  callbacks_.Add(*loop_,
                 [sink = it->second.sink, report = std::move(report)]() mutable { report(*sink); });
}

void RemoteEngine::ReportPostponed(const PendingCall& call) {
  Report(call.session, [sequence = call.sequence](EventSink& sink) { sink.OnPostponed(sequence); });
}

// Marks the calls in flight as possibly executed, unless `none_ran`. They are resent on the next
// connection, which may reveal the outcome. Those that must not be retried fail with kUnknown.
void RemoteEngine::OnDisconnected(bool none_ran) {
  unsent_ = 0;
  queue_.Clear();
  pushed_back_.clear();
  overtaken_ = {};
  listen_requests_.clear();
  for (auto& [session, listener] : listeners_) {
    listener.confirmed = false;
    listener.request = 0;
  }
  ForEachCall([this, none_ran](PendingCall& call) {
    call.queued = false;
    const bool was_in_flight = call.in_flight;
    if (was_in_flight) queue_.OnReturned(call);
    if (call.lane == Lane::kLongReply) call.lane = Lane::kOrdinary;
    if (!was_in_flight || none_ran) return;
    call.unresolved = true;
    if (!call.retry) {
      Finish(call,
             absl::UnknownError(absl::StrCat("the connection to ", cluster_.address(),
                                             " was lost before an answer: it may have happened")));
    }
  });
}

// The cluster refuses this client's certificate or token. Fails the pending calls, except reserved
// ones (such as renewals and releases) and those with an unknown outcome. Those keep trying,
// because the certificate or token may be replaced before their deadline.
void RemoteEngine::OnRefused(const absl::Status& why) {
  ForEachCall([&](const PendingCall& call) {
    if (!call.request.reserved && !call.may_have_happened()) Finish(call, why);
  });
}

void RemoteEngine::OnMessage(ServerMessage message) {
  const auto self = shared_from_this();
  TurnBudget budget(*loop_);
  bool not_leader = false;
  for (ClientReply& reply : message.replies) {
    not_leader |= reply.refusal == Refusal::kNotLeader;
    if (&reply != &message.replies.back()) PrefetchAfter(reply.id);
    OnReply(reply, budget);
    cluster_.buffers().Keep(reply.reply);
  }
  for (const std::string& bytes : message.events) OnEventOrHint(bytes, budget);
  FlushSoon();  // with fewer requests in flight, the held-back ones may now be enough to send
  if (!not_leader) SendQueued();
}

// Prefetches the two calls after `id` into the processor's cache, while the callback of `id` runs.
// With hundreds of calls in flight, a call has left the cache when its reply comes, and replies
// mostly come in order.
void RemoteEngine::PrefetchAfter(std::uint64_t id) const {
  if (const PendingPtr& later = calls_.Find(id + 2)) {
    Prefetch<sizeof(PendingCall)>(later.get());
  }
  if (const PendingPtr& next = calls_.Find(id + 1)) {
    Prefetch<1>(next->request.command.data());
  }
}

void RemoteEngine::OnReply(const ClientReply& reply, TurnBudget& budget) {
  if ((reply.id & kListenBit) != 0) return OnListenReply(reply);
  const PendingPtr& found = calls_.Find(reply.id);
  // Ignores a late reply, such as to a call that has timed out or that the shortcut has answered.
  if (found == nullptr || !found->in_flight) {
    if (overtaken_.RemoveReply(reply.id) && reply.refusal == Refusal::kNone)
      OnServed(/*refused=*/false);
    return;
  }
  PendingCall& call = *found;
  queue_.OnReturned(call);
  if (reply.refusal != Refusal::kNone) return OnRefusal(call, reply);
  if (IsForLeader(call.request.kind)) OnServed(call.refused);
  Complete(call, reply, budget);
}

void RemoteEngine::OnServed(bool refused) {
  cluster_.OnServed();
  // An earlier refusal no longer explains a timeout, unless another refused call still waits.
  if (refused_ == (refused ? 1u : 0u)) cluster_.ForgetRefusal();
}

void RemoteEngine::Complete(PendingCall& call, const ClientReply& reply, TurnBudget& budget) {
  if (reply.reply.size() >= kLongReplyBytes) queue_.OnLongReply(reply.reply.size());
  PendingPtr finished = Extract(reply.id);
  if (!pushed_back_.empty()) ResendPushedBack();
  if (call.renews || MayCallBack(budget)) {
    std::move(call.done)(AnswerTo(call, reply));
  } else {
    callbacks_.Add(*loop_, [done = std::move(call.done), answer = AnswerTo(call, reply)]() mutable {
      std::move(done)(std::move(answer));
    });
  }
  OnFinished(std::move(finished));
}

// Keeps the refusal as the reason for later timeouts.
void RemoteEngine::NoteRefusal(PendingCall& call, const ClientReply& reply) {
  const std::string message = absl::StrCat(cluster_.address(), ": ", reply.message);
  absl::Status refusal =
      reply.refusal == Refusal::kOverloaded
          ? WithRetryAfter(absl::ResourceExhaustedError(message), kOverloadRetryAfter)
          : absl::UnavailableError(message);
  if (BusyOf(reply) == Busy::kQueueFull) refusal = WithFullQueue(std::move(refusal));
  if (ConcernsOthers(call, reply.refusal)) {
    if (!std::exchange(call.refused, true)) ++refused_;
    call.own_refusal = absl::OkStatus();
    cluster_.NoteRefusal(std::move(refusal));
  } else {
    call.own_refusal = std::move(refusal);
  }
}

void RemoteEngine::OnRefusal(PendingCall& call, const ClientReply& reply) {
  NoteRefusal(call, reply);
  call.was_pushed_back = BusyOf(reply) == Busy::kQueueFull;
  switch (reply.refusal) {
    case Refusal::kNone:
    case Refusal::kNotLeader:  // the link reconnects, which resends the call
      return;
    case Refusal::kOverloaded:
      // A renewal that was pushed back has not run, so its resend can get only one answer.
      if (call.was_pushed_back && (call.retry || call.renews)) return OnPushedBack(call);
      ReportPostponed(call);
      // A later tick resends the call if it has CallOptions::insist or is reserved. It also resends
      // a call whose earlier send may have taken effect, because this refusal does not reveal that
      // outcome.
      if (call.retry && (call.insist || call.may_have_happened())) {
        call.resend_in_ticks = kOverloadTicks;
        return;
      }
      if (call.may_have_happened()) return Finish(call, absl::UnknownError(reply.message));
      return Finish(
          call, WithRetryAfter(absl::ResourceExhaustedError(reply.message), kOverloadRetryAfter));
    case Refusal::kUncertain:
      // A change of the leader refuses a call once, and should not slow its resend. A member that
      // has no room for long replies refuses most of them again and again.
      if (call.unresolved && !call.request.reserved) call.lane = Lane::kLongReply;
      call.unresolved = true;
      if (call.retry) return ReportPostponed(call);  // the next tick resends the call
      return Finish(call, absl::UnknownError(reply.message));
    case Refusal::kVersion:
      if (call.may_have_happened()) return Finish(call, absl::UnknownError(reply.message));
      return Finish(call, absl::UnimplementedError(reply.message));
    case Refusal::kDenied:
      if (call.may_have_happened()) return Finish(call, absl::UnknownError(reply.message));
      return Finish(call, absl::PermissionDeniedError(reply.message));
    case Refusal::kInvalid:
      return Finish(call, absl::InvalidArgumentError(reply.message));
  }
  Finish(call,
         absl::InternalError(absl::StrCat("refusal ", static_cast<int>(reply.refusal),
                                          " is unknown to this version; upgrade this client")));
}

// A push-back fails no call. A renewal waits for no other call: a tick resends it.
void RemoteEngine::OnPushedBack(PendingCall& call) {
  call.resend_in_ticks = kOverloadTicks;
  if (!call.renews) pushed_back_.insert(ResendRankOf(call));
  Report(call.session,
         [sequence = call.sequence](EventSink& sink) { sink.OnPushedBack(sequence); });
}

void RemoteEngine::OnListenReply(const ClientReply& reply) {
  const auto it = listen_requests_.find(reply.id);
  if (it == listen_requests_.end()) return;
  Listener& listener = listeners_[it->second];
  overtaken_.RemoveEvents(it->second);  // the leader has left out those that were acknowledged
  listen_requests_.erase(it);
  listener.request = 0;
  // After any refusal but kDenied the listener stays unconfirmed, and OnTick() repeats its request.
  listener.confirmed = reply.refusal == Refusal::kNone || reply.refusal == Refusal::kDenied;
}

void RemoteEngine::OnEventOrHint(const std::string& bytes, TurnBudget& budget) {
  absl::StatusOr<SessionEvent> event = machine::DecodeEvent(bytes);
  if (!event.ok()) {
    const std::optional<machine::Hint> hint = machine::DecodeHint(bytes);
    return hint.has_value() ? OnHint(*hint, budget) : cluster_.Reconnect(event.status());
  }
  overtaken_.RemoveEvents(event->session, event->revision);
  OnEvent(*std::move(event), budget);
}

bool RemoteEngine::OnEvent(SessionEvent event, TurnBudget& budget) {
  const auto it = listeners_.find(event.session);
  if (it == listeners_.end() || event.revision <= it->second.after) return false;
  it->second.after = event.revision;
  const std::shared_ptr<EventSink> sink = it->second.sink;
  if (MayCallBack(budget)) {
    sink->OnEvent(std::move(event));
  } else {
    callbacks_.Add(*loop_, [self = shared_from_this(), sink, later = std::move(event)]() mutable {
      if (self->listeners_.contains(later.session)) sink->OnEvent(std::move(later));
    });
  }
  return true;
}

// A hint waits behind the callbacks before it, because one of them may bring its grant.
void RemoteEngine::OnHint(const machine::Hint& hint, TurnBudget& budget) {
  auto deliver = [self = shared_from_this(), hint] {
    const auto it = self->listeners_.find(hint.session);
    if (it != self->listeners_.end()) std::shared_ptr(it->second.sink)->OnHint(hint.token);
  };
  MayCallBack(budget) ? deliver() : callbacks_.Add(*loop_, std::move(deliver));
}

void RemoteEngine::Finish(const PendingCall& call, absl::Status why) {
  PendingPtr finished = Extract(call.request.id);
  if (finished->in_flight) queue_.OnReturned(*finished);
  std::move(finished->done)(std::move(why));
  OnFinished(std::move(finished));
}

PendingPtr RemoteEngine::Extract(std::uint64_t id) {
  PendingPtr call = calls_.Extract(id);
  Require(call != nullptr, "a call ends once");
  if (!IsForLeader(call->request.kind)) --member_calls_;
  if (call->request.reserved) --reserved_calls_;
  if (call->stores_progress && --storing_[call->session] == 0) storing_.erase(call->session);
  if (call->is_held) held_closes_.erase({call->session, id});
  if (indexes_calls_) call_ids_.erase({call->session, call->sequence});
  if (!pushed_back_.empty()) pushed_back_.erase(ResendRankOf(*call));
  return call;
}

void RemoteEngine::OnFinished(PendingPtr call) {
  if (call->stores_progress && !storing_.contains(call->session)) SendHeldCloses(call->session);
  if (call->refused) {
    Require(refused_ > 0, "each refused call is counted");
    --refused_;
  }
  if (call->settles) {
    Require(settling_ > 0, "each call that Settle() waits for is counted");
    if (--settling_ == 0 && !settled_.empty()) {
      for (auto& settled : std::exchange(settled_, {})) callbacks_.Add(*loop_, std::move(settled));
    }
  }
  if (draining_ && calls_.empty() && drained_) std::exchange(drained_, nullptr)();
  constexpr std::size_t kSpareBytesMax = 1024;
  if (call->request.command.capacity() > kSpareBytesMax) return;
  static_cast<CallState&>(*call) = {};
  call->request.command.clear();
  spare_ = std::move(call);
}

void RemoteEngine::Settle(absl::AnyInvocable<void() &&> settled) {
  RequireOnLoop(*loop_);
  if (settling_ > 0 && cluster_.reaches_leader()) return settled_.push_back(std::move(settled));
  callbacks_.Add(*loop_, std::move(settled));
}

void RemoteEngine::Drain(absl::AnyInvocable<void() &&> drained) {
  RequireOnLoop(*loop_);
  if (stopped_) return std::move(drained)();
  draining_ = true;
  ForEachCall([this](const PendingCall& call) {
    if (call.is_held) StopHoldingCloses(call.session);
    if (call.request.reserved && cluster_.reaches_leader()) return;
    Finish(call, ClosedStatus(call));
  });
  SendQueued();
  if (calls_.empty()) return std::move(drained)();
  drained_ = std::move(drained);
}

void RemoteEngine::Stop() {
  if (stopped_) return;
  stopped_ = true;
  if (shortcut_ != nullptr) shortcut_->Close(shortcut_inbox_);
  tick_.Cancel();
  batch_timer_.Cancel();
  stop_timer_.Cancel();
  cluster_.Stop();
  listen_requests_.clear();
  unsent_ = 0;
  callbacks_.RunAll();
  // Notifies the listeners before it fails the calls. Otherwise a wait for a lock whose request is
  // in flight would end with kUnknown instead of kCancelled.
  for (const auto& [session, listener] : std::exchange(listeners_, {})) listener.sink->OnShutdown();
  ForEachCall([this](const PendingCall& call) { Finish(call, ClosedStatus(call)); });
  if (drained_) std::exchange(drained_, nullptr)();
}

void RemoteEngine::StopWithin(absl::Duration limit) {
  RequireOnLoop(*loop_);
  if (stopped_) return;
  stop_timer_ = loop_->At(loop_->Now() + limit, [self = shared_from_this()] { self->Stop(); });
  // Stop() is posted, because it destroys the link, which is still delivering the last answer.
  Drain([weak = weak_from_this(), loop = loop_] {
    loop->Post([weak] {
      if (const auto self = weak.lock()) self->Stop();
    });
  });
}

// Starts the periodic timer that checks the deadlines of all calls. One coarse timer is enough,
// because calls are short: even a wait for a lock is answered at once, and ends later with an
// event. The timer runs only while a request is pending.
void RemoteEngine::ArmTick() {
  if (tick_armed_) return;
  tick_armed_ = true;
  tick_ = loop_->At(loop_->Now().PlusNs(kTickNs), [this] { OnTick(); });
}

// Ends overdue calls, resends temporarily refused ones, and watches the connection.
void RemoteEngine::OnTick() {
  const auto self = shared_from_this();
  tick_armed_ = false;
  const Instant now = loop_->Now();
  ForEachCall([&](PendingCall& call) {
    if (call.is_held && now.Reached(held_closes_.at({call.session, call.request.id})))
      StopHoldingCloses(call.session);
    if (now.Reached(call.deadline)) {
      FinishTimedOut(call);
    } else if (!call.in_flight && call.abandoned()) {
      Finish(call, absl::CancelledError("the caller no longer waits for this call"));
    } else if (CanSend(call) && !call.in_flight && !call.queued && --call.resend_in_ticks < 0 &&
               !pushed_back_.contains(ResendRankOf(call))) {
      Submit(call);
    }
  });
  if (stopped_) return;
  if (!pushed_back_.empty() && calls_.Find(pushed_back_.begin()->id)->resend_in_ticks < 0)
    ResendPushedBack();
  SendQueued();
  bool unconfirmed = false;  // some listener is not confirmed by a member yet
  for (auto& [session, listener] : listeners_) {
    unconfirmed |= !listener.confirmed;
    if (!cluster_.reaches_leader()) break;
    if (!listener.confirmed && listener.request == 0) SendListen(session, &listener);
  }
  // A client that only listens gets no other answer.
  if (calls_.empty() && !listeners_.empty() && !unconfirmed) cluster_.OnServed();
  cluster_.Tick(now);
  if (!stopped_ && (!calls_.empty() || unconfirmed || AwaitsAnswer())) ArmTick();
}

void RemoteEngine::FinishTimedOut(const PendingCall& call) {
  absl::Status last = last_error();
  if (!call.own_refusal.ok() && (last.ok() || CanSend(call))) last = call.own_refusal;
  // Any other trouble, such as a leader that has gone silent, is the better explanation.
  const bool crowded_out =
      IsFullQueue(last) || ((call.was_pushed_back || (call.queued && !pushed_back_.empty())) &&
                            (last.ok() || absl::IsResourceExhausted(last)));
  if (crowded_out) {
    last = WithRetryAfter(
        absl::UnavailableError(absl::StrCat(
            cluster_.address(), ": the cluster is overloaded; send fewer calls, or try later")),
        kOverloadRetryAfter);
  } else if (last.ok()) {
    last = absl::UnavailableError(absl::StrCat(cluster_.address(), ": it does not answer"));
  }
  const absl::Status late =
      call.may_have_happened()
          ? absl::DeadlineExceededError(
                absl::StrCat("no answer in time, it may have happened: ", last.message()))
          : absl::Status(last.code(), absl::StrCat("no leader answered in time, nothing happened: ",
                                                   last.message()));
  const absl::Duration retry_after = RetryAfter(last);
  Finish(call, retry_after > absl::ZeroDuration() ? WithRetryAfter(late, retry_after) : late);
}

// ---- Sending

bool RemoteEngine::CanSend(const PendingCall& call) const {
  if (call.is_held) return false;
  return IsForLeader(call.request.kind) ? cluster_.reaches_leader() : cluster_.connected();
}

void RemoteEngine::Submit(PendingCall& call) {
  if (queue_.IsNext(call)) return SendCall(call);
  if (!call.renews) return queue_.Add(call);
  SendCall(call);
  Flush();
}

void RemoteEngine::SendQueued() {
  while (cluster_.connected()) {
    PendingCall* const call = queue_.Pop(calls_);
    if (call == nullptr) return;
    if (!call->abandoned()) SendCall(*call);
  }
}

void RemoteEngine::ResendPushedBack() {
  while (!pushed_back_.empty()) {
    PendingCall& call = *calls_.Find(pushed_back_.extract(pushed_back_.begin()).value().id);
    // The next tick takes care of any other call.
    if (CanSend(call) && !call.abandoned()) return Submit(call);
  }
}

void RemoteEngine::SendHeldCloses(SessionId session) {
  auto held = held_closes_.lower_bound({session, 0});
  for (; held != held_closes_.end() && held->first.first == session;
       held = held_closes_.erase(held)) {
    PendingCall& close = *calls_.Find(held->first.second);
    close.is_held = false;
    if (!stopped_ && CanSend(close)) Submit(close);
  }
}

// The process may exit soon, and its locks would then last until its lease ends. If all outcomes
// are in flight, only a member whose room for reserved commands is full can still refuse one.
void RemoteEngine::StopHoldingCloses(SessionId session) {
  bool are_in_flight = true;
  ForEachCall([&](const PendingCall& call) {
    if (call.stores_progress && call.session == session) are_in_flight &= call.in_flight;
  });
  if (are_in_flight) SendHeldCloses(session);
}

void RemoteEngine::SendCall(PendingCall& call) {
  if (!AwaitsAnswer()) cluster_.StartWaiting();
  queue_.OnSent(call);
  call.request.forward = cluster_.forwards();
  QueueRequest(call.request);
}

void RemoteEngine::SendListen(SessionId session, Listener* listener) {
  if (!AwaitsAnswer()) cluster_.StartWaiting();
  listener->request = kListenBit | ++next_listen_request_;
  listen_requests_[listener->request] = session;
  QueueRequest({.id = listener->request,
                .kind = RequestKind::kListen,
                .session = session,
                .after = listener->after,
                .forward = cluster_.forwards(),
                .key = listener->sink->key(),
                .hints = listener->sink->wants_hints()});
  ArmTick();
}

void RemoteEngine::QueueRequest(const ClientRequest& request) {
  cluster_.link().Add(request);
  ++unsent_;
  // A full batch leaves at once, so the member can work while this turn produces more requests.
  if (unsent_ >= kBatchRequestsMax) return Flush();
  FlushSoon();
}

void RemoteEngine::FlushSoon() {
  if (unsent_ == 0 || flush_deferred_) return;
  flush_deferred_ = true;
  // Post, not Defer: the link writes at the end of the turn, and needs the requests before then.
  loop_->Post([self = shared_from_this()] {
    self->flush_deferred_ = false;
    const bool few = kFramesUnderWay * self->unsent_ < self->queue_.in_flight();
    if (few) return self->DelayBatch();
    self->Flush();
  });
}

// Holds the unsent requests back for at most kBatchDelayMaxNs, like Nagle's algorithm (RFC 896).
// Each new answer or request calls FlushSoon(), which may send them earlier.
void RemoteEngine::DelayBatch() {
  if (std::exchange(batch_delayed_, true)) return;
  batch_timer_ = loop_->At(loop_->Now().PlusNs(kBatchDelayMaxNs), [this] { Flush(); });
}

void RemoteEngine::Flush() {
  if (std::exchange(batch_delayed_, false)) batch_timer_.Cancel();
  if (unsent_ == 0 || !cluster_.connected()) return;
  unsent_ = 0;
  cluster_.link().SendAdded();
}

}  // namespace tenure::backends
