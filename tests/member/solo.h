// One real member, n1, in virtual time. The test simulates its transport, its disk, its clients and
// the other members.
#ifndef TENURE_TESTS_MEMBER_SOLO_H_
#define TENURE_TESTS_MEMBER_SOLO_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/match.h"
#include "machine/codec.h"
#include "machine/machine.h"
#include "raft/core.h"
#include "tests/member/cluster.h"
#include "tests/member/passing_storage.h"
#include "tests/support/status.h"

namespace tenure::member {

// Records everything that the member sends.
struct SoloTransport final : Transport {
  explicit SoloTransport(Loop& on) : own_loop(on) {}
  Loop& loop() override { return own_loop; }
  absl::Status Start(const Identity&, TransportSink* to) override {
    sink = to;
    return absl::OkStatus();
  }
  std::string bound_address() const override { return "n1:1"; }
  void SetPeers(absl::Span<const Peer> all) override {
    peers.clear();
    for (const Peer& peer : all) peers.insert(peer.name);
  }
  void Send(Envelope envelope) override {
    if (!peers.contains(envelope.to.name)) ++sent_without_address;
    on_send(envelope);
    sent.push_back(std::move(envelope));
  }
  absl::Status Trouble(absl::string_view peer) const override {
    return peer == "n3" ? trouble_of_n3 : absl::OkStatus();
  }
  void SendToClient(ConnectionId, ServerMessage message) override {
    for (ClientReply& reply : message.replies) {
      if (reply.id == 0) {
        notices.push_back(reply.message);
      } else {
        replies.push_back(std::move(reply));
      }
    }
  }
  void CloseClient(ConnectionId connection, absl::Status why) override {
    closed[connection] = why.code();
  }
  void Stop() override { on_stop(); }

  Loop& own_loop;
  TransportSink* sink = nullptr;
  std::function<void(const Envelope&)> on_send;
  std::function<void()> on_stop;
  absl::Status trouble_of_n3;
  std::set<std::string> peers;
  std::vector<Envelope> sent;
  int sent_without_address = 0;
  std::vector<ClientReply> replies;
  std::vector<std::string> notices;
  std::map<ConnectionId, absl::StatusCode> closed;
};

// Storage in memory that claims to be durable, and keeps its data when the member restarts. A test
// can stall it or make it fail.
struct SoloDisk final : PassingStorage {
  SoloDisk() : PassingStorage(NewMemoryStorage()) {}
  void Write(raft::WriteBatch batch, absl::AnyInvocable<void(absl::Status) &&> done) override {
    batches.push_back(batch);
    PassingStorage::Write(std::move(batch), [](absl::Status s) { EXPECT_OK(s); });
    waiting.push_back(std::move(done));
    if (!stalled) Resume();
  }
  absl::StatusOr<raft::Payload> ReadSnapshot(Index index, std::uint64_t offset) override {
    if (!read_status.ok()) return read_status;
    return PassingStorage::ReadSnapshot(index, offset);
  }
  void PrefetchSnapshot(Index, std::uint64_t, std::size_t,
                        absl::AnyInvocable<void() &&> ready) override {
    prefetching.push_back(std::move(ready));
    if (!reads_stall) ResumeReads();
  }
  void ResumeReads() {
    reads_stall = false;
    for (auto& ready : std::exchange(prefetching, {})) std::move(ready)();
  }
  bool durable() const override { return claims_durable; }
  void Resume() {
    stalled = false;
    for (auto& done : std::exchange(waiting, {})) std::move(done)(write_status);
  }

  bool claims_durable = true;
  bool stalled = false;
  bool reads_stall = false;
  std::vector<absl::AnyInvocable<void() &&>> prefetching;
  absl::Status write_status;
  absl::Status read_status;
  std::vector<raft::WriteBatch> batches;
  std::vector<absl::AnyInvocable<void(absl::Status) &&>> waiting;
};

class SoloTest : public ::testing::Test, private NodeObserver {
 protected:
  static constexpr ClusterId kOurs{7, 7};
  static constexpr ConnectionId kConnection = 1;

  SoloTest() {
    wire_.on_send = [this](const Envelope& envelope) { PlayReceiver(envelope); };
    wire_.on_stop = [this] {  // a real transport first runs the posted work
      if (!wire_.loop().OnLoop()) Pass(0);
    };
  }

  // ---- Data

  static MemberId Id(int i, std::uint64_t incarnation = 1) {
    return {"n" + std::to_string(i), incarnation};
  }
  static raft::Payload Bytes(std::string bytes) {
    return std::make_shared<const std::string>(std::move(bytes));
  }
  static std::shared_ptr<raft::Configuration> Voters(const std::vector<int>& voters) {
    auto configuration = std::make_shared<raft::Configuration>();
    for (const int i : voters)
      configuration->voters.push_back({Id(i), Id(i).name + ":1", raft::Server::Medium::kMemory});
    return configuration;
  }
  // Entry 1 of a cluster with these voters.
  raft::Entry FirstEntry(const std::vector<int>& voters) const {
    return {.index = 1,
            .term = 1,
            .kind = raft::EntryKind::kConfiguration,
            .payload = Bytes(machine::EncodeGenesis(genesis_)),
            .configuration = Voters(voters)};
  }
  static raft::Entry EntryOf(const Command& command, int times = 1) {
    std::string payload;
    for (int i = 0; i < times; ++i)
      machine::AppendToPayload(machine::EncodeCommand(command), &payload);
    return {.kind = raft::EntryKind::kCommands, .payload = Bytes(std::move(payload))};
  }
  static Command Opening() { return Session{.key = {1, 1}}.Open(absl::Seconds(30)); }
  // An entry of about 80 kB.
  static raft::Entry LongEntry() {
    return EntryOf(Session{.id = 1}.Acquire(std::string(400, 'x'), absl::ZeroDuration()), 200);
  }

  // ---- The member

  // Ends the member's earlier process, if any, and starts the member on the current disk.
  void Start(MemberOptions options = {}) {
    Launch(std::move(options));
    Pass(0);
  }
  // Like Start(), but runs no turn of the member.
  void Launch(MemberOptions options = {}) {
    node_.reset();
    wire_.sent.clear();
    options.id = "n1";
    if (options.cluster.empty()) options.cluster = "n1=n1:1,n2=n2:1,n3=n3:1";
    options.assert_new = true;
    options.seed = options.incarnation = 1;
    options.log = [this](absl::string_view line) { log_.emplace_back(line); };
    options.audit = [this](absl::string_view line) { audit_.emplace_back(line); };
    options.on_stopped = [this](absl::Status why) { stopped_ = std::move(why); };
    node_ = Node::Start(std::move(options), &wire_, &disk_,
                        {.wall_clock = [] { return ClusterOptions().wall_clock; },
                         .observer = this,
                         .turn_bytes = turn_bytes_})
                .value();
  }
  // Starts the member on a disk that has entry 1 of a cluster of `voters_`.
  void Resume(MemberOptions options = {}) {
    EXPECT_OK(disk_.Open(Id(1)));
    disk_.Write(
        {.hard_state = raft::HardState{1, {}}, .entries = {FirstEntry(voters_)}, .entered = kOurs},
        [](absl::Status) {});
    Start(std::move(options));
    Pass(1);
  }
  // Like Resume(), and then n2 leads in term 2.
  void Follow(MemberOptions options = {}) {
    Resume(std::move(options));
    Append({});
  }
  // Like Resume(), and then the member itself leads in term 2.
  void Lead(MemberOptions options = {}) {
    Resume(std::move(options));
    Elect();
  }
  void LeadWithLease(MemberOptions options = {}) {
    Resume(std::move(options));
    node_->WatchLead();
    Elect();
  }
  // The others vote for the member and follow it from now on.
  void Elect() {
    following_ = true;
    Await([this] { return Status().leader == Id(1) && Status().applied == core_->last_index(); });
    Pass(0);
  }
  // n2 and n3 answer a Hello, which ends the LinkCheck.
  void HearLinks() {
    for (const int i : {2, 3}) Hear(Id(i), Hello{.in = true, .has_log = true});
  }
  ClusterStatus Status() const { return node_->Status(); }
  std::ptrdiff_t Logged(absl::string_view part) const {
    return std::count_if(log_.begin(), log_.end(),
                         [part](const std::string& line) { return absl::StrContains(line, part); });
  }
  // The messages of one kind that the member has sent to member `i` since its start.
  template <typename T>
  std::vector<T> SentTo(int i) const {
    std::vector<T> found;
    for (const Envelope& envelope : wire_.sent) {
      const T* body = BodyOf<T>(envelope);
      if (body != nullptr && envelope.to.name == Id(i).name) found.push_back(*body);
    }
    return found;
  }
  template <typename T>
  T LastTo(int i) const {
    const std::vector<T> all = SentTo<T>(i);
    EXPECT_FALSE(all.empty());
    return all.empty() ? T() : all.back();
  }

  // ---- Time

  void Pass(int milliseconds) { world_.RunFor(absl::Milliseconds(milliseconds)); }
  void Await(absl::FunctionRef<bool()> done) {
    EXPECT_TRUE(world_.RunUntil(done, absl::Seconds(10)));
  }

  // ---- The other members

  void Hear(const MemberId& from, PeerBody body, ClusterId cluster = kOurs) {
    wire_.sink->OnPeer({cluster, from, Id(1), std::move(body)});
    Pass(0);
  }
  // n2 sends the next entry as the leader of `term`, and marks it as committed.
  void Append(raft::Entry entry, Term term = 2) {
    const Index last = core_->last_index();
    entry.index = last + 1;
    entry.term = term;
    Hear(Id(2),
         raft::AppendRequest{term, last, core_->TermAt(last), {std::move(entry)}, last + 1, 1});
  }
  // n2 invites the free member into the cluster, without a log.
  void Invite() {
    Hear(Id(2), BootstrapPropose{.proposal = kOurs, .invitation = true});
    Hear(Id(2), BootstrapStart{kOurs, LastTo<BootstrapAccept>(2).number});
  }

  // ---- A client

  ClientRequest RequestFor(const Command& command) {
    return {.id = ++last_id_,
            .kind = IsWrite(command.operation)       ? RequestKind::kWrite
                    : IsForMember(command.operation) ? RequestKind::kMember
                                                     : RequestKind::kRead,
            .command = machine::EncodeCommand(command),
            .forward = true};
  }
  void Ask(const Command& command) {
    wire_.sink->OnClientRequests(kConnection, {RequestFor(command)});
    Pass(0);
  }
  Reply Call(const Command& command) {
    wire_.replies.clear();
    Ask(command);
    Await([this] { return !wire_.replies.empty(); });
    return machine::DecodeReply(wire_.replies.at(0).reply).value();
  }
  Session Open() {
    return {.id = std::get<SessionOpened>(Call(Opening()).result).session, .key = Opening().key};
  }

  testing::World world_{1};
  testing::VirtualNode& machine_ = world_.AddNode("n1");
  SoloTransport wire_{machine_.loop()};
  SoloDisk disk_;

  std::vector<int> voters_ = {1, 2, 3};
  machine::Genesis genesis_{.machine_version = kNewestMachineVersion};
  std::set<std::string> silent_;  // these members never answer
  // By member name: the highest log index that it acknowledges, to simulate a lagging member.
  std::map<std::string, Index> stores_only_;
  absl::Duration round_trip_ = absl::Milliseconds(1);
  std::size_t turn_bytes_ = NodeEnvironment().turn_bytes;
  bool following_ = false;
  std::uint64_t last_id_ = 0;

  std::vector<std::string> log_;
  std::vector<std::string> audit_;
  absl::Status stopped_;
  const raft::Core* core_ = nullptr;  // set by the member's observer
  std::vector<SessionEvent> observed_events_;
  std::unique_ptr<Node> node_;

 private:
  template <typename T>
  static const T* BodyOf(const Envelope& envelope) {
    using Kind = std::conditional_t<
        std::is_constructible_v<raft::Message, T>, raft::Message,
        std::conditional_t<std::is_constructible_v<Handshake, T>, Handshake, Forward>>;
    return std::get_if<T>(std::get_if<Kind>(&envelope.body));
  }
  void PlayReceiver(const Envelope& sent) {
    const std::string& name = sent.to.name;
    if (silent_.contains(name)) return;
    const auto answer = [&](PeerBody body) {
      const Envelope back{sent.cluster, {name, 1}, Id(1), std::move(body)};
      world_.After(round_trip_, [this, back] { wire_.sink->OnPeer(back); });
    };
    if (const auto* query = BodyOf<AttestationQuery>(sent))
      answer(Attestation{{.who = Id(1)}, query->process});
    if (!following_) return;
    if (const auto* report = BodyOf<Hello>(sent);
        report && report->state_index && report->answer_wanted)
      answer(Hello{.state_index = report->state_index, .state_hash = report->state_hash});
    if (const auto* vote = BodyOf<raft::VoteRequest>(sent))
      answer(raft::VoteResponse{vote->term - (vote->pre_vote ? 1 : 0), vote->term, vote->pre_vote,
                                true});
    if (const auto* append = BodyOf<raft::AppendRequest>(sent)) {
      Index match = append->prev_index + append->entries.size();
      if (stores_only_.contains(name)) match = std::min(match, stores_only_[name]);
      answer(raft::AppendResponse{.term = append->term,
                                  .accepted = true,
                                  .match_index = match,
                                  .applied = std::min(match, append->commit),
                                  .round = append->round,
                                  .transfer = append->transfer,
                                  .candidacy = 1,
                                  .promise_ns = 300'000'000});
    }
  }
  void OnStep(const ClusterId&, const raft::Core& core, const raft::Output&) override {
    core_ = &core;
  }
  void OnApplied(const ClusterId&, const raft::Entry&, absl::Span<const Command>,
                 const machine::Applied& applied, const machine::Machine&) override {
    observed_events_.insert(observed_events_.end(), applied.events.begin(), applied.events.end());
  }
};

}  // namespace tenure::member

#endif  // TENURE_TESTS_MEMBER_SOLO_H_
