#include "tests/sim/member.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "machine/codec.h"
#include "machine/machine.h"
#include "raft/core.h"
#include "tenure/wire.h"
#include "tests/sim/excuses.h"

namespace tenure::sim {

namespace {

// Whether this step starts a new cluster from the member's log, as an operator's `recover` does.
bool BeginsRecoveredCluster(const raft::Output& output) {
  return output.write.has_value() && output.write->entered.has_value() &&
         !output.write->entries.empty() && output.write->entries.back().index > 1 &&
         output.write->entries.back().BeginsCluster();
}

}  // namespace

class Member::Port final : public member::PortSink {
 public:
  explicit Port(member::Node& node) : node_(node), port_(node.OpenPort(this)) {}
  void Ask(ChangeMembers change, absl::AnyInvocable<void(const std::string& why)> done) {
    const bool own = change.action == MemberAction::kRecover;
    Command command;
    command.operation = std::move(change);
    ClientRequest request{.id = ++last_, .kind = own ? RequestKind::kMember : RequestKind::kRead};
    request.command = machine::EncodeCommand(command);
    asked_[last_] = std::move(done);
    std::vector<ClientRequest> requests;
    requests.push_back(std::move(request));
    node_.SendOnPort(port_, std::move(requests));
  }
  void OnMessage(ServerMessage message) override {
    for (const ClientReply& each : message.replies) {
      const auto asked = asked_.find(each.id);
      if (asked == asked_.end()) continue;
      auto done = std::move(asked->second);
      asked_.erase(asked);
      const absl::StatusOr<Reply> reply =
          each.answer != nullptr ? *each.answer : machine::DecodeReply(each.reply);
      const bool answered = each.refusal == Refusal::kNone && reply.ok();
      const std::string why = answered ? reply->message : each.message;
      const bool accepted = answered && reply->code == ReplyCode::kOk;
      done(accepted ? "" : why.empty() ? "refused" : why);
    }
  }

 private:
  member::Node& node_;
  const member::PortId port_;
  std::uint64_t last_ = 0;
  std::map<std::uint64_t, absl::AnyInvocable<void(const std::string& why)>> asked_;
};

Member::Member(Scene& scene, Members& all, int number)
    : program_(scene.plan.program),
      scene_(scene),
      all_(all),
      number_(number),
      name_(all.name(number)),
      has_disk_(scene.plan.HasDisk(number)) {
  testing::NodeOptions options;
  options.disk.durable = has_disk_;
  options.disk.latency_max = scene.plan.DiskLatencyMax(number);
  options.turn_cost = scene.plan.member_turn_cost;
  machine_ = &scene.world.AddNode(name_, options);
  overheard_->deliver = [this](const Shortcut::Delivery& news) {
    for (const Shortcut::Answer& answer : news.answers) {
      scene_.NotifyInvariants(
          [&](Invariant& each) { each.OnPassedOn(name_, answer.session, answer.sequence); });
    }
  };
  if (scene.plan.disks[number] != Disk::kBytes) return;
  auto disk = NewByteDisk(scene.world.RandomBelow(std::uint64_t{1} << 62), scene.marks);
  bytes_ = disk.get();
  testing::SetMedium(machine_->disk(), std::move(disk));
}

Member::~Member() { Destroy(); }

void Member::Destroy() {
  node_.reset();
  operator_port_.reset();
  transport_.reset();
  storage_.reset();
}

void Member::Overhear(SessionId session, const InstanceKey& key) {
  if (shortcut_->is_wanted()) shortcut_->Listen(session, key, /*after=*/0, overheard_);
}

// ---- Observing the transport and the storage

class Member::ObservedTransport final : public Transport {
 public:
  ObservedTransport(Member& member, std::unique_ptr<Transport> under)
      : member_(member), under_(std::move(under)) {}
  Loop& loop() override { return under_->loop(); }
  absl::Status Start(const Identity& self, TransportSink* sink) override {
    if (member_.scene_.plan.peer_reports) ReportLater(*sink);
    return under_->Start(self, sink);
  }
  std::string bound_address() const override { return under_->bound_address(); }
  void SetPeers(absl::Span<const Peer> peers) override { under_->SetPeers(peers); }
  void Send(Envelope envelope) override {
    if (member_.alive()) member_.OnSend(envelope);
    if (!HasOldAddressOf(envelope.to.name)) return under_->Send(std::move(envelope));
    member_.scene_.marks.Visit("a stale cache hid a member");
    if (wire::IsAnswer(envelope.body)) under_->SendBack(envelope);
  }
  void SendBack(const Envelope& envelope) override { under_->SendBack(envelope); }
  void SendToClient(ConnectionId connection, ServerMessage message) override {
    under_->SendToClient(connection, std::move(message));
  }
  void CloseClient(ConnectionId connection, absl::Status why) override {
    under_->CloseClient(connection, std::move(why));
  }
  void Stop() override {
    next_report_.Cancel();
    under_->Stop();
  }

 private:
  bool HasOldAddressOf(const std::string& peer) const {
    const Scene& scene = member_.scene_;
    const auto found = scene.stale_until.find({member_.name_, peer});
    return scene.faulty && found != scene.stale_until.end() && scene.world.now() < found->second;
  }
  void ReportLater(TransportSink& sink) {
    next_report_ = loop().At(loop().Now() + absl::Milliseconds(40), [this, &sink] {
      ReportLater(sink);
      Scene& scene = member_.scene_;
      if (!scene.faulty || scene.world.Chance(0.004)) member_.node_->WatchLead();
      // A wrong report matters if all get it, and no heartbeat follows.
      const bool wrong =
          scene.faulty &&
          (scene.partitioned || scene.world.now() % absl::Seconds(13) < absl::Milliseconds(50));
      for (int i = 0; i < member_.all_.size(); ++i) {
        if (wrong || !member_.all_.healthy(i)) sink.OnPeerDown(member_.all_.name(i));
      }
    });
  }

  Member& member_;
  const std::unique_ptr<Transport> under_;
  TimerHandle next_report_;
};

class Member::ObservedStorage final : public Storage {
 public:
  ObservedStorage(Member& member, std::unique_ptr<Storage> under)
      : member_(member), under_(std::move(under)) {}
  absl::StatusOr<Recovered> Open(const MemberId& self) override {
    const bool held = !member_.loses_data_on_kill() && member_.bytes() == nullptr;
    if (std::exchange(member_.another_first_, false) && held &&
        under_->Open({"another", self.incarnation}).ok()) {
      return absl::InternalError("another member may start on its data");
    }
    absl::StatusOr<Recovered> recovered = under_->Open(self);
    if (!recovered.ok()) return recovered;
    if (member_.unreadable_ != 0 && recovered->snapshot.index == member_.unreadable_) {
      return absl::DataLossError("its snapshot is damaged");
    }
    const ByteDisk* const bytes = member_.bytes();
    if (bytes != nullptr && bytes->lost_last()) member_.OnLastTransactionLost(recovered->self);
    member_.OnOpened(self, *recovered);
    return recovered;
  }
  void Write(raft::WriteBatch batch, absl::AnyInvocable<void(absl::Status) &&> done) override {
    if (!member_.alive()) return;
    member_.OnWrite(batch);
    const bool counts = member_.kill_at_write_ > 0 && --member_.kill_at_write_ == 0;
    const bool kill_now = counts && !member_.kill_once_durable_;
    const bool kill_then = counts && member_.kill_once_durable_;
    const auto written = std::make_shared<const raft::WriteBatch>(batch);
    under_->Write(std::move(batch), [&member = member_, written, kill_then,
                                     done = std::move(done)](absl::Status status) mutable {
      if (!member.alive()) return;
      if (status.ok()) member.OnDurable(*written);
      // Checks the flag again, because a later KillAtWrite may have changed it since the write.
      if (kill_then && member.kill_once_durable_) {
        member.scene_.marks.Visit("killed once durable, before a word");
        return member.KillWithinTurn();
      }
      std::move(done)(std::move(status));
    });
    if (!kill_now || !member_.alive()) return;
    member_.scene_.marks.Visit("killed with a write on its way");
    member_.machine_->disk().KeepAtNextCrash(member_.keep_);
    member_.KillWithinTurn();
  }
  absl::StatusOr<std::vector<raft::Entry>> Read(Index first, Index last,
                                                std::size_t max_bytes) override {
    return under_->Read(first, last, max_bytes);
  }
  absl::StatusOr<raft::Payload> ReadSnapshot(Index index, std::uint64_t offset) override {
    if (member_.rots_when_read_) member_.RotIfSurvivable(index);
    if (member_.unreadable_ != 0 && index == member_.unreadable_) {
      member_.scene_.marks.Visit("damaged snapshot read");
      return absl::DataLossError("its snapshot is damaged");
    }
    return under_->ReadSnapshot(index, offset);
  }
  bool durable() const override { return under_->durable(); }

 private:
  Member& member_;
  const std::unique_ptr<Storage> under_;
};

void Member::OnOpened(const MemberId& self, const Recovered& recovered) {
  const bool had = !recovered.cluster.empty();
  const MemberId id = had ? recovered.self : self;
  IncarnationFacts& facts = scene_.facts.incarnations[id];
  facts.id = id;
  facts.cluster = recovered.cluster;
  facts_ = &facts;
  emptied_ = bytes_rot_ = last_may_rot_ = rots_when_read_ = upgrade_required_ = false;
  unreadable_ = 0;
  rollback_unchecked_ &= had;  // rolled back to an empty disk: a new incarnation needs no check
  scene_.facts.latest[id.name] = id;
  if (had) {
    NotifyInvariants([&](Invariant& each, const Actor& who) { each.OnRecovered(who, recovered); });
  }
  facts.written.Recover(recovered);
  facts.durable.Recover(recovered);
  facts.term = recovered.hard_state.term;
  // The entries that the snapshot covers count as committed and applied.
  facts.commit = recovered.snapshot.index;
  facts.applied = recovered.snapshot.index;
  facts.leads = false;
  facts.recovered = had;
  facts.kept = had && has_disk_;
  facts.program = program_;
  facts.started = scene_.world.now();
  facts.started_by_own_clock = machine_->loop().Now();
}

void Member::OnWrite(const raft::WriteBatch& batch) {
  if (batch.entered.has_value()) facts_->cluster = *batch.entered;
  if (batch.forget) facts_->kept = false;
  NotifyInvariants([&](Invariant& each, const Actor& self) { each.OnWrite(self, batch); });
  facts_->written.Apply(batch);
  if (batch.entries.empty() || batch.entries.front().index != 1) return;
  const auto genesis = machine::DecodeGenesis(*batch.entries.front().payload, kNewestProgram);
  if (genesis.ok() && genesis->machine_version == 1) {
    Revision& last = scene_.facts.last_birth_at_version_1;
    last = std::max(last, genesis->first_revision);
  }
}

void Member::OnDurable(const raft::WriteBatch& batch) {
  facts_->durable.Apply(batch);
  facts_->kept |= has_disk_ && batch.entered.has_value();
  last_may_rot_ = false;
  if (unreadable_ != 0 && facts_->durable.snapshot_index() != unreadable_) {
    scene_.marks.Visit("damaged snapshot replaced");
    unreadable_ = 0;
  }
  led_at_last_durable_ = facts_->leads;
  ended_at_last_durable_ = all_.ended_;
}

void Member::OnLastTransactionLost(const MemberId& id) {
  IncarnationFacts& facts = scene_.facts.incarnations[id];
  facts.before_rollback = facts.durable;
  facts.ever_rolled_back = true;
  rollback_unchecked_ = true;
  all_.OnRolledBack(*this);
}

void Member::OnSend(const Envelope& envelope) {
  NotifyInvariants([&](Invariant& each, const Actor& self) { each.OnSend(self, envelope); });
}

void Member::OnStep(const ClusterId& cluster, const raft::Core& core, const raft::Output& output) {
  if (!alive()) return;
  if (BeginsRecoveredCluster(output) && scene_.facts.RecordRecovery(*facts_, cluster)) {
    scene_.marks.Visit("cluster recovered");
    scene_.on_recovery();
  }
  ClusterFacts& facts = scene_.facts.clusters[cluster];
  NotifyInvariants(
      [&](Invariant& each, const Actor& self) { each.OnStep(self, cluster, core, output); });
  const bool led = facts_->leads;
  facts_->term = core.term();
  facts_->commit = core.commit_index();
  facts_->leads = core.role() == raft::Role::kLeader;
  facts_->has_committed_own_term = core.commit_index() >= core.term_start_index();
  led_since_copy_ |= facts_->leads;
  if (core.transferring() && scene_.partitioned) scene_.marks.Visit("transfer during a partition");
  if (core.configuration().joint() && core.sending_snapshot())
    scene_.marks.Visit("snapshot sent during a joint configuration");
  if (output.install.has_value() && output.install->last) {
    facts_->applied = output.install->snapshot.index;
    scene_.marks.Visit("snapshot installed");
  }
  if (output.role_change.has_value()) {
    if (facts_->leads && facts.leaders.try_emplace(core.term(), facts_->id).second) {
      facts.last_term = std::max(facts.last_term, core.term());
      ++scene_.facts.leader_changes;
      scene_.marks.Visit("elections won");
    } else if (led && !facts_->leads) {
      scene_.marks.Visit("leaders deposed");
    }
  }
  if (!output.reads_refused.empty()) scene_.marks.Visit("reads refused by a deposed leader");
  Commit(facts, core, output);
}

void Member::Commit(ClusterFacts& cluster, const raft::Core& core, const raft::Output& output) {
  for (const raft::Entry& entry : output.committed) {
    if (entry.index != cluster.last_committed() + 1) continue;
    cluster.committed.push_back({FactOf(entry), core.term(), scene_.world.now()});
    if (entry.configuration != nullptr) {
      cluster.configurations.emplace_back(entry.index, entry.configuration);
      if (entry.index > 1)
        scene_.marks.Visit(entry.configuration->joint() ? "joint configurations"
                                                        : "configurations");
    }
    if (entry.index == 1) {
      const auto genesis = machine::DecodeGenesis(*entry.payload, kNewestProgram);
      if (genesis.ok()) cluster.Raise(entry.index, genesis->machine_version);
    } else if (entry.kind == raft::EntryKind::kVersion) {
      const auto raised = machine::DecodeVersionRaise(*entry.payload, kNewestProgram);
      cluster.Raise(entry.index, raised.value_or(0));
    }
    scene_.facts.last_commit_at = scene_.world.now();
    if (entry.term < core.term()) scene_.marks.Visit("committed by a later term's entry");
  }
}

void Member::OnApplied(const ClusterId& cluster, const raft::Entry& entry,
                       absl::Span<const Command> commands, const machine::Applied& applied,
                       const machine::Machine& machine) {
  if (!alive()) return;
  ClusterFacts& facts = scene_.facts.clusters[cluster];
  bool first = entry.index == facts.applied.size() + 1;
  if (first && excuses::IsInherited(scene_.facts, cluster, entry)) {
    facts.applied.push_back({machine.StateHash(), machine.revision()});
    first = false;
  }
  if (first && entry.BeginsCluster()) scene_.facts.beginnings[machine.revision()] = cluster;
  NotifyInvariants([&](Invariant& each, const Actor& self) {
    each.OnApplied(self, {cluster, entry, commands, applied, machine, first});
  });
  facts_->applied = entry.index;
  if (!first) return;
  facts.applied.push_back({machine.StateHash(), machine.revision()});
  scene_.facts.revision = std::max(scene_.facts.revision, machine.revision());
  scene_.world.MixIntoTrace(machine.StateHash());
  for (const SessionEvent& event : applied.events) {
    if (std::holds_alternative<SessionEndedEvent>(event.body))
      scene_.facts.ended.emplace(event.session, scene_.world.now());
  }
  for (const Reply& reply : applied.replies) {
    const auto* opened =
        scene_.plan.split_brain ? std::get_if<SessionOpened>(&reply.result) : nullptr;
    if (opened != nullptr) scene_.facts.opened.emplace(opened->session, cluster);
  }
}

// ---- Operators' requests

void Member::Ask(ChangeMembers change, absl::AnyInvocable<void(const std::string& why)> done) {
  machine_->loop().Post([this, change = std::move(change), done = std::move(done)]() mutable {
    if (operator_port_ == nullptr) operator_port_ = std::make_unique<Port>(*node_);
    operator_port_->Ask(std::move(change), std::move(done));
  });
}

// ---- The process

void Member::Start() {
  // Sometimes the power fails during the start.
  const bool cut = bytes_ != nullptr && scene_.faulty && scene_.plan.On(Fault::kKill) &&
                   scene_.world.Chance(0.1);
  if (cut) bytes_->InterruptNextOpen();
  absl::StatusOr<std::unique_ptr<member::Node>> node = Run();
  if (!node.ok()) return OnStartFailed(node.status());
  node_ = *std::move(node);
  node_->SetShortcut(shortcut_);
  for (int i = 0; scene_.plan.stale_caches && i < all_.size(); ++i) {
    const absl::Duration lag = absl::Milliseconds(scene_.world.RandomBelow(6000));
    if (scene_.world.Chance(0.4))
      scene_.stale_until[{all_.name(i), name_}] = scene_.world.now() + lag;
  }
  if (!scene_.plan.peer_reports) node_->WatchLead();
  scene_.leads[name_] = node_->lead();
}

void Member::OnStartFailed(const absl::Status& why) {
  const bool damaged = unreadable_ != 0 || (bytes_ != nullptr && bytes_->reported_damage());
  const std::string fault = bytes_ == nullptr ? "" : bytes_->fault();
  if (!damaged && fault.empty()) {
    return scene_.Violated("start", absl::StrCat(name_, " does not start: ", why.message()));
  }
  scene_.timeline.Log(absl::StrCat(name_, " does not start: ", why.message()));
  Kill();
  if (full_) return;  // the start must wait until the disk has space
  if (damaged) {
    scene_.marks.Visit("damage reported");
    machine_->disk().Wipe();
    unreadable_ = 0;
    rollback_unchecked_ = false;  // the wipe makes the rollback irrelevant
  }
  Start();
}

int Member::listed() const {
  const bool began = std::stoi(name_.substr(1)) <= scene_.plan.initial_members;
  return began ? scene_.plan.initial_members : scene_.plan.members;
}

absl::StatusOr<std::unique_ptr<member::Node>> Member::Run() {
  Destroy();  // destroys the objects of a process that KillWithinTurn has killed
  machine_->Restart();
  stopped_ = absl::OkStatus();
  kill_at_write_ = 0;
  kill_pending_ = false;
  const bool no_room = full_ && bytes_ == nullptr;
  machine_->disk().FailNextWrite(no_room ? absl::UnavailableError("full") : absl::OkStatus());
  transport_ = std::make_unique<ObservedTransport>(*this, machine_->NewTransport());
  storage_ = std::make_unique<ObservedStorage>(*this, machine_->NewStorage());
  const Plan& plan = scene_.plan;
  MemberOptions options;
  options.id = name_;
  options.cluster = list_ = all_.list(listed());
  options.assert_new = all_.assert_new_;
  options.heartbeat_interval = plan.heartbeat;
  const int divisor = 1 + static_cast<int>(scene_.world.RandomBelow(plan.election_divisor_max));
  options.election_timeout_min = plan.election_min / divisor;
  options.election_timeout_max = plan.election_max / divisor;
  options.ttl_max = plan.ttl_max;
  options.snapshot_log_bytes = plan.snapshot_log_bytes;
  options.clock_drift_max = plan.drift_max;
  options.seed = 1 + scene_.world.RandomBelow(std::uint64_t{1} << 62);
  options.incarnation = 1 + scene_.world.RandomBelow(std::uint64_t{1} << 62);
  if (plan.priorities) options.priority = all_.Priority(name_);
  options.lease_reads = plan.lease_reads;
  options.strict_restart = has_disk_ && plan.strict_restart;
  options.log = [this](absl::string_view text) { OnLog(text); };
  options.on_stopped = [this](absl::Status why) { OnStopped(std::move(why)); };
  member::NodeEnvironment environment;
  environment.wall_clock = [this] { return scene_.WallClock(); };
  environment.observer = this;
  environment.machine_version = program_;
  environment.offer_round_trip_min = plan.offer_round_trip_min;
  // Some members need many turns to load a snapshot or to apply their log, as with a large state.
  if (options.seed % 3 == 0) environment.turn_bytes = std::size_t{64} << (options.seed % 5);
  return member::Node::Start(std::move(options), transport_.get(), storage_.get(),
                             std::move(environment));
}

void Member::OnLog(absl::string_view text) {
  if (absl::EndsWith(text, "it may vote")) {
    rollback_unchecked_ = false;
    facts_->before_rollback.reset();  // the check found no loss that matters
  }
  upgrade_required_ |= absl::StrContains(text, "needs machine version");
  scene_.timeline.Log(text);
  if (absl::StrContains(text, "States differ")) scene_.Violated("equal states", text);
}

void Member::OnStopped(absl::Status why) {
  if (absl::IsAborted(why)) rollback_unchecked_ = false;
  if (absl::IsUnimplemented(why)) {
    upgrade_required_ = true;
    scene_.marks.Visit("stopped, its program being too old");
    if (needed_program() == 0)
      scene_.Violated("versions", absl::StrCat(name_, " cannot go on: ", why.message()));
  }
  stopped_ = std::move(why);
}

std::uint32_t Member::needed_program() const {
  if (!upgrade_required_) return 0;
  // The needed version is that of the member's own cluster or that of the newest cluster, whichever
  // is higher. The two differ if a newer cluster refuses the member.
  std::uint32_t needed = scene_.facts.clusters[facts_->cluster].machine_version;
  if (const ClusterFacts* const newest = scene_.facts.Newest())
    needed = std::max(needed, newest->machine_version);
  return needed > program_ ? needed : 0;
}

void Member::OnEnd() {
  ++all_.ended_;
  if (facts_ != nullptr && alive()) facts_->had_program_until[facts_->program] = scene_.world.now();
}

void Member::Kill() {
  OnEnd();
  machine_->Resume();
  machine_->Kill();
  Destroy();
}

void Member::RotIfSurvivable(Index snapshot) {
  // If this process is about to end, both it and the receiver of its snapshot could lose their
  // data.
  if (kill_pending_ || full_) return;
  const Index before = std::exchange(unreadable_, snapshot);
  // A leader takes another snapshot. A follower stops, and loses its data.
  rots_when_read_ = (facts_ == nullptr || !facts_->leads) && !all_.MayKill(number_);
  if (rots_when_read_) unreadable_ = before;
}

void Member::KillWithinTurn() {
  OnEnd();
  scene_.timeline.Log(absl::StrCat(name_, " is killed at a write"));
  // The rest of this turn still runs, and must reach no client.
  if (node_ != nullptr) node_->SetShortcut(nullptr);
  machine_->Kill();
  scene_.world.After(absl::ZeroDuration(), [this] {
    if (!alive()) Destroy();
  });
}

}  // namespace tenure::sim
