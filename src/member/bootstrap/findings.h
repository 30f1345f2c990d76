// What a handshake means for the parts of a member outside this folder.
#ifndef TENURE_MEMBER_BOOTSTRAP_FINDINGS_H_
#define TENURE_MEMBER_BOOTSTRAP_FINDINGS_H_

#include <optional>
#include <string>
#include <vector>

#include "member/bootstrap/admission.h"
#include "member/bootstrap/formation.h"
#include "member/bootstrap/handshake.h"
#include "tenure/raft_types.h"

namespace tenure::member {

// A probe of another cluster than this member's.
struct OtherCluster {
  Probe probe;
  MemberId from;
  bool includes_this_member = false;  // at its listed address, and not just about to be added
};

struct Findings {
  // The caller stores this durably, and then calls Bootstrap::OnEntered().
  std::optional<Entering> entering;

  // ---- Other members
  std::string answered;  // the sender of a Hello that is no question
  std::optional<Joiner> joiner;
  // The sender, with the address that it gave: if that has changed, or if the configuration does
  // not name this incarnation.
  std::optional<raft::Server> moved;
  std::vector<Peer> hints;       // addresses to try, which the log does not record
  std::optional<MemberId> lost;  // by the report of a younger incarnation (rule 8)

  // ---- This member
  bool removed = false;  // confirmed by an answer to its own question
  std::optional<LossNotice> counted_as_lost;
  // If not empty, it must abandon its own recovery for that of the member with this name.
  std::string yields_to;

  // ---- Other clusters
  // A cluster to follow: it was recovered from this member's cluster, or this member has no
  // configuration yet.
  std::optional<OtherCluster> successor;
  // Any other cluster that has a leader, if the sender is in this member's static list, or both
  // clusters have the same origin.
  std::optional<OtherCluster> foreign_cluster;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_BOOTSTRAP_FINDINGS_H_
