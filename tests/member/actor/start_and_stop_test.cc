// What a member does when it starts, enters a cluster, begins a disaster recovery, and stops.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "member/lead_board.h"
#include "tenure/member.h"
#include "tests/member/solo.h"
#include "tests/support/matchers.h"

namespace tenure::member {
namespace {

using for_testing::FailsWith;
using ::testing::HasSubstr;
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

TEST_F(MemberStartTest, TrimmedLogWithoutASnapshotIsRefusedAsDataLoss) {
  struct Trimmed final : PassingStorage {
    using PassingStorage::PassingStorage;
    absl::StatusOr<Recovered> Open(const MemberId& self) override {
      Recovered found;
      found.self = self;
      found.cluster = kOurs;
      found.trimmed_through = 1;
      return found;
    }
  } storage(NewMemoryStorage());
  EXPECT_THAT(Node::Start({.id = "n1", .cluster = "n1=n1:1"}, &wire_, &storage, {}).status(),
              FailsWith(absl::StatusCode::kDataLoss, "begins after entry 1"));
}

TEST_F(MemberStartTest, FirstEntryThatBeginsNoClusterStopsTheMemberWithDataLoss) {
  Start();
  Invite();
  ASSERT_OK(stopped_);
  Hear(Id(2), raft::AppendRequest{.term = 2, .entries = {{.index = 1, .term = 2}}, .commit = 1});
  EXPECT_THAT(stopped_, FailsWith(absl::StatusCode::kDataLoss, "first entry must be"));
}

TEST_F(MemberStartTest, NullTransportOrStorageIsRefused) {
  const auto start = [](std::unique_ptr<Transport> transport, std::unique_ptr<Storage> storage) {
    return Member::Start({.id = "n1", .cluster = "n1=n1:1"}, std::move(transport),
                         std::move(storage))
        .status();
  };
  const absl::Status refusal =
      absl::InvalidArgumentError("a member needs a transport and a storage");
  EXPECT_EQ(start(nullptr, NewMemoryStorage()), refusal);
  EXPECT_EQ(start(std::make_unique<SoloTransport>(machine_.loop()), nullptr), refusal);
}

TEST_F(MemberStartTest, ProposalWithAnUnreadableGenesisIsRefused) {
  Start();
  BootstrapPropose unreadable{kOurs, FirstEntry(voters_)};
  unreadable.first.payload = Bytes("?");
  Hear(Id(2), unreadable, ClusterId());
  EXPECT_EQ(Logged("n2's proposal cannot be followed"), 1);
  EXPECT_THAT(SentTo<BootstrapAccept>(2), IsEmpty());
  Hear(Id(2), BootstrapPropose{kOurs, FirstEntry(voters_)}, ClusterId());
  EXPECT_EQ(LastTo<BootstrapAccept>(2).proposal, kOurs);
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
  const std::vector<Hello> hellos = SentTo<Hello>(2);
  EXPECT_EQ(std::ranges::count_if(hellos, [](const Hello& each) { return each.number != 0; }), 9);
}

TEST_F(DisasterRecoveryTest, SurvivorProbesTheOthersToTheNewClusterAsSoonAsItLeads) {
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

// n1's log lacks n4, which may have been added later.
class UnknownMemberInRecoveryTest : public SoloTest {
 protected:
  // Returns the reply. Until then, `speak` runs once in each heartbeat interval.
  Reply Recover(std::vector<std::string> lost, absl::FunctionRef<void()> speak) {
    silent_ = {"n2", "n3", "n4"};
    wire_.replies.clear();
    Ask({.operation = ChangeMembers{
             .action = MemberAction::kRecover, .name = "n1", .lost = std::move(lost)}});
    for (int i = 0; i < 100 && wire_.replies.empty(); ++i) {
      speak();
      Pass(100);
    }
    return machine::DecodeReply(wire_.replies.at(0).reply).value();
  }
};

TEST_F(UnknownMemberInRecoveryTest, MemberOfAnotherClusterForbidsRecoveryUntilItIsNamedLost) {
  Resume({.cluster = "n1=n1:1,n2=n2:1,n3=n3:1,n4=n4:1"});
  Pass(2500);  // it waits this long for callers
  const auto answer = [this] {
    Hear(Id(4), Hello{.in = true, .has_log = true, .number = LastTo<Hello>(4).number}, {8, 8});
  };
  const Reply refusal = Recover({"n2", "n3"}, answer);
  EXPECT_THAT(refusal.message, HasSubstr("n4 belongs to cluster"));
  EXPECT_THAT(refusal.message, HasSubstr("tenure status --endpoints=n4:1"));
  EXPECT_EQ(Status().cluster, kOurs);
  EXPECT_EQ(Recover({"n2", "n3", "n4"}, answer).code, ReplyCode::kOk);
  EXPECT_NE(Status().cluster, kOurs);
}

TEST_F(UnknownMemberInRecoveryTest, IgnoredCallerForbidsRecoveryUntilItIsNamedLost) {
  Resume({.require_tls = true});
  const auto call = [this] { Hear(Id(4), raft::VoteRequest{.term = 5}); };
  EXPECT_THAT(Recover({"n2", "n3"}, call).message,
              HasSubstr(R"("n4" speaks as a member that n1 does not know)"));
  EXPECT_EQ(Status().cluster, kOurs);
  EXPECT_EQ(Recover({"n2", "n3", "n4"}, call).code, ReplyCode::kOk);
  EXPECT_NE(Status().cluster, kOurs);
}

TEST_F(UnknownMemberInRecoveryTest, IgnoredCallerOfAnotherClusterDoesNotForbidRecovery) {
  Resume({.require_tls = true});
  const auto call = [this] { Hear(Id(4), BootstrapStart{{8, 8}, 1}, {8, 8}); };
  EXPECT_EQ(Recover({"n2", "n3"}, call).code, ReplyCode::kOk);
  EXPECT_EQ(Logged(R"("n4" speaks as a member)"), 1);
}

}  // namespace
}  // namespace tenure::member
