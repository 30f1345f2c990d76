// Connects a client to its cluster. It owns the connections, tells its Route what happens on them,
// and carries out the Route's steps.
#ifndef TENURE_BACKENDS_REMOTE_CLUSTER_LINK_H_
#define TENURE_BACKENDS_REMOTE_CLUSTER_LINK_H_

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "backends/remote/endpoint_check.h"
#include "backends/remote/known_cluster.h"
#include "backends/remote/link_errors.h"
#include "backends/remote/member_connection.h"
#include "backends/remote/name_search.h"
#include "backends/remote/remote_backend.h"
#include "backends/remote/route.h"
#include "base/threads/require_thread.h"
#include "tenure/buffer_pool.h"
#include "tenure/link.h"
#include "tenure/loop.h"

namespace tenure::backends {

// Use it only on its Loop. Another thread may stop and destroy it once the Loop has stopped.
class ClusterLink final : private MemberConnection::Owner {
 public:
  // The object that sends requests over this link, and gets its answers and notifications.
  class User {
   public:
    virtual Route::Demand::Needs needs() const = 0;
    // True while a request is pending that renews or frees something (CallOptions::eager_for).
    virtual bool HasEagerRequest() const = 0;
    virtual bool AwaitsAnswer() const = 0;
    // True while a request is in flight that must not be sent again on another connection.
    virtual bool HasUnrepeatableRequest() = 0;
    // True while a request is in flight that was first sent on an earlier connection.
    virtual bool HasResentRequest() = 0;
    // True if a member at its client limit would keep this client: it has a session, or only reads.
    virtual bool MayUseReserve() = 0;

    // connected() or reaches_leader() has become true.
    virtual void OnConnected() = 0;
    virtual void OnMessage(ServerMessage message) = 0;
    // The connection has ended, so the requests in flight will get no answer. `none_ran` is true if
    // the member is known to have executed none of them.
    virtual void OnDisconnected(bool none_ran) = 0;
    // A majority of the addresses refuse this client, for example because of its certificate. The
    // link keeps trying to connect.
    virtual void OnRefused(const absl::Status& why) = 0;

   protected:
    ~User() = default;
  };

  ClusterLink(Loop* loop, LinkFactory factory, const RemoteBackendOptions& options, User* user);

  // True if requests for any member may be sent.
  bool connected() const { return current_ != nullptr; }
  // True if requests for the leader may be sent too.
  bool reaches_leader() const { return connected() && route_.has_leader_connection(); }
  // True if those must ask for forwarding (ClientRequest::forward).
  bool forwards() const { return route_.state() == Route::State::kForwarded; }
  // link() and StartWaiting() require connected(). StartWaiting() restarts the silence timer: call
  // it before sending a request if no other is unanswered.
  Link& link() { return current().link(); }
  void StartWaiting() { current().StartWaiting(); }
  // The leader's last sign of life, or StartWaiting(). Long ago unless reaches_leader().
  Instant leader_heard_at() const { return reaches_leader() ? current_->heard() : Instant(); }
  // The address of the connection in use, or else of the last one that was used or dialled.
  const std::string& address() const { return address_; }
  BufferPool& buffers() { return buffers_; }

  // Call this when a request cannot be sent. The link then looks for a connection that takes it.
  void Connect();
  // Pings a silent member, and looks for another if it stays silent. Call this several times a
  // second while requests are pending.
  void Tick(Instant now);
  // As in Backend.
  void SuggestLeader(const std::string& address);
  void SuggestCluster(const ClusterView& view);
  void UseName(NameOptions options);
  // Closes the connection in use, and looks for another. Does nothing while there is no connection.
  void Reconnect(const absl::Status& why);
  // Call this when a leader has answered a request. See Traits for `needs_majority`.
  void OnServed(bool needs_majority) {
    if (needs_majority) {
      cluster_.Settle();
    } else if (cluster_.IsShortHanded(loop_->Now())) {
      return;
    }
    errors_.OnServed();
    route_.OnServed();
  }
  // Closes all connections permanently, without calling the User.
  void Stop();

  // Why the cluster does not answer, for error messages. OK if no problem is known.
  absl::Status last_error() const;
  // A member has refused a request. That is the last error until ForgetRefusal().
  void NoteRefusal(absl::Status refusal) { Note(Cause::kOther, std::move(refusal)); }
  void ForgetRefusal() { errors_.Forget(Cause::kOther); }

 private:
  using Cause = LinkErrors::Cause;

  void OnGreeted(MemberConnection& connection) override;
  void OnMessage(MemberConnection& connection, ServerMessage message,
                 const MemberConnection::Signals& signals) override;
  void OnClosed(MemberConnection& connection, absl::Status why) override;

  void WatchCurrent(Instant now);

  // ---- Telling the Route. Each of these may destroy `connection`.
  // False if it did, because the member is of another cluster.
  bool ReportView(MemberConnection& connection);
  void Deliver(ServerMessage message);
  void OnNotLeader(MemberConnection& connection, const ClientReply& refusal);
  void Fail(MemberConnection& connection, const absl::Status& why, Route::Ending how);
  void End(MemberConnection& connection, Route::Ending how);
  absl::Status Admit(const MemberConnection& connection, const ClusterView& view);
  // Call it when the client has changed its cluster. `checked` may be null.
  void EndUnchecked(const MemberConnection* checked);

  // ---- For a name with many addresses
  bool lacks_choice() const { return name_ != nullptr && !cluster_.identified(); }
  void OnVerdict(const NameVerdict& verdict);
  void KeepTo(const ClusterView& view);
  std::unique_ptr<Link> NewLink(const std::string& address, LinkSink* sink);

  // ---- Carrying out its steps
  void Advance();
  void Take(const Route::Step& step);
  void Use(MemberConnection& connection);

  MemberConnection& current() {
    RequireOnLoop(*loop_);
    Require(connected(), "a connection exists when a request is sent");
    return *current_;
  }
  Route::Id IdOf(const MemberConnection& connection) const;
  void Note(Cause cause, absl::Status error) {
    errors_.Note(loop_->Now(), cause, std::move(error));
  }

  Loop* const loop_;
  const LinkFactory factory_;
  std::unique_ptr<NameSearch> name_;  // null unless UseName() was called
  NameOptions name_options_;
  const RemoteBackendOptions options_;
  User& user_;
  KnownCluster cluster_;
  EndpointCheck endpoint_check_{&cluster_, options_.log_record};
  Route route_;
  LinkErrors errors_;
  BufferPool buffers_;

  std::map<Route::Id, std::unique_ptr<MemberConnection>> connections_;
  MemberConnection* current_ = nullptr;
  std::string address_;
  TimerHandle timer_;  // for the next Advance()
  bool stopped_ = false;
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_CLUSTER_LINK_H_
