// What a member does when it starts, enters a cluster, begins a disaster recovery, and stops.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <variant>

#include "member/lead_board.h"
#include "tests/member/solo.h"

namespace tenure::member {
namespace {

using ::testing::IsEmpty;

using MemberStartTest = SoloTest;

TEST_F(MemberStartTest, MemberWithoutAClusterSendsHellosAtItsHeartbeatInterval) {
  Start({.heartbeat_interval = absl::Seconds(1),
         .election_timeout_min = absl::Seconds(3),
         .election_timeout_max = absl::Seconds(6)});
  Pass(999);
  EXPECT_EQ(SentTo<Hello>(2).size(), 1u);
  Pass(1001);
  EXPECT_EQ(SentTo<Hello>(2).size(), 2u);
}

TEST_F(MemberStartTest, InvitedMemberKeepsItsRaftTermAndSendsHellosAfterARestart) {
  Start();
  Invite();
  ASSERT_EQ(Status().term, 1u);
  Start();
  EXPECT_EQ(Status().term, 1u);
  Pass(1000);
  EXPECT_GE(SentTo<Hello>(2).size(), 5u);
}

TEST_F(MemberStartTest, InvitedMemberRefusesVotesForAnElectionTimeoutAfterJoining) {
  Start();
  disk_.stalled = true;
  Invite();
  Pass(2000);
  disk_.Resume();
  Pass(599);
  Hear(Id(3), raft::VoteRequest{.term = 5});
  EXPECT_FALSE(LastTo<raft::VoteResponse>(3).granted);
  Pass(2);
  Hear(Id(3), raft::VoteRequest{.term = 5});
  EXPECT_TRUE(LastTo<raft::VoteResponse>(3).granted);
}

TEST_F(MemberStartTest, RestartedMemberSendsLogEntryOneToAVoterThatMissedTheBootstrap) {
  Resume();
  Hear(Id(3), Hello{}, ClusterId());
  EXPECT_EQ(LastTo<BootstrapPropose>(3).first.index, 1u);
}

TEST_F(MemberStartTest, TransportGetsPeerAddressesFromTheLogBeforeTheFirstMessageIsSent) {
  voters_ = {1, 2, 4};  // the member's list lacks n4
  Resume();
  EXPECT_FALSE(SentTo<AttestationQuery>(4).empty());
  EXPECT_EQ(wire_.sent_without_address, 0);
}

TEST_F(MemberStartTest, RestartedMemberIgnoresATimeoutNowMeantForItsEarlierProcess) {
  const auto offer = [this] {
    Pass(601);
    Hear(Id(2), raft::AppendRequest{.term = 2, .round = 1, .transfer = 1});
    return raft::TimeoutNow{2, 1, LastTo<raft::AppendResponse>(2).candidacy};
  };
  Follow();
  const raft::TimeoutNow earlier = offer();
  Start();
  const raft::TimeoutNow present = offer();
  Hear(Id(2), earlier);
  EXPECT_EQ(Status().term, 2u);
  Hear(Id(2), present);
  EXPECT_EQ(Status().term, 3u);
}

TEST_F(MemberStartTest, SoleVoterHasAppliedItsLogAsSoonAsItIsElected) {
  voters_ = {1};
  Resume();
  Await([this] { return !Status().leader.empty(); });
  EXPECT_EQ(Status().applied, 2u);
}

class DisasterRecoveryTest : public SoloTest {
 protected:
  void AskForRecovery() {
    silent_ = {"n2", "n3"};
    Ask({.operation =
             ChangeMembers{.action = MemberAction::kRecover, .name = "n1", .lost = {"n2", "n3"}}});
  }
};

TEST_F(DisasterRecoveryTest, SurvivorRepeatsItsHelloToSilentMembersOncePerHeartbeat) {
  Resume();
  Pass(2500);  // it waits this long for callers
  AskForRecovery();
  wire_.sent.clear();
  Pass(950);
  EXPECT_EQ(SentTo<Hello>(2).size(), 9u);
}

TEST_F(DisasterRecoveryTest, SurvivorSummonsTheOthersToTheNewClusterAsSoonAsItLeads) {
  Resume();
  AskForRecovery();
  Await([this] { return Status().leader == Id(1); });
  wire_.sent.clear();
  Pass(100);
  EXPECT_TRUE(LastTo<BootstrapPropose>(2).led);
}

TEST_F(DisasterRecoveryTest, NodeObserverSeesTheOldClustersSessionEnd) {
  Follow();
  Append(EntryOf(Opening()));
  Pass(1000);
  AskForRecovery();
  Elect();
  ASSERT_EQ(observed_events_.size(), 1u);
  EXPECT_TRUE(std::holds_alternative<SessionEndedEvent>(observed_events_[0].body));
}

// The operator chose this member's data for the recovery, however old it is. So the member must not
// erase it.
TEST_F(DisasterRecoveryTest, SurvivorKeepsRunningWhenAPeerAttestsThatItsStorageWasRolledBack) {
  silent_ = {"n2", "n3"};
  Resume();
  AskForRecovery();
  Await([this] { return Status().cluster != kOurs; });
  Hear(Id(2), Attestation{{.who = Id(1), .term = 9}, LastTo<AttestationQuery>(2).process},
       Status().cluster);
  EXPECT_EQ(stopped_, absl::OkStatus());
}

TEST_F(DisasterRecoveryTest, MemberMissingFromARecoveredClustersFirstEntryDoesNotStopAsRemoved) {
  Follow();
  Append(FirstEntry({2}));
  ASSERT_EQ(Status().applied, 3u);
  Pass(2000);
  EXPECT_EQ(stopped_, absl::OkStatus());
}

TEST_F(DisasterRecoveryTest, PendingAppendResponseIsDroppedWhenTheMemberJoinsASuccessorCluster) {
  Follow();
  disk_.stalled = true;
  Append({});
  Pass(1000);
  const ClusterId successor{8, 8};
  const auto members = Voters({1, 2});
  members->line = {{kOurs, 2, 3}};
  Hear(Id(2), BootstrapPropose{successor, {.configuration = members}, /*invitation=*/true},
       successor);
  ASSERT_EQ(Status().cluster, successor);
  wire_.sent.clear();
  disk_.Resume();
  Pass(1);
  EXPECT_THAT(SentTo<raft::AppendResponse>(2), IsEmpty());
}

using MemberStopTest = SoloTest;

TEST_F(MemberStopTest, StopAnswersAPendingStatusRequestOnTheLoop) {
  Follow();
  std::optional<bool> on_loop;
  node_->AskStatus([&](const ClusterStatus&) { on_loop = wire_.loop().OnLoop(); });
  Pass(1);
  EXPECT_EQ(on_loop, std::nullopt);
  node_->Stop();
  EXPECT_EQ(on_loop, true);
}

TEST_F(MemberStopTest, LeadershipEndsBeforeTheTransportStops) {
  LeadWithLease();
  ASSERT_EQ(node_->lead()->Leads(), 2u);
  wire_.on_stop = [lead = node_->lead()] { EXPECT_EQ(lead->Leads(), 0u); };
  wire_.loop().Post([this] { node_->Stop(); });
  Pass(0);
}

// The blocking Member::HandOver returns when this callback is destroyed. So Stop() must destroy it,
// or the caller would hang.
TEST_F(MemberStopTest, StopDestroysTheCallbackOfAPendingHandOver) {
  Lead();
  const auto held = std::make_shared<int>();
  node_->HandOver([held](absl::Status) {});
  ASSERT_EQ(held.use_count(), 2);
  node_->Stop();
  EXPECT_EQ(held.use_count(), 1);
}

TEST_F(MemberStopTest, TimersAndLateWritesPostNothingAfterStop) {
  Follow();
  disk_.stalled = true;
  Append({});
  node_->Stop();
  disk_.Resume();
  EXPECT_FALSE(world_.Step());
}

TEST_F(MemberStopTest, WorkPostedBeforeStopIsIgnored) {
  Start();
  disk_.stalled = true;
  Invite();
  wire_.loop().Post([this] { node_->Stop(); });
  disk_.Resume();
  Pass(0);
  EXPECT_TRUE(Status().cluster.empty());
}

TEST_F(MemberStopTest, DiskFailureIsNotReportedIfACallbackHasAlreadyStoppedTheMember) {
  Lead();
  node_->HandOver([this](absl::Status) { node_->Stop(); });
  disk_.write_status = absl::DataLossError("sector 7");
  Append({}, /*term=*/3);
  EXPECT_EQ(stopped_, absl::OkStatus());
}

TEST_F(MemberStopTest, CommandArrivingWithADiskFailureIsRefusedAsNotLeader) {
  Lead();
  disk_.stalled = true;
  Open();
  disk_.write_status = absl::DataLossError("sector 7");
  disk_.Resume();
  Ask(Opening());
  EXPECT_EQ(wire_.replies.at(1).refusal, Refusal::kNotLeader);
}

TEST_F(MemberStopTest, WriteIdsDoNotDecreaseWhenTheMemberErasesItsData) {
  silent_ = {"n3"};
  Follow();
  Hear(Id(3), Attestation{{.who = Id(1), .term = 9}, LastTo<AttestationQuery>(3).process});
  ASSERT_TRUE(disk_.batches.back().forget);
  EXPECT_TRUE(std::is_sorted(disk_.batches.begin(), disk_.batches.end(),
                             [](const auto& a, const auto& b) { return a.id < b.id; }));
}

}  // namespace
}  // namespace tenure::member
