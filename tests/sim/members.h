// The cluster under test: real member code on virtual machines. The simulator observes all their
// messages, writes and Raft steps.
#ifndef TENURE_TESTS_SIM_MEMBERS_H_
#define TENURE_TESTS_SIM_MEMBERS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "member/node.h"
#include "tenure/command.h"
#include "tenure/testing/world.h"
#include "tests/sim/scene.h"

namespace tenure::sim {

class Member;

class Members {
 public:
  explicit Members(Scene& scene);
  ~Members();
  Members(const Members&) = delete;
  Members& operator=(const Members&) = delete;

  int size() const { return static_cast<int>(members_.size()); }
  std::string name(int i) const;
  std::string address(int i) const;
  // All addresses at which clients may find a member.
  std::vector<std::string> endpoints() const;
  testing::VirtualNode& machine(int i);
  // It outlives the member's restarts.
  const std::shared_ptr<Shortcut>& shortcut(int i) const;
  // Member::Overhear on all members but `own`, which the session's client listens to.
  void Overhear(int own, SessionId session, const InstanceKey& key);
  // The member's priority, if the plan has priorities. Several members can have the same.
  std::uint32_t Priority(absl::string_view name) const;

  void StartAll();
  void Start(int i);
  void Kill(int i);
  // Kills the member within its turn at one of its next `writes_max` writes: when it hands the
  // write to the disk, or when the write becomes durable.
  void KillAtWrite(int i, int writes_max);
  void CancelKillAtWrite(int i);  // cancels the kill that KillAtWrite has planned
  // Makes the next write fail, so that the member stops itself. An OK status cancels that.
  void FailNextWrite(int i, absl::Status why);
  // FailNextSync makes the next sync fail. A full disk fails all writes, also after a restart,
  // until SetFull(i, false).
  void FailNextSync(int i);
  void SetFull(int i, bool full);
  bool running(int i) const;
  bool HasLeadersEntryOnDisk(int i) const;
  // The member runs, is not paused, and has not stopped itself.
  bool healthy(int i) const;
  // Why the member stopped itself, such as a storage failure or being declared lost. Otherwise OK.
  absl::Status stopped(int i) const;
  ClusterStatus Status(int i) const;
  MemberId id(int i) const;

  // Of the members that believe they lead, the one with the highest term; -1 if there is none.
  int Leader() const;
  // There is a leader, and every running member of its cluster follows it and has nearly caught up.
  bool Converged() const;
  // The current incarnation of every member that was not taken out is a voter in the leader's
  // configuration.
  bool AllIn() const;
  // Whether a fault may kill the member without destroying the cluster. A member without a disk, or
  // with a damaged one, loses its data when it is killed. So enough other members must remain for a
  // quorum.
  bool MayKill(int i) const;
  // Whether the cluster survives if all members are killed at once.
  bool MayKillAll() const;
  // Member `i` runs, no membership change is in progress, and all voters run without a pending
  // fault that would end them or destroy their data. The others could replace `i` if it lost its
  // data.
  bool AllVotersUp(int i) const;

  // Restarts the member from the saved copy of its disk. The member stops itself if the others tell
  // it that it has lost acknowledged data. Until that check is over, no other member may be killed,
  // because only they know what it had acknowledged.
  void RollBackDisk(int i);
  bool rollback_pending() const;
  // Saves the copy for RollBackDisk.
  void CopyDisk(int i);
  // Whether the other members would detect a rollback to that copy. They might not if the member
  // has counted its own disk for a commit, and they have not learned of its last write. A leader
  // does that, and so does a follower that commits by an offer.
  bool OthersKnowWritesSinceCopy(int i) const;
  // The newest machine version that the member's program supports. SetProgram takes effect at the
  // member's next start.
  std::uint32_t program(int i) const;
  void SetProgram(int i, std::uint32_t machine_version);
  // The machine version that the cluster has told the member to upgrade to. The member takes no
  // part in the cluster until then. 0 if its program is new enough.
  std::uint32_t needed_program(int i) const;
  // Whether that version is active on all running members that belong to a cluster.
  bool Active(std::uint32_t machine_version) const;
  // Whether Damage may be called, because the other members would detect the loss of this member's
  // last transaction. That needs a transaction that it wrote as a follower, and no member process
  // may have ended since.
  bool MayDamage(int i) const;
  // Kills the member, damages its disk, and restarts it. Lost data is handled as in RollBackDisk.
  void Damage(int i);
  // Damages the disk of a running member. The member may notice at a read, a write or its next
  // start, and is then lost. Returns false if that is not possible now.
  bool Rot(int i);
  bool rotten(int i) const;
  // Whether the member's damage is in the disk's bytes, and not just in a snapshot that a newer
  // snapshot can replace.
  bool bytes_rotten(int i) const;
  // Wipes the disk. The member must not be running.
  void Empty(int i);
  // Kills the member, wipes its disk, and restarts it.
  void RestartEmpty(int i);
  // Gives a stopped member another address. Only processes that start later have it in their list.
  void Move(int i);
  // Restarts the member on another cluster's data, if KeepForeignData saved any. The member stops
  // itself once the others have a leader.
  bool StartOnForeignData(int i);
  void KeepForeignData(int i);
  // The member runs on foreign data, and its `status` reports another cluster's data.
  bool FindsForeignData(int i) const;
  // Whether the member's configuration may have fewer than three voters. Such a member might
  // continue alone, and never learn that its data belongs to another cluster.
  bool MayRunAlone(int i) const;
  // First tries to open the member's disk under another member's name, which must fail. Then starts
  // the member normally.
  void StartAfterAnother(int i);
  // Whether the member needs a restart with the current member list: it belongs to no cluster yet,
  // and its own list has the old address of a member that moved.
  bool outdated(int i) const;
  std::string list(int count) const;
  // How many processes of members have ended so far in this run.
  std::uint64_t ended() const { return ended_; }

  // Kills a removed member and wipes its disk. It stays down until BringIn.
  void TakeOut(int i);
  void BringIn(int i);
  bool out(int i) const;
  // The member is down and has lost all its data.
  bool gone(int i) const;

  // Sends `change` directly to member `i`, without the network. `done` gets an empty string if the
  // member accepts the change, and otherwise the reason of the refusal. `done` never runs if the
  // member's process ends before it answers.
  void Ask(int i, ChangeMembers change, absl::AnyInvocable<void(const std::string& why)> done);
  // Set this while a majority is lost, so that faults destroy no further member's data.
  void set_recovering(bool value) { recovering_ = value; }
  // Set this while an operator changes the membership, so that faults destroy no member's data.
  void set_changing(bool value) { changing_ = value; }

  // Sets MemberOptions::assert_new for the next starts.
  void set_assert_new(bool value) { assert_new_ = value; }

 private:
  // Whether the member has committed an entry that no other member has committed yet.
  bool HasCommittedAlone(int i) const;
  // The last committed configuration of the newest cluster, or null.
  const raft::Configuration* Committed() const;
  // Whether the cluster survives if the members in `ending` are killed at once.
  bool MayKillTogether(absl::Span<const int> ending) const;
  // Whether the incarnation `voter` runs, and no pending fault will end it or destroy its data.
  bool IsUp(const MemberId& voter) const;
  // Whether the incarnation `voter` runs without a pending fault, or its disk has all its data.
  bool HasItsData(const MemberId& voter) const;
  bool KnowsAllMembers(const MemberId& voter) const;

  friend class Member;
  void OnRolledBack(const Member& member);

  Scene& scene_;
  bool assert_new_;
  bool changing_ = false;
  bool recovering_ = false;
  int last_rolled_back_ = -1;  // the member whose disk was rolled back last
  std::uint64_t ended_ = 0;
  std::vector<std::unique_ptr<Member>> members_;
};

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_MEMBERS_H_
