// Tracks the cluster's membership. A leader replaces members that restarted without their data. A
// member finds out here that the cluster has replaced or removed it.
#ifndef TENURE_MEMBER_MEMBERSHIP_MEMBERS_H_
#define TENURE_MEMBER_MEMBERSHIP_MEMBERS_H_

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "member/bootstrap/bootstrap.h"
#include "member/host.h"
#include "member/membership/address_book.h"
#include "tenure/raft_types.h"
#include "tenure/transport.h"

namespace tenure::member {

inline constexpr char kRemoved[] =
    "it was removed from the cluster: do not start it again before `tenure member add`";

class Members final : private Part {
 public:
  // `listed`: the static list of members (--cluster).
  Members(Host* host, Transport* transport, std::vector<Peer> listed)
      : Part(host), transport_(*transport), listed_(std::move(listed)), book_(listed_) {}

  // ---- What a leader knows of the members

  bool InConfiguration(const MemberId& id) const;
  // Like InConfiguration(), for any incarnation. A leader also counts a member whose removal is not
  // committed yet.
  bool HasName(const std::string& name) const;
  std::set<std::string> NamesInLog() const;
  // Whether this member leads and may begin a change, because the previous change is over.
  bool MayConfigure() const;
  bool CaughtUp(const MemberId& id) const;
  // Whether that member could lead at once if this leader stopped.
  bool MayTakeOver(const MemberId& id) const;
  bool Answers(const MemberId& id) const;
  bool MajorityAnswers(const std::vector<raft::Server>& voters) const;
  const AddressBook& book() const { return book_; }
  const std::vector<Peer>& listed() const { return listed_; }

  // ---- Changes

  // Proposes the configuration. False if the core appends nothing, or too few new voters answer.
  bool Configure(raft::Configuration configuration);
  // Samples the last log index for CaughtUp(). Called once a heartbeat.
  void NoteLogEnd() { ended_before_ = std::exchange(ended_, core().last_index()); }
  void BeginLog() { ended_ = ended_before_ = core().last_index(); }
  // Promotes a learner that has caught up, unless `leaves` says that it is about to stop.
  void PromoteLearners(absl::FunctionRef<bool(const MemberId&)> leaves);

  void OnStranger(const Bootstrap::Output::Stranger& stranger);
  void OnLost(const MemberId& who);
  // A member reports its own address, which may differ from the configuration's.
  void OnMoved(const raft::Server& member);
  // Another member reports the address of `peer`.
  void OnHint(const Peer& peer);
  // A configuration is committed.
  void OnConfiguration(std::shared_ptr<const raft::Configuration> configuration);
  // A cluster's first entry is applied. Members that it leaves out do not count as removed.
  void BeginCluster() {
    committed_ = nullptr;
    named_once_ = false;
  }
  // Both reset state of the old cluster in a disaster recovery. LeaveCluster(): this member's data
  // begins the new cluster. Follow(): another member's data does.
  void LeaveCluster() { departed_.clear(); }
  void Follow(std::shared_ptr<const raft::Configuration> configuration);
  // Whether the last committed configuration has removed this incarnation.
  bool removed() const { return removed_; }
  bool has_committed() const { return committed_ != nullptr; }

  // ---- Contacting members that do not answer

  void AskForLosses();
  void GreetTheAdded();
  // True for a learner without a leader. A learner does not campaign, so it has to ask whether it
  // was removed.
  bool IsLeaderlessLearner() const;
  void AskWhetherRemoved();
  bool IsToBeAdded(const std::string& name) const;
  void SendLost(const MemberId& id);
  // `number`: the question from `id` that this answers, or 0.
  void SendRemoved(const MemberId& id, std::uint64_t number = 0);

  // Gives the transport the peers' names and addresses.
  void UpdatePeers();
  bool PeersAreCurrent() const { return core().configuration_index() == peers_since_; }

 private:
  // Makes the learner a voter, in place of a voter of the same name if there is one.
  bool Promote(const raft::Server& learner);

  Transport& transport_;
  const std::vector<Peer> listed_;
  AddressBook book_;
  std::shared_ptr<const raft::Configuration> committed_;  // the last committed configuration
  bool named_once_ = false;                               // committed_ has named this incarnation
  bool removed_ = false;
  std::vector<Peer> departed_;  // recently removed members, which may still need notice
  Index peers_since_ = 0;       // the configuration whose members the transport knows
  Index ended_ = 0;             // the last log index at the latest heartbeat
  Index ended_before_ = 0;      // the last log index one heartbeat earlier
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_MEMBERS_H_
