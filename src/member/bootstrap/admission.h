// How a member of a cluster invites, probes and rejects others, and asks them for their lost
// predecessors: rules 7 and 8 of formation.h.
#ifndef TENURE_MEMBER_BOOTSTRAP_ADMISSION_H_
#define TENURE_MEMBER_BOOTSTRAP_ADMISSION_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "member/bootstrap/bootstrap_context.h"
#include "member/bootstrap/handshake.h"
#include "member/bootstrap/peer_directory.h"
#include "member/bootstrap/peer_table.h"
#include "tenure/transport.h"

namespace tenure::member {

// An incarnation that could join, and that the configuration does not name. The leader invites it
// if it is free. If it has entered this cluster already (`in`), the leader adds it as a learner.
struct Joiner {
  MemberId id;
  bool in = false;
  bool has_log = false;
  std::uint64_t number = 0;  // the question number in its Hello
  std::string address;       // the address in its Hello; may be empty
};

// Call it only while the member is in a cluster.
class Admission {
 public:
  Admission(BootstrapContext* context, const PeerDirectory* directory, PeerTable* peers)
      : context_(*context), directory_(*directory), peers_(*peers) {}

  // Invites a free incarnation as a learner. Only a leader calls this.
  void Invite(const MemberId& id);
  // Tells `who` that it belongs to this cluster, and where the other members are.
  void SendProbe(const Peer& who);

  // ---- For Bootstrap

  // `first` is entry 1 of this cluster, if the member has it.
  void OnJoined(std::optional<raft::Entry> first);
  std::optional<Joiner> OnHello(const Statement& hello);
  void OnAccept(const MemberId& from, const BootstrapAccept& accept);
  void ForgetUnknown() {
    std::erase_if(invited_, [this](const MemberId& each) { return !directory_.Known(each.name); });
  }

 private:
  Handshake ProbeFor(const Peer& who) const;
  std::optional<Joiner> OnHelloFromInside(const Statement& hello);
  void OnHelloFromOtherCluster(const Statement& hello);
  std::optional<Joiner> OnHelloOfFree(const Statement& hello);
  void AskForLoss(const MemberId& from);
  bool CanFollow(const Hello& says) const;
  // `earlier`: the member of the same name, or null.
  std::string WhyNotCounted(const Statement& hello, const raft::Server* earlier) const;

  BootstrapContext& context_;
  const PeerDirectory& directory_;
  PeerTable& peers_;
  std::optional<raft::Entry> first_;
  std::set<MemberId> invited_;  // as learners; one incarnation of each name
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_BOOTSTRAP_ADMISSION_H_
