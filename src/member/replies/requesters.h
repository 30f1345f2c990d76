// Requesters are the senders of requests to this member: a client's connection, a port of this
// process, or a port of another member that forwards requests. Each gets its answers and events in
// batches.
#ifndef TENURE_MEMBER_REPLIES_REQUESTERS_H_
#define TENURE_MEMBER_REPLIES_REQUESTERS_H_

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "member/node.h"
#include "tenure/transport.h"
#include "tenure/types.h"

namespace tenure::member {

struct Requester {
  enum class Kind : std::uint8_t { kNone, kConnection, kPort, kForwarded };

  Kind kind = Kind::kNone;
  std::uint32_t generation = 0;
  // The id of the connection or port. For kForwarded, the `origin` that the other member assigned.
  std::uint64_t id = 0;
  // Identifies this requester in requests that are forwarded to the leader. 0: not assigned yet.
  PortId origin = 0;
  MemberId peer;  // kForwarded: the member that owns the port
  // kForwarded: the requests come from a remote client of `peer`, not from `peer`'s own process.
  bool client = false;
  PortSink* sink = nullptr;  // kPort
  bool listened = false;     // has subscribed to events, here or at the leader
  bool dirty = false;        // `out` or `to_forward` waits for the next Flush()
  ServerMessage out;
  // The number of replies in the last message sent. The next message reserves room for as many.
  std::size_t last_replies = 0;
  std::size_t out_bytes = 0;  // bytes of the long replies and missed events in `out`
  // The requests that were forwarded to the leader and are not answered yet.
  struct Forwarded {
    RequestKind kind = RequestKind::kWrite;
    bool changes = true;  // a write, or a change of members
    Instant since;
  };
  absl::flat_hash_map<std::uint64_t, Forwarded> forwarded;
  std::vector<ClientRequest> to_forward;  // collected in this turn
  // The sequence number of ForwardedReplies messages, by which the follower detects a lost one. For
  // kForwarded (on the leader): the last number sent. Otherwise: the last number received.
  std::uint64_t answers = 0;
  // The highest number of a ForwardedRequests message that was sent, or for kForwarded received.
  std::uint64_t last_forward = 0;
  // The number of the message that the next one follows. 0: it begins a new chain. For kForwarded,
  // the last one that was accepted.
  std::uint64_t chain_end = 0;
  Instant asked_at;  // kForwarded: the time of its last request
  // The remaining fields are set once the requester has sent a greeting (greeter.h).
  std::uint64_t view_number = 0;  // the number of the last ClusterView that it got; 0: none
  // The request id of its last greeting. A changed view is pushed under this id.
  std::uint64_t greeting = 0;
  ClusterId greeted_cluster;  // this member's cluster at its first greeting
  Instant greetings_until;    // the end of the second that `greetings` counts
  int greetings = 0;
};

// Refers to one requester. A stale reference never finds a later requester in the same slot.
struct RequesterRef {
  std::uint32_t slot = 0;
  std::uint32_t generation = 0;
  friend bool operator==(const RequesterRef&, const RequesterRef&) = default;
};

// All lookups are O(1). Not thread-safe.
class Requesters {
 public:
  // Ports are numbered from `first_port` on. A member that restarts under the same incarnation must
  // not mistake answers to its earlier process for answers to the current one.
  explicit Requesters(PortId first_port) : last_port_(first_port) {}

  RequesterRef Connection(ConnectionId id) {
    return FindOrAdd(connections_, id, Requester::Kind::kConnection);
  }
  RequesterRef AddPort(PortSink* sink);
  // Assigns the connection an `origin`, unless it has one: the id under which its requests are
  // forwarded to the leader. Origins and port ids come from the same counter.
  void GiveOrigin(RequesterRef ref);
  // Finds a port by its id, or a forwarding connection by its origin, and sets `*ref`. Null once it
  // is closed.
  Requester* Port(PortId id, RequesterRef* ref);
  // Null if the connection has sent no request yet.
  const Requester* FindConnection(ConnectionId id) const {
    const auto it = connections_.find(id);
    return it == connections_.end() ? nullptr : &slots_[it->second];
  }
  RequesterRef Forwarded(const MemberId& peer, std::uint64_t origin);

  // Null once the requester is removed.
  Requester* Find(RequesterRef ref) {
    if (ref.slot >= slots_.size() || slots_[ref.slot].generation != ref.generation) return nullptr;
    return &slots_[ref.slot];
  }

  void RemoveConnection(ConnectionId id);
  void RemovePort(PortId id);
  void RemoveForwarded(const MemberId& peer, std::uint64_t origin);
  void RemoveAllForwarded();
  // Removes forwarded requesters that sent nothing for `idle`, except those in the slots `kept`.
  void RemoveIdleForwarded(const absl::flat_hash_set<std::uint32_t>& kept, Instant now,
                           absl::Duration idle);
  bool HasForwarded(const MemberId& peer, std::uint64_t origin) const {
    return forwarded_.contains({peer, origin});
  }
  std::size_t forwarded_count() const { return forwarded_.size(); }

  // Returns the message that is being collected for the requester, and schedules it for the next
  // flush. The reference is valid only until the next call on this object.
  ServerMessage& Out(RequesterRef ref, Requester& requester) {
    if (!std::exchange(requester.dirty, true)) {
      dirty_.push_back(ref);
      requester.out.replies.reserve(requester.last_replies);
    }
    return requester.out;
  }
  std::vector<RequesterRef> DrainDirty() { return std::exchange(dirty_, {}); }

  void ForEach(absl::FunctionRef<void(RequesterRef, Requester&)> visit);

 private:
  RequesterRef Add(Requester::Kind kind, std::uint64_t id);
  RequesterRef FindOrAdd(absl::flat_hash_map<std::uint64_t, std::uint32_t>& ids, std::uint64_t id,
                         Requester::Kind kind);
  void Free(std::uint32_t slot);
  void RemoveForwardedIf(absl::FunctionRef<bool(std::uint32_t)> gone);

  std::vector<Requester> slots_;
  std::vector<std::uint32_t> free_;
  absl::flat_hash_map<std::uint64_t, std::uint32_t> connections_;
  // Maps each port id, and each forwarding connection's origin, to its index in `slots_`.
  absl::flat_hash_map<std::uint64_t, std::uint32_t> ports_;
  absl::flat_hash_map<std::pair<MemberId, std::uint64_t>, std::uint32_t> forwarded_;
  PortId last_port_;
  std::vector<RequesterRef> dirty_;
};

// The requesters that subscribe to each session's events. Only a session's latest four are kept,
// because earlier ones are most likely connections that the client has abandoned.
class Listeners {
 public:
  struct Listener {
    RequesterRef ref;
    bool wants_hints = false;
    Revision hinted = 0;  // the token of its last hint
  };

  void Add(SessionId session, const Listener& listener);
  void Remove(SessionId session, RequesterRef requester);
  void Forget(SessionId session) { by_session_.erase(session); }
  void Clear() { by_session_.clear(); }
  bool empty() const { return by_session_.empty(); }

  using Few = absl::InlinedVector<Listener, 1>;
  // For each session, the RequesterRef::slot of the listener that subscribed last.
  absl::flat_hash_set<std::uint32_t> LatestSlots() const;
  // Null if the session has no listener.
  Few* Of(SessionId session) {
    const auto it = by_session_.find(session);
    return it == by_session_.end() ? nullptr : &it->second;
  }

 private:
  static constexpr std::size_t kFew = 4;
  absl::flat_hash_map<SessionId, Few> by_session_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_REPLIES_REQUESTERS_H_
