// Owns the classes of this folder, and passes each handshake to the one that the member's phase
// calls for. formation.h has the rules. Only the Actor uses this class.
#ifndef TENURE_MEMBER_BOOTSTRAP_BOOTSTRAP_H_
#define TENURE_MEMBER_BOOTSTRAP_BOOTSTRAP_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "member/bootstrap/admission.h"
#include "member/bootstrap/bootstrap_context.h"
#include "member/bootstrap/findings.h"
#include "member/bootstrap/formation.h"
#include "member/bootstrap/handshake.h"
#include "member/bootstrap/hellos.h"
#include "member/bootstrap/peer_directory.h"
#include "member/bootstrap/peer_table.h"
#include "tenure/transport.h"

namespace tenure::member {

class Bootstrap {
 public:
  Bootstrap(BootstrapHost* host, BootstrapOptions options, Instant now);
  Bootstrap(const Bootstrap&) = delete;
  Bootstrap& operator=(const Bootstrap&) = delete;

  PeerDirectory& directory() { return directory_; }
  const PeerDirectory& directory() const { return directory_; }
  const PeerTable& peers() const { return peers_; }
  Hellos& hellos() { return hellos_; }
  Admission& admission() { return admission_; }
  // Null once the member has chosen a cluster.
  const Formation* formation() const { return formation_.has_value() ? &*formation_ : nullptr; }
  // Does nothing once the member has chosen a cluster.
  void OnOrder(std::vector<std::uint64_t> incarnations) {
    if (formation_.has_value()) formation_->OnOrder(std::move(incarnations));
  }
  void AllowFounding(bool allowed) {
    if (formation_.has_value()) formation_->AllowFounding(allowed);
  }
  // Forgets each name that the directory no longer knows, unless it is among `kept`.
  void ForgetAllBut(const std::set<std::string>& kept);
  ClusterId NewClusterId() { return context_.NewClusterId(); }

  // Call these after the LifeCycle's transitions. OnJoined() follows Resume() and ChangeCluster().
  // `first` is entry 1 of that cluster, if the member has it.
  void OnJoined(std::optional<raft::Entry> first);
  void OnEntered(const Entering& entering);

  // Call Advance() when deadline() is reached. Extra calls are harmless.
  Instant deadline() const;
  Findings Advance();
  // `cluster` and `from` come from the envelope. The caller has checked that the envelope is for
  // this incarnation or this name.
  Findings Receive(const ClusterId& cluster, const MemberId& from, const DecodedHandshake& body);

 private:
  struct Sender {
    const ClusterId& cluster;  // empty: it is free
    const MemberId& id;
  };

  bool IsKnown(const Sender& sender) const;
  bool IsFromOwnCluster(const Sender& sender) const;

  void On(const Sender& sender, const Hello& hello);
  void On(const Sender& sender, const RecoveryQuestion& question);
  void On(const Sender& sender, const Proposal& proposal);
  void On(const Sender& sender, const Invitation& invitation);
  void On(const Sender& sender, const BootstrapAccept& accept);
  void On(const Sender& sender, const BootstrapStart& start);
  void On(const Sender& sender, const Probe& probe);
  void On(const Sender& sender, const LostQuery& query);
  void On(const Sender& sender, const Lost& lost);
  void On(const Sender& sender, const RemovalNotice& notice);
  void On(const Sender& sender, const LossNotice& notice);
  void On(const Sender& sender, const Rejection& rejection);
  // StateCheck and RestartCheck handle these.
  void On(const Sender&, const StateReport&) {}
  void On(const Sender&, const AttestationQuery&) {}
  void On(const Sender&, const Attestation&) {}

  void MeetMemberOfAncestor(const Sender& sender, const Hello& hello);
  void TakeHints(const MemberId& from, const Probe& probe);
  void OnOtherCluster(const MemberId& from, const Probe& probe);
  bool IsInList(const raft::Server& server) const;
  Findings PopFindings();

  BootstrapContext context_;
  PeerDirectory directory_{&context_};
  PeerTable peers_{&context_, &directory_};
  std::optional<Formation> formation_;
  Hellos hellos_;
  Admission admission_{&context_, &directory_, &peers_};

  Findings findings_;  // of the running call
  // So that the log repeats no reason: each sender's last Rejection, and the last of all.
  std::map<std::string, std::string> rejections_;
  std::string last_rejection_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_BOOTSTRAP_BOOTSTRAP_H_
