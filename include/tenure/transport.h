// SPDX-License-Identifier: Apache-2.0
// The Transport interface: it carries messages between members, and between clients and a member.
//
// To write your own, read the rules above `Transport` below, and docs/internals/own_parts.md. A
// transport need not look into the messages, because wire.h encodes them. Clients in other
// processes also need a Link (link.h).
#ifndef TENURE_TRANSPORT_H_
#define TENURE_TRANSPORT_H_

#include "tenure/internal/toolchain.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "tenure/client_identity.h"
#include "tenure/command.h"
#include "tenure/condition.h"
#include "tenure/handshake.h"
#include "tenure/log_record.h"
#include "tenure/loop.h"
#include "tenure/raft_types.h"
#include "tenure/types.h"

namespace tenure {

// ---- Messages between clients and a member

enum class RequestKind : std::uint8_t {
  kWrite = 0,     // `command` goes into the log
  kRead = 1,      // `command` is a read: answered after ReadIndex
  kStatus = 2,    // answered by the receiving member, also without a leader
  kListen = 3,    // events of `session` later than `after`, from now on, on this connection
  kUnlisten = 4,  // no answer
  kMember = 5,    // for the receiving member itself, also without a leader
  // Answered at once with ClientReply::view. The member answers again, with the same id, whenever
  // the members change.
  kGreet = 6,
};
inline constexpr RequestKind kLastRequestKind = RequestKind::kGreet;

struct ClientRequest {
  std::uint64_t id = 0;  // chosen by the client, unique on its connection
  RequestKind kind = RequestKind::kWrite;
  // The command renews or frees something, so it may use the part of a queue that is reserved for
  // such commands.
  bool reserved = false;
  std::string command;    // an encoded tenure.v1.Command; not for kListen and kUnlisten
  SessionId session = 0;  // for kListen and kUnlisten
  Revision after = 0;     // for kListen
  // The client cannot reach the leader, so a follower should forward this request.
  bool forward = false;
  // For kListen: proves that the session belongs to the client.
  InstanceKey key = {};
  // The client's name, set by a member that forwards the request. Ignored if a client sets it.
  std::string client = {};
  bool hints = false;  // for kListen: EventSink::wants_hints

  // A kListen for no session with `forward` is a ping of the leader, through the receiving member.
  // The leader answers at once.
  bool pings_leader() const { return kind == RequestKind::kListen && session == 0 && forward; }
};

// Why the state machine did not answer a request. After kNotLeader and kOverloaded, nothing has
// happened.
enum class Refusal : std::uint8_t {
  kNone = 0,
  kNotLeader = 1,   // retry elsewhere: `leader_address`, if known
  kOverloaded = 2,  // retry later
  kInvalid = 3,     // the request is malformed; do not retry
  // The command may have taken effect. The member lost its leadership, or the queue to the client
  // had no room for the answer. If the client resends the command, it gets the stored answer.
  kUncertain = 4,
  kVersion = 5,  // the command needs a newer machine version
  kDenied = 6,   // no rule allows it
};

// Why a member has answered with Refusal::kOverloaded.
enum class Busy : std::uint8_t {
  kUnspecified = 0,  // another refusal; beside kOverloaded, it counts as kOtherLimit
  kQueueFull = 1,    // more requests arrive than it can serve, so the client should send fewer
  kLogFull = 2,      // its log grows faster than snapshots shorten it
  kQuota = 3,        // the client has exceeded a rate quota
  kNotReady = 4,     // a new leader has not applied its log yet
  kShortHanded = 5,  // a lost member is being replaced
  kOtherLimit = 6,   // such as that of concurrent backups; also a value of a later release
};

// Replies of at least this length may be dropped (Refusal::kUncertain) if too much waits to be
// sent. The shorter replies to all requests that a client has in flight take at most 2 MiB.
inline constexpr std::size_t kLongReplyBytes = 256;

// What a member tells a client about its cluster. A client in the member's own process gets only
// `member` and `leader`, because it cannot choose another member.
struct ClusterView {
  std::string member = {};  // the name of the member that answers
  std::string leader = {};  // the leader's name; empty: none is known
  std::string leader_address = {};
  ClusterId cluster = {};                      // empty: the member is in no cluster yet
  std::vector<raft::Ancestor> ancestors = {};  // the clusters from which this one was recovered
  std::vector<raft::Server> members = {};      // voters and learners
  Index members_index = 0;                     // the index of the log entry that lists `members`
  // The cluster was restored, and does not serve yet. It may never begin.
  bool restored_and_waiting = false;

  bool leads() const { return !leader.empty() && leader == member; }
  friend bool operator==(const ClusterView&, const ClusterView&) = default;
};

struct ClientReply {
  std::uint64_t id = 0;
  Refusal refusal = Refusal::kNone;
  std::string message;         // for a refusal: the reason
  std::string leader_address;  // for kNotLeader; empty: unknown
  std::string reply;           // an encoded tenure.v1.Reply when not refused; empty for kListen
  // Replaces `reply` for a client in the same process, which saves the encoding. Always null in
  // what a member passes to its Transport.
  std::shared_ptr<Reply> answer = nullptr;
  // For kGreet. Null if this connection has already received the same view.
  std::shared_ptr<const ClusterView> view = nullptr;
  Busy busy = Busy::kUnspecified;  // for kOverloaded
};

// The replies and events that a member sends to a client in one message.
struct ServerMessage {
  std::vector<ClientReply> replies;
  std::vector<std::string> events;  // each an encoded tenure.v1.SessionEvent or Hint
  bool empty() const { return replies.empty() && events.empty(); }
};

// Requests that a follower forwards to the leader, and the leader's answers. The follower forwards
// for its own process, and for clients that set ClientRequest::forward. `origin` identifies the
// requester; only the follower interprets it.
struct ForwardedRequests {
  std::uint64_t origin = 0;
  std::vector<ClientRequest> requests;
  // Numbers the messages of this `origin`, from 1, so that the leader notices a lost one. 0: not
  // numbered. The leader must have accepted the message `follows`, unless that is 0.
  std::uint64_t number = 0;
  std::uint64_t follows = 0;
};
struct ForwardedReplies {
  std::uint64_t origin = 0;
  ServerMessage message;
  // Numbers the messages that this leader sends to this `origin`, from 1, so that the follower
  // notices a lost message. 0: not numbered.
  std::uint64_t number = 0;
};
struct ForwardClosed {  // the requester is gone: stop sending its events
  std::uint64_t origin = 0;
};
using Forward = std::variant<ForwardedRequests, ForwardedReplies, ForwardClosed>;

// ---- The interface

using PeerBody = std::variant<raft::Message, Handshake, Forward>;

// A message between members. The receiver compares the cluster and both incarnations of every
// message.
struct Envelope {
  ClusterId cluster;  // the sender's; empty while the sender has no cluster
  MemberId from;
  MemberId to;  // incarnation 0: whichever incarnation has that name (handshakes only)
  PeerBody body;
};

// A member's name and addresses. `address` is the one in the cluster's list, and has the form
// host:port. Members and clients both connect to it. `listen` is the address to bind; empty: the
// same.
struct Identity {
  MemberId id;
  std::string address;
  std::string listen;
  std::vector<std::string> listed = {};  // the addresses of all members in the list
};

struct Peer {
  std::string name;
  std::string address;
  // Earlier addresses, newest first. The transport tries them while no member of that name answers
  // at `address`.
  std::vector<std::string> earlier = {};

  friend bool operator==(const Peer&, const Peer&) = default;
};

// The connection of a client to this member. Numbers are never reused.
using ConnectionId = std::uint64_t;

// How a transport protects its connections. The paths are those of MemberOptions.
struct TransportSecurity {
  bool in_process = false;  // no other process can connect
  std::string tls_cert = {};
  std::string tls_key = {};
  std::string tls_ca = {};
  std::string tls_member_ca = {};
  std::string tls_crl = {};
  bool require_tls = false;  // it rejects plain text
  std::string secret_file = {};
};

// When a certificate that a transport uses stops being valid.
struct CertificateExpiry {
  std::string option;  // the option that names its file, such as "tls_cert"
  absl::Time not_after;
};

// Receives what arrives at a Transport. The member implements it. Inside these calls, the member
// may call every method of the Transport that runs on the Loop.
class TransportSink {
 public:
  virtual ~TransportSink() = default;
  // A message from another member has arrived. `envelope.from` is the sender according to the
  // connection's handshake.
  virtual void OnPeer(Envelope envelope) = 0;
  // Whether a client with that bearer token may connect without a certificate. `digest` is as in
  // ClientIdentity::token_digest.
  virtual bool KnowsToken(absl::string_view /*digest*/) { return false; }
  // Called before the connection's first requests. Without this call, the client is
  // unauthenticated.
  virtual void OnClientOpened(ConnectionId /*connection*/, ClientIdentity /*who*/) {}  // NOLINT
  // The member answers through Transport::SendToClient. It also refuses unknown kinds of requests.
  virtual void OnClientRequests(ConnectionId connection, std::vector<ClientRequest> requests) = 0;
  // The connection has ended. The member frees what it keeps for it. Sessions stay open.
  virtual void OnClientClosed(ConnectionId connection) = 0;
  // The transport has rejected a client or member at `address`. If `why` is kUnavailable, the TLS
  // connection ended before the other side identified itself.
  virtual void OnRefused(std::string /*address*/, absl::Status /*why*/) {}  // NOLINT
  // A line for the member's log, for operators.
  virtual void OnNotice(std::string /*line*/) {}  // NOLINT(performance-unnecessary-value-param)
  // Like OnNotice, with a level and fields (docs/reference/logs.md). The member sets
  // `record.member`. OnNotice logs a warning with the event "transport".
  virtual void OnLog(LogRecord record) { OnNotice(std::move(record.message)); }
  // The member's status, for a health check. WhyNotReady (reply.h) evaluates it. `done` runs on the
  // Loop, inside this call or within one election timeout.
  virtual void AskStatus(absl::AnyInvocable<void(ClusterStatus) &&> done) { std::move(done)({}); }
  // Optional: no connection with the member `name` is left, and a new one has failed. This only
  // hastens an election, so a wrong report is safe.
  virtual void OnPeerDown(absl::string_view /*name*/) {}
};

// The member's end of a transport. The member calls security, Start, Stop and the destructor off
// the Loop. It calls loop and bound_address on any thread, and all other methods on the Loop.
//
// CheckTransport (testing/transport_contract.h) tests the following rules, and those of link.h.
//
// Start and stop:
// [address] Start returns kUnavailable if the address is in use. The address is free again as soon
//     as Stop returns. With TCP, set SO_REUSEADDR.
// [stop] Stop of a started transport returns after the work that was posted to the Loop before. The
//     transport then calls the sink no more, and later calls of its methods are harmless. The Loop
//     runs until the destructor. Stop may be called twice, and without a successful Start.
//
// Between members, a transport may lose, duplicate, delay and reorder messages. Members repeat what
// is lost.
// [delivery] A message that is sent often enough arrives, with all its fields unchanged. A message
//     can have up to 4 MiB.
// [sender] Envelope::from has the name and the incarnation that the sender passed to Start.
// [receiver] Only a member named `to.name` receives a message. If another member or no member is
//     at Peer::address, the transport tries Peer::earlier. The member checks `to.incarnation`.
// [answers] An answer (wire::IsAnswer) reaches the member that asked, even if SetPeers did not name
//     that member. Other messages for such a member may be dropped.
// [reconnect] The transport reaches a peer that starts late or restarts, without a new SetPeers. It
//     reaches a peer that has moved once SetPeers gives the new address.
//
// A client's connection is reliable. A transport that cannot deliver a message closes it.
// [requests] Requests arrive once, unchanged and in order, including those that were sent before
//     LinkSink::OnConnected. A command can have up to 3 MiB.
// [replies] Replies arrive once, unchanged and in order, and so do events. The transport may split
//     and join ServerMessages, but an event never overtakes a reply. A reply of 3 MiB must fit.
// [connection-ids] Each connection gets a ConnectionId that this transport has not used before.
//     OnClientOpened, if it is called, is the first call with that id. OnClientClosed is the last.
// [client-closed] The sink gets OnClientClosed when the client leaves, and after CloseClient.
//     SendToClient and CloseClient ignore a connection that is closed.
//
// Threads and queues:
// [sink-thread] The transport calls the sink on the Loop only. It never does so from inside Send,
//     SetPeers, SendToClient or CloseClient.
// [never-blocks] Send, SendToClient and Stop do not wait for a receiver that is stuck or absent. A
//     stuck peer does not hold up the messages for other peers.
// [peer-queue] The messages that wait for a peer are bounded, at the sender and at the receiver.
//     The transport drops what does not fit. Allow at least 8 MiB, which a leader may send at once.
// [client-queue] The messages that wait for a client are bounded. If one does not fit, the
//     transport closes the connection. Before that, it may refuse long replies (kLongReplyBytes).
//
// All together:
// [cluster] Three members elect a leader, and a client keeps its lock when that leader stops.
class Transport {
 public:
  virtual ~Transport() = default;

  // The Loop that runs the sockets and the member. The transport owns it, and it runs before Start.
  // NewThreadLoop (loop.h) creates one.
  virtual Loop& loop() = 0;

  // Binds the address and starts to serve. kUnavailable if the address cannot be bound. Called at
  // most once. `sink` lives until Stop returns. After an error, the transport must not call `sink`.
  virtual absl::Status Start(const Identity& self, TransportSink* sink) = 0;
  // The address that was bound. If port 0 was requested, it has the port that the system chose.
  virtual std::string bound_address() const = 0;

  // Sets the members to connect to, by name. Connections to members that stay in the set continue.
  virtual void SetPeers(absl::Span<const Peer> peers) = 0;

  // Queues a message for `envelope.to.name` or drops it.
  virtual void Send(Envelope envelope) = 0;

  // Why the last attempt to reach `peer` failed, for logs and the status. kUnavailable: the peer
  // does not answer. Other errors need an operator: the host name does not resolve, or another
  // process answers at the address.
  virtual absl::Status Trouble(absl::string_view /*peer*/) const { return absl::OkStatus(); }
  // Whether a member of that name has accepted this transport's present connection to it. So it
  // runs, even if it ignores this member. For logs and the status.
  virtual bool Reaches(absl::string_view /*peer*/) const { return false; }
  // A warning for operators about this transport's settings, such as "speaks plain text". The
  // member's status shows it after the member's name. Empty: no warning.
  virtual std::string Warning() const { return ""; }
  // The same as conditions of the member with that name. If there are any, they replace Warning().
  virtual std::vector<Condition> WarningsAbout(const std::string& /*member*/) const { return {}; }
  // The security settings that the transport applies. Member::Start calls this on its caller's
  // thread, before Start, and rejects MemberOptions that differ. With std::nullopt, it
  // rejects only a `secret_file`.
  virtual std::optional<TransportSecurity> security() const { return std::nullopt; }
  // For metrics: the first expiry in each file of certificates that is in use. Must not block.
  virtual std::vector<CertificateExpiry> CertificateExpiries() const { return {}; }

  // Queues a message for a client. If too much waits already, the connection is closed.
  virtual void SendToClient(ConnectionId connection, ServerMessage message) = 0;
  // Closes the connection, for example because the client's token is no longer valid. The transport
  // may drop queued messages, and may pass `why` on to LinkSink::OnClosed.
  virtual void CloseClient(ConnectionId connection, absl::Status why) = 0;

  // Closes the address and all connections. It need not call OnClientClosed for them.
  virtual void Stop() = 0;

  // Optional: like Send, but only on the connection that this very incarnation `envelope.to` has
  // opened. The member uses it to tell a member of an earlier cluster of the recovery, before DNS
  // leads there.
  virtual void SendBack(const Envelope& /*envelope*/) {}
};

// A network inside this process. Its transports reach each other by address, without sockets. It
// must outlive its transports. Thread-safe.
class InProcessNetwork {
 public:
  virtual ~InProcessNetwork() = default;
  // A transport with a Loop and a thread of its own.
  virtual std::unique_ptr<Transport> NewTransport() = 0;
  // Cuts or restores the link from one address to another, in this direction only. For tests.
  virtual void SetLink(absl::string_view from_address, absl::string_view to_address, bool up) = 0;
};
std::unique_ptr<InProcessNetwork> NewInProcessNetwork();

}  // namespace tenure

#endif  // TENURE_TRANSPORT_H_
