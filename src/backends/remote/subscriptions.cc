#include "backends/remote/subscriptions.h"

#include <utility>

#include "base/require.h"

namespace tenure::backends {

void Subscriptions::Add(SessionId session, Revision after, Sink sink) {
  Remove(session);
  sessions_[session] = {.after = after, .sink = std::move(sink)};
}

bool Subscriptions::Remove(SessionId session) {
  const auto removed = sessions_.extract(session);
  if (!removed.empty()) requests_.erase(removed.mapped().request);
  return !removed.empty();
}

std::vector<Subscriptions::Sink> Subscriptions::RemoveAll() {
  requests_.clear();
  std::vector<Sink> sinks;
  for (auto& [session, each] : std::exchange(sessions_, {})) sinks.push_back(std::move(each.sink));
  return sinks;
}

std::vector<SessionId> Subscriptions::Unrequested() const {
  std::vector<SessionId> sessions;
  for (const auto& [session, each] : sessions_) {
    if (each.state == State::kUnrequested) sessions.push_back(session);
  }
  return sessions;
}

ClientRequest Subscriptions::NewRequest(SessionId session) {
  Subscription& subscription = sessions_.at(session);
  Require(subscription.state == State::kUnrequested, "a session has one kListen at a time");
  subscription.state = State::kRequested;
  subscription.request = kListenBit | ++last_request_;
  requests_[subscription.request] = session;
  return {.id = subscription.request,
          .kind = RequestKind::kListen,
          .session = session,
          .after = subscription.after,
          .key = subscription.sink->key(),
          .hints = subscription.sink->wants_hints()};
}

std::optional<SessionId> Subscriptions::OnReply(const ClientReply& reply) {
  const auto request = requests_.extract(reply.id);
  if (request.empty()) return std::nullopt;
  // After any refusal but kDenied, the request is repeated.
  const bool is_final = reply.refusal == Refusal::kNone || reply.refusal == Refusal::kDenied;
  sessions_.at(request.mapped()).state = is_final ? State::kConfirmed : State::kUnrequested;
  return request.mapped();
}

void Subscriptions::OnDisconnected() {
  requests_.clear();
  for (auto& [session, each] : sessions_) each.state = State::kUnrequested;
}

Subscriptions::Sink Subscriptions::Accept(const SessionEvent& event) {
  const auto found = sessions_.find(event.session);
  if (found == sessions_.end() || event.revision <= found->second.after) return nullptr;
  found->second.after = event.revision;
  return found->second.sink;
}

bool Subscriptions::HasThrough(SessionId session, Revision revision) const {
  const auto found = sessions_.find(session);
  return found != sessions_.end() && revision <= found->second.after;
}

Subscriptions::Sink Subscriptions::SinkOf(SessionId session) const {
  const auto found = sessions_.find(session);
  return found == sessions_.end() ? nullptr : found->second.sink;
}

}  // namespace tenure::backends
