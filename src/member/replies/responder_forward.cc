// Forwards requests to the leader, for this process and for clients that cannot reach the leader.
// On the leader, accepts the requests that other members forward.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "machine/codec.h"
#include "member/replies/responder.h"

namespace tenure::member {
namespace {

// Forwarded requests and answers are split into messages of about this size. The transport's limit
// is 4 MiB.
constexpr std::size_t kForwardBytes = 512 << 10;
// The most ports and forwarded client connections of other members that a leader serves at once.
constexpr std::size_t kForwardedMax = 16384;
// How long a follower waits for the leader's answer before a forwarded request counts as lost. A
// leader answers `kListen` at once. Reads get the longest time, because a change of members is sent
// as a read and takes long.
absl::Duration ForwardTimeout(RequestKind kind) {
  if (kind == RequestKind::kListen) return absl::Seconds(2);
  return kind == RequestKind::kRead ? absl::Seconds(20) : absl::Seconds(10);
}
constexpr absl::Duration kLostCheckInterval = absl::Seconds(1);
// At kForwardedMax, a leader drops ports that were idle for this long and listen to no session. The
// leader may have missed their closing. A port that is still open returns with its next request.
constexpr absl::Duration kIdle = absl::Minutes(1);
constexpr absl::Duration kIdleCheckInterval = absl::Seconds(10);

bool ChangesCluster(const ClientRequest& request) {
  if (request.kind != RequestKind::kRead) return request.kind == RequestKind::kWrite;
  const absl::StatusOr<Command> command = machine::DecodeCommand(request.command);
  return command.ok() && std::holds_alternative<ChangeMembers>(command->operation);
}

}  // namespace

// A client that does not ask for forwarding is redirected to the leader, which saves a hop.
bool Responder::ForwardToLeader(RequesterRef ref, ClientRequest& request) {
  Requester& requester = *requesters_.Find(ref);
  const bool wanted = requester.kind == Requester::Kind::kPort ||
                      (requester.kind == Requester::Kind::kConnection && request.forward);
  if (!wanted || !LeaderIsAnother()) return false;
  // Reserved requests, such as releases, may exceed the limit by a tenth.
  if (requester.forwarded.size() >= pending_max_ + (request.reserved ? pending_max_ / 10 : 0)) {
    if (request.kind != RequestKind::kUnlisten)
      Refuse({ref, request.id}, Busy::kQueueFull, kTooManyCommands);
    return true;
  }
  requesters_.GiveOrigin(ref);
  if (request.kind == RequestKind::kListen) requester.listened = true;
  if (request.kind != RequestKind::kUnlisten)
    requester.forwarded[request.id] = {request.kind, ChangesCluster(request), host_.Now()};
  requester.to_forward.push_back(std::move(request));
  requesters_.Out(ref, requester);  // makes Flush() visit this requester
  return true;
}

void Responder::FlushForwards(Requester& requester) {
  std::vector<ClientRequest> all = std::exchange(requester.to_forward, {});
  if (!LeaderIsAnother()) return;  // OnLeaderChanged() has refused these requests
  for (std::size_t begin = 0; begin < all.size();) {
    ForwardedRequests part{requester.origin, {}};
    for (std::size_t bytes = 0; begin < all.size() && bytes < kForwardBytes; ++begin) {
      bytes += all[begin].command.size() + 64;
      part.requests.push_back(std::move(all[begin]));
    }
    part.number = ++requester.last_forward;
    part.follows = std::exchange(requester.chain_end, part.number);
    host_.Send(host_.leader(), std::move(part));
  }
}

void Responder::SendInParts(Requester& to, ServerMessage message) {
  ForwardedReplies part{to.id, {}};
  std::size_t bytes = 0;
  const auto send = [&] {
    part.number = ++to.answers;
    host_.Send(to.peer, std::exchange(part, {to.id, {}}));
    bytes = 0;
  };
  const auto cut = [&](std::size_t next) {
    if (bytes != 0 && bytes + next > kForwardBytes) send();
    bytes += next;
  };
  for (ClientReply& reply : message.replies) {
    cut(reply.reply.size() + reply.message.size() + 64);
    part.message.replies.push_back(std::move(reply));
  }
  for (std::string& event : message.events) {
    cut(event.size() + 16);
    part.message.events.push_back(std::move(event));
  }
  send();
}

void Responder::EndForwards(const Requester& requester) {
  const bool any = requester.listened || !requester.forwarded.empty() || requester.answers != 0;
  if (requester.origin != 0 && any && LeaderIsAnother())
    host_.Send(host_.leader(), ForwardClosed{requester.origin});
}

bool Responder::MayServe(const MemberId& from, std::uint64_t origin) {
  if (requesters_.forwarded_count() < kForwardedMax || requesters_.HasForwarded(from, origin))
    return true;
  if (!host_.Now().Reached(idle_check_at_)) return false;
  idle_check_at_ = host_.Now() + kIdleCheckInterval;
  requesters_.RemoveIdleForwarded(listeners_.LatestSlots(), host_.Now(), kIdle);
  return requesters_.forwarded_count() < kForwardedMax;
}

std::optional<RequesterRef> Responder::HandleRequests(const MemberId& from,
                                                      const ForwardedRequests& forward,
                                                      bool leading) {
  const bool full = leading && !MayServe(from, forward.origin);
  if (!leading || full) {
    ServerMessage message;
    for (const ClientRequest& request : forward.requests) {
      if (request.kind == RequestKind::kUnlisten) continue;
      ClientReply& reply = message.replies.emplace_back();
      reply.id = request.id;
      reply.refusal = full ? Refusal::kOverloaded : Refusal::kNotLeader;
      ++refusal_counts_[std::to_underlying(reply.refusal)];
      reply.message = full ? "too many callers" : host_.NotLeaderMessage();
      if (full) reply.busy = Busy::kOtherLimit;
      if (!full) reply.leader_address = host_.LeaderAddress();
    }
    host_.Send(from, ForwardedReplies{forward.origin, std::move(message)});
    return std::nullopt;
  }
  const RequesterRef ref = requesters_.Forwarded(from, forward.origin);
  Requester& requester = *requesters_.Find(ref);
  requester.asked_at = host_.Now();
  for (const ClientRequest& request : forward.requests) requester.client |= request.forward;
  if (!ContinuesChain(ref, forward)) return std::nullopt;
  return ref;
}

// Drops a copy or a late message. After a gap, refuses all until the follower begins a new chain.
// The client then reconnects, and repeats its unanswered requests in order.
bool Responder::ContinuesChain(RequesterRef ref, const ForwardedRequests& forward) {
  if (forward.number == 0) return true;
  Requester& requester = *requesters_.Find(ref);
  if (forward.number <= requester.last_forward) return false;
  requester.last_forward = forward.number;
  if (forward.follows == 0 || forward.follows == requester.chain_end) {
    requester.chain_end = forward.number;
    return true;
  }
  for (const ClientRequest& request : forward.requests) {
    if (request.kind != RequestKind::kUnlisten)
      Refuse({ref, request.id}, Refusal::kNotLeader, "an earlier request to the leader was lost");
  }
  return false;
}

void Responder::HandleReplies(const MemberId& from, ForwardedReplies& forward) {
  RequesterRef ref;
  Requester* const port = requesters_.Port(forward.origin, &ref);
  if (port == nullptr) {  // the port is closed, and the leader does not know yet
    return host_.Send(from, ForwardClosed{forward.origin});
  }
  for (ClientReply& reply : forward.message.replies) {
    // Relays a reply only if its request is still pending. A reply with id 0 is the leader's notice
    // that the subscription to events has ended.
    const bool notice = reply.id == 0 && std::exchange(port->listened, false);
    if (!notice && port->forwarded.erase(reply.id) == 0) continue;
    // The leader has accepted nothing of that message, so the next one cannot follow it.
    if (reply.refusal == Refusal::kNotLeader || forward.number == 0) port->chain_end = 0;
    requesters_.Out(ref, *port).replies.push_back(std::move(reply));
  }
  if (from != host_.leader()) return;
  if (forward.number != 0 && forward.number != port->answers + 1) {
    // Answers or events were lost in transit, or the leader has forgotten the port. The client
    // reconnects, repeats its unanswered requests, and asks for the events after the last one that
    // it got. So events after the gap must be dropped.
    return Refuse({ref, 0}, Refusal::kNotLeader, "something that the leader said was lost");
  }
  if (forward.number != 0) port->answers = forward.number;
  for (std::string& event : forward.message.events)
    requesters_.Out(ref, *port).events.push_back(std::move(event));
}

void Responder::FailTimedOut() {
  if (!host_.Now().Reached(lost_check_at_)) return;
  lost_check_at_ = host_.Now() + kLostCheckInterval;
  requesters_.ForEach([this](RequesterRef ref, Requester& requester) {
    if (requester.origin == 0) return;
    std::vector<std::uint64_t> lost;
    for (const auto& [id, forwarded] : requester.forwarded) {
      if (host_.Now().Reached(forwarded.since + ForwardTimeout(forwarded.kind))) lost.push_back(id);
    }
    std::ranges::sort(lost);
    for (const std::uint64_t id : lost) {
      requester.forwarded.erase(id);
      Refuse({ref, id}, Refusal::kUncertain, "no answer from the leader");
    }
    // A new chain would hide the loss of requests that still wait.
    if (!lost.empty() && requester.forwarded.empty()) requester.chain_end = 0;
  });
}

void Responder::OnLeaderChanged() {
  requesters_.ForEach([this](RequesterRef ref, Requester& requester) {
    if (requester.origin == 0) return;
    requester.to_forward.clear();
    std::vector<std::pair<std::uint64_t, bool>> lost;
    for (const auto& [id, forwarded] : requester.forwarded)
      lost.emplace_back(id, forwarded.changes);
    requester.forwarded.clear();
    requester.answers = 0;
    requester.chain_end = 0;
    std::ranges::sort(lost);
    for (const auto& [id, changes] : lost) {
      if (changes) {
        Refuse({ref, id}, Refusal::kUncertain,
               "the leader changed while the command was on its way");
      } else {
        Refuse({ref, id}, Refusal::kNotLeader, host_.NotLeaderMessage());
      }
    }
    // Sends a notice (id 0) to each listener, which must subscribe again. Remote clients get it
    // too, unless this member now leads, because they may be able to reach the next leader
    // directly.
    if (std::exchange(requester.listened, false) ||
        (requester.kind == Requester::Kind::kConnection && host_.leader() != host_.self()))
      Refuse({ref, 0}, Refusal::kNotLeader, host_.NotLeaderMessage());
  });
}

}  // namespace tenure::member
