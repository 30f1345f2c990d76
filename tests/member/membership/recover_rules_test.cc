// When a disaster recovery may begin from a member's data, and what that member keeps of the
// earlier cluster.
#include <cstdint>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/member/membership/change_bench.h"

namespace tenure::member {
namespace {

using ::testing::HasSubstr;

class DisasterRecoveryRules : public ::testing::Test {
 protected:
  static std::uint64_t AskWithoutTheOthers(ChangeBench& n1) {
    return n1.Ask({.action = MemberAction::kRecover, .name = "n1", .lost = {"n2", "n3"}});
  }
  // Recovers n1 without the others. Returns the request's id once the new cluster exists, still
  // without a leader.
  static std::uint64_t BeginAlone(ChangeBench& n1) {
    n1.silent = {"n2", "n3"};
    n1.Beat(10);
    const ClusterId before = n1.cluster();
    const std::uint64_t asked = AskWithoutTheOthers(n1);
    for (int i = 0; i < 20 && n1.cluster() == before; ++i) n1.Beat();
    EXPECT_NE(n1.cluster(), before) << n1.Outcome(asked);
    return asked;
  }
};

TEST_F(DisasterRecoveryRules, IsRefusedWhileTheOthersMayStillBeAMajority) {
  const struct {
    const char* voters;
    const char* attested;            // reported lost by younger incarnations
    std::vector<std::string> named;  // named as lost by the operator
    const char* outcome;
  } cases[] = {
      {"n1 n2 n3", "", {}, "start n2 and n3 again"},
      {"n1 n2 n3", "n3", {}, "start n2 again"},
      {"n1 n2 n3", "n3", {"n2"}, "waits"},
      // Every majority of four includes one of the two remaining voters. So these two can replace
      // the lost voters.
      {"n1' n2 n3 n4", "n1' n2", {}, "start n3 and n4 again"},
      {"n1' n2 n3 n4", "n1' n2", {"n3"}, "waits"},
      {"n1' n2 n3 n4", "n1' n2 n3", {}, "waits"},
      {"n1 n2 n3 n4", "n2 n3", {}, "waits"},  // n4 cannot commit without n1
  };
  for (const auto& each : cases) {
    ChangeBench n1(each.voters);
    for (const raft::Server& lost : BenchServers(each.attested)) n1.members.OnLost(lost.id);
    const auto asked = n1.Ask({.action = MemberAction::kRecover, .name = "n1", .lost = each.named});
    EXPECT_THAT(n1.Outcome(asked), HasSubstr(each.outcome))
        << each.voters << " without " << each.attested;
  }
}

TEST_F(DisasterRecoveryRules, RecoveryImmediatelyAsksEvenTheMembersNamedAsLost) {
  ChangeBench n1("n1 n2 n3");
  AskWithoutTheOthers(n1);
  EXPECT_EQ(n1.Got<Hello>(), "n2 n3");
}

TEST_F(DisasterRecoveryRules, SucceedsAlsoIfAnotherMemberLeadsTheNewCluster) {
  ChangeBench n1("n1 n2 n3");
  const auto asked = BeginAlone(n1);
  ASSERT_EQ(n1.Outcome(asked), "waits");
  n1.HearLeader("n2");
  n1.changes.OnLeader({.name = "n2"});
  EXPECT_EQ(n1.Outcome(asked), "done");
  EXPECT_EQ(n1.Outcome(AskWithoutTheOthers(n1)), "done");
}

TEST_F(DisasterRecoveryRules, SurvivorKeepsItsAddressFromTheLogOrElseUsesItsListedOne) {
  for (const bool recorded : {true, false}) {
    ChangeBench n1(recorded ? "n1 n2 n3" : "n2 n3");
    n1.listed_address = "localhost:1";
    BeginAlone(n1);
    EXPECT_EQ(n1.configuration().voters.at(0).address, recorded ? "n1:1" : "localhost:1");
  }
}

TEST_F(DisasterRecoveryRules, MembersRemovedByTheEarlierClusterAreDroppedAsPeers) {
  ChangeBench n1("n1 n2 n3", "n4");
  n1.Lead();
  n1.Ask({MemberAction::kRemove, "n4"});
  n1.Beat();
  ASSERT_EQ(n1.addresses, "n2:1 n3:1 n4:1");
  BeginAlone(n1);
  EXPECT_EQ(n1.addresses, "n2:1 n3:1");
}

TEST_F(DisasterRecoveryRules, RecoveryClearsTheMessageAboutNotJoiningASuccessorCluster) {
  ChangeBench n1("n1 n2 n3");
  const auto successor = BenchMembers("n2", "n1 n3");
  successor->line = {{n1.cluster(), 0, 0}};
  n1.recovery.OnSuccessor({{{2, 2}, successor}, BenchId("n2")});
  ASSERT_THAT(n1.recovery.WhyAbstains().value().message, HasSubstr("n1 does not join"));
  BeginAlone(n1);
  EXPECT_EQ(n1.recovery.WhyAbstains(), std::nullopt);
}

TEST_F(DisasterRecoveryRules, ClusterLeftBeforeItSentAConfigurationIsLaterReportedAsForeign) {
  ChangeBench n1("");
  const ClusterId first = n1.cluster();
  const auto second = BenchMembers("n1 n2 n3");
  n1.recovery.OnSuccessor({{{2, 2}, second}, BenchId("n2")});
  n1.HearLeader("n2", ChangeBench::LogWith(second).entries);
  BeginAlone(n1);
  n1.recovery.OnForeignCluster({{first, BenchMembers("n4")}, BenchId("n4")});
  EXPECT_THAT(n1.recovery.Conflict(n1.Now()).value().message,
              HasSubstr("holds the data of another cluster"));
}

TEST_F(DisasterRecoveryRules, RecoveredClusterNamesOnlyItsLatest16Ancestors) {
  for (const std::uint64_t earlier : {15, 16}) {
    ChangeBench n1("");
    const auto members = BenchMembers("n1 n2 n3");
    for (std::uint64_t i = 1; i <= earlier; ++i) members->line.push_back({{9, i}, 1, 1});
    n1.HearLeader("n2", ChangeBench::LogWith(members).entries);
    const ClusterId replaced = n1.cluster();
    BeginAlone(n1);
    const std::vector<raft::Ancestor>& line = n1.configuration().line;
    ASSERT_EQ(line.size(), 16u);
    EXPECT_EQ(line.front().cluster, (ClusterId{9, earlier == 15 ? 1u : 2u}));
    EXPECT_EQ(line.back().cluster, replaced);
  }
}

}  // namespace
}  // namespace tenure::member
