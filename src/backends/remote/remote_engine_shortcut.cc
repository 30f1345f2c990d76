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
  Require(shortcut_ == nullptr && subscriptions_.empty(), "one shortcut comes before all sessions");
  if (phase_ == Phase::kStopped) return;
  shortcut_ = std::move(shortcut);
  shortcut_inbox_ = std::make_shared<Shortcut::Inbox>();
  // Stop() closes the inbox, so the Loop outlives each call of this function.
  shortcut_inbox_->deliver = [loop = loop_, weak = weak_from_this()](Shortcut::Delivery delivery) {
    loop->Post([weak, delivery = std::move(delivery)]() mutable {
      if (const auto self = weak.lock()) self->OnShortcut(std::move(delivery));
    });
  };
}

void RemoteEngine::OnShortcut(Shortcut::Delivery delivery) {
  if (phase_ == Phase::kStopped) return;
  TurnBudget budget(*loop_);
  std::uint64_t early = 0;
  for (Shortcut::Answer& answer : delivery.answers) early += OnEarlyAnswer(answer, budget) ? 1 : 0;
  for (Shortcut::Events& batch : delivery.events) early += OnEarlyEvents(batch, budget);
  shortcut_->CountEarly(early);
  batcher_.FlushSoon();
  SendQueued();
}

bool RemoteEngine::OnEarlyAnswer(Shortcut::Answer& answer, TurnBudget& budget) {
  Request* const request = requests_.FindCommand(answer.session, answer.sequence);
  if (request == nullptr || overtaken_.is_full()) return false;
  // Rule 3: with two copies under way, this could be the refusal of one while the other runs.
  if (request->may_have_run || request->stage != Stage::kInFlight) return false;
  // Rule 6: the connection is still expected to bring the leader's reply.
  overtaken_.AddReply(request->id(), answer.reply.size());
  Complete(*request, {.id = request->id(), .reply = std::move(answer.reply)}, budget);
  return true;
}

std::uint64_t RemoteEngine::OnEarlyEvents(Shortcut::Events& batch, TurnBudget& budget) {
  // Rule 4: the batch must continue what the session has.
  if (!subscriptions_.HasThrough(batch.session, batch.after)) return 0;
  std::uint64_t taken = 0;
  for (SessionEvent& event : batch.events) {
    if (overtaken_.is_full()) break;
    const Revision revision = event.revision;
    const std::size_t bytes = machine::EncodeEvent(event).size();
    if (!OnEvent(std::move(event), budget)) continue;
    ++taken;
    if (subscriptions_.contains(batch.session)) overtaken_.AddEvent(batch.session, revision, bytes);
  }
  return taken;
}

}  // namespace tenure::backends
