// When the other members agree to a recovery from n1's data, when n1 follows another cluster, and
// which member n1 advises an operator to recover.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "machine/codec.h"
#include "member/membership/recovery.h"
#include "tests/member/bootstrap/one_bootstrap.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::StartsWith;

// The fixture is the host of n1's Recovery. The log of n1 ends at entry 5 of term 2. The voters n2
// and n3 are lost. Their next incarnations are learners, and answer as `others_` says.
class RecoveryAgreementTest : public OneBootstrap, public Host, public LifeControl {
 protected:
  struct Script {
    MemberId id;
    ClusterId cluster;
    Hello says;
  };
  // Records the names of the peers, and the reply to the operator.
  struct Wire final : Transport {
    Loop& loop() override { std::abort(); }
    absl::Status Start(const Identity&, TransportSink*) override { return absl::OkStatus(); }
    std::string bound_address() const override { return ""; }
    void SetPeers(absl::Span<const Peer> all) override {
      peers.clear();
      for (const Peer& peer : all) peers.push_back(peer.name);
    }
    void Send(Envelope) override {}
    void SendToClient(ConnectionId, ServerMessage message) override {
      refusal = machine::DecodeReply(message.replies.at(0).reply).value().message;
    }
    void CloseClient(ConnectionId, absl::Status) override {}
    void Stop() override {}

    std::vector<std::string> peers;
    std::string refusal;
  };

  RecoveryAgreementTest() {
    three_.learners = {{young_n2_, "h:2"}, {young_n3_, "h:3"}};
    three_.line = {{kAncestor, 1, 1}};
    Reset();
  }
  void Reset() {
    StartIn(three_);
    raft::Initial initial{.hard_state = {2, {}}, .entries = {EntryOne(three_)}};
    for (Index i = 2; i <= 5; ++i) initial.entries.push_back({.index = i, .term = 2});
    core_.emplace(raft::Options{.self = n1_}, std::move(initial), now_);
    for (const MemberId& id : {n2_, n3_}) core_->Step(now_, raft::AttestLost{id});
    recovery_.emplace(this, this, &members_, &changes_, &responder_);
    boot_->describe = [this] {
      return OwnState{.log_end = log_end(), .recovers = recovery_->is_under_way()};
    };
    boot_->send = [this](LoneBootstrap::Message each) {
      sent_.messages.push_back(std::move(each));
    };
    others_ = {{"n2", {young_n2_}}, {"n3", {young_n3_}}};
    sent_ = {};
    wire_.refusal.clear();
    recovered_ = false;
  }

  static Hello Holds(Index index, bool led = false) {
    return {.in = true, .has_log = true, .led = led, .last_term = 2, .last_index = index};
  }
  void AskToRecover(std::vector<std::string> lost = {}) {
    recovery_->Admit({responder_.Connection(1), 1},
                     {.action = MemberAction::kRecover, .name = "n1", .lost = std::move(lost)});
  }
  // The other members answer the questions that n1 has sent, and n1 runs a turn. No time passes.
  void RoundTrip() {
    const Output sent = std::exchange(sent_, {});
    for (const LoneBootstrap::Message& message : sent.messages) {
      const Hello* question = std::get_if<Hello>(&message.body);
      if (question == nullptr || !others_.contains(message.to.name)) continue;
      Script& other = others_[message.to.name];
      if (message.to.incarnation != 0 && message.to != other.id) continue;
      other.says.number = question->number;
      Hear(other.id, other.says, other.cluster);
    }
    recovery_->Advance();
    responder_.Flush();
  }
  // Runs until the request is decided. Returns "recovered", or why it was refused.
  std::string Decision() {
    for (int i = 0; i < 100 && !recovered_ && wire_.refusal.empty(); ++i) {
      Pass(100);
      RoundTrip();
    }
    return recovered_ ? "recovered" : wire_.refusal;
  }
  std::string DecisionIfN2Says(ClusterId cluster, const Hello& says) {
    Reset();
    others_["n2"] = {young_n2_, cluster, says};
    AskToRecover();
    return Decision();
  }
  std::string Advice() {
    Pass(60'000);  // earlier answers expire
    recovery_->AskWhoHolds();
    RoundTrip();
    return recovery_->MajorityLost().value_or(Condition()).message;
  }
  // A cluster that was recovered from n1's cluster, with n9 as its only voter. It inherited n1's
  // log up to `index`.
  OtherCluster Successor(ClusterId cluster, Index index = 5) const {
    return {
        {cluster, Shared({.voters = {{unlisted_, "h:9"}}, .line = {{life().cluster(), 2, index}}})},
        unlisted_};
  }
  OtherCluster LedByN2(ClusterId cluster, bool includes_this_member = true) const {
    return {{cluster, Shared({.voters = three_.voters})}, n2_, includes_this_member};
  }

  Instant Now() const override { return now_; }
  const MemberOptions& options() const override { return options_; }
  const MemberId& self() const override { return n1_; }
  const std::string& address() const override { return list_[0].address; }
  const LifeCycle& life() const override { return boot_->life(); }
  const raft::Core* core() const override { return &*core_; }
  const machine::Machine& state() const override {
    static const machine::Machine kEmpty;
    return kEmpty;
  }
  Index applied() const override { return 0; }
  std::int64_t ClusterTimeNs() const override { return 0; }
  const MemberId& leader() const override { return leader_; }
  std::string LeaderAddress() const override { return ""; }
  std::string NotLeaderMessage() const override { return ""; }
  bool durable() const override { return durable_; }
  bool HoldsCommands() const override { return false; }
  absl::Time WallClock() const override { return absl::FromUnixSeconds(1'790'000'000); }
  void Log(LogRecord::Level /*level*/, absl::string_view ancestors,
           std::vector<LogRecord::Field> /*fields*/) const override {
    log_.emplace_back(ancestors);
  }
  void Schedule() override {}
  void ScheduleNext() override {}
  void Send(const MemberId&, PeerBody) override {}
  Host::StepResult Step(raft::Event event) override {
    return {.refused = core_->Step(now_, std::move(event)).refused};
  }
  const PeerTable& peers() const override { return boot_->peers(); }
  Hellos& hellos() override { return boot_->hellos(); }
  std::vector<Peer> ToBeAdded() const override { return {}; }
  void OrderToForm(std::vector<std::uint64_t>) override {}
  ClusterId BeginRecoveredCluster() override {
    recovered_ = true;
    return boot_->StartRecoveredCluster();
  }
  void FollowCluster(const ClusterId& cluster) override { boot_->Follow(cluster); }
  absl::Status BeginTransfer(const MemberId&) override { return absl::OkStatus(); }
  void FailAndStop(absl::Status why) override { boot_->life().Fail(std::move(why)); }
  void EraseAndStop(absl::string_view why) override { boot_->life().Fail(absl::AbortedError(why)); }
  ClusterStatus Status() const override { return {}; }

  MemberOptions options_;
  MemberId leader_;
  bool durable_ = true;
  bool recovered_ = false;
  mutable std::vector<std::string> log_;
  std::map<std::string, Script> others_;
  Output sent_;
  Wire wire_;
  std::optional<raft::Core> core_;
  Members members_{this, &wire_, &boot_->directory(), &boot_->admission(), list_};
  Responder responder_{this, &wire_, 10, 1};
  Changes changes_{this, &members_, &responder_};
  std::optional<Recovery> recovery_;
};

// ---- The member that an operator chose

TEST_F(RecoveryAgreementTest, OnlyAPresentAnswerOfTheNamedMemberOutweighsWhatOthersHaveHeard) {
  for (const bool is_empty_now : {false, true}) {
    Reset();
    boot_->directory().Introduce({"n9", "h:9"});
    others_["n9"] = {unlisted_, kOurs, Holds(6)};
    others_["n2"].says.newer_logs = {{"n9", "h:9", 2, 6}};
    Advice();
    others_.erase("n9");
    if (is_empty_now) others_["n9"] = {{"n9", 19}};
    AskToRecover();
    EXPECT_THAT(Decision(), StartsWith(is_empty_now ? "recovered" : "n9 held more"));
  }
}

TEST_F(RecoveryAgreementTest, RecoveryTakesTwoRoundTripsAndItsQuestionCarriesTheSurvivorsLogEnd) {
  AskToRecover();
  RoundTrip();
  const Hello question = Sent<Hello>(sent_).at(0);
  EXPECT_TRUE(question.recovers);
  EXPECT_EQ(question.last_term, 2u);
  EXPECT_EQ(question.last_index, 5u);
  RoundTrip();
  EXPECT_TRUE(recovered_);
}

TEST_F(RecoveryAgreementTest, RecoverySucceedsIfThePeersLogIsNotNewerIsAbsentOrIsOfAnAncestor) {
  EXPECT_EQ(DecisionIfN2Says(kOurs, Holds(5)), "recovered");
  EXPECT_EQ(DecisionIfN2Says(kForeign, {.in = true}), "recovered");
  EXPECT_EQ(DecisionIfN2Says(kAncestor, Holds(9)), "recovered");
}

TEST_F(RecoveryAgreementTest, RecoveryIsRefusedIfAPeerHasANewerLogAnotherClusterOrALeader) {
  EXPECT_THAT(DecisionIfN2Says(kOurs, Holds(6)), StartsWith("n2 holds more than n1"));
  EXPECT_THAT(DecisionIfN2Says(kForeign, Holds(1)), StartsWith("n2 belongs to cluster"));
  EXPECT_THAT(DecisionIfN2Says(kAncestor, Holds(1, /*led=*/true)), HasSubstr("has a leader"));
  EXPECT_THAT(DecisionIfN2Says(kOurs, Holds(1, /*led=*/true)), StartsWith("n2 hears a leader"));
}

TEST_F(RecoveryAgreementTest, RecoveryIsRefusedIfASilentMemberIsNotNamedAsLost) {
  others_.clear();
  AskToRecover();
  EXPECT_THAT(Decision(), StartsWith("n2 and n3 do not answer"));
  wire_.refusal.clear();
  AskToRecover({"n2"});
  EXPECT_THAT(Decision(), StartsWith("n3 does not answer"));
}

TEST_F(RecoveryAgreementTest, NewerLogOfAMemberNamedAsLostStillPreventsRecoveryIfItAnswers) {
  for (const Index index : {5, 6}) {
    Reset();
    others_["n2"] = {young_n2_, kOurs, Holds(index)};
    AskToRecover({"n2"});
    EXPECT_THAT(Decision(), StartsWith(index == 5 ? "recovered" : "n2 holds more"));
  }
}

TEST_F(RecoveryAgreementTest, MemberThatGoesSilentBeforeAgreeingIsNamedInTheError) {
  const Script n2 = others_.extract("n2").mapped();
  AskToRecover();
  Pass(4500);
  RoundTrip();
  others_["n2"] = n2;
  RoundTrip();
  others_.erase("n2");
  EXPECT_THAT(Decision(), StartsWith("n2 does not answer"));
}

TEST_F(RecoveryAgreementTest, DuplicateAnswerToTheFirstRoundDoesNotCompleteARecovery) {
  AskToRecover();
  const Output first = sent_;
  RoundTrip();
  sent_ = first;
  RoundTrip();
  EXPECT_FALSE(recovered_);
}

TEST_F(RecoveryAgreementTest, MemberThatRestartsBeforeAgreeingToARecoveryIsAskedAgain) {
  AskToRecover();
  RoundTrip();
  others_["n2"].id.incarnation = 22;
  RoundTrip();
  EXPECT_FALSE(recovered_);
  EXPECT_EQ(Decision(), "recovered");
}

TEST_F(RecoveryAgreementTest, RecoveryAsksAllMembersAgainIfTheSurvivorsLogGrowsMeanwhile) {
  AskToRecover();
  RoundTrip();
  const raft::AppendRequest late{
      .term = 2, .prev_index = 5, .prev_term = 2, .entries = {{.index = 6, .term = 2}}};
  Step(raft::Received{young_n2_, late});
  ASSERT_EQ(core_->last_index(), 6u);
  RoundTrip();
  EXPECT_FALSE(recovered_);
  RoundTrip();
  RoundTrip();
  EXPECT_TRUE(recovered_);
}

TEST_F(RecoveryAgreementTest, RecoveryIsRefusedIfAnotherMemberIsRecoveringFromANewerLog) {
  AskToRecover();
  Hello question = Holds(6);
  question.answer_wanted = question.recovers = true;
  recovery_->YieldTo(Hear(young_n2_, question, kOurs).yields_to);
  EXPECT_THAT(Decision(), StartsWith("n2 is being recovered"));
}

TEST_F(RecoveryAgreementTest, RecoveryRecordsTheOldLogsEndAsALimitUnlessAllMembersAnswered) {
  durable_ = false;
  AskToRecover();
  ASSERT_EQ(Decision(), "recovered");
  EXPECT_EQ(
      core_->configuration().line.back(),
      (raft::Ancestor{kOurs, std::numeric_limits<Term>::max(), std::numeric_limits<Index>::max()}));
  Reset();
  others_.erase("n3");
  AskToRecover({"n3"});
  ASSERT_EQ(Decision(), "recovered");
  EXPECT_EQ(core_->configuration().line.back(), (raft::Ancestor{kOurs, 2, 5}));
}

// ---- Other clusters

TEST_F(RecoveryAgreementTest, MemberThatJoinsASuccessorClusterSendsHellosToItsMembers) {
  recovery_->OnSuccessor(Successor(kForeign));
  EXPECT_EQ(life().cluster(), kForeign);
  EXPECT_THAT(wire_.peers, ElementsAre("n2", "n3", "n9"));
  ASSERT_TRUE(now_.Reached(boot_->Pop().deadline));
  boot_->Timer();
  ASSERT_EQ(Sent<Hello>(sent_).size(), 3u);
  EXPECT_EQ(sent_.messages.back().to.name, "n9");
  EXPECT_EQ(sent_.messages.back().cluster, kForeign);
}

TEST_F(RecoveryAgreementTest, MemberWithoutALogReportsARecoveryOnlyIfThereWasOne) {
  core_.emplace(raft::Options{.self = n1_}, raft::Initial{.hard_state = {1, {}}}, now_);
  recovery_->OnForeignCluster(LedByN2(kForeign));
  EXPECT_EQ(life().cluster(), kForeign);
  recovery_->OnSuccessor(Successor({4, 4}));
  EXPECT_THAT(log_, ElementsAre(StartsWith("entered cluster " + kForeign.ToString()),
                                HasSubstr("was recovered from cluster " + kForeign.ToString())));
}

TEST_F(RecoveryAgreementTest, MemberWithANewerLogDoesNotJoinASuccessorClusterAndLogsItOnce) {
  for (int i = 0; i < 2; ++i) {
    recovery_->OnSuccessor(Successor(kForeign, 4));
    EXPECT_THAT(log_, ElementsAre(HasSubstr("n1 does not join")));
  }
  EXPECT_THAT(recovery_->WhyAbstains().value().message, HasSubstr("n1 does not join"));
  EXPECT_EQ(life().cluster(), kOurs);
  recovery_->OnSuccessor(Successor({4, 4}));
  EXPECT_EQ(recovery_->WhyAbstains(), std::nullopt);
}

TEST_F(RecoveryAgreementTest,
       RecoveredClustersAncestorsIncludeClustersJoinedWithoutGettingAnEntry) {
  const ClusterId second{4, 4};
  recovery_->OnSuccessor(Successor(kForeign));
  recovery_->OnSuccessor(Successor(second));
  AskToRecover();
  ASSERT_EQ(Decision(), "recovered");
  std::vector<ClusterId> ancestors;
  for (const raft::Ancestor& each : core_->configuration().line) ancestors.push_back(each.cluster);
  EXPECT_THAT(ancestors, ElementsAre(kAncestor, kOurs, kForeign, second));
}

TEST_F(RecoveryAgreementTest, ClusterLeftSixteenRecoveriesAgoIsStillReportedAsHavingTheSameOrigin) {
  for (std::uint64_t i = 1; i <= 16; ++i) recovery_->OnSuccessor(Successor({4, i}));
  recovery_->OnForeignCluster(LedByN2(kOurs));
  EXPECT_THAT(recovery_->Conflict(now_).value().message, HasSubstr("both have the same origin"));
}

TEST_F(RecoveryAgreementTest, FailedMemberIgnoresSuccessorAndForeignClusters) {
  boot_->life().Fail(absl::DataLossError("damaged"));
  recovery_->OnSuccessor(Successor(kForeign));
  recovery_->OnForeignCluster(LedByN2(kAncestor));
  EXPECT_EQ(life().cluster(), kOurs);
  EXPECT_THAT(log_, IsEmpty());
}

TEST_F(RecoveryAgreementTest,
       ForeignClusterStopsAMemberOnlyIfItNamesItAndItIsDurableAndLeaderless) {
  recovery_->OnForeignCluster(LedByN2(kForeign, /*includes_this_member=*/false));
  leader_ = n3_;
  recovery_->OnForeignCluster(LedByN2(kForeign));
  leader_ = {};
  durable_ = false;
  recovery_->OnForeignCluster(LedByN2(kForeign));
  EXPECT_OK(failure());
  EXPECT_THAT(log_, ElementsAre(HasSubstr("the data of another cluster")));
  durable_ = true;
  recovery_->OnForeignCluster(LedByN2(kForeign));
  EXPECT_TRUE(absl::IsAlreadyExists(failure())) << failure();
}

// ---- Without an operator's request

TEST_F(RecoveryAgreementTest, RecoveryAdviceNamesTheMemberWithTheNewestLog) {
  others_["n2"] = {young_n2_, kForeign, {.in = true}};
  EXPECT_THAT(Advice(), HasSubstr("tenure member recover n1"));
  others_["n2"] = {young_n2_, kOurs, Holds(9)};
  others_["n3"] = {young_n3_, kOurs, Holds(7)};
  EXPECT_THAT(Advice(), HasSubstr("tenure member recover n2"));
  others_["n2"].says.led = true;
  EXPECT_THAT(Advice(),
              EndsWith("n2 has the newest data, and may still hear a leader: wait a moment"));
}

TEST_F(RecoveryAgreementTest, RecoveryAdviceNamesTheMembersThatDoNotAnswer) {
  EXPECT_THAT(Advice(), Not(HasSubstr("--lost")));
  others_.erase("n3");
  EXPECT_THAT(Advice(), HasSubstr("; n3 does not answer"));
  others_.clear();
  EXPECT_THAT(Advice(), EndsWith("(--lost=n2,n3)"));
}

TEST_F(RecoveryAgreementTest, EmptyClusterStartsOverOnlyOnAnswersGivenSinceItsLastLeader) {
  recovery_->AskWhoHolds();
  RoundTrip();
  leader_ = n1_;
  recovery_->AskWhoHolds();
  EXPECT_THAT(sent_.messages, IsEmpty());
  leader_ = {};
  recovery_->MaybeStartOver();
  EXPECT_OK(failure());
  recovery_->AskWhoHolds();
  RoundTrip();
  recovery_->MaybeStartOver();
  EXPECT_TRUE(absl::IsAborted(failure())) << failure();
}

}  // namespace
}  // namespace tenure::member
