// The Transport interface: it carries messages between members, and between clients and a member.
//
// A transport may lose, duplicate, delay and reorder messages. It never blocks its caller, never
// corrupts a message and never names a wrong sender. There are three: in-process (below), gRPC
// (tenure/grpc/transport.h), and the simulator's.
#ifndef TENURE_TRANSPORT_H_
#define TENURE_TRANSPORT_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "tenure/command.h"
#include "tenure/loop.h"
#include "tenure/raft_types.h"
#include "tenure/types.h"

namespace tenure {

// ---- Messages between members besides Raft's, mostly for the first start
// (src/member/bootstrap/bootstrap.h)

struct Hello {
  bool in = false;           // in a cluster (the envelope says which), or free
  bool asserts_new = false;  // started with --new
  bool answer_wanted = false;
  // The newest proposal that a member without a cluster accepted. For people and tests.
  std::uint64_t accepted_number = 0;
  std::uint64_t config_digest = 0;  // of the static cluster list: members must agree on it
  bool has_log = false;             // in a cluster, and has a log that names members
  // The newest machine version that the sender's program has. 0: unknown.
  std::uint32_t machine_version = 0;
  // The number of a question. An answer repeats it. 0: none.
  std::uint64_t number = 0;
  bool holds_commands = false;  // its log or snapshot contains commands of clients
  bool led = false;             // it hears a leader, or leads
  // The last entry of the sender's log. 0: none, or unknown.
  Term last_term = 0;
  Index last_index = 0;
  // In a question: the sender wants to begin a new cluster with its data, and asks whether the
  // receiver agrees. In an answer: the sender does so itself, so it does not agree.
  bool recovers = false;
  std::string address;  // the sender's, by its own list; empty: unknown
  // Of the sender's rules (MemberOptions::permissions). 0: it has none.
  std::uint64_t permissions_digest = 0;
};
// Proposes a cluster to the receiver. Entry 1 names every voter's incarnation. `proposal` is the
// cluster's id. An invitation as a learner has no entry, because the leader will send everything.
struct BootstrapPropose {
  ClusterId proposal;
  raft::Entry first;        // without an index: the members of the sender's cluster
  bool invitation = false;  // the sender is in this cluster already
  bool led = false;         // which the sender leads
};
struct BootstrapAccept {
  ClusterId proposal;
  std::uint64_t number = 0;
};
struct BootstrapStart {
  ClusterId proposal;
  std::uint64_t number = 0;
};
// Asks the newer incarnation of `who.name` whether the earlier one is lost, and the answer.
struct LostQuery {
  MemberId who;
};
struct Lost {
  MemberId who;
};
// A member that starts from its data asks another one what it had reported before, and the answer
// (docs/storage.md, How older data is found).
struct AttestationQuery {
  std::uint64_t process = 0;  // the one that asks, among those of its incarnation
};
struct Attestation {
  raft::Attested what;        // `who` is the member that asked
  std::uint64_t process = 0;  // repeats the question's
};
// Tells a sender that the cluster does not know its incarnation, and why.
struct NotAMember {
  std::string reason;
  // The cluster has replaced this incarnation, so it must stop.
  bool lost = false;
  // The member was removed. It stops if this answers its own question; otherwise it may have been
  // added again since.
  bool removed = false;
  std::uint64_t number = 0;  // of the Hello that this answers
};
using Handshake = std::variant<Hello, BootstrapPropose, BootstrapAccept, BootstrapStart, LostQuery,
                               Lost, NotAMember, AttestationQuery, Attestation>;

// ---- Messages between clients and a member

enum class RequestKind : std::uint8_t {
  kWrite = 0,     // `command` goes into the log
  kRead = 1,      // `command` is a read: answered after ReadIndex
  kStatus = 2,    // answered by the receiving member, also without a leader
  kListen = 3,    // events of `session` later than `after`, from now on, on this connection
  kUnlisten = 4,  // no answer
  kMember = 5,    // for the receiving member itself, also without a leader
  // Answered at once with ClientReply::view. The member answers again, with the same id, whenever
  // the members change. Earlier releases refuse it with kInvalid.
  kGreet = 6,
};
inline constexpr RequestKind kLastRequestKind = RequestKind::kGreet;

struct ClientRequest {
  std::uint64_t id = 0;  // chosen by the client, unique on its connection
  RequestKind kind = RequestKind::kWrite;
  bool reserved = false;  // keeps or frees something: may use the reserved share of a queue
  std::string command;    // an encoded tenure.v1.Command, but for the next two
  SessionId session = 0;  // for kListen and kUnlisten
  Revision after = 0;     // for kListen
  // The client cannot reach the leader, so a follower should pass this on.
  bool forward = false;
  // For kListen: proves that the session is the client's own. Older clients do not send it.
  InstanceKey key = {};
  // The client that asks, if another member passes this on. A client's own word does not count.
  std::string client = {};
};

// Why the state machine did not answer a request. The first two mean that nothing happened.
enum class Refusal : std::uint8_t {
  kNone = 0,
  kNotLeader = 1,   // retry elsewhere: `leader_address`, if known
  kOverloaded = 2,  // retry later
  kInvalid = 3,     // the request is malformed; do not retry
  // The command may have taken effect. The member lost its leadership, or the answer found no room
  // in the queue to the client. If the client sends the command again, it gets the stored answer.
  kUncertain = 4,
  kVersion = 5,  // needs a newer machine
  kDenied = 6,   // no rule allows it; older clients take it for kInvalid
};

// Replies of at least this length may be dropped (Refusal::kUncertain) if too much waits to be
// sent.
inline constexpr std::size_t kLongReplyBytes = 4 << 10;

// What a member tells a client about its cluster. A member's own process gets only `member` and
// `leader`, because it has no other member to choose.
struct ClusterView {
  std::string member = {};  // the name of the member that answers
  std::string leader = {};  // the leader's name; empty: none is known
  std::string leader_address = {};
  ClusterId cluster = {};                      // empty: the member is in no cluster yet
  std::vector<raft::Ancestor> ancestors = {};  // the clusters from which this one was recovered
  std::vector<raft::Server> members = {};      // voters and learners
  Index members_index = 0;                     // of the log entry that names them

  bool leads() const { return !leader.empty() && leader == member; }
  friend bool operator==(const ClusterView&, const ClusterView&) = default;
};

struct ClientReply {
  std::uint64_t id = 0;
  Refusal refusal = Refusal::kNone;
  std::string message;         // for refusals
  std::string leader_address;  // for kNotLeader; empty: unknown
  std::string reply;           // an encoded tenure.v1.Reply when not refused; empty for kListen
  // In place of these bytes, for a client in the same process.
  std::shared_ptr<Reply> answer = nullptr;
  // For kGreet. Null if this connection has got the same view already.
  std::shared_ptr<const ClusterView> view = nullptr;
};

// What a member sends to a client at once, as one frame.
struct ServerMessage {
  std::vector<ClientReply> replies;
  std::vector<std::string> events;  // encoded tenure.v1.SessionEvent, for listened-to sessions
  bool empty() const { return replies.empty() && events.empty(); }
};

// Requests that a follower passes on to the leader, for its own process or for clients that ask for
// it, and the answers. `origin` identifies the requester to the follower only.
struct ForwardedRequests {
  std::uint64_t origin = 0;
  std::vector<ClientRequest> requests;
};
struct ForwardedReplies {
  std::uint64_t origin = 0;
  ServerMessage message;
  // Counts what this leader sends to that port, from 1, so that the follower notices a loss. 0: not
  // counted.
  std::uint64_t number = 0;
};
struct ForwardClosed {  // the requester is gone: forget its listeners
  std::uint64_t origin = 0;
};
using Forward = std::variant<ForwardedRequests, ForwardedReplies, ForwardClosed>;

// ---- The interface

using PeerBody = std::variant<raft::Message, Handshake, Forward>;

// A message between members. The receiver compares the cluster and both incarnations of every
// message.
struct Envelope {
  ClusterId cluster;  // the sender's; empty while it is free
  MemberId from;
  MemberId to;  // incarnation 0: whichever incarnation has that name (handshakes only)
  PeerBody body;
};

// A member's name and address. `address` is that in the cluster's list. `listen` is the address to
// bind, if it differs.
struct Identity {
  MemberId id;
  std::string address;
  std::string listen;
};

struct Peer {
  std::string name;
  std::string address;
  // Earlier addresses, newest first. The transport tries them while nobody of that name answers at
  // `address`.
  std::vector<std::string> earlier = {};

  friend bool operator==(const Peer&, const Peer&) = default;
};

// The connection of a client to this member. Numbers are never reused.
using ConnectionId = std::uint64_t;

// Who a client has proved to be, and where it is.
struct ClientIdentity {
  std::vector<std::string> names = {};  // in its certificate; over plain text none
  std::string token_digest = {};  // the SHA-256 of its bearer token in hex; empty: it has none
  std::string address = {};       // of its end of the connection, for people
};

// How a transport protects its connections. The `tls` fields are those of MemberOptions.
struct TransportSecurity {
  bool in_process = false;  // no other process can connect
  std::string tls_cert = {};
  std::string tls_key = {};
  std::string tls_ca = {};
  std::string tls_member_ca = {};
  std::string tls_crl = {};
  bool require_tls = false;
};

// The Transport calls this on its Loop only.
class TransportSink {
 public:
  virtual ~TransportSink() = default;
  // `envelope.from` is the sender according to the connection's handshake.
  virtual void OnPeer(Envelope envelope) = 0;
  // Whether a client with that bearer token may connect without a certificate.
  virtual bool KnowsToken(absl::string_view /*digest*/) { return false; }
  // Comes before the connection's first requests. Without this call the client has proved nothing.
  virtual void OnClientOpened(ConnectionId /*connection*/, ClientIdentity /*who*/) {}  // NOLINT
  virtual void OnClientRequests(ConnectionId connection, std::vector<ClientRequest> requests) = 0;
  virtual void OnClientClosed(ConnectionId connection) = 0;
  // Somebody at that address may not speak to this member, as a client or as another member.
  // kUnavailable: or has not got so far over TLS.
  virtual void OnRefused(std::string /*address*/, absl::Status /*why*/) {}  // NOLINT
  // A line for the member's log, for operators.
  virtual void OnNotice(std::string /*line*/) {}  // NOLINT(performance-unnecessary-value-param)
};

// All methods except Start, Stop and the destructor are called on loop(). Stop returns when no
// further call to the sink can happen. It does not wait for the network, and may be called twice.
class Transport {
 public:
  virtual ~Transport() = default;

  // The Loop that runs the sockets and the member.
  virtual Loop& loop() = 0;

  // Binds the address and starts to serve. kUnavailable if the address cannot be bound.
  virtual absl::Status Start(const Identity& self, TransportSink* sink) = 0;
  // The address that was bound. If port 0 was requested, it has the port that the system chose.
  virtual std::string bound_address() const = 0;

  // Sets the members to connect to, by name. Connections to members that stay in the set continue.
  virtual void SetPeers(absl::Span<const Peer> peers) = 0;

  // Queues a message for `envelope.to.name`. Each peer has a bounded queue, and the transport drops
  // what does not fit. An answer (a response, an Attestation, ForwardedReplies) reaches the sender
  // of the question even if SetPeers did not name it.
  virtual void Send(Envelope envelope) = 0;

  // Why the last attempt to reach that peer failed, for people. kUnavailable: nobody answers. Other
  // errors need an operator: the name has no address, or another process answers there.
  virtual absl::Status Trouble(absl::string_view /*peer*/) const { return absl::OkStatus(); }
  // What operators should know of this transport's settings, such as "speaks plain text". The
  // member's status shows it behind the member's name. Empty: nothing.
  virtual std::string Warning() const { return ""; }
  // The settings that the transport applies. Member::Start calls this before Start, on its caller's
  // thread, and refuses MemberOptions that ask for others. Empty: unknown, so nothing is refused.
  virtual std::optional<TransportSecurity> security() const { return std::nullopt; }

  // Queues a message for a client. If too much waits already, the connection is closed.
  virtual void SendToClient(ConnectionId connection, ServerMessage message) = 0;
  // Closes the connection after a violation of the protocol.
  virtual void CloseClient(ConnectionId connection, absl::Status why) = 0;

  virtual void Stop() = 0;
};

// A network inside this process. Its transports reach each other by address, without sockets. It
// must outlive its transports. Thread-safe.
class InProcessNetwork {
 public:
  virtual ~InProcessNetwork() = default;
  // A transport with a Loop and a thread of its own.
  virtual std::unique_ptr<Transport> NewTransport() = 0;
  // Breaks or mends the link from one address to another, in this direction only. For tests.
  virtual void SetLink(absl::string_view from_address, absl::string_view to_address, bool up) = 0;
};
std::unique_ptr<InProcessNetwork> NewInProcessNetwork();

}  // namespace tenure

#endif  // TENURE_TRANSPORT_H_
