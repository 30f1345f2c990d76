// One member under test: a machine and its process. The simulator observes all messages, writes and
// Raft steps of the process.
#ifndef TENURE_TESTS_SIM_MEMBER_H_
#define TENURE_TESTS_SIM_MEMBER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "member/node.h"
#include "protocol/shortcut.h"
#include "tenure/storage.h"
#include "tenure/testing/world.h"
#include "tenure/transport.h"
#include "tests/sim/byte_disk.h"
#include "tests/sim/members.h"
#include "tests/sim/scene.h"

namespace tenure::sim {

class Member final : public member::NodeObserver {
 public:
  Member(Scene& scene, Members& all, int number);
  ~Member() override;

  void Start();
  void Kill();
  void Ask(ChangeMembers change, absl::AnyInvocable<void(const std::string& why)> done);
  void Destroy();

  // ---- Calls from the observed transport and storage
  void OnOpened(const MemberId& self, const Recovered& recovered);
  void OnWrite(const raft::WriteBatch& batch);
  void OnDurable(const raft::WriteBatch& batch);
  void OnSend(const Envelope& envelope);

  // ---- NodeObserver
  void OnStep(const ClusterId& cluster, const raft::Core& core,
              const raft::Output& output) override;
  void OnApplied(const ClusterId& cluster, const raft::Entry& entry,
                 absl::Span<const Command> commands, const machine::Applied& applied,
                 const machine::Machine& machine) override;

  testing::VirtualNode& machine() const { return *machine_; }
  ByteDisk* bytes() const { return bytes_; }  // null: the disk is not a ByteDisk
  // Damage has destroyed the last transaction of incarnation `id`.
  void OnLastTransactionLost(const MemberId& id);
  member::Node* node() const { return node_.get(); }
  const std::string& name() const { return name_; }
  bool has_disk() const { return has_disk_; }
  const std::shared_ptr<Shortcut>& shortcut() const { return shortcut_; }
  // If this member has a client, the invariants see what it would pass on to this session too.
  void Overhear(SessionId session, const InstanceKey& key);

  // Whether data on its disk was damaged after this process opened the disk.
  bool rotten() const { return bytes_rot_ || unreadable_ != 0; }
  // Whether its next process will probably be a new incarnation: the member has no disk, has a
  // damaged or emptied disk, or belongs to no cluster yet.
  bool loses_data_on_kill() const {
    return !has_disk_ || rotten() || facts_ == nullptr || !facts_->kept || emptied_;
  }
  bool HasLeadersEntryOnDisk() const {
    return has_disk_ && facts_ != nullptr && facts_->written.last_index() > 1;
  }
  // The machine version that the cluster has told it to upgrade to; 0 if its program is new enough.
  std::uint32_t needed_program() const;

  absl::Status stopped_;
  // The member is killed after this many more writes; 0: no kill is planned.
  int kill_at_write_ = 0;
  bool kill_once_durable_ = false;
  std::size_t keep_ = 0;
  bool out_ = false;
  int port_ = 1;      // the port of the member's address, from its next start on
  std::string list_;  // the member list that this process was started with
  // How many members this member's `--cluster` list names.
  int listed() const;
  bool another_first_ = false;     // the next start first opens the disk under another name
  bool has_foreign_copy_ = false;  // the disk's saved copy holds another cluster's data
  bool on_foreign_data_ = false;   // this process was started on that foreign copy
  // The newest machine version that the member's program supports, from its next start on.
  std::uint32_t program_;
  bool led_since_copy_ = false;
  // The disk was rolled back, and the other members have not yet checked whether that lost
  // acknowledged data.
  bool rollback_unchecked_ = false;
  bool kill_pending_ = false;    // a fault will soon end this process
  bool full_ = false;            // its disk is full
  bool emptied_ = false;         // its disk was wiped since the last process
  bool bytes_rot_ = false;       // Rot has damaged the disk's bytes; see rotten()
  Index unreadable_ = 0;         // index of its damaged snapshot; 0: none
  bool rots_when_read_ = false;  // the next snapshot that it reads will be damaged
  // No write has become durable since the damage, so the last transaction may be destroyed.
  bool last_may_rot_ = false;
  // The state when this member's last write became durable: whether it led, and how many member
  // processes had ended (Members::ended).
  bool led_at_last_durable_ = false;
  std::uint64_t ended_at_last_durable_ = 0;

 private:
  class ObservedTransport;
  class ObservedStorage;
  class Port;

  bool alive() const { return machine_->alive(); }
  template <typename Notify>  // void(Invariant&, const Actor&)
  void NotifyInvariants(Notify notify) {
    // Reads the member's clocks only once, because the invariants take no virtual time.
    const Actor self{facts_, machine_->loop().Now()};
    scene_.NotifyInvariants([&](Invariant& each) { notify(each, self); });
  }
  // Kills the process in the middle of its loop's turn. The process's objects are destroyed after
  // the turn.
  void KillWithinTurn();
  // Injects the damage that rots_when_read_ plans, unless the cluster could lose its majority.
  void RotIfSurvivable(Index snapshot);
  absl::StatusOr<std::unique_ptr<member::Node>> Run();
  // Repairs a failed start as an operator would. Reports a violation if no fault explains it.
  void OnStartFailed(const absl::Status& why);
  void Commit(ClusterFacts& cluster, const raft::Core& core, const raft::Output& output);
  void OnLog(absl::string_view text);
  void OnStopped(absl::Status why);
  void OnEnd();  // called when the member's process ends

  Scene& scene_;
  Members& all_;
  const int number_;
  const std::string name_;
  const bool has_disk_;
  const std::shared_ptr<Shortcut> shortcut_ = std::make_shared<Shortcut>();
  const std::shared_ptr<Shortcut::Inbox> overheard_ = std::make_shared<Shortcut::Inbox>();
  bool upgrade_required_ = false;
  testing::VirtualNode* machine_ = nullptr;
  ByteDisk* bytes_ = nullptr;
  std::unique_ptr<Transport> transport_;
  std::unique_ptr<Storage> storage_;
  std::unique_ptr<member::Node> node_;
  std::unique_ptr<Port> operator_port_;
  IncarnationFacts* facts_ = nullptr;
};

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_MEMBER_H_
