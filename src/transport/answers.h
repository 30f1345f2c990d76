// Identifies the messages that a transport can deliver without knowing the receiver's address.
#ifndef TENURE_TRANSPORT_ANSWERS_H_
#define TENURE_TRANSPORT_ANSWERS_H_

#include <variant>

#include "tenure/transport.h"

namespace tenure {

// True if `body` is an answer to a peer's message. The transport sends an answer back on the stream
// that the peer opened, even if SetPeers did not name that peer. A member whose log is behind does
// not know all members of its cluster, but must still be able to answer them.
inline bool IsAnswer(const PeerBody& body) {
  if (const auto* message = std::get_if<raft::Message>(&body)) {
    return std::holds_alternative<raft::AppendResponse>(*message) ||
           std::holds_alternative<raft::VoteResponse>(*message) ||
           std::holds_alternative<raft::SnapshotResponse>(*message);
  }
  if (const auto* handshake = std::get_if<Handshake>(&body))
    return std::holds_alternative<Attestation>(*handshake);
  const auto* forward = std::get_if<Forward>(&body);
  return forward != nullptr && std::holds_alternative<ForwardedReplies>(*forward);
}

}  // namespace tenure

#endif  // TENURE_TRANSPORT_ANSWERS_H_
