// Connects a client to its cluster. One connection is in use, and further attempts look for a
// better one.
//
// - While there is no working connection, a new attempt starts every 250 ms. Earlier attempts
//   continue, and the first member that answers wins. So a hung member costs little time, and a
//   distant member gets the time that it needs.
// - A silent connection stays in use during such a search. It is replaced at once if the cluster
//   has another leader. Otherwise it may only be slow, and is replaced after a time limit that
//   grows with each replacement.
// - A client that cannot reach the leader's own address asks its member to forward requests, until
//   an attempt in the background reaches a leader.
#ifndef TENURE_BACKENDS_REMOTE_CLUSTER_LINK_H_
#define TENURE_BACKENDS_REMOTE_CLUSTER_LINK_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "backends/remote/endpoint_check.h"
#include "backends/remote/known_cluster.h"
#include "backends/remote/member_connection.h"
#include "backends/remote/replicated.h"
#include "base/require_thread.h"
#include "raft/prng.h"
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
    enum class Needs : std::uint8_t { kNothing, kAnyMember, kLeader };
    virtual Needs needs() = 0;
    virtual bool AwaitsAnswer() const = 0;
    // True while a request is in flight that must not be sent again on another connection.
    virtual bool HasUnrepeatableRequest() = 0;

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

  ClusterLink(Loop* loop, LinkFactory factory, const ReplicatedOptions& options, User* user);

  bool connected() const { return current_ != nullptr; }
  // link() and StartWaiting() require connected(). StartWaiting() restarts the silence timer: call
  // it before sending a request if no other is unanswered.
  Link& link() { return current().link(); }
  void StartWaiting() { current().StartWaiting(); }
  // True if requests should ask a follower to forward them to the leader (ClientRequest::forward).
  bool forwards() const { return forward_; }
  // The address of the connection in use, or of the last attempt.
  const std::string& address() const { return address_; }
  BufferPool& buffers() { return buffers_; }

  // Starts trying addresses, unless a connection is in use or attempts are already scheduled.
  void Connect();
  // Pings a silent member, and looks for another if it stays silent. Call this several times a
  // second while requests await their answers.
  void Tick(Instant now);
  // Call this when the connected member answers that it does not lead. `hint` is the leader's
  // address, or empty if that member knows none.
  void OnNotLeader(const std::string& hint);
  // Closes the connection in use, and looks for another. Does nothing while there is no connection.
  void Reconnect(const absl::Status& why);
  // Call this when a leader has answered a request. It resets the backoff between connection
  // attempts.
  void OnServed();
  // Closes all connections permanently, without calling the User.
  void Stop();

  // Why the cluster does not answer, for error messages. OK if no problem is known.
  absl::Status last_error() const;
  void set_last_error(absl::Status last_error) { last_error_ = std::move(last_error); }

 private:
  using ConnectionPtr = std::unique_ptr<MemberConnection>;

  void OnGreeted(MemberConnection& connection) override;
  void OnMessage(MemberConnection& connection, ServerMessage message, bool view_changed) override;
  void OnClosed(MemberConnection& connection, absl::Status why) override;

  // ---- Attempts
  bool Searches() { return connected() ? silent_ : user_.needs() != User::Needs::kNothing; }
  // After `wait`, starts an attempt to `address`, or to the next address if that is empty.
  void SearchAfter(absl::Duration wait, std::string address = "");
  void Search(std::string address);
  bool IsDue(const std::string& address, Instant now) const;
  void StartAttempt(const std::string& address);
  MemberConnection* AttemptTo(const std::string& address) const;
  ConnectionPtr ExtractAttempt(const MemberConnection& attempt);
  // KnownCluster::Admit(), which also updates restore_error_ and endpoint_check_.
  absl::Status Admit(const std::string& address, const ClusterView& view);
  void OnAttemptFailed(const MemberConnection& attempt, const absl::Status& why);
  absl::Duration NextBackoff();

  // ---- The connection in use
  MemberConnection& current() {
    RequireOnLoop(*loop_);
    Require(connected(), "a connection exists when a request is sent");
    return *current_;
  }
  void Use(ConnectionPtr connection);
  void Disconnect(bool none_ran = false);
  void ReplaceSilent(MemberConnection& attempt);
  void AdjustSilenceLimit(absl::Duration silence);
  void NoteError(const std::string& address, const absl::Status& why);

  // ---- The leader
  void SetLeader(const std::string& address);
  void ProbeLeader(Instant now);
  bool AllEndpointsTried() const;

  Loop* const loop_;
  const LinkFactory factory_;
  const ReplicatedOptions options_;
  User& user_;
  KnownCluster cluster_;
  EndpointCheck endpoint_check_{&cluster_, options_.log_record};
  BufferPool buffers_;
  bool stopped_ = false;

  // Connections that are not in use yet, oldest first; IsDue() bounds their number.
  std::vector<ConnectionPtr> attempts_;
  std::string address_;
  bool search_scheduled_ = false;
  TimerHandle search_timer_;
  absl::Duration backoff_;
  raft::Prng jitter_;
  int timeout_factor_ = 1;
  // False while the client has only asked members about themselves, such as for their status. It
  // then uses only the given endpoints.
  bool needed_leader_ = false;
  // Such a client tries the members' addresses only to find out whether its cluster was replaced.
  bool met_other_cluster_ = false;

  ConnectionPtr current_;
  bool silent_ = false;  // current_ has been silent for silence_max
  // After this much silence, current_ is replaced even by a connection that names the same leader.
  absl::Duration silence_limit_;
  Instant silence_limit_set_;
  // The longest silence since a silent connection was replaced. Empty once all has been answered.
  std::optional<absl::Duration> silence_since_replaced_;

  std::string leader_;  // the leader's address, as members name it
  // Since when the client has tried leader_ without an answer; empty while no problem is known.
  std::optional<Instant> leader_unreachable_since_;
  // Attempts to other addresses than leader_ since leader_unreachable_since_.
  std::size_t tried_ = 0;
  // The last leader hint was followed at once, so the next one waits for a backoff.
  bool follows_hint_ = false;
  bool forward_ = false;
  Instant probe_at_;

  absl::Status last_error_;
  // The error from a member at its client limit; reset once a leader answers a request.
  absl::Status client_limit_error_;
  // Why a restored cluster waits. It says more than the errors of its members that are down.
  absl::Status restore_error_;
  // So does the reason that a member without a leader has lately given.
  absl::Status leaderless_error_;
  Instant leaderless_until_;
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_CLUSTER_LINK_H_
