// One turn of the actor: handles all input and timers, proposes the turn's commands together, and
// sends each client its answers in one batch. Also starts the Raft core, from stored data or after
// the bootstrap.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/require.h"
#include "machine/codec.h"
#include "member/actor/actor.h"
#include "member/bootstrap/genesis.h"
#include "member/snapshots/data_format.h"

namespace tenure::member {
namespace {

// Every this many heartbeat intervals, a leader or a member without a leader asks other members
// whether they are lost, which version they run, and what data they hold.
constexpr int kAskEveryHeartbeats = 5;

// While a lease or a timed wait is running, the leader writes the cluster time to the log at least
// this often. The log's time is needed only if all members restart at once. Otherwise the next
// leader has the time from heartbeats.
constexpr absl::Duration kStampEvery = absl::Seconds(2);
// The first machine version in which followers keep the cluster time that heartbeats carry. Under
// an older version, the leader appends an entry with the time at each heartbeat.
constexpr std::uint32_t kTimeInHeartbeatsSince = 2;

// The leader sends new entries to a majority at once, and to the remaining voters up to this much
// later, so that several entries share a message. If a voter of that majority stalls, a command
// waits this much longer.
constexpr absl::Duration kSpareDelay = absl::Milliseconds(5);

// The least time between two entries that only work off a backlog. It leaves most of the time to
// clients' commands.
constexpr absl::Duration kBacklogPause = absl::Milliseconds(10);

// The inbox for other members' messages keeps room for at most this many between turns.
constexpr std::size_t kPeerInboxKept = 64;

// Entry 1 has term 1, which all releases demand. A member without it gets the term from its leader.
raft::HardState HardStateAtEntry(const raft::Entry& first, std::uint32_t newest_version) {
  if (first.index == 0) return {1, {}};
  const auto genesis = machine::DecodeGenesis(*first.payload, newest_version);
  Require(genesis.ok(), "a member enters only a cluster whose genesis it has checked");
  return {std::max<Term>(FirstTerm(genesis->first_revision), 1), {}};
}

}  // namespace

void Actor::Turn() {
  scheduled_ = false;
  if (closed_) return;
  in_turn_ = true;
  now_ = loop_.Now();
  for (const ConnectionId client : gate_.Refresh()) {
    // The client rereads its token when it reconnects.
    transport_->CloseClient(client, absl::PermissionDeniedError("no rule has this client's token"));
  }
  bootstrap_.SetPermissionsDigest(gate_.digest());
  if (!begun_) Begin();
  HandlePeerMessages();
  ReportDurable();
  // Sends the answers so far, so that clients can proceed during the rest of the turn.
  responder_.Flush();
  if (closed_) return;
  if (loader_.busy()) AdvanceLoading();
  HandleTimers();
  gate_.EndDeniedWaits(*this);
  requests_.AdmitQueued();
  ProposeTurn();
  ReportProgress();
  AdvanceSnapshot();
  backups_.Advance(machine_);
  responder_.FailTimedOut();
  reporter_.AnswerDue();
  responder_.Flush();
  in_turn_ = false;
  if (closed_) return;  // a port's sink may have stopped the member
  if (metrics_ != nullptr && metrics_->UpdateIsDue()) {
    const StorageStatus storage = disks_.Of(self_);
    metrics_->Update({gate_.client_count(), requests_.pending_count(), storage,
                      IsLow(storage, machine_), state_check_.Differing().size()});
  }
  Arm();
  // Remaining work waits for the next turn, so that the Loop serves its sockets first.
  if ((requests_.has_queued() || HasSnapshotWork() || gate_.busy()) &&
      !std::exchange(scheduled_, true)) {
    loop_.Defer([anchor = anchor_] {
      Enter(anchor, [&anchor](Actor& actor) {
        actor.loop_.Post([anchor] { Enter(anchor, [](Actor& a) { a.Turn(); }); });
      });
    });
  }
}

void Actor::Begin() {
  begun_ = true;
  members_.UpdatePeers();
  disks_.Begin();

  if (recovered_.cluster.empty()) {
    Log(LogLevel::kInfo, absl::StrCat("starts as a new incarnation, ", self_.ToString()),
        {{"event", "started"}});
    reporter_.OnFirstStart();
    ExecuteBootstrap(bootstrap_.Timer(now_));
    return;
  }
  cluster_ = recovered_.cluster;
  Log(LogLevel::kInfo,
      absl::StrCat("resumes as ", self_.ToString(), " in cluster ", cluster_.ToString()),
      {{"event", "resumed"}, {"cluster", cluster_.ToString()}});
  std::optional<raft::Entry> first;
  if (!recovered_.entries.empty() && recovered_.entries.front().index == 1)
    first = recovered_.entries.front();
  bootstrap_.Resume(cluster_, first);
  restart_check_.Begin(recovered_);
  recovery_.OnResumed();
  raft::Initial initial;
  initial.hard_state = recovered_.hard_state;
  initial.trimmed_through = recovered_.trimmed_through;
  initial.trimmed_term = recovered_.trimmed_term;
  initial.trimmed_stamp_ns = recovered_.trimmed_stamp_ns;
  initial.trimmed_configuration = recovered_.trimmed_configuration;
  initial.entries = std::move(recovered_.entries);
  initial.snapshot = recovered_.snapshot;
  if (!recovered_.snapshot.empty()) {
    AdoptSnapshot(recovered_.snapshot);
    BeginLoading(recovered_.snapshot);
    if (!failed_.ok()) return;
    initial.applied = recovered_.snapshot.index;
  }
  if (const absl::Duration promised = absl::Nanoseconds(initial.hard_state.promise_max_ns);
      promised > options_.election_timeout_max) {
    Log(LogLevel::kWarning,
        absl::StrCat("gives no vote for ", absl::FormatDuration(promised),
                     ", because it had a longer election timeout before this start"),
        {{"event", "votes_delayed"}});
  }
  // Shortly before the restart, the member may have promised a leader not to vote. So it waits
  // until that promise has expired.
  initial.may_vote_from = now_ + options_.election_timeout_max;
  initial.votes_withheld = options_.strict_restart;
  recovered_ = {};
  StartCore(std::move(initial));
  if (loader_.loading()) Step(raft::Loading{true});
  // If the member entered the cluster but stopped before a configuration named it, this makes it
  // send Hellos again.
  ExecuteBootstrap(bootstrap_.Timer(now_));
}

void Actor::StartCore(raft::Initial initial) {
  raft::Options options;
  options.self = self_;
  options.seed = seed_;
  options.process = process_;
  options.heartbeat_interval = options_.heartbeat_interval;
  options.election_timeout_min = options_.election_timeout_min;
  options.election_timeout_max = options_.election_timeout_max;
  options.clock_drift_max = options_.clock_drift_max;
  options.lease_reads = options_.lease_reads;
  options.wants_lease = options_.lease_reads || lead_->watched();
  options.priority = options_.priority;
  options.spare_delay = kSpareDelay;
  // Only an in-memory member may trim entries that no snapshot covers. A member with a disk needs
  // those entries to restart.
  options.trim_without_snapshot = !storage_->durable();
  options.keeps_received_snapshots = storage_->durable();
  options.catch_up_bytes_max = options_.log_bytes_max / 4 * 3;
  options.apply_bytes_max = environment_.turn_bytes;
  core_.emplace(std::move(options), std::move(initial), now_);
  core_deadline_ = now_;
  bootstrap_.SetConfiguration(std::make_shared<const raft::Configuration>(core_->configuration()));
  heartbeat_at_ = ask_at_ = now_;
  members_.BeginLog();
  members_.UpdatePeers();
}

void Actor::HandlePeerMessages() {
  std::vector<Envelope> peers;
  peers.swap(peers_in_);
  for (Envelope& envelope : peers) {
    if (!failed_.ok()) return;
    HandlePeerMessage(envelope);
  }
  // Keeps a small inbox's memory for the next turn.
  peers.clear();
  if (peers_in_.empty() && peers.capacity() <= kPeerInboxKept) peers.swap(peers_in_);
}

void Actor::HandlePeerMessage(Envelope& envelope) {
  if (Handshake* handshake = std::get_if<Handshake>(&envelope.body)) {
    // A removed member does not speak for its cluster, or it could keep a new one from forming.
    if (envelope.cluster.empty() && members_.IsOutside()) return;
    if (!roster_.Admit(envelope)) return;
    if (restart_check_.Handle(envelope, *handshake)) return;
    if (state_check_.Handle(envelope, *handshake)) {
      for (raft::Outgoing& request : std::exchange(unconfirmed_, {})) SendRaft(std::move(request));
      return;
    }
    recovery_.UpdateBootstrap();
    ExecuteBootstrap(bootstrap_.Received(now_, envelope.cluster, envelope.from, *handshake));
    return;
  }
  // A member that belongs to no cluster yet ignores vote requests, appends and heartbeats. Every
  // member ignores those of another cluster.
  if (!core_.has_value() || envelope.cluster != cluster_) return;
  if (core_->lost(envelope.from) && !members_.TakeBack(envelope.from))
    return members_.SendLost(envelope.from);
  if (IsVoteRequestOfRemovedMember(envelope)) {
    members_.SendRemoved(envelope.from);
  }
  if (!roster_.Admit(envelope)) return;
  if (Forward* forward = std::get_if<Forward>(&envelope.body)) {
    if (members_.InConfiguration(envelope.from)) requests_.HandleForward(envelope.from, *forward);
  } else {
    raft::Message& message = std::get<raft::Message>(envelope.body);
    restart_check_.Record(envelope.from, message);
    raft::Output output = core_->Step(now_, raft::Received{envelope.from, std::move(message)});
    if (output.contradicted != 0) state_check_.LogContradiction(envelope.from, output.contradicted);
    Execute(std::move(output));
  }
}

bool Actor::IsVoteRequestOfRemovedMember(const Envelope& envelope) const {
  const auto* message = std::get_if<raft::Message>(&envelope.body);
  if (message == nullptr || !std::holds_alternative<raft::VoteRequest>(*message)) return false;
  // Only a leader that has committed an entry of its own term knows the current members.
  if (!leading() || core_->commit_index() < core_->term_start_index()) return false;
  const MemberId& sender = envelope.from;
  return !members_.InConfiguration(sender) && members_.has_committed() &&
         !bootstrap_.Named(sender) && !members_.IsToBeAdded(sender.name);
}

void Actor::HandleTimers() {
  if (!failed_.ok()) return;
  term_floor_.Advance();
  if (std::exchange(lease_wanted_, false)) Step(raft::WantLease{});
  if (!leader_down_.empty()) {
    Step(raft::PeerDown{std::exchange(leader_down_, {})});
    requests_.HoldUntilElection();
  }
  if (core_.has_value() && now_.Reached(core_deadline_))
    Step(raft::Timer{leading() && machine_.HasDeadline() ? AdvanceClusterTime() : 0});
  if (core_.has_value()) restart_check_.Advance();
  OnHeartbeat();
  recovery_.Advance();
  restored_start_.MaybeAsk();
  disks_.Advance();
  if (now_.Reached(bootstrap_deadline_)) ExecuteBootstrap(bootstrap_.Timer(now_));
  roster_.Advance();
  reporter_.LogTrouble();
  reporter_.LogOutOfReach();
  reporter_.LogLimits();
  if (const std::int64_t stalled_ns = reporter_.WatchCommits())
    history_reporter_.OnStall(stalled_ns);
}

void Actor::OnHeartbeat() {
  if (!core_.has_value() || !failed_.ok() || !now_.Reached(heartbeat_at_)) return;
  heartbeat_at_ = now_ + options_.heartbeat_interval;
  members_.NoteLogEnd();
  history_reporter_.LogOmitted();
  reporter_.NoteUnelectable();
  members_.ForgetRemovalIfLed();
  if (members_.IsOutside()) return;
  state_check_.Advance();
  members_.TellDeparted();
  recovery_.MaybeVoteAgain();
  if ((leading() || leader_.empty()) && now_.Reached(ask_at_)) {
    ask_at_ = now_ + kAskEveryHeartbeats * options_.heartbeat_interval;
    recovery_.UpdateBootstrap();
    members_.AskForLosses();
    members_.GreetTheAdded();
    versions_.Ask();
    members_.AskWhetherRemoved();
    recovery_.AskWhoHolds();
  }
  // Attestation records are usually saved along with the next write of the log. If a change is
  // still unsaved, this write saves it, because a killed member would lose it.
  if (restart_check_.records().changed() && storage_->durable()) Write({.id = last_write_});
  changes_.Advance();
  recovery_.MaybeStartOver();
  if (!members_.MayConfigure()) return;
  versions_.MaybePropose();
  members_.OnMoved({self_, address_});
  members_.RecordMedia();
  members_.PromoteLearners([this](const MemberId& id) { return changes_.Leaves(id); });
}

std::int64_t Actor::AdvanceClusterTime() {
  clock_.SetLimit(core_->base_timeout_ns());
  const bool settled = core_->commit_index() == core_->last_index() && machine_.HasDeadline();
  return clock_.Advance(now_, core_->committed_stamp_ns(), settled);
}

Instant Actor::NextEmptyEntryAt() const {
  // Each entry works off a part of a backlog, such as of expired keys. So the next one follows soon
  // after the last one is applied.
  const bool hurries = applied_ == core_->last_index() && machine_.HasBacklog();
  const absl::Duration pause = options_.heartbeat_interval;
  return last_entry_at_ + (hurries ? std::min(kBacklogPause, pause) : pause);
}

bool Actor::EntryIsDue(std::int64_t stamp_ns) const {
  const std::int64_t deadline = machine_.NextDeadline();
  // A damaged snapshot can only be replaced by one with a higher index, which needs a new entry.
  const bool damaged = snapshots_.Damaged(*core_);
  if (deadline == kWaitForever && !damaged) return false;
  if (stamp_ns <= core_->last_stamp_ns() || !now_.Reached(NextEmptyEntryAt())) return false;
  return deadline <= stamp_ns || damaged || versions_.active() < kTimeInHeartbeatsSince ||
         now_.Reached(last_entry_at_ + kStampEvery);
}

void Actor::ProposeTurn() {
  // Reads the clock after the last command was admitted. With an earlier reading, a pause of the
  // process could give a renewal a stamp from before its client sent it.
  now_ = loop_.Now();
  // Leadership may have ended in this very turn.
  if (!leading() || !failed_.ok()) return requests_.RefuseAdmitted();
  const std::int64_t stamp = AdvanceClusterTime();
  std::vector<Requests::Batch> batches = requests_.DrainBatches();
  if (batches.empty() && EntryIsDue(stamp)) batches.emplace_back();
  history_reporter_.MaybeProposeWallClock(stamp, !batches.empty());
  restored_start_.MaybePropose(stamp);
  for (Requests::Batch& batch : batches) ProposeEntry(stamp, std::move(batch));
  const bool calls_roll = reporter_.PopWantsRound();
  if (calls_roll || requests_.has_new_reads()) Step(raft::Read{requests_.StartReads(), calls_roll});
}

void Actor::ProposeEntry(std::int64_t stamp_ns, Requests::Batch batch) {
  last_entry_at_ = now_;
  raft::Propose propose;
  propose.stamp_ns = stamp_ns;
  std::string& payload = batch.payload;
  // The log's size limit does not count a payload's unused capacity, so this frees most of it.
  if (payload.capacity() > payload.size() + payload.size() / 8) payload.shrink_to_fit();
  if (!payload.empty()) propose.payload = std::make_shared<const std::string>(std::move(payload));
  raft::Output output = core_->Step(now_, std::move(propose));
  requests_.OnProposed(output.proposed, std::move(batch.asked));
  if (metrics_ != nullptr && output.proposed.has_value())
    metrics_->OnProposed(output.proposed->index);
  Execute(std::move(output));
}

absl::Status Actor::BeginTransfer(const MemberId& target) {
  // Writes the current cluster time to the log first. Otherwise the next leader would continue from
  // an older time, and each transfer would prolong a dead holder's lease.
  if (!core_->transferring() && machine_.HasDeadline()) {
    const std::int64_t stamp = AdvanceClusterTime();
    history_reporter_.MaybeProposeWallClock(stamp, /*has_entries=*/true);
    if (stamp > core_->last_stamp_ns()) ProposeEntry(stamp, {});
  }
  return Step(raft::Transfer{target}).refused;
}

// Reports durable writes and applied entries to the core, until there is no further progress.
void Actor::ReportProgress() {
  while (!closed_) {
    if (ReportDurable()) continue;
    if (members_.removed() && !options_.wait_if_removed && members_.IsOutside())
      return FailAndStop(absl::PermissionDeniedError(kRemoved));
    if (core_.has_value() && !members_.PeersAreCurrent()) members_.UpdatePeers();
    if (!core_.has_value() || !failed_.ok() || applied_reported_ >= applied_) return;
    applied_reported_ = applied_;
    Step(raft::Applied{applied_});
  }
}

// Sets one timer for the earliest of all deadlines. The timer is never moved to a later time:
// firing too early costs one idle turn, which is cheaper than moving it at each message.
void Actor::Arm() {
  Instant due = Instant::Earlier(core_deadline_, bootstrap_deadline_);
  // The earliest moment at which EntryIsDue() can be true.
  if (leading() && machine_.HasDeadline()) {
    const Instant tick = NextEmptyEntryAt();
    if (!now_.Reached(tick)) due = Instant::Earlier(due, tick);
  }
  const bool waits = core_.has_value() && failed_.ok() &&
                     (core_->awaits_cluster() || core_->abstains() || core_->diverged_at() != 0);
  if (waits || members_.IsLeaderlessLearner()) due = Instant::Earlier(due, heartbeat_at_);
  if (failed_.ok()) {
    due = Instant::Earlier(due, recovery_.ask_at());
    due = Instant::Earlier(due, restart_check_.ask_at());
  }
  due = Instant::Earlier(due, requests_.held_until());
  due = Instant::Earlier(due, gate_.due());
  due = Instant::Earlier(due, reporter_.due());
  if (metrics_ != nullptr) due = Instant::Earlier(due, metrics_->deadline());
  if (due == Instant::InfiniteFuture()) return;
  const bool sooner = due.boottime_ns() < armed_.boottime_ns() ||
                      due.monotonic_raw_ns() < armed_.monotonic_raw_ns();
  if (!sooner) return;
  armed_ = Instant::Earlier(due, armed_);
  timer_ = loop_.At(armed_, [anchor = anchor_] {
    Enter(anchor, [](Actor& actor) {
      actor.armed_ = Instant::InfiniteFuture();
      actor.Schedule();
    });
  });
}

// ---- First start

void Actor::ExecuteBootstrap(Bootstrap::Output output) {
  bootstrap_deadline_ = output.deadline;
  if (output.introduced) members_.UpdatePeers();
  for (LogRecord& line : output.log) Log(line.level, line.message, std::move(line.fields));
  for (Bootstrap::Message& message : output.messages) {
    SendToPeer({message.cluster, self_, std::move(message.to), std::move(message.body)});
  }
  for (const Bootstrap::Output::Stranger& stranger : output.strangers)
    members_.OnStranger(stranger);
  for (const MemberId& who : output.lost) members_.OnLost(who);
  for (const raft::Server& member : output.moved) members_.OnMoved(member);
  for (const Peer& peer : output.hints) members_.OnHint(peer);
  if (!output.unconfirmed_removal.empty())
    ExecuteBootstrap(bootstrap_.Greet(now_, output.unconfirmed_removal, NewQuestion()));
  if (!output.yields_to.empty()) recovery_.YieldTo(output.yields_to);
  if (output.successor.has_value()) recovery_.OnSuccessor(*output.successor);
  if (output.foreign_cluster.has_value()) recovery_.OnForeignCluster(*output.foreign_cluster);
  if (output.removed && options_.wait_if_removed) {
    members_.OnToldRemoved();
  } else if (!output.stop_reason.empty()) {
    // Not just the sender's text, because earlier releases advise to discard the data.
    const char* const lost = output.stop_reason == kReplaced ? kReplaced : kReportedLost;
    return FailAndStop(absl::PermissionDeniedError(output.removed ? kRemoved : lost));
  }
  if (!output.entering.has_value()) return;
  // The member enters the cluster only once this write is durable. OnEntered() then tells the other
  // members.
  Bootstrap::Entering& entering = *output.entering;
  raft::WriteBatch batch;
  batch.hard_state = HardStateAtEntry(entering.first, newest_version_);
  if (entering.first.index != 0) batch.entries = {entering.first};
  batch.entered = entering.cluster;
  batch.data_format = DataFormatOf(batch);
  storage_->Write(std::move(batch),
                  [anchor = anchor_, entering = std::move(entering)](absl::Status status) mutable {
                    EnterFromAnywhere(anchor, [entering = std::move(entering),
                                               status = std::move(status)](Actor& actor) mutable {
                      actor.OnEntered(std::move(entering), std::move(status));
                    });
                  });
}

void Actor::OnEntered(Bootstrap::Entering entering, absl::Status status) {
  if (!status.ok()) return FailAndStop(std::move(status));
  now_ = loop_.Now();
  cluster_ = entering.cluster;
  raft::Initial initial;
  initial.hard_state = HardStateAtEntry(entering.first, newest_version_);
  if (entering.first.index != 0) initial.entries = {std::move(entering.first)};
  // An invited member does not vote for an election timeout, because the cluster is already running
  // and its leader may hold a lease. A founding member may vote at once, because no leader has
  // existed yet.
  if (entering.invited) initial.may_vote_from = now_ + options_.election_timeout_max;
  StartCore(std::move(initial));
  ExecuteBootstrap(bootstrap_.Entered(now_));
  Schedule();
}

}  // namespace tenure::member
