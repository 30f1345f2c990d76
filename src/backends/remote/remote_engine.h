// The part of a remote backend that runs on its Loop: the pending calls, and the listeners for
// sessions' events.
#ifndef TENURE_BACKENDS_REMOTE_REMOTE_ENGINE_H_
#define TENURE_BACKENDS_REMOTE_REMOTE_ENGINE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "backends/remote/cluster_link.h"
#include "backends/remote/overtaken.h"
#include "backends/remote/pending_call.h"
#include "backends/remote/remote_backend.h"
#include "backends/remote/send_queue.h"
#include "base/numbered_table.h"
#include "base/threads/require_thread.h"
#include "base/work_chain.h"
#include "loop/turn_budget.h"
#include "machine/machine.h"
#include "protocol/shortcut.h"
#include "tenure/backend.h"
#include "tenure/link.h"
#include "tenure/loop.h"

namespace tenure::backends {

// Set in the ids of kListen requests, to tell their replies from those of calls.
constexpr inline std::uint64_t kListenBit = std::uint64_t{1} << 63;

// Use only on the Loop; another thread may call Stop() once the Loop has stopped. Held by
// shared_ptr, because a callback may destroy the owning backend.
//
// Only a limited number of calls are in flight, and the others wait in the SendQueue. A renewal
// never waits there. That is safe: a renewal has no sequence number, and acknowledges only commands
// that are answered or will not be sent again.
class RemoteEngine final : private ClusterLink::User,
                           public std::enable_shared_from_this<RemoteEngine> {
 public:
  RemoteEngine(Loop* loop, LinkFactory factory, const RemoteBackendOptions& options);

  // Returns an empty call for Start(). Reuses the last finished call's object, to save an
  // allocation.
  PendingPtr NewCall() {
    RequireOnLoop(*loop_);
    return spare_ != nullptr ? std::move(spare_) : std::make_unique<PendingCall>();
  }
  void Start(PendingPtr call);
  void Listen(SessionId session, Revision after, std::shared_ptr<EventSink> sink);
  void Unlisten(SessionId session);
  // See UseShortcut().
  void Use(std::shared_ptr<Shortcut> shortcut);
  void SuggestLeader(const std::string& address) { cluster_.SuggestLeader(address); }
  void SuggestCluster(const ClusterView& view) { cluster_.SuggestCluster(view); }

  // Runs `settled` once all calls with CallOptions::settles have ended and their callbacks have
  // returned. Without a connection, it does not wait for those calls.
  void Settle(absl::AnyInvocable<void() &&> settled);
  // Refuses new calls and fails pending ones like Stop(). Reserved calls, such as closes and
  // unlocks, continue if a member is connected. `drained` runs when they have ended, or at Stop().
  void Drain(absl::AnyInvocable<void() &&> drained);
  // Closes the link and fails all pending calls.
  void Stop();
  // Drains, then stops, at the latest after `limit`. A timer keeps the engine alive until then.
  void StopWithin(absl::Duration limit);

  // Why the cluster does not answer, for error messages. OK if no problem is known.
  absl::Status last_error() const { return cluster_.last_error(); }

 private:
  struct Listener {
    Revision after = 0;
    std::shared_ptr<EventSink> sink;
    std::uint64_t request = 0;  // the kListen request under way; 0: none
    // The connected member has answered the kListen request, so it is not repeated.
    bool confirmed = false;
  };

  Route::Demand::Needs needs() const override;
  bool HasReservedRequest() const override { return reserved_calls_ > 0; }
  bool AwaitsAnswer() const override {
    return queue_.in_flight() > 0 || !listen_requests_.empty() || overtaken_.has_replies();
  }
  bool HasUnrepeatableRequest() override;
  bool HasResentRequest() override;
  bool MayUseReserve() override;
  void OnConnected() override;
  void OnMessage(ServerMessage message) override;
  void OnDisconnected(bool none_ran) override;
  void OnRefused(const absl::Status& why) override;

  void PrefetchAfter(std::uint64_t id) const;
  // True if the next callback may run at once: none is queued, and the turn has budget left. One
  // message can have thousands of answers and events, and the remaining callbacks are queued in
  // order in callbacks_. The callback of a renewal always runs at once.
  bool MayCallBack(TurnBudget& budget) const { return callbacks_.idle() && budget.TrySpend(); }
  void OnReply(const ClientReply& reply, TurnBudget& budget);
  // The leader has answered a call. `refused`: that call is pending, and has CallState::refused.
  void OnServed(bool refused);
  // Ends a call with the state machine's reply. The call is no longer in flight.
  void Complete(PendingCall& call, const ClientReply& reply, TurnBudget& budget);
  void OnEventOrHint(const std::string& bytes, TurnBudget& budget);
  // False if the event is not new, or has no listener.
  bool OnEvent(SessionEvent event, TurnBudget& budget);
  void OnHint(const machine::Hint& hint, TurnBudget& budget);
  void OnListenReply(const ClientReply& reply);
  void NoteRefusal(PendingCall& call, const ClientReply& reply);
  void OnRefusal(PendingCall& call, const ClientReply& reply);
  void OnPushedBack(PendingCall& call);
  void Report(SessionId session, absl::AnyInvocable<void(EventSink&)> report);
  void ReportPostponed(const PendingCall& call);
  void Finish(const PendingCall& call, absl::Status why);
  PendingPtr Extract(std::uint64_t id);
  void OnFinished(PendingPtr call);
  // Visits all calls, oldest first. `visit` may finish any call.
  void ForEachCall(auto visit) {
    calls_.ForEach([&visit](const PendingPtr& call) { visit(*call); });
  }

  // ---- remote_engine_shortcut.cc
  void IndexCall(const PendingCall& call);
  void OnShortcut(Shortcut::Delivery delivery);
  // False if the answer is left to the leader.
  bool OnEarlyAnswer(Shortcut::Answer& answer, TurnBudget& budget);
  // Returns how many of the events were new and taken.
  std::uint64_t OnEarlyEvents(Shortcut::Events& batch, TurnBudget& budget);

  // ---- sending
  // True if the connection in use takes calls of this kind, and the call is not held.
  bool CanSend(const PendingCall& call) const;
  // Sends the call, or queues it if too many are in flight. Requires CanSend().
  void Submit(PendingCall& call);
  void SendQueued();
  void ResendPushedBack();  // the first one
  void SendHeldCloses(SessionId session);
  // For a held close that has used half of its timeout, or whose backend shuts down.
  void StopHoldingCloses(SessionId session);
  void SendCall(PendingCall& call);
  void SendListen(SessionId session, Listener* listener);
  void QueueRequest(const ClientRequest& request);
  void FlushSoon();
  void DelayBatch();
  void Flush();

  // ---- time
  void ArmTick();
  void OnTick();
  void FinishTimedOut(const PendingCall& call);

  Loop* const loop_;
  const RemoteBackendOptions options_;

  NumberedTable<PendingPtr> calls_;
  std::uint64_t last_call_ = 0;   // ids are never reused, so a late answer matches no newer call
  std::size_t member_calls_ = 0;  // the number of calls that need no leader
  std::size_t reserved_calls_ = 0;
  PendingPtr spare_;
  WorkChain callbacks_;
  absl::btree_map<SessionId, Listener> listeners_;
  std::uint64_t next_listen_request_ = 0;
  absl::btree_map<std::uint64_t, SessionId> listen_requests_;

  std::shared_ptr<Shortcut> shortcut_;  // null unless this process has a member
  std::shared_ptr<Shortcut::Inbox> shortcut_inbox_;
  // The ids of the pending calls by session and sequence number. The index begins with the first
  // news of the shortcut, so it costs nothing where the leader makes no offers.
  absl::flat_hash_map<std::pair<SessionId, Sequence>, std::uint64_t> call_ids_;
  bool indexes_calls_ = false;
  Overtaken overtaken_;

  ClusterLink cluster_;
  SendQueue queue_;
  // The calls that a member has pushed back, and that are neither in flight nor queued. Each reply
  // resends one call, and so does each tick. If all were resent at once, their refusals could take
  // all of the member's time.
  absl::btree_set<ResendRank> pushed_back_;

  std::size_t unsent_ = 0;  // requests added to the link and not flushed yet
  bool flush_deferred_ = false;
  bool batch_delayed_ = false;
  TimerHandle batch_timer_;

  TimerHandle tick_;
  bool tick_armed_ = false;

  // The number of pending calls with `stores_progress`, for each session that has any.
  absl::flat_hash_map<SessionId, std::size_t> storing_;
  // The session and id of each close that waits until its session's outcomes and checkpoints are
  // answered. A member could otherwise refuse an outcome, and then find room for the close. The
  // value is the time for StopHoldingCloses().
  absl::btree_map<std::pair<SessionId, std::uint64_t>, Instant> held_closes_;
  std::size_t settling_ = 0;  // the number of pending calls with CallOptions::settles
  std::size_t refused_ = 0;   // the number of pending calls with CallState::refused
  std::vector<absl::AnyInvocable<void() &&>> settled_;

  bool stopped_ = false;
  bool draining_ = false;
  absl::AnyInvocable<void() &&> drained_;
  TimerHandle stop_timer_;
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_REMOTE_ENGINE_H_
