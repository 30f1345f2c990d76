// One member applies an entry differently, and the members find that out.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "machine/codec.h"
#include "machine/machine.h"
#include "member/lead_board.h"
#include "tenure/metrics.h"
#include "tests/member/cluster.h"
#include "tests/member/solo.h"

namespace tenure::member {
namespace {

using ::testing::HasSubstr;

class StateCheckTest : public ::testing::Test, private NodeObserver {
 protected:
  void Begin(ClusterOptions options = {}) {
    options.observer = this;
    cluster_.emplace(world_, std::move(options));
    cluster_->StartAll();
    ASSERT_TRUE(cluster_->AwaitConverged());
    leader_ = cluster_->Leader();
    follower_ = Other(*cluster_, leader_);
  }
  // Member `i` opens a second session in the next entry. Then `time` passes.
  void Spoil(int i, absl::Duration time = absl::Seconds(5)) {
    spoiled_ = i;
    OpenSessionOn(*Caller::Port(*cluster_, leader_), absl::Seconds(1), 1);
    world_.RunFor(time);
    ASSERT_EQ(spoiled_, -1);
  }
  // Writes enough entries for a trim, so that a member that lacks them needs a snapshot.
  void Fill() {
    auto port = Caller::Port(*cluster_, leader_);
    for (std::uint64_t key = 2; key < 400; ++key) OpenSessionOn(*port, absl::Seconds(1), key);
  }
  void BeginWithSnapshots() {
    Begin({.durable = true,
           .change = [](MemberOptions& options) { options.snapshot_log_bytes = 16 << 10; }});
  }
  int third() const { return 3 - leader_ - follower_; }
  // Asks the leader for a backup, until its copy is complete or refused.
  Reply BeginBackup() {
    auto port = Caller::Port(*cluster_, leader_);
    for (ReadBackup read;;) {
      Reply reply = port->AwaitReply(
          port->Send({.kind = RequestKind::kRead,
                      .command = machine::EncodeCommand(
                          {.machine_version = kNewestMachineVersion, .operation = read})}));
      const auto* const part = std::get_if<BackupPart>(&reply.result);
      if (part == nullptr || part->bytes != 0) return reply;
      read.backup = part->backup;
    }
  }
  bool TakesOver(int i) {
    auto port = Caller::Port(*cluster_, cluster_->Leader());
    port->Change(MemberAction::kTransfer, cluster_->name(i));
    return world_.RunUntil([&] { return cluster_->Leader() == i; }, absl::Seconds(3));
  }

  testing::World world_{84};
  std::optional<Cluster> cluster_;
  int leader_ = -1;
  int follower_ = -1;
  int spoiled_ = -1;

 private:
  void OnStep(const ClusterId&, const raft::Core&, const raft::Output&) override {}
  void OnApplied(const ClusterId&, const raft::Entry& entry, absl::Span<const Command>,
                 const machine::Applied&, const machine::Machine& machine) override {
    if (spoiled_ < 0 || !cluster_->machine(spoiled_).loop().OnLoop()) return;
    spoiled_ = -1;
    const_cast<machine::Machine&>(machine).Apply(entry.stamp_ns,
                                                 {Session{.key = {9, 9}}.Open(absl::Seconds(1))});
  }
};

TEST_F(StateCheckTest, FollowerThatDiffersIsNamedAndDoesNotLeadUntilItAgrees) {
  Begin({.durable = true});
  Spoil(follower_);
  const std::string name = cluster_->name(follower_);
  for (const int i : {leader_, third()}) {
    EXPECT_TRUE(cluster_->Logged(i, "its state differs from that of " + name));
    EXPECT_THAT(cluster_->Status(i).message, HasSubstr("the state of " + name + " differs"));
  }
  EXPECT_THAT(cluster_->Status(follower_).message, HasSubstr("does not lead"));
  EXPECT_FALSE(TakesOver(follower_));
  EXPECT_EQ(cluster_->Leader(), leader_);

  const MemberId before = cluster_->id(follower_);
  cluster_->Restart(follower_);  // it applies its log again, this time correctly
  EXPECT_EQ(cluster_->id(follower_), before) << "its data was erased";
  world_.RunFor(absl::Seconds(5));
  for (int i = 0; i < 3; ++i) EXPECT_EQ(cluster_->Status(i).message, "");
  EXPECT_TRUE(TakesOver(follower_));
}

TEST_F(StateCheckTest, LeaderThatDiffersStepsDownAndStaysDownWhenAnotherMemberLeaves) {
  Begin();
  Spoil(leader_);
  const int next = cluster_->Leader();
  ASSERT_THAT(next, ::testing::AllOf(::testing::Ge(0), ::testing::Ne(leader_)));
  auto port = Caller::Port(*cluster_, next);
  port->AwaitReply(port->Change(MemberAction::kRemove, cluster_->name(3 - leader_ - next)));
  world_.RunFor(absl::Seconds(5));
  EXPECT_FALSE(TakesOver(leader_));
}

// Keeps the value of one gauge, and drops all else.
struct MismatchSink final : MetricSink {
  struct Series final : Gauge {
    explicit Series(double& to) : kept(to) {}
    void Set(double value) override { kept = value; }
    double& kept;
  };
  std::unique_ptr<Counter> OpenCounter(const MetricInfo&, const MetricLabels&) override {
    return nullptr;
  }
  std::unique_ptr<Histogram> OpenHistogram(const MetricInfo&, const MetricLabels&) override {
    return nullptr;
  }
  std::unique_ptr<Gauge> OpenGauge(const MetricInfo& metric, const MetricLabels&) override {
    if (metric.name != absl::string_view("tenure_state_mismatches")) return nullptr;
    return std::make_unique<Series>(mismatches);
  }
  double mismatches = -1;
};

TEST_F(StateCheckTest, MetricCountsTheMembersThatDiffer) {
  const auto sink = std::make_shared<MismatchSink>();
  Begin({.change = [sink](MemberOptions& options) {
    if (options.id == "n1") options.metrics = sink;
  }});
  world_.RunFor(absl::Seconds(5));
  EXPECT_EQ(sink->mismatches, 0);
  Spoil(0);
  EXPECT_EQ(sink->mismatches, 2);
}

TEST_F(StateCheckTest, VerdictOutlastsARestart) {
  Begin({.durable = true});
  Spoil(follower_);
  cluster_->Kill(leader_);
  spoiled_ = follower_;
  cluster_->Restart(follower_);
  ASSERT_TRUE(cluster_->AwaitLeader());
  world_.RunFor(absl::Seconds(5));
  EXPECT_FALSE(TakesOver(follower_));
  EXPECT_THAT(cluster_->Status(follower_).message, HasSubstr("does not lead"));
}

TEST_F(StateCheckTest, DisputedStateIsCopiedNeitherToAMemberNorToABackup) {
  Begin();
  Fill();
  cluster_->Kill(third());
  Spoil(leader_, absl::ZeroDuration());
  cluster_->Start(third());
  world_.RunFor(absl::Seconds(10));
  EXPECT_FALSE(cluster_->Logged(follower_, "does not lead")) << "the right member is blamed";
  EXPECT_EQ(cluster_->Status(third()).applied, 0u);
  EXPECT_THAT(cluster_->Status(leader_).message, HasSubstr("sends no snapshot"));
  EXPECT_THAT(BeginBackup().message, HasSubstr("no snapshot or backup"));
}

TEST_F(StateCheckTest, BackupIsCompleteOnlyAfterAComparison) {
  Begin();
  EXPECT_EQ(BeginBackup().code, ReplyCode::kOk);
  Spoil(leader_, absl::ZeroDuration());
  EXPECT_NE(BeginBackup().code, ReplyCode::kOk);
}

TEST_F(StateCheckTest, MemberThatAMajorityHasContradictedHoldsUpNoSnapshot) {
  BeginWithSnapshots();
  Spoil(follower_);
  cluster_->Kill(third());
  Fill();
  cluster_->Restart(leader_);
  world_.RunFor(absl::Seconds(10));
  cluster_->Start(third());
  world_.RunFor(absl::Seconds(5));
  EXPECT_EQ(cluster_->Status(third()).applied, cluster_->Status(leader_).applied);
}

TEST_F(StateCheckTest, RemovalOfTheLeaderFailsSoonIfNoOtherMemberMayLead) {
  Begin();
  Spoil(follower_);
  auto port = Caller::Port(*cluster_, leader_);
  port->AwaitReply(port->Change(MemberAction::kRemove, cluster_->name(third())));
  const Reply reply = port->AwaitReply(port->Change(MemberAction::kRemove, cluster_->name(leader_)),
                                       absl::Seconds(2));
  EXPECT_THAT(reply.message, HasSubstr("was not removed"));
}

TEST_F(StateCheckTest, MemberThatDiffersStillElectsALeaderAfterAFailedHandOver) {
  Begin();
  Spoil(follower_);
  cluster_->node(leader_).WatchLead();
  cluster_->machine(third()).disk().Stall();
  EXPECT_FALSE(TakesOver(third()));
  EXPECT_NE(cluster_->node(leader_).lead()->Leads(), 0u);
}

TEST_F(StateCheckTest, TwoMembersReportTheDifferenceAndKeepTheirLeader) {
  Begin({.size = 2});
  Spoil(follower_);
  for (const int i : {0, 1}) EXPECT_THAT(cluster_->Status(i).message, HasSubstr("differs"));
  EXPECT_EQ(cluster_->Leader(), leader_);
  cluster_->Restart(follower_);
  EXPECT_TRUE(world_.RunUntil([&] { return IsHealthyVoter(*cluster_, leader_, follower_); },
                              absl::Seconds(10)));
}

TEST_F(StateCheckTest, HashesOfEarlierMachineVersionsAreNotCompared) {
  Begin({.machine_versions = {{0, 4}}});
  Spoil(follower_);
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(cluster_->Logged(i, "differs"));
}

using StateReportTest = SoloTest;

TEST_F(StateReportTest, ReportOfALaterEntryWaitsForThatEntry) {
  Follow();
  for (const Index index : {3, 9}) Hear(Id(3), Hello{.state_index = index, .state_hash = 1});
  EXPECT_EQ(Logged("differs"), 0);
  Append({});
  Pass(1000);
  EXPECT_EQ(Logged("differs from that of n3 after entry 3"), 1);
}

TEST_F(StateReportTest, OnlyAKeptHashOfTheSameEntryAndClusterIsCompared) {
  Follow();
  const Hello report{.state_index = Status().applied, .state_hash = Status().state_hash};
  Hear(Id(3), Hello{.state_index = report.state_index, .state_hash = 1}, {8, 8});
  Hear(Id(3, 2), Hello{.state_index = report.state_index, .state_hash = 1});
  for (int i = 0; i < 4100; ++i) {
    Append({});
    Hear(Id(3), report);
  }
  EXPECT_EQ(Logged("differs"), 0);
}

TEST_F(StateReportTest, AgreementOnAnEarlierEntryDoesNotLiftTheVerdictAfterARestart) {
  Follow();
  const Hello earlier{.state_index = Status().applied, .state_hash = Status().state_hash};
  Append({});
  for (const int i : {2, 3}) Hear(Id(i), Hello{.state_index = Status().applied, .state_hash = 1});
  Pass(1000);
  ASSERT_EQ(core_->diverged_at(), 3u);
  Start();
  Hear(Id(2), raft::AppendRequest{.term = 2, .prev_index = 2, .prev_term = 2, .commit = 2});
  ASSERT_EQ(Status().applied, earlier.state_index);
  Hear(Id(3), earlier);
  Pass(1000);
  EXPECT_EQ(core_->diverged_at(), 3u);
}

TEST_F(StateReportTest, OutvotedMemberDoesNotDisputeOnceTheConfirmingMemberIsLost) {
  Lead();
  Hear(Id(2), Hello{.state_index = Status().applied, .state_hash = 1});
  Hear(Id(3), Hello{.state_index = Status().applied, .state_hash = Status().state_hash});
  Pass(1000);
  Hear(Id(3, 2), Lost{Id(3)});
  Pass(1000);
  EXPECT_THAT(Status().message, HasSubstr("the state of n2 differs from that of n1:"));
}

TEST_F(StateReportTest, LeaderRepeatsAnUnansweredQuestion) {
  Lead();
  silent_ = {"n2"};
  Ask({.machine_version = kNewestMachineVersion, .operation = ReadBackup{}});
  Pass(250);
  EXPECT_GT(std::ranges::count_if(
                SentTo<Hello>(2),
                [](const Hello& hello) { return hello.answer_wanted && hello.state_index != 0; }),
            1);
}

TEST_F(StateReportTest, RepeatedQuestionDoesNotPutOffTheAnswer) {
  Follow();
  for (const Index index : {3, 9})
    Hear(Id(2), Hello{.answer_wanted = true, .state_index = index, .state_hash = 1});
  Append({});
  EXPECT_EQ(LastTo<Hello>(2).state_index, 3u);
}

TEST_F(StateReportTest, LeaderThatContradictsACommittedEntryIsLoggedOnce) {
  Follow();
  for (int i = 0; i < 3; ++i)
    Hear(Id(3), raft::AppendRequest{.term = 3, .prev_index = 2, .prev_term = 3});
  EXPECT_EQ(Logged("leader n3, whose log contradicts committed entry 2"), 1);
}

}  // namespace
}  // namespace tenure::member
