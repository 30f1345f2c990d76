// The part of a remote backend that runs on its Loop. It passes the events of callers and of the
// ClusterLink to the RequestTable and the Subscriptions, and carries out what they decide.
#ifndef TENURE_BACKENDS_REMOTE_REMOTE_ENGINE_H_
#define TENURE_BACKENDS_REMOTE_REMOTE_ENGINE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "backends/remote/batcher.h"
#include "backends/remote/cluster_link.h"
#include "backends/remote/overtaken.h"
#include "backends/remote/remote_backend.h"
#include "backends/remote/request.h"
#include "backends/remote/request_table.h"
#include "backends/remote/subscriptions.h"
#include "base/threads/require_thread.h"
#include "base/work_chain.h"
#include "loop/turn_budget.h"
#include "machine/machine.h"
#include "protocol/shortcut.h"
#include "tenure/backend.h"
#include "tenure/link.h"
#include "tenure/loop.h"

namespace tenure::backends {

// Use only on the Loop; another thread may call Stop() once the Loop has stopped. Held by
// shared_ptr, because a callback may destroy the owning backend.
class RemoteEngine final : private ClusterLink::User,
                           public std::enable_shared_from_this<RemoteEngine> {
 public:
  RemoteEngine(Loop* loop, LinkFactory factory, const RemoteBackendOptions& options);

  void Start(RequestPtr request);
  void Listen(SessionId session, Revision after, std::shared_ptr<EventSink> sink);
  void Unlisten(SessionId session);
  // See UseShortcut().
  void Use(std::shared_ptr<Shortcut> shortcut);
  void SuggestLeader(const std::string& address) { cluster_.SuggestLeader(address); }
  void SuggestCluster(const ClusterView& view) { cluster_.SuggestCluster(view); }
  void UseName(NameOptions options) { cluster_.UseName(std::move(options)); }

  // Runs `settled` once all requests with CallOptions::settles have ended and their callbacks have
  // returned. Without a connection, it waits only for the callbacks.
  void Settle(absl::AnyInvocable<void() &&> settled);
  // Refuses new requests and fails pending ones like Stop(). Reserved requests, such as closes and
  // unlocks, continue if a member is connected. `drained` runs when they have ended, or at Stop().
  void Drain(absl::AnyInvocable<void() &&> drained);
  // Closes the link and fails all pending requests.
  void Stop();
  // Drains, then stops, at the latest after `limit`. A timer keeps the engine alive until then.
  void StopWithin(absl::Duration limit);

  // Why the cluster does not answer, for error messages. OK if no problem is known.
  absl::Status last_error() const { return cluster_.last_error(); }
  // See Backend::LeaderHeardAt(). A reply counts as new until its callback has run.
  Instant LeaderHeardAt() const {
    return callbacks_.idle() ? cluster_.leader_heard_at() : loop_->Now();
  }

 private:
  enum class Phase : std::uint8_t { kRunning, kDraining, kStopped };

  // ---- ClusterLink::User
  Route::Demand::Needs needs() const override;
  bool HasEagerRequest() const override { return requests_.has_eager(); }
  bool AwaitsAnswer() const override {
    return requests_.awaits_reply() || subscriptions_.awaits_reply() || overtaken_.has_replies();
  }
  bool HasUnrepeatableRequest() override;
  bool HasResentRequest() override;
  bool MayUseReserve() override;
  void OnConnected() override;
  void OnMessage(ServerMessage message) override;
  void OnDisconnected(bool none_ran) override;
  void OnRefused(const absl::Status& why) override;

  // ---- Replies
  // True if the next callback may run at once: none is queued, and the turn has budget left. One
  // message can have thousands of answers and events, and the remaining callbacks are queued in
  // order in callbacks_. The callback of a renewal always runs at once.
  bool MayCallBack(TurnBudget& budget) const { return callbacks_.idle() && budget.TrySpend(); }
  void OnReply(const ClientReply& reply, TurnBudget& budget);
  // The leader has answered `served`, or a request that has ended if that is null.
  void OnServed(const Request* served);
  void OnRefusal(Request& request, const ClientReply& reply);

  // ---- The end of a request
  void Complete(Request& request, const ClientReply& reply, TurnBudget& budget);
  void Fail(Request& request, absl::Status why);
  void TimeOut(Request& request);
  void AfterCallback(const Request& ended);

  // ---- Actions
  Reach reach() const {
    if (!cluster_.connected()) return Reach::kNobody;
    return cluster_.reaches_leader() ? Reach::kLeader : Reach::kMember;
  }
  // Runs the table's `event`, and carries out its action.
  void Run(Request& request, auto event) {
    const bool awaited_answer = AwaitsAnswer();
    CarryOut(request, event(), awaited_answer);
  }
  void CarryOut(Request& request, RequestAction action, bool awaited_answer);
  void GiveTurn(Request& request);
  void SendQueued();
  void ResendPushedBack();  // the first one that is still wanted
  void SendCloses(SessionId session, bool is_in_hurry);
  auto Clock() const {
    return [loop = loop_] { return loop->Now(); };
  }
  void ArmTick();
  void OnTick();

  // ---- Events (remote_engine_events.cc)
  void SendListen(SessionId session);
  void SendListens();
  void OnListenReply(const ClientReply& reply);
  void OnEventOrHint(const std::string& bytes, TurnBudget& budget);
  // False if the event is not new, or has no subscription.
  bool OnEvent(SessionEvent event, TurnBudget& budget);
  void OnHint(const machine::Hint& hint, TurnBudget& budget);
  void Notify(const Request& request, Verdict::Notice notice);

  // ---- The shortcut (remote_engine_shortcut.cc)
  void OnShortcut(Shortcut::Delivery delivery);
  // False if the answer is left to the leader.
  bool OnEarlyAnswer(Shortcut::Answer& answer, TurnBudget& budget);
  // Returns how many of the events were new and taken.
  std::uint64_t OnEarlyEvents(Shortcut::Events& batch, TurnBudget& budget);

  Loop* const loop_;
  const std::size_t calls_max_;
  Phase phase_ = Phase::kRunning;

  RequestTable requests_;
  Subscriptions subscriptions_;
  WorkChain callbacks_;
  std::vector<absl::AnyInvocable<void() &&>> settled_;
  absl::AnyInvocable<void() &&> drained_;

  std::shared_ptr<Shortcut> shortcut_;  // null unless this process has a member
  std::shared_ptr<Shortcut::Inbox> shortcut_inbox_;
  Overtaken overtaken_;

  ClusterLink cluster_;
  Batcher batcher_{loop_, &cluster_, &requests_};
  TimerHandle tick_;
  bool is_tick_armed_ = false;
  TimerHandle stop_timer_;
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_REMOTE_ENGINE_H_
