// RemoteEngine: subscribes to the sessions' events, and passes them to the sinks.
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "backends/remote/remote_engine.h"
#include "machine/codec.h"

namespace tenure::backends {

void RemoteEngine::Listen(SessionId session, Revision after, std::shared_ptr<EventSink> sink) {
  if (phase_ == Phase::kStopped) return sink->OnShutdown();
  if (shortcut_ != nullptr) shortcut_->Listen(session, sink->key(), after, shortcut_inbox_);
  subscriptions_.Add(session, after, std::move(sink));
  cluster_.reaches_leader() ? SendListen(session) : cluster_.Connect();
}

void RemoteEngine::Unlisten(SessionId session) {
  RequireOnLoop(*loop_);
  if (!subscriptions_.Remove(session)) return;
  if (shortcut_ != nullptr) shortcut_->Unlisten(session);
  overtaken_.RemoveEvents(session);
  if (cluster_.reaches_leader()) {
    batcher_.Add(
        {.kind = RequestKind::kUnlisten, .session = session, .forward = cluster_.forwards()});
  }
}

void RemoteEngine::SendListen(SessionId session) {
  if (!AwaitsAnswer()) cluster_.StartWaiting();
  ClientRequest request = subscriptions_.NewRequest(session);
  request.forward = cluster_.forwards();
  batcher_.Add(request);
  ArmTick();
}

void RemoteEngine::SendListens() {
  if (!cluster_.reaches_leader()) return;
  for (const SessionId session : subscriptions_.Unrequested()) SendListen(session);
}

void RemoteEngine::OnListenReply(const ClientReply& reply) {
  // The leader has left out the events that were acknowledged.
  if (const std::optional<SessionId> session = subscriptions_.OnReply(reply))
    overtaken_.RemoveEvents(*session);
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
  const Subscriptions::Sink sink = subscriptions_.Accept(event);
  if (sink == nullptr) return false;
  if (MayCallBack(budget)) {
    sink->OnEvent(std::move(event));
  } else {
    callbacks_.Add(*loop_, [self = shared_from_this(), sink, later = std::move(event)]() mutable {
      if (self->subscriptions_.contains(later.session)) sink->OnEvent(std::move(later));
    });
  }
  return true;
}

// A hint waits behind the callbacks before it, because one of them may bring its grant.
void RemoteEngine::OnHint(const machine::Hint& hint, TurnBudget& budget) {
  auto deliver = [self = shared_from_this(), hint] {
    if (const auto sink = self->subscriptions_.SinkOf(hint.session)) sink->OnHint(hint.token);
  };
  MayCallBack(budget) ? deliver() : callbacks_.Add(*loop_, std::move(deliver));
}

// A notice waits behind the callbacks before it, and the replies after it wait for the notice.
void RemoteEngine::Notify(const Request& request, Verdict::Notice notice) {
  Subscriptions::Sink sink = subscriptions_.SinkOf(request.session);
  if (notice == Verdict::Notice::kNone || sink == nullptr) return;
  callbacks_.Add(*loop_, [sink = std::move(sink), notice, sequence = request.sequence] {
    notice == Verdict::Notice::kPostponed ? sink->OnPostponed(sequence)
                                          : sink->OnPushedBack(sequence);
  });
}

}  // namespace tenure::backends
