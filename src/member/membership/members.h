// Tracks the cluster's members and their addresses. A leader adds and promotes learners, and
// replaces members that restarted without their data.
#ifndef TENURE_MEMBER_MEMBERSHIP_MEMBERS_H_
#define TENURE_MEMBER_MEMBERSHIP_MEMBERS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "member/bootstrap/admission.h"
#include "member/bootstrap/peer_directory.h"
#include "member/host.h"
#include "member/membership/address_book.h"
#include "member/membership/removal.h"
#include "tenure/raft_types.h"
#include "tenure/transport.h"

namespace tenure::member {

// A leader has every committed entry. Without one, this member's data may be needed.
inline constexpr char kReportedLost[] =
    "another process has run under its name, and reported this incarnation as lost. Stop that "
    "process if it runs. If `tenure status` shows a leader, move this member's data aside, and "
    "start it. Otherwise keep the data, and restart each member that has a disk on its own data";

inline constexpr char kReplaced[] =
    "another process has run under its name with other data, and has taken its place. If `tenure "
    "status` shows a leader, move this member's data aside, and start it. Otherwise start it on "
    "that other data, which may lie beneath a mount (docs/operate/recovering.md)";

class Members final : private Part {
 public:
  // `listed`: the static list of members (--cluster).
  Members(Host* host, Transport* transport, PeerDirectory* directory, Admission* admission,
          std::vector<Peer> listed)
      : Part(host),
        transport_(*transport),
        directory_(*directory),
        admission_(*admission),
        listed_(std::move(listed)),
        book_(listed_),
        removal_(host, directory) {}

  // ---- What a leader knows of the members

  bool InConfiguration(const MemberId& id) const;
  // Like InConfiguration(), for any incarnation. A leader also counts a member whose removal is not
  // committed yet.
  bool HasName(const std::string& name) const;
  std::set<std::string> NamesInLog() const;
  // Whether this member leads and may propose a new configuration: it has committed an entry of its
  // term, and no change of members or leadership transfer is under way.
  bool MayConfigure() const;
  bool CaughtUp(const MemberId& id) const;
  // Whether that member could lead at once if this leader stopped.
  bool MayTakeOver(const MemberId& id) const;
  // Whether a majority of the voters could. A member that has just started gives no vote.
  bool MajorityMayVote() const;
  bool Answers(const MemberId& id) const;
  bool Reaches(const std::string& name) const { return transport_.Reaches(name); }
  bool MajorityAnswers(const std::vector<raft::Server>& voters) const;
  // By the configuration, or else by that member's Hello.
  raft::Server::Medium MediumOf(const raft::Server& server) const;
  PeerDirectory& directory() { return directory_; }
  Removal& removal() { return removal_; }
  const Removal& removal() const { return removal_; }
  const AddressBook& book() const { return book_; }
  const std::vector<Peer>& listed() const { return listed_; }

  // ---- Changes

  // Proposes the configuration. Returns false if the core refuses it, or if it changes the voters
  // and no majority of the new voters answers.
  bool Configure(raft::Configuration configuration);
  // Samples the last log index for CaughtUp(). Called once a heartbeat.
  void NoteLogEnd() { ended_before_ = std::exchange(ended_, core().last_index()); }
  void BeginLog() { ended_ = ended_before_ = core().last_index(); }
  // Proposes a configuration with the media that this leader knows and the log lacks.
  void RecordMedia();
  // Promotes a learner that has caught up, unless `leaves` says that it is about to stop.
  void PromoteLearners(absl::FunctionRef<bool(const MemberId&)> leaves);

  void OnJoiner(const Joiner& joiner);
  void OnLost(const MemberId& who);
  // Call when a lost incarnation sends a message. True if it counts again, because it has a disk.
  bool TakeBack(const MemberId& who);
  // Call when a member's Hello gives its own address. A leader writes a changed address into the
  // configuration.
  void OnMoved(const raft::Server& member);
  // Call when a third member reports the address of `peer`. It is kept as a fallback. A leader
  // probes a silent member at that address.
  void OnHint(const Peer& peer);
  // Call when a configuration is committed.
  void OnConfiguration(std::shared_ptr<const raft::Configuration> configuration);
  // Call when a cluster's first entry is applied. Forgets the earlier configuration, so that
  // members missing from a recovered cluster's first entry do not count as removed.
  void BeginCluster() {
    committed_ = nullptr;
    removal_.BeginCluster();
  }
  // Call when another member's data begins a new cluster in a disaster recovery.
  void Follow(std::shared_ptr<const raft::Configuration> configuration);
  bool has_committed() const { return committed_ != nullptr; }

  // ---- Contacting members that do not answer

  void AskForLosses();
  void GreetTheAdded();
  void TellDeparted();
  // True for a learner without a leader. A learner does not campaign, so it has to ask whether it
  // was removed.
  bool IsLeaderlessLearner() const;
  void AskWhetherRemoved();
  bool IsToBeAdded(const std::string& name) const;
  void SendLost(const MemberId& id);

  // Gives the transport the peers' names and addresses.
  void UpdatePeers();
  // For members whose names come and go. Forgets all but the present peers, and returns those.
  const std::set<std::string>& ForgetFormerPeers();
  bool PeersAreCurrent() const { return core().configuration_index() == peers_since_; }

 private:
  // Proposes a configuration in which the learner is a voter, in place of a voter of the same name
  // if there is one.
  bool Promote(const raft::Server& learner);
  // Whether `peer` is no member, and a member has its address now.
  bool IsSucceeded(const Peer& peer) const;

  Transport& transport_;
  PeerDirectory& directory_;
  Admission& admission_;
  const std::vector<Peer> listed_;
  AddressBook book_;
  Removal removal_;
  std::shared_ptr<const raft::Configuration> committed_;  // the last committed configuration
  std::set<std::string> peer_names_;  // as of the last UpdatePeers(), with this member's
  // The log index of the configuration that UpdatePeers() last gave to the transport.
  Index peers_since_ = 0;
  Index ended_ = 0;         // the last log index at the latest heartbeat
  Index ended_before_ = 0;  // the last log index one heartbeat earlier
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_MEMBERS_H_
