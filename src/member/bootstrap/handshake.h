// Gives each use of a Handshake its own type. On the wire, several protocols share one message,
// because all releases must understand it.
#ifndef TENURE_MEMBER_BOOTSTRAP_HANDSHAKE_H_
#define TENURE_MEMBER_BOOTSTRAP_HANDSHAKE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <variant>

#include "tenure/raft_types.h"
#include "tenure/transport.h"

namespace tenure::member {

// A free member proposes a new cluster, whose entry 1 is `first` (rule 3 of formation.h).
struct Proposal {
  ClusterId cluster;
  raft::Entry first;
  bool ordered = false;  // by an operator (rule 11)
};

// A member of `cluster` invites a free one (rule 7). Only a founder that has missed its Start gets
// entry 1. For the others, `first` has index 0.
struct Invitation {
  ClusterId cluster;
  raft::Entry first;
};

// A member of `cluster` tells the receiver that it belongs there, and where the others are (rule
// 7).
struct Probe {
  ClusterId cluster;
  // Never null. A server with incarnation 0 gives only an address: the cluster does not count it.
  // The receiver is listed that way too, because it may not be a member yet.
  std::shared_ptr<const raft::Configuration> configuration;
  bool led = false;  // the sender knows a leader

  bool Counts(const std::string& name) const;
  // A restored cluster that does not serve yet counts no member that has not joined.
  bool IsOfRestoredAndWaiting() const;
};

// The sender wants to be recovered, and asks whether the receiver agrees. A Hello answers it.
struct RecoveryQuestion {
  Hello sender;
};

// The hash of the sender's state after the entry `index`, for StateCheck.
struct StateReport {
  Index index = 0;
  std::uint64_t hash = 0;
  bool diverged = false;  // a majority has contradicted the sender's state
  bool answer_wanted = false;
};

// The receiver was removed. `question` is the number of its Hello that this answers, or 0.
struct RemovalNotice {
  std::uint64_t question = 0;
};

// The sender's cluster counts the receiving incarnation as lost.
struct LossNotice {
  bool replaced = false;  // another incarnation has taken its place already
  std::string reason;
};

// The sender does not count the receiver, for a reason that only operators read.
struct Rejection {
  std::string reason;
  bool name_taken = false;    // another incarnation of that name still answers the sender
  bool awaits_order = false;  // the sender forms a cluster only on an operator's order
};

using DecodedHandshake =
    std::variant<Hello, Proposal, Invitation, Probe, BootstrapAccept, BootstrapStart, LostQuery,
                 Lost, RemovalNotice, LossNotice, Rejection, RecoveryQuestion, StateReport,
                 AttestationQuery, Attestation>;

// Never fails. The receiver of each type checks its content.
DecodedHandshake DecodeHandshake(Handshake handshake);

Handshake HandshakeOf(Proposal proposal);
Handshake HandshakeOf(Invitation invitation);
Handshake HandshakeOf(Probe probe);
Handshake HandshakeOf(RecoveryQuestion question);
// The report travels in further fields of the Hello `sender`.
Handshake HandshakeOf(const StateReport& report, Hello sender);

}  // namespace tenure::member

#endif  // TENURE_MEMBER_BOOTSTRAP_HANDSHAKE_H_
