#include "member/replies/responder.h"

#include <cmath>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "machine/codec.h"
#include "protocol/refusals.h"
#include "tenure/session.h"

namespace tenure::member {
namespace {

// Replaces the requester's newest reply with a kUncertain refusal if it is long and would exceed
// the limit for one message.
void LimitLongReplies(Requester& requester) {
  ClientReply& newest = requester.out.replies.back();
  const std::size_t bytes = newest.reply.size();
  if (bytes < kLongReplyBytes) return;
  const std::size_t limit = bytes < (4 << 10) ? kRepliesBytesMax : kLongRepliesBytesMax;
  if (requester.out_bytes == 0 || requester.out_bytes + bytes <= limit) {
    requester.out_bytes += bytes;
    return;
  }
  newest.reply.clear();
  newest.reply.shrink_to_fit();
  newest.refusal = Refusal::kUncertain;
  newest.message = "too many long answers at once";
}

// See SessionOpened::clock_drift_ppm. Members may differ, so the state machine cannot give it.
std::uint32_t DriftPpm(const MemberOptions& options) {
  if (options.clock_drift_max <= SessionOptions().clock_drift_max) return 0;
  return static_cast<std::uint32_t>(std::ceil(options.clock_drift_max * 1e6));
}

}  // namespace

// ---- Requesters

void Responder::CloseConnection(ConnectionId id) {
  if (const Requester* requester = requesters_.FindConnection(id)) EndForwards(*requester);
  requesters_.RemoveConnection(id);
}

PortId Responder::OpenPort(PortSink* sink) {
  return requesters_.Find(requesters_.AddPort(sink))->id;
}

std::optional<RequesterRef> Responder::Port(PortId id) {
  RequesterRef ref;
  if (requesters_.Port(id, &ref) == nullptr) return std::nullopt;
  return ref;
}

void Responder::ClosePort(PortId id) {
  RequesterRef ref;
  const Requester* const requester = requesters_.Port(id, &ref);
  if (requester == nullptr) return;
  EndForwards(*requester);
  requesters_.RemovePort(id);
}

std::optional<ConnectionId> Responder::ConnectionOf(RequesterRef ref) {
  const Requester* const requester = requesters_.Find(ref);
  if (requester == nullptr || requester->kind != Requester::Kind::kConnection) return std::nullopt;
  return requester->id;
}

MemberId Responder::MemberBehind(RequesterRef ref) {
  const Requester* const requester = requesters_.Find(ref);
  if (requester == nullptr || requester->kind == Requester::Kind::kConnection || requester->client)
    return {};
  return requester->kind == Requester::Kind::kPort ? host_.self() : requester->peer;
}

// ---- Answers and events

ClientReply& Responder::AddReply(const RequestRef& request, Requester& requester) {
  ClientReply& answer = requesters_.Out(request.requester, requester).replies.emplace_back();
  answer.id = request.id;
  return answer;
}

void Responder::Answer(const RequestRef& request, std::string reply) {
  Requester* const requester = requesters_.Find(request.requester);
  if (requester == nullptr) return;
  AddReply(request, *requester).reply = std::move(reply);
  LimitLongReplies(*requester);
}

void Responder::Answer(const RequestRef& request, Reply&& reply) {
  Requester* const requester = requesters_.Find(request.requester);
  if (requester == nullptr) return;
  ClientReply& answer = AddReply(request, *requester);
  if (auto* const opened = std::get_if<SessionOpened>(&reply.result)) {
    opened->clock_drift_ppm = DriftPpm(host_.options());
  } else if (auto* const renewed = std::get_if<SessionRenewed>(&reply.result)) {
    renewed->clock_drift_ppm = DriftPpm(host_.options());
  }
  if (requester->kind == Requester::Kind::kPort) {
    answer.answer = std::make_shared<Reply>(std::move(reply));
    return;
  }
  buffers_.Supply(answer.reply);
  machine::AppendReply(reply, &answer.reply);
  LimitLongReplies(*requester);
}

void Responder::AnswerStatus(const RequestRef& request, const ClusterStatus& status) {
  Reply reply;
  reply.revision = status.revision;
  reply.result = status;
  Answer(request, std::move(reply));
}

void Responder::AnswerGreeting(const RequestRef& request, std::shared_ptr<const ClusterView> view) {
  Requester* const requester = requesters_.Find(request.requester);
  if (requester != nullptr) AddReply(request, *requester).view = std::move(view);
}

void Responder::Refuse(const RequestRef& request, Refusal refusal, std::string message, Busy busy) {
  Requester* const requester = requesters_.Find(request.requester);
  if (requester == nullptr) return;
  ClientReply& answer = AddReply(request, *requester);
  answer.refusal = refusal;
  answer.busy = busy;
  ++refusal_counts_.at(std::to_underlying(refusal));
  answer.message = std::move(message);
  if (refusal == Refusal::kNotLeader) answer.leader_address = host_.LeaderAddress();
}

void Responder::Deliver(const std::vector<SessionEvent>& events) {
  if (listeners_.empty()) return;
  for (const SessionEvent& event : events) {
    const Listeners::Few* few = listeners_.Of(event.session);
    if (few == nullptr) continue;
    const std::string bytes = machine::EncodeEvent(event);
    absl::InlinedVector<RequesterRef, 1> gone;
    for (const Listeners::Listener& listener : *few) {
      Requester* const requester = requesters_.Find(listener.ref);
      if (requester == nullptr) {
        gone.push_back(listener.ref);
      } else {
        requesters_.Out(listener.ref, *requester).events.push_back(bytes);
      }
    }
    for (const RequesterRef ref : gone) listeners_.Remove(event.session, ref);
    if (std::holds_alternative<SessionEndedEvent>(event.body)) listeners_.Forget(event.session);
  }
}

void Responder::DeliverHints(const std::vector<machine::Hint>& hints) {
  for (const machine::Hint& hint : hints) {
    Listeners::Few* const few = listeners_.Of(hint.session);
    if (few == nullptr) continue;
    for (Listeners::Listener& listener : *few) {
      // Many waiters for one lock cost its holder one hint.
      if (!listener.wants_hints || std::exchange(listener.hinted, hint.token) == hint.token)
        continue;
      if (Requester* const requester = requesters_.Find(listener.ref))
        requesters_.Out(listener.ref, *requester).events.push_back(machine::EncodeHint(hint));
    }
  }
}

void Responder::Listen(const RequestRef& request, SessionId session,
                       const std::vector<SessionEvent>& missed, bool wants_hints) {
  Requester* const requester = requesters_.Find(request.requester);
  if (requester == nullptr) return;
  requester->listened = true;
  listeners_.Add(session, {request.requester, wants_hints});
  if (DeliverMissed(missed, request.requester)) return Answer(request, "");
  // Only some of the missed events fitted. The refusal makes the client subscribe again, from the
  // last event that it got.
  listeners_.Remove(session, request.requester);
  Refuse(request, Refusal::kUncertain, "too many missed events for one message");
}

// Adds the missed events to the requester's next message. Returns false if only some of them fit.
bool Responder::DeliverMissed(const std::vector<SessionEvent>& events, RequesterRef ref) {
  Requester& requester = *requesters_.Find(ref);
  for (const SessionEvent& event : events) {
    std::string bytes = machine::EncodeEvent(event);
    if (requester.out_bytes != 0 && requester.out_bytes + bytes.size() > kLongRepliesBytesMax) {
      return false;
    }
    requester.out_bytes += bytes.size();
    requesters_.Out(ref, requester).events.push_back(std::move(bytes));
    if (std::holds_alternative<SessionEndedEvent>(event.body))
      listeners_.Remove(event.session, ref);
  }
  return true;
}

void Responder::DropListeners(const std::string& why) {
  listeners_.Clear();
  requesters_.ForEach([&](RequesterRef ref, Requester& requester) {
    if (std::exchange(requester.listened, false)) Refuse({ref, 0}, Refusal::kNotLeader, why);
  });
}

void Responder::Flush() {
  for (const RequesterRef ref : requesters_.DrainDirty()) {
    Requester* const requester = requesters_.Find(ref);
    if (requester == nullptr) continue;
    requester->dirty = false;
    if (!requester->to_forward.empty()) FlushForwards(*requester);
    if (requester->out.empty()) continue;
    ServerMessage message = std::exchange(requester->out, {});
    requester->out_bytes = 0;
    requester->last_replies = message.replies.size();
    if (watcher_) watcher_(*requester, message);
    switch (requester->kind) {
      case Requester::Kind::kConnection:
        transport_.SendToClient(requester->id, std::move(message));
        break;
      case Requester::Kind::kPort:
        requester->sink->OnMessage(std::move(message));  // may close the port or stop the member
        if (host_.closed()) return;
        break;
      case Requester::Kind::kForwarded:
        SendInParts(*requester, std::move(message));
        break;
      case Requester::Kind::kNone:
        break;
    }
  }
}

}  // namespace tenure::member
