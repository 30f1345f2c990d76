// A member ignores senders that are not members of its cluster (strangers).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "tests/member/solo.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

class RosterTest : public SoloTest {
 protected:
  static MemberOptions WithTls(std::string list = "") {
    MemberOptions options;
    options.cluster = std::move(list);
    options.require_tls = true;
    return options;
  }
  static constexpr char kFour[] = "n1=n1:1,n2=n2:1,n3=n3:1,n4=n4:1";

  // Member `i` claims to lead. Returns whether the member under test follows it.
  bool Follows(int i) {
    Hear(Id(i), raft::AppendRequest{.term = core_->term() + 1});
    return Status().leader == Id(i);
  }
  void LoseLeader() {
    Await([this] { return Status().leader.empty(); });
  }
  // Member `i` answers n1's last question about who leads, and names `leader`.
  void SayWhoLeads(int i, const std::string& leader) {
    ServerMessage answer;
    answer.replies.push_back({.id = 1,
                              .refusal = Refusal::kNotLeader,
                              .view = std::make_shared<ClusterView>(
                                  ClusterView{.member = Id(i).name, .leader = leader})});
    Hear(Id(i), ForwardedReplies{LastTo<ForwardedRequests>(2).origin, answer});
  }
  static BootstrapPropose Probe(const std::vector<int>& voters, ClusterId cluster = kOurs) {
    return {.proposal = cluster,
            .first = {.kind = raft::EntryKind::kConfiguration, .configuration = Voters(voters)},
            .invitation = true,
            .led = true};
  }
};

TEST_F(RosterTest, RaftMessagesFromANonMemberChangeNeitherLeaderNorTerm) {
  for (const bool tls : {true, false}) {
    if (tls) {
      Follow(WithTls());
    } else {
      Start();
      Append({});
    }
    EXPECT_FALSE(Follows(9));
    Hear(Id(9), raft::AppendResponse{.term = 7});
    Hear(Id(9), raft::VoteResponse{.term = 7});
    EXPECT_EQ(Status().term, 2);
    EXPECT_EQ(Status().leader, Id(2));
  }
}

TEST_F(RosterTest, WithTlsALeaderlessMemberNeitherFollowsNorVotesForANonMember) {
  Resume(WithTls());
  Pass(5000);
  EXPECT_FALSE(Follows(9));
  Hear(Id(9), raft::VoteRequest{.term = 7, .last_index = 99, .last_term = 6});
  EXPECT_THAT(SentTo<raft::VoteResponse>(9), ::testing::IsEmpty());
  EXPECT_EQ(Status().term, 1);
}

TEST_F(RosterTest, WithoutTlsALeaderlessMemberFollowsAnUnknownLeader) {
  Resume();
  EXPECT_TRUE(Follows(9));
}

TEST_F(RosterTest, HandshakesFromNonMembersNeitherStopTheMemberNorChangeItsCluster) {
  silent_ = {"n3"};  // so that the restart check is still running
  Resume(WithTls(kFour));
  Hear(Id(9), Attestation{{.who = Id(1), .term = 9}, LastTo<AttestationQuery>(3).process});
  Hear(Id(4), NotAMember{.reason = "stop", .lost = true});
  auto successor = Voters({1, 9});
  successor->line.push_back({kOurs, 9, 9});
  BootstrapPropose probe = Probe({}, {8, 8});
  probe.first.configuration = successor;
  Hear(Id(9), probe, {8, 8});
  EXPECT_OK(stopped_);
  EXPECT_EQ(Status().cluster, kOurs);
}

TEST_F(RosterTest, RemovedMemberIsNotFollowedAlthoughTheStaticListNamesIt) {
  Follow(WithTls());
  Append({.kind = raft::EntryKind::kConfiguration, .configuration = Voters({1, 2})});
  EXPECT_FALSE(Follows(3));
  LoseLeader();
  Pass(5000);
  EXPECT_FALSE(Follows(3));
}

TEST_F(RosterTest, UnknownLeaderIsFollowedOnceAKnownMemberNamesItAsLeader) {
  Resume(WithTls());
  EXPECT_FALSE(Follows(4));
  SayWhoLeads(9, "n4");
  EXPECT_FALSE(Follows(4));
  SayWhoLeads(2, "n4");
  EXPECT_FALSE(Follows(9));
  EXPECT_TRUE(Follows(4));
}

TEST_F(RosterTest, UnknownLeaderIsFollowedOnlySoonAfterAKnownMembersProbeNamesIt) {
  Resume(WithTls());
  Hear(Id(4), Probe({1, 2, 3, 4}));
  EXPECT_FALSE(Follows(4));
  Hear(Id(2), Probe({1, 2, 3, 4}));
  Pass(5000);
  EXPECT_FALSE(Follows(4));
  Hear(Id(2), Probe({1, 2, 3, 4}));
  EXPECT_TRUE(Follows(4));
}

TEST_F(RosterTest, LeaderNamedOnlyInTheStaticListIsFollowedOnceNoMemberReportsALeader) {
  Resume(WithTls(kFour));
  for (int second = 0; second < 5; ++second) {
    EXPECT_FALSE(Follows(4));
    SayWhoLeads(2, "n3");
    Pass(1000);
  }
  Pass(3000);
  EXPECT_TRUE(Follows(4));
}

TEST_F(RosterTest, MemberWithoutAClusterJoinsAnUnlistedLeaderOnlyIfAListedMemberVouches) {
  Start(WithTls());
  Hear(Id(9), Probe({1, 8, 9}));
  Hear(Id(9), BootstrapPropose{.proposal = kOurs, .invitation = true});
  EXPECT_THAT(SentTo<BootstrapAccept>(9), ::testing::IsEmpty());
  EXPECT_FALSE(wire_.peers.contains("n8"));
  Hear(Id(2), Probe({1, 2, 9}));
  Hear(Id(9), BootstrapPropose{.proposal = kOurs, .invitation = true});
  EXPECT_THAT(SentTo<BootstrapAccept>(9), ::testing::SizeIs(1));
}

TEST_F(RosterTest, LogLinesAboutIgnoredNonMembersAreLimited) {
  Resume(WithTls());
  for (int round = 0; round < 50; ++round) {
    for (int i = 10; i < 110; ++i) Follows(i);
    Pass(100);
  }
  EXPECT_EQ(Logged("\"n10\" speaks as a member"), 1);
  EXPECT_EQ(Logged("speaks as a member"), 17);
  EXPECT_THAT(audit_, ::testing::Contains(::testing::HasSubstr("speaks as a member")));
  EXPECT_THAT(Status().message, ::testing::HasSubstr("for whom no member vouches"));
}

TEST_F(RosterTest, StatusNamesAMemberThatStaysUnreachable) {
  Lead();
  HearLinks();
  wire_.trouble_of_n3 = absl::UnavailableError("it does not connect");
  EXPECT_EQ(Status().message, "");
  Pass(4000);
  EXPECT_EQ(Status().message, "n3 cannot be reached: it does not connect");
}

TEST(RosterInCluster, LaggingMemberCatchesUpFromALeaderAddedWhileItWasDown) {
  testing::World world(3);
  ClusterOptions options{.durable = true};
  options.change = [](MemberOptions& member) {
    member.require_tls = true;
    if (member.id != "n4") member.cluster = "n1=n1:1,n2=n2:1,n3=n3:1";
  };
  Cluster cluster(world, std::move(options));
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  cluster.Kill(2);
  world.RunFor(absl::Seconds(3));
  const int fourth = cluster.AddMachine();
  cluster.Start(fourth);
  for (const MemberAction action :
       {MemberAction::kAdd, MemberAction::kPromote, MemberAction::kTransfer}) {
    auto port = Caller::Port(cluster, cluster.Leader());
    const std::string address = action == MemberAction::kAdd ? cluster.address(fourth) : "";
    port->Await(port->Change(action, "n4", address), absl::Seconds(20));
    world.RunFor(absl::Seconds(2));
  }
  ASSERT_EQ(cluster.Leader(), fourth);
  cluster.Start(2);
  EXPECT_TRUE(cluster.AwaitConverged());
  EXPECT_EQ(cluster.Status(2).leader, cluster.id(fourth));
  EXPECT_FALSE(cluster.Logged(2, "ignores"));
}

}  // namespace
}  // namespace tenure::member
