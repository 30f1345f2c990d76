// The engine's end of the shortcut from the member in its process. The numbered rules are those of
// docs/internals/raft.md, The shortcut.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "backends/remote/remote_engine.h"
#include "base/require.h"
#include "machine/codec.h"

namespace tenure::backends {

void RemoteEngine::Use(std::shared_ptr<Shortcut> shortcut) {
  Require(shortcut_ == nullptr && listeners_.empty(), "one shortcut comes before all sessions");
  if (stopped_) return;
  shortcut_ = std::move(shortcut);
  shortcut_inbox_ = std::make_shared<Shortcut::Inbox>();
  // Stop() closes the inbox, so the Loop outlives each call of this function.
  shortcut_inbox_->deliver = [loop = loop_, weak = weak_from_this()](Shortcut::Delivery delivery) {
    loop->Post([weak, delivery = std::move(delivery)]() mutable {
      if (const auto self = weak.lock()) self->OnShortcut(std::move(delivery));
    });
  };
}

void RemoteEngine::IndexCall(const PendingCall& call) {
  if (call.sequence != 0) call_ids_[{call.session, call.sequence}] = call.request.id;
}

void RemoteEngine::OnShortcut(Shortcut::Delivery delivery) {
  if (stopped_) return;
  if (!std::exchange(indexes_calls_, true))
    ForEachCall([this](const PendingCall& call) { IndexCall(call); });
  TurnBudget budget(*loop_);
  std::uint64_t early = 0;
  for (Shortcut::Answer& answer : delivery.answers) early += OnEarlyAnswer(answer, budget) ? 1 : 0;
  for (Shortcut::Events& batch : delivery.events) early += OnEarlyEvents(batch, budget);
  shortcut_->CountEarly(early);
  FlushSoon();
  SendQueued();
}

bool RemoteEngine::OnEarlyAnswer(Shortcut::Answer& answer, TurnBudget& budget) {
  const auto id = call_ids_.find({answer.session, answer.sequence});
  if (id == call_ids_.end() || overtaken_.is_full()) return false;
  PendingCall& call = *calls_.Find(id->second);
  // Rule 3: with two copies under way, this could be the refusal of one while the other runs.
  if (call.unresolved || !call.in_flight) return false;
  // Rule 6: the connection is still expected to bring the leader's reply.
  overtaken_.AddReply(call.request.id, answer.reply.size());
  queue_.OnReturned(call);
  Complete(call, {.id = call.request.id, .reply = std::move(answer.reply)}, budget);
  return true;
}

std::uint64_t RemoteEngine::OnEarlyEvents(Shortcut::Events& batch, TurnBudget& budget) {
  // Rule 4: the batch must continue what the listener has.
  const auto listener = listeners_.find(batch.session);
  if (listener == listeners_.end() || batch.after > listener->second.after) return 0;
  std::uint64_t taken = 0;
  for (SessionEvent& event : batch.events) {
    if (overtaken_.is_full()) break;
    const Revision revision = event.revision;
    const std::size_t bytes = machine::EncodeEvent(event).size();
    if (!OnEvent(std::move(event), budget)) continue;
    ++taken;
    if (listeners_.contains(batch.session)) overtaken_.AddEvent(batch.session, revision, bytes);
  }
  return taken;
}

}  // namespace tenure::backends
