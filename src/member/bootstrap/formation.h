// How a free member, which is in no cluster, forms one or joins one. Admission has the cluster's
// side of rules 7 and 8. Comments in this folder refer to the rules by number:
//
// 1. A member that starts without a cluster's data is a new incarnation, and free.
// 2. A Hello gives a member's name, its incarnation, and whether it is free or in a cluster. Once
//    all listed members are present and free, the member with the smallest name proposes. The other
//    members propose, and all members retry, after random delays of several round trips.
// 3. A proposal has a new random cluster id, and entry 1, which names all incarnations.
// 4. A free member that a proposal names accepts it under a new number. That voids the member's
//    earlier acceptances and its own proposal.
// 5. Only the proposer counts acceptances. The proposer enters the cluster once it has all
//    acceptances, if its own latest acceptance is for this proposal.
// 6. Each other member enters the cluster when it gets a Start with its newest acceptance number.
// 7. Members of the cluster invite a member that missed its Start. That member answers as in rule
//    4. A leader also invites other free members, as learners, without an entry 1. A member's
//    static list may name no current member. So the cluster sends silent members a probe: a
//    message with all addresses. A member probed by an unlisted sender forms no other cluster
//    until the sender says hello and has stopped probing. Silence is not enough, because the
//    sender may just be down.
// 8. Only a younger incarnation of the same name can report an incarnation as lost, and only when
//    asked about that incarnation.
// 9. Every message names the incarnations of sender and receiver, and the cluster.
// 10. A member neither makes nor accepts a proposal if it may only join an existing cluster, or if
//    an unlisted sender has told it of its removal. It still accepts invitations.
// 11. A member that forms only on order makes and accepts only ordered proposals. An operator's
//    order names one incarnation of each member, and reaches any one of them. That member's
//    proposal is ordered if it names exactly those incarnations. So the order is void if a member
//    restarts before it accepts.
// 12. The member of a replica under dns:// takes no order once that replica has known a cluster. It
//    accepts only invitations of the cluster that the replica's client uses.
#ifndef TENURE_MEMBER_BOOTSTRAP_FORMATION_H_
#define TENURE_MEMBER_BOOTSTRAP_FORMATION_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "member/bootstrap/bootstrap_context.h"
#include "member/bootstrap/handshake.h"
#include "member/bootstrap/peer_directory.h"
#include "member/bootstrap/peer_table.h"
#include "tenure/condition.h"
#include "tenure/transport.h"

namespace tenure::member {

// The cluster that a member is about to enter.
struct Entering {
  ClusterId cluster;
  raft::Entry first;     // index 0: the leader will send the log
  bool invited = false;  // joins a running cluster, instead of founding one
  // The Starts that the proposer sends once it has entered, with each member's acceptance number.
  std::vector<std::pair<MemberId, std::uint64_t>> starts = {};
};

// Exists only while the member is free.
class Formation {
 public:
  Formation(BootstrapContext* context, const PeerDirectory* directory, PeerTable* peers,
            Instant now)
      : context_(*context),
        options_(context->options()),
        directory_(*directory),
        peers_(*peers),
        started_(now) {}

  // Set once the member has chosen its cluster. Make no further call then.
  const std::optional<Entering>& entering() const { return entering_; }
  // The newest number under which this member has accepted a proposal; 0: none.
  std::uint64_t accepted_number() const { return accepted_.has_value() ? accepted_->number : 0; }

  Instant deadline() const;
  void Advance();

  // `cluster` is that of the sender.
  void OnHello(const Statement& hello);
  void OnProposal(const MemberId& from, const Proposal& proposal);
  void OnInvitation(const MemberId& from, const ClusterId& cluster, const Invitation& invitation);
  void OnAccept(const MemberId& from, const BootstrapAccept& accept);
  void OnStart(const ClusterId& cluster, const BootstrapStart& start);
  void OnProbed(const MemberId& from, const ClusterId& cluster);
  void OnRemoved(const MemberId& from, const ClusterId& cluster);
  void OnRejected(const Rejection& rejection);
  // Rule 11. `incarnations` are in the order of the list.
  void OnOrder(std::vector<std::uint64_t> incarnations);
  // Rule 12. A ban also voids an earlier order.
  void AllowFounding(bool allowed);
  // Voids this member's proposal and its acceptance, and so any Start that is on its way.
  void Withdraw();

  // Why this member is in no cluster yet. Empty if it knows no obstacle. `runs` tells whether a
  // member is known to run although it has sent no Hello.
  std::vector<Condition> Trouble(Instant now,
                                 absl::FunctionRef<bool(const std::string& name)> runs) const;

 private:
  struct Accepted {
    ClusterId proposal;
    raft::Entry first;
    std::uint64_t number = 0;
    bool invitation = false;
  };
  struct Proposing {
    ClusterId proposal;
    raft::Entry first;
    // By member name: the highest acceptance number that it has sent for this proposal.
    std::map<std::string, std::uint64_t> accepts;
    Instant resend_at;
    int sendings = 0;
    bool ordered = false;
  };

  struct Prober {
    ClusterId cluster;
    MemberId id;
    Instant at;                          // of its last probe
    std::optional<Instant> hello_since;  // its first Hello after that
  };

  bool OnlyJoins() const { return options_.existing_cluster || !removed_from_.empty(); }  // rule 10
  Condition WhyOnlyJoins() const;
  bool MustHeed(const MemberId& sender) const;
  void StopForming();
  void NoteProber(const MemberId& from);
  bool HasOtherList(const Hello& says) const;

  bool EverybodyPresentAndFree() const;
  std::vector<std::uint64_t> HeardIncarnations() const;
  bool IsOrdered() const { return order_ == HeardIncarnations(); }
  bool MayPropose() const;
  void ScheduleProposal(bool goes_first);
  void MaybePropose();
  void Propose();
  raft::Entry FirstEntry(std::string genesis, std::uint32_t version) const;
  void SendProposal();
  void MaybeComplete();

  bool IsOwn(const ClusterId& proposal) const;
  absl::Status Check(const Accepted& offer) const;
  void Accept(const MemberId& from, Accepted offer);
  void Enter();
  // Sets `refused_`. True if the cause is new.
  bool NoteRefusal(const Condition& why);
  bool IsNameTaken(Instant now) const;

  BootstrapContext& context_;
  const BootstrapOptions& options_;
  const PeerDirectory& directory_;
  PeerTable& peers_;
  const Instant started_;

  std::uint64_t last_number_ = 0;
  std::optional<Accepted> accepted_;
  std::optional<Proposing> proposing_;  // then `accepted_` is that proposal
  std::vector<ClusterId> own_;          // the ids of this member's recent proposals, newest last
  std::optional<Instant> propose_at_;
  std::optional<Entering> entering_;
  std::vector<std::uint64_t> order_;
  bool may_found_ = true;

  std::optional<Prober> prober_;  // keeps this member from forming a cluster (rule 7)
  ClusterId removed_from_;        // the cluster that has told this member so (rule 10)

  // For Trouble(): the latest reason of another member, and why this member last failed to make a
  // proposal, or refused another's.
  std::optional<Condition> rejection_;
  std::optional<Condition> refused_;
  // The first and the last of a run of rejections with `name_taken`.
  std::optional<std::pair<Instant, Instant>> name_taken_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_BOOTSTRAP_FORMATION_H_
