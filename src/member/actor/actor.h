// The actor behind Node. It runs the turns (actor_turn.cc) and executes the Raft core's output
// (actor_output.cc). It owns the core, the machine and the writes to storage. Its parts own the
// rest of the state.
#ifndef TENURE_MEMBER_ACTOR_ACTOR_H_
#define TENURE_MEMBER_ACTOR_ACTOR_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "machine/machine.h"
#include "member/access/gate.h"
#include "member/actor/cluster_clock.h"
#include "member/actor/reporter.h"
#include "member/actor/requests.h"
#include "member/actor/snapshots.h"
#include "member/bootstrap/bootstrap.h"
#include "member/host.h"
#include "member/lead_board.h"
#include "member/membership/changes.h"
#include "member/membership/members.h"
#include "member/membership/recovery.h"
#include "member/membership/restart_check.h"
#include "member/membership/roster.h"
#include "member/membership/versions.h"
#include "member/node.h"
#include "member/replies/responder.h"
#include "raft/core.h"
#include "tenure/command.h"
#include "tenure/loop.h"
#include "tenure/member_options.h"
#include "tenure/storage.h"
#include "tenure/transport.h"

namespace tenure::member {

// What a node starts with.
struct StartState {
  MemberOptions options;
  NodeEnvironment environment;
  std::vector<Peer> members;  // sorted by name
  MemberId self;
  std::string address;
  std::uint64_t seed = 0;
  Recovered recovered;
};

class Actor final : public Node, public TransportSink, private Host {
 public:
  Actor(StartState start, Transport* transport, Storage* storage);
  ~Actor() override;

  absl::Status Start();

  PortId OpenPort(PortSink* sink) override;
  void SendOnPort(PortId port, std::vector<ClientRequest> requests) override;
  void ClosePort(PortId port) override;
  ClusterStatus Status() const override { return reporter_.Status(); }
  void AskStatus(StatusCallback done) override { reporter_.Ask(std::move(done)); }
  void HandOver(absl::AnyInvocable<void(absl::Status) &&> done) override;
  MemberId id() const override { return self_; }
  const std::shared_ptr<LeadBoard>& lead() const override { return lead_; }
  void WatchLead() override;
  void Stop() override;

  void OnPeer(Envelope envelope) override;
  bool KnowsToken(absl::string_view digest) override { return gate_.KnowsToken(digest); }
  void OnClientOpened(ConnectionId connection, ClientIdentity who) override;
  void OnClientRequests(ConnectionId connection, std::vector<ClientRequest> requests) override;
  void OnClientClosed(ConnectionId connection) override;
  void OnRefused(std::string address, absl::Status why) override;
  void OnNotice(std::string line) override;

 private:
  // Posted work holds the anchor instead of the actor, which may be gone when the work runs.
  struct Anchor {
    Actor* actor = nullptr;  // used on the Loop only; null once the actor has closed
    std::mutex mutex;
    Loop* loop = nullptr;  // for storage threads, under `mutex`; null once closed
  };

  // ---- Host, for the actor's parts
  Instant Now() const override { return now_; }
  const MemberOptions& options() const override { return options_; }
  const MemberId& self() const override { return self_; }
  const std::string& address() const override { return address_; }
  const ClusterId& cluster() const override { return cluster_; }
  bool closed() const override { return closed_; }
  const absl::Status& failure() const override { return failed_; }
  const raft::Core* core() const override { return core_.has_value() ? &*core_ : nullptr; }
  const machine::Machine& state() const override { return machine_; }
  Index applied() const override { return applied_; }
  std::int64_t ClusterTimeNs() const override {
    return clock_.leading() ? std::max(clock_.time_ns(), machine_.now_ns()) : machine_.now_ns();
  }
  const MemberId& leader() const override { return leader_; }
  std::string LeaderAddress() const override;
  std::string NotLeaderMessage() const override;
  bool durable() const override { return storage_->durable(); }
  bool HoldsCommands() const override {
    return held_commands_ || (core_.has_value() && core_->HoldsCommands());
  }
  absl::Time WallClock() override;
  void Log(absl::string_view line) const override;
  void Schedule() override {
    if (!in_turn_) ScheduleNext();
  }
  void ScheduleNext() override;
  void Send(const MemberId& to, PeerBody body) override {
    SendToPeer({cluster_, self_, to, std::move(body)});
  }
  StepResult Step(raft::Event event) override;
  Bootstrap& bootstrap() override { return bootstrap_; }
  const Bootstrap& bootstrap() const override { return bootstrap_; }
  void ExecuteBootstrap(Bootstrap::Output output) override;
  std::vector<Peer> ToBeAdded() const override { return changes_.ToBeAdded(); }
  std::uint64_t NewQuestion() override { return ++last_question_; }
  void ChangeCluster(const ClusterId& cluster, bool begins) override;
  absl::Status BeginTransfer(const MemberId& target) override;
  void FailAndStop(absl::Status why) override;
  void EraseAndStop(absl::string_view why) override;

  // ---- actor.cc
  // Runs `work` with the actor, on the Loop. Does nothing if the actor is gone.
  template <typename Work>
  static void Enter(const std::shared_ptr<Anchor>& anchor, Work work) {
    if (anchor->actor != nullptr) work(*anchor->actor);
  }
  // Like Enter(), from any thread. Runs `work` at once on the Loop, and otherwise posts it there.
  template <typename Work>
  static void EnterFromAnywhere(const std::shared_ptr<Anchor>& anchor, Work work);
  void Close();
  // FailAndStop() calls both: Retire() ends the member's work, and NotifyStopped() calls
  // MemberOptions::on_stopped.
  void Retire(absl::Status why);
  void NotifyStopped();
  // Creates the Raft core from the recovered or bootstrapped state.
  void StartCore(raft::Initial initial);

  // ---- actor_turn.cc
  void Begin();
  void Turn();
  void HandlePeerMessages();
  void HandlePeerMessage(Envelope& envelope);
  // Whether a removed member is campaigning, because it has not learned of its removal.
  bool IsVoteRequestOfRemovedMember(const Envelope& envelope) const;
  void HandleTimers();
  // Advances this leader's cluster time, and returns it.
  std::int64_t AdvanceClusterTime();
  // Whether an empty entry is needed to write this cluster time into the log.
  bool EntryIsDue(std::int64_t stamp_ns) const;
  void ProposeTurn();
  void ProposeEntry(std::int64_t stamp_ns, Requests::Batch batch);
  void ReportProgress();
  void Arm();
  // Once a heartbeat: advances changes of members, and contacts members that do not answer.
  void OnHeartbeat();
  void OnEntered(Bootstrap::Entering entering, absl::Status status);
  // Begins a snapshot when it is due, and writes its next piece.
  void AdvanceSnapshot();

  // ---- actor_output.cc
  void Execute(raft::Output&& output);
  // Tells this process whether the member leads. A loss of leadership is published before another
  // member can lead.
  void PublishLead();
  void SendToPeer(Envelope envelope);
  void SendRaft(raft::Outgoing&& outgoing);
  void Write(raft::WriteBatch batch);
  void OnWritten(raft::WriteId id, absl::Status status);
  bool ReportDurable();
  void Install(const raft::InstallPiece& piece);
  void BecomeMachine(machine::Machine machine, Index applied);
  // False if the member has failed, for example because an entry could not be applied.
  bool Apply(std::vector<raft::Entry>& entries);
  absl::Status BeginCluster(const raft::Entry& entry);
  absl::Status ApplyEntry(const raft::Entry& entry);
  void OnRoleChange(const raft::RoleChange& change);
  void OnLeadershipLost();
  void OnConfiguration(std::shared_ptr<const raft::Configuration> configuration);
  // Whether this leader commits without an ordinary majority, because voters are lost. It answers
  // no client then.
  bool ShortHanded() const { return core_->short_handed(); }
  void OnShortHanded();
  void Deliver(const std::vector<SessionEvent>& events);

  const std::shared_ptr<Anchor> anchor_;
  mutable MemberOptions options_;  // mutable for `log`, which is called from const methods
  NodeEnvironment environment_;
  const std::uint32_t newest_version_;  // the newest machine version of this program
  const MemberId self_;
  const std::string address_;
  const std::uint64_t seed_;
  const std::uint64_t process_;  // distinguishes the processes of one incarnation
  Recovered recovered_;          // used until the first turn
  Transport* const transport_;
  Storage* const storage_;
  Loop& loop_;

  bool started_ = false;  // only Start() and Stop() use this and stopped_
  bool stopped_ = false;
  bool begun_ = false;
  bool closed_ = false;
  absl::Status failed_;  // why the member stopped by itself, or OK

  Bootstrap bootstrap_;
  Instant bootstrap_deadline_ = Instant::InfiniteFuture();
  std::optional<raft::Core> core_;
  Instant core_deadline_ = Instant::InfiniteFuture();
  machine::Machine machine_;
  ClusterClock clock_;
  ClusterId cluster_;

  // The scheduling of turns, and the current turn's time and input.
  Instant now_;
  bool scheduled_ = false;
  bool in_turn_ = false;
  TimerHandle timer_;
  Instant armed_ = Instant::InfiniteFuture();
  std::vector<Envelope> peers_in_;

  // Writes, and the messages that wait for them.
  raft::WriteId last_write_ = 0;
  raft::WriteId written_ = 0;  // the last write that storage reported durable
  absl::Status write_status_;
  raft::WriteId durable_ = 0;  // the last durable write reported to the core
  // The write that begins a recovered cluster. Peers get no message until it is durable. If a
  // restart lost the write, followers would otherwise wait for a log that no member has.
  raft::WriteId recovery_write_ = 0;
  std::deque<raft::GatedOutgoing> gated_;

  bool short_handed_ = false;   // as OnShortHanded() last saw it
  bool held_commands_ = false;  // a client's command was applied, or is in a snapshot
  std::uint64_t last_question_;
  Instant heartbeat_at_;
  Instant ask_at_;

  Index applied_ = 0;
  Index applied_reported_ = 0;  // the last index reported to the core
  Instant last_entry_at_;       // when this leader last proposed, or was elected

  const std::shared_ptr<LeadBoard> lead_;

  Gate gate_;
  Responder responder_;
  Members members_;
  Changes changes_;
  Roster roster_;
  Recovery recovery_;
  Versions versions_;
  Reporter reporter_;
  Requests requests_;
  RestartCheck restart_check_;
  Snapshots snapshots_;

  MemberId leader_;  // as last reported by the core
  Term leader_term_ = 0;
};

template <typename Work>
void Actor::EnterFromAnywhere(const std::shared_ptr<Anchor>& anchor, Work work) {
  {
    const std::lock_guard<std::mutex> lock(anchor->mutex);
    if (anchor->loop == nullptr) return;
    if (!anchor->loop->OnLoop()) {
      anchor->loop->Post(
          [anchor, work = std::move(work)]() mutable { Enter(anchor, std::move(work)); });
      return;
    }
  }
  Enter(anchor, std::move(work));
}

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACTOR_ACTOR_H_
