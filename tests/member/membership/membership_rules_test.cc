// Which members count, at which addresses they are contacted, and how removed members are notified.
#include <variant>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/member/membership/change_bench.h"

namespace tenure::member {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST(MembershipRules, LearnerCountsAsCaughtUpIfItLagsByAtMost64Entries) {
  ChangeBench n1("n1", "n2 n3");
  n1.Lead();
  n1.stuck_at = {{"n2", 6}, {"n3", 5}};
  while (n1.core()->last_index() < 70) ASSERT_TRUE(n1.Step(raft::Propose{}).proposed.has_value());
  n1.Beat(2);
  EXPECT_TRUE(n1.members.CaughtUp(BenchId("n2")));
  EXPECT_FALSE(n1.members.CaughtUp(BenchId("n3")));
}

TEST(MembershipRules, NewConfigurationIsRefusedWithoutARespondingMajorityOrDuringAnotherChange) {
  ChangeBench n1("n1 n2 n3");
  n1.silent = {"n3"};
  n1.Lead();
  EXPECT_FALSE(n1.members.Configure(*BenchMembers("n1 n3")));
  EXPECT_TRUE(n1.members.Configure(*BenchMembers("n1 n2")));
  EXPECT_THAT(n1.log, IsEmpty());
  EXPECT_FALSE(n1.members.Configure(*BenchMembers("n1")));
  EXPECT_THAT(n1.log, ElementsAre(HasSubstr("another change of members is under way")));
}

// ---- Addresses

TEST(MembershipRules, NewIncarnationJoinsAtItsNewAddress) {
  ChangeBench n1("n1 n2 n3");
  n1.silent = {"n3"};
  n1.Lead();
  n1.members.OnJoiner({.id = BenchId("n3'"), .in = true, .address = "n3:2"});
  EXPECT_THAT(n1.configuration().learners, ElementsAre(raft::Server{BenchId("n3'"), "n3:2"}));
  EXPECT_EQ(n1.addresses, "n2:1 n3:2|n3:1");
}

TEST(MembershipRules, NewAddressComesFirstForARemovedMemberAndLastForANamesake) {
  ChangeBench n1("n1 n2 n3");
  n1.Lead();
  n1.Ask({MemberAction::kRemove, "n3"});
  n1.Beat(3);
  n1.members.OnMoved({BenchId("n2'"), "n2:2"});
  n1.members.OnMoved({BenchId("n3"), "n3:2"});
  EXPECT_EQ(n1.addresses, "n2:1|n2:2 n3:2|n3:1");
}

TEST(MembershipRules, AddressGivenByOperatorIsPreferredToTheOneANewMemberReports) {
  ChangeBench n1("n1");
  n1.Lead();
  n1.Ask({MemberAction::kAdd, "n2", "n2:1"});
  EXPECT_EQ(n1.addresses, "n2:1");
  n1.members.OnJoiner({.id = BenchId("n2"), .address = "localhost:2"});
  EXPECT_EQ(n1.addresses, "n2:1");
  n1.members.OnJoiner({.id = BenchId("n2"), .address = "n2:2"});
  EXPECT_EQ(n1.addresses, "n2:1|n2:2");
}

TEST(MembershipRules, NewAddressIsIgnoredWhileTheMemberIsBeingAdded) {
  ChangeBench n1("n1 n2", "n3");
  n1.Lead();
  n1.Ask({MemberAction::kAdd, "n3", "n3:1"});
  n1.members.OnMoved({BenchId("n3"), "n3:2"});
  n1.members.OnMoved({BenchId("n2"), "n2:2"});
  EXPECT_EQ(n1.configuration().Find(BenchId("n3"))->address, "n3:1");
  EXPECT_EQ(n1.configuration().Find(BenchId("n2"))->address, "n2:2");
}

TEST(MembershipRules, MoveToLocalhostOrByALostMemberIsIgnored) {
  ChangeBench n1("n1 n2 n3");
  n1.Lead();
  n1.members.OnLost(BenchId("n3"));
  n1.members.OnMoved({BenchId("n2"), "localhost:2"});
  n1.members.OnMoved({BenchId("n3"), "n3:2"});
  EXPECT_EQ(n1.configuration(), *BenchMembers("n1 n2 n3"));
  EXPECT_EQ(n1.addresses, "n2:1 n3:1");
}

TEST(MembershipRules, TransportsPeerListCountsAsOutdatedWhenTheConfigurationChanges) {
  ChangeBench n1("n1");
  n1.Lead();
  EXPECT_TRUE(n1.members.PeersAreCurrent());
  ASSERT_TRUE(n1.members.Configure(*BenchMembers("n1", "n2")));
  EXPECT_FALSE(n1.members.PeersAreCurrent());
}

// ---- Members that are lost or do not answer

TEST(MembershipRules, LossIsRecordedOnceAndOnlyForMembers) {
  ChangeBench n1("n1 n2 n3");
  for (const char* who : {"n3", "n3", "n2'"}) n1.members.OnLost(BenchId(who));
  EXPECT_THAT(n1.log, ElementsAre(HasSubstr(BenchId("n3").ToString() + " is lost")));
  EXPECT_FALSE(n1.core()->lost(BenchId("n2'")));
}

TEST(MembershipRules, LostIncarnationThatSaysHelloIsToldToStop) {
  ChangeBench n1("n1 n2 n3");
  n1.Lead();
  n1.members.OnLost(BenchId("n3"));
  n1.members.OnJoiner({.id = BenchId("n3"), .in = true});
  ASSERT_EQ(n1.Got<NotAMember>(), "n3");
  EXPECT_TRUE(std::get<NotAMember>(n1.sent.back().second).lost);
}

TEST(MembershipRules, MemberMarksTheEarlierIncarnationThatItReplacesAsLost) {
  for (const bool replaces : {true, false}) {
    ChangeBench n1(replaces ? "n1 n2 n3" : "n1' n2", "", "n1' n2 n3");
    n1.members.AskForLosses();
    EXPECT_EQ(n1.core()->lost(BenchId("n1'")), replaces);
  }
}

TEST(MembershipRules, LeaderAsksOnlySilentMembersWhetherTheirIncarnationIsLost) {
  ChangeBench n1("n1 n2 n3");
  n1.silent = {"n3"};
  n1.Lead();
  n1.members.AskForLosses();
  EXPECT_EQ(n1.Got<LostQuery>(), "n3");
}

TEST(MembershipRules, LeaderProbesAndGreetsANewMemberUntilItHasJoined) {
  ChangeBench n1("n1", "n2");
  n1.Lead();
  n1.Ask({MemberAction::kAdd, "n2", "n2:1"});
  n1.Ask({MemberAction::kAdd, "n3", "n3:1"});
  n1.members.GreetTheAdded();
  EXPECT_EQ(n1.Got<BootstrapPropose>(), "n3");
  EXPECT_EQ(n1.Got<Hello>(), "n3");
}

// ---- Removed members

TEST(MembershipRules, LearnerAsksWhetherItWasRemovedOnlyWithoutALeader) {
  for (const bool led : {true, false}) {
    ChangeBench n1("n2 n3", "n1");
    if (led) n1.HearLeader("n2");
    n1.members.AskWhetherRemoved();
    EXPECT_EQ(n1.Got<Hello>(), led ? "" : "n2 n3");
  }
}

TEST(MembershipRules, NonMemberIsToldThatItWasRemovedOnlyIfItHasALog) {
  ChangeBench n1("n1");
  n1.Lead();
  n1.members.OnJoiner({.id = BenchId("n2"), .in = true, .has_log = false});
  n1.members.OnJoiner({.id = BenchId("n3"), .in = true, .has_log = true});
  EXPECT_EQ(n1.Got<NotAMember>(), "n3");
}

TEST(MembershipRules, MemberCountsAsRemovedOnlyIfAnEarlierConfigurationIncludedIt) {
  ChangeBench n1("n2 n3");
  n1.members.OnConfiguration(BenchMembers("n2 n3"));
  EXPECT_FALSE(n1.members.removal().is_removed());
  n1.members.OnConfiguration(BenchMembers("n2 n3", "n1"));
  n1.members.OnConfiguration(BenchMembers("n2 n3"));
  EXPECT_TRUE(n1.members.removal().is_removed());
}

TEST(MembershipRules, LeaderNotifiesOnlyTheMemberThatItRemoved) {
  ChangeBench n1("n1 n2 n3");
  n1.Lead();
  n1.Ask({MemberAction::kRemove, "n3"});
  n1.Beat();
  EXPECT_EQ(n1.Got<NotAMember>(), "n3");
}

// n1 may become the leader later, and must then tell the removed members of their removal.
TEST(MembershipRules, RemovedMembersStayInTheTransportsPeerList) {
  ChangeBench n1("n1 n2");
  for (const char* learners : {"n3 n4", "n4", ""})
    n1.members.OnConfiguration(BenchMembers("n1 n2", learners));
  EXPECT_EQ(n1.addresses, "n2:1 n3:1 n4:1");
}

TEST(MembershipRules, FollowingAnotherClusterForgetsEarlierRemovals) {
  ChangeBench n1("n2");
  n1.members.OnConfiguration(BenchMembers("n2", "n1 n3"));
  n1.members.OnConfiguration(BenchMembers("n2"));
  n1.members.Follow(BenchMembers("n4"));
  n1.members.UpdatePeers();
  EXPECT_EQ(n1.addresses, "n2:1 n4:1");
  n1.members.OnConfiguration(BenchMembers("n4"));
  EXPECT_FALSE(n1.members.removal().is_removed());
}

}  // namespace
}  // namespace tenure::member
