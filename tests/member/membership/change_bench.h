// The membership parts of member n1, around a real Raft core. The test simulates the other members.
#ifndef TENURE_TESTS_MEMBER_MEMBERSHIP_CHANGE_BENCH_H_
#define TENURE_TESTS_MEMBER_MEMBERSHIP_CHANGE_BENCH_H_

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gtest/gtest.h"
#include "machine/codec.h"
#include "member/host.h"
#include "member/membership/changes.h"
#include "member/membership/members.h"
#include "member/membership/recovery.h"
#include "member/replies/responder.h"
#include "member/volunteers/recruiter.h"
#include "tests/member/bootstrap/lone_bootstrap.h"

namespace tenure::member {

// Makes a member's id from a short name: "n2" is incarnation 1 of n2, and "n2'" is incarnation 2.
inline MemberId BenchId(absl::string_view name) {
  return {std::string(name.substr(0, 2)), name.size() - 1};
}

inline std::vector<raft::Server> BenchServers(absl::string_view names) {
  std::vector<raft::Server> servers;
  for (const absl::string_view name : absl::StrSplit(names, ' ', absl::SkipEmpty()))
    servers.push_back({BenchId(name), BenchId(name).name + ":1"});
  return servers;
}

inline std::shared_ptr<raft::Configuration> BenchMembers(absl::string_view voters,
                                                         absl::string_view learners = "",
                                                         absl::string_view outgoing = "") {
  return std::make_shared<raft::Configuration>(raft::Configuration{
      BenchServers(voters), BenchServers(outgoing), BenchServers(learners), {}});
}

class ChangeBench final : public Host, public LifeControl, private Transport, private PortSink {
 public:
  // Entry 1 names these members. Without voters the log is empty.
  explicit ChangeBench(absl::string_view voters, absl::string_view learners = "",
                       absl::string_view outgoing = "")
      : core_({.self = self_}, LogWith(BenchMembers(voters, learners, outgoing)), now_),
        bootstrap_({.self = self_, .members = {{"n1", "n1:1"}}}, [this] { return now_; }) {
    bootstrap_.send = [this](LoneBootstrap::Message each) { Send(each.to, std::move(each.body)); };
    bootstrap_.Resume({1, 1}, std::nullopt);
    bootstrap_.directory().SetConfiguration(BenchMembers(voters, learners, outgoing));
    members.UpdatePeers();
  }

  // Lets `times` heartbeat intervals pass. The other members grant each vote and accept each entry.
  void Beat(int times = 1) {
    for (int i = 0; i < times; ++i) {
      now_ = now_ + (settings.heartbeat_interval - absl::Milliseconds(1));
      Step(raft::Timer{});
      DeliverAnswers();
      now_ = now_ + absl::Milliseconds(1);
      members.NoteLogEnd();
      changes.Advance();
      recovery.Advance();
    }
  }
  // The disk and the other members answer, and no time passes.
  void DeliverAnswers() {
    while (!due_.empty()) {
      raft::Event event = std::move(due_.front());
      due_.pop_front();
      Step(std::move(event));
    }
  }
  void Lead() {
    Beat(8);
    ASSERT_TRUE(members.MayConfigure());
  }
  // Member `who` leads in the next term, and sends `entries` as the start of its log.
  void HearLeader(absl::string_view who, std::vector<raft::Entry> entries = {}) {
    Step(raft::Received{BenchId(who), raft::AppendRequest{.term = core_.term() + 1,
                                                          .entries = std::move(entries)}});
  }
  LoneBootstrap::Output Hear(absl::string_view who, const Hello& hello) {
    return bootstrap_.Received(cluster(), BenchId(who), hello);
  }
  void DescribeSelfBy(std::function<OwnState()> describe) {
    bootstrap_.describe = std::move(describe);
  }
  static raft::Initial LogWith(std::shared_ptr<const raft::Configuration> configuration) {
    if (configuration->voters.empty()) return {.hard_state = {1, {}}};
    return {.hard_state = {1, {}},
            .entries = {{.index = 1,
                         .term = 1,
                         .kind = raft::EntryKind::kConfiguration,
                         .payload = std::make_shared<const std::string>(machine::EncodeGenesis({})),
                         .configuration = std::move(configuration)}}};
  }

  // The process of member `from` asks for a change. Returns the request's id.
  std::uint64_t Ask(ChangeMembers change, absl::string_view from = "n1") {
    const RequestRef request{from == "n1"
                                 ? *responder_.Port(responder_.OpenPort(this))
                                 : *responder_.HandleRequests(BenchId(from), {1, {}}, true),
                             ++last_number_};
    if (change.action == MemberAction::kRecover) {
      recovery.Admit(request, std::move(change));
    } else {
      changes.Admit(request, std::move(change));
    }
    return request.id;
  }
  // The state of the request from Ask(): "waits" if it has no answer yet, "done", or its error
  // message.
  std::string Outcome(std::uint64_t request) {
    responder_.Flush();
    return outcomes_.contains(request) ? outcomes_.at(request) : "waits";
  }
  // The names of the members that were sent a `Message`, in order.
  template <typename Message>
  std::string Got() const {
    std::string names;
    for (const auto& [to, body] : sent) {
      if (std::holds_alternative<Message>(body))
        absl::StrAppend(&names, names.empty() ? "" : " ", to);
    }
    return names;
  }
  const raft::Configuration& configuration() const { return core_.configuration(); }

  Instant Now() const override { return now_; }
  const raft::Core* core() const override { return &core_; }
  StepResult Step(raft::Event event) override {
    const raft::Output output = core_.Step(now_, std::move(event));
    if (output.write.has_value()) due_.emplace_back(raft::WriteDurable{output.write->id});
    for (const raft::Outgoing& outgoing : output.messages) Answer(outgoing);
    for (const raft::GatedOutgoing& gated : output.after_write) Answer(gated.outgoing);
    for (const raft::Entry& entry : output.committed) {
      if (entry.configuration != nullptr) members.OnConfiguration(entry.configuration);
    }
    return {output.proposed, output.refused};
  }

 private:
  void Answer(const raft::Outgoing& outgoing) {
    const MemberId& who = outgoing.to;
    if (silent.contains(who.name)) return;
    if (const auto* vote = std::get_if<raft::VoteRequest>(&outgoing.message)) {
      due_.emplace_back(
          raft::Received{who, raft::VoteResponse{core_.term(), vote->term, vote->pre_vote, true}});
    } else if (const auto* append = std::get_if<raft::AppendRequest>(&outgoing.message)) {
      Index match = append->prev_index + append->entries.size();
      if (stuck_at.contains(who.name)) match = std::min(match, stuck_at.at(who.name));
      due_.emplace_back(raft::Received{who, raft::AppendResponse{.term = append->term,
                                                                 .accepted = true,
                                                                 .match_index = match,
                                                                 .round = append->round,
                                                                 .candidacy = 1,
                                                                 .promise_ns = 300'000'000}});
    }
  }
  void OnMessage(ServerMessage message) override {
    for (const ClientReply& each : message.replies) {
      outcomes_[each.id] = each.message;
      if (each.refusal != Refusal::kNone) continue;
      const Reply reply = each.answer != nullptr ? *each.answer : *machine::DecodeReply(each.reply);
      outcomes_[each.id] = reply.code == ReplyCode::kOk ? "done" : reply.message;
    }
  }

  const MemberOptions& options() const override { return settings; }
  const MemberId& self() const override { return self_; }
  const std::string& address() const override { return listed_address; }
  const LifeCycle& life() const override { return bootstrap_.life(); }
  const machine::Machine& state() const override { return state_machine; }
  Index applied() const override { return core_.commit_index(); }
  std::int64_t ClusterTimeNs() const override { return 0; }
  const MemberId& leader() const override { return core_.leader(); }
  std::string LeaderAddress() const override { return ""; }
  std::string NotLeaderMessage() const override { return "does not lead"; }
  bool durable() const override { return false; }
  bool HoldsCommands() const override { return true; }
  absl::Time WallClock() const override { return absl::FromUnixSeconds(1'790'000'000); }
  void Log(LogRecord::Level /*level*/, absl::string_view line,
           std::vector<LogRecord::Field> /*fields*/) const override {
    log.emplace_back(line);
  }
  void Schedule() override {}
  void ScheduleNext() override {}
  void Send(const MemberId& to, PeerBody body) override {
    if (const auto* handshake = std::get_if<Handshake>(&body)) {
      sent.emplace_back(to.name, *handshake);
    } else {
      OnMessage(std::get<ForwardedReplies>(std::get<Forward>(body)).message);
    }
  }
  const PeerTable& peers() const override { return bootstrap_.peers(); }
  Hellos& hellos() override { return bootstrap_.hellos(); }
  std::vector<Peer> ToBeAdded() const override { return changes.ToBeAdded(); }
  void OrderToForm(std::vector<std::uint64_t>) override {}
  ClusterId BeginRecoveredCluster() override { return bootstrap_.StartRecoveredCluster(); }
  void FollowCluster(const ClusterId& cluster) override { bootstrap_.Follow(cluster); }
  absl::Status BeginTransfer(const MemberId& target) override {
    return Step(raft::Transfer{target}).refused;
  }
  void FailAndStop(absl::Status why) override { ADD_FAILURE() << why; }
  void EraseAndStop(absl::string_view why) override { ADD_FAILURE() << why; }
  ClusterStatus Status() const override { return {}; }

  Loop& loop() override { std::abort(); }  // these parts use no Loop
  absl::Status Start(const Identity&, TransportSink*) override { return absl::OkStatus(); }
  std::string bound_address() const override { return listed_address; }
  void SetPeers(absl::Span<const Peer> all) override {
    addresses.clear();
    for (const Peer& peer : all) {
      absl::StrAppend(&addresses, addresses.empty() ? "" : " ", peer.address);
      for (const std::string& earlier : peer.earlier) absl::StrAppend(&addresses, "|", earlier);
    }
  }
  void Send(Envelope) override {}
  void SendToClient(ConnectionId, ServerMessage) override {}
  void CloseClient(ConnectionId, absl::Status) override {}
  void Stop() override {}

  const MemberId self_ = BenchId("n1");
  Instant now_ = Instant() + absl::Hours(1);
  raft::Core core_;
  LoneBootstrap bootstrap_;
  Responder responder_{this, this, 100, 1};
  std::deque<raft::Event> due_;  // events for the next Beat()
  std::map<std::uint64_t, std::string> outcomes_;
  std::uint64_t last_number_ = 0;

 public:
  MemberOptions settings;
  std::string listed_address = "n1:1";
  std::set<std::string> silent;  // these members never answer
  // By member name: the highest log index that it acknowledges, to simulate a lagging member.
  std::map<std::string, Index> stuck_at;

  std::vector<std::pair<std::string, Handshake>> sent;
  mutable std::vector<std::string> log;
  // The addresses last given to the transport, such as "n2:2|n2:1 n3:1". A "|" precedes a member's
  // fallback address.
  std::string addresses;

  machine::Machine state_machine;
  Members members{this, this, &bootstrap_.directory(), &bootstrap_.admission(), {{"n1", "n1:1"}}};
  Changes changes{this, &members, &responder_};
  Recruiter recruiter{this, &members, &responder_};
  Recovery recovery{this, this, &members, &changes, &responder_};
};

}  // namespace tenure::member

#endif  // TENURE_TESTS_MEMBER_MEMBERSHIP_CHANGE_BENCH_H_
