// Sends answers and session events to requesters, in one message for each Flush(). If another
// member leads, forwards their requests to it and relays its answers.
#ifndef TENURE_MEMBER_REPLIES_RESPONDER_H_
#define TENURE_MEMBER_REPLIES_RESPONDER_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "machine/machine.h"
#include "member/host.h"
#include "member/node.h"
#include "member/replies/requesters.h"
#include "tenure/buffer_pool.h"
#include "tenure/command.h"
#include "tenure/transport.h"

namespace tenure::member {

inline constexpr char kTooManyCommands[] = "too many commands under way";

// A request that waits for its answer.
struct RequestRef {
  RequesterRef requester;
  std::uint64_t id = 0;
};

class Responder {
 public:
  // `pending_max` limits a requester's unanswered forwarded requests. `first_port`: see Requesters.
  Responder(Host* host, Transport* transport, std::size_t pending_max, PortId first_port)
      : host_(*host), transport_(*transport), pending_max_(pending_max), requesters_(first_port) {}

  // ---- Requesters

  Requesters& requesters() { return requesters_; }
  RequesterRef Connection(ConnectionId id) { return requesters_.Connection(id); }
  void CloseConnection(ConnectionId id);
  PortId OpenPort(PortSink* sink);
  // Absent once the port is closed.
  std::optional<RequesterRef> Port(PortId id);
  void ClosePort(PortId id);
  bool Waits(const RequestRef& request) { return requesters_.Find(request.requester) != nullptr; }
  // The client's connection to this member. Absent if the requester is another member or this
  // process.
  std::optional<ConnectionId> ConnectionOf(RequesterRef ref);
  // If the requester is a member's own process (this member's or a forwarding member's), returns
  // that member's id. Empty for a remote client.
  MemberId MemberBehind(RequesterRef ref);

  // ---- Answers and events

  void Answer(const RequestRef& request, std::string reply);
  // Like the above, but a requester in this process gets the Reply object itself, without encoding.
  void Answer(const RequestRef& request, Reply&& reply);
  void AnswerStatus(const RequestRef& request, const ClusterStatus& status);
  void AnswerGreeting(const RequestRef& request, std::shared_ptr<const ClusterView> view);
  void Refuse(const RequestRef& request, Refusal refusal, std::string message,
              Busy busy = Busy::kUnspecified);
  void Refuse(const RequestRef& request, Busy busy, std::string message) {
    Refuse(request, Refusal::kOverloaded, std::move(message), busy);
  }
  // How many requests were refused since the last call, by Refusal.
  static constexpr std::size_t kRefusalKinds = std::to_underlying(Refusal::kDenied) + 1;
  std::array<std::uint64_t, kRefusalKinds> PopRefusalCounts() {
    return std::exchange(refusal_counts_, {});
  }
  // Sends each event to the listeners of its session.
  void Deliver(const std::vector<SessionEvent>& events);
  // Sends each hint to those listeners of its session that want hints.
  void DeliverHints(const std::vector<machine::Hint>& hints);
  // Subscribes the requester to the session's events, and first sends those that it `missed`.
  void Listen(const RequestRef& request, SessionId session, const std::vector<SessionEvent>& missed,
              bool wants_hints = false);
  void Unlisten(RequesterRef ref, SessionId session) { listeners_.Remove(session, ref); }
  // Ends all subscriptions to events. The listeners must subscribe again.
  void DropListeners(const std::string& why);
  // Takes over the memory of a command that is no longer needed, to reuse it for a later reply.
  void Recycle(std::string& command) { buffers_.Keep(command); }
  // Sends the queued answers, events and forwarded requests.
  void Flush();
  // `watcher` sees each message that Flush() sends.
  using Watcher = absl::AnyInvocable<void(const Requester& to, const ServerMessage& message)>;
  void Watch(Watcher watcher) { watcher_ = std::move(watcher); }

  // ---- Forwarding (responder_forward.cc)

  // Forwards the request to the leader with the next Flush(), or refuses it if too many are
  // pending. Returns false if no other member leads or the client did not ask for forwarding. The
  // caller must then redirect the client.
  bool ForwardToLeader(RequesterRef ref, ClientRequest& request);
  // Call once a turn. Fails the forwarded requests that have timed out.
  void FailTimedOut();
  // Call when the leader has changed or become unknown. Fails all requests that were forwarded and
  // are not answered yet.
  void OnLeaderChanged();
  void OnLeadershipLost() { requesters_.RemoveAllForwarded(); }
  // Call for requests that another member forwards. Returns the requester under which the caller
  // must queue them. If this member does not lead or serves too many ports, refuses them all and
  // returns nullopt. Also returns nullopt for a message that is not the next of its chain.
  std::optional<RequesterRef> HandleRequests(const MemberId& from, const ForwardedRequests& forward,
                                             bool leading);
  void HandleReplies(const MemberId& from, ForwardedReplies& forward);
  void HandleClosed(const MemberId& from, const ForwardClosed& closed) {
    requesters_.RemoveForwarded(from, closed.origin);
  }

 private:
  ClientReply& AddReply(const RequestRef& request, Requester& requester);
  bool DeliverMissed(const std::vector<SessionEvent>& events, RequesterRef ref);
  bool LeaderIsAnother() const { return !host_.leader().empty() && host_.leader() != host_.self(); }
  void FlushForwards(Requester& requester);
  bool MayServe(const MemberId& from, std::uint64_t origin);
  bool ContinuesChain(RequesterRef ref, const ForwardedRequests& forward);
  void SendInParts(Requester& to, ServerMessage message);
  // Tells the leader to forget a closed requester whose requests were forwarded.
  void EndForwards(const Requester& requester);

  Host& host_;
  Transport& transport_;
  const std::size_t pending_max_;
  Requesters requesters_;
  Listeners listeners_;
  Watcher watcher_;
  BufferPool buffers_;
  std::array<std::uint64_t, kRefusalKinds> refusal_counts_ = {};
  Instant lost_check_at_;  // when FailTimedOut() next looks for timed-out requests
  Instant idle_check_at_;  // when MayServe() may next drop idle ports of other members
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_REPLIES_RESPONDER_H_
