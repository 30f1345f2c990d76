// When a leader refuses a change of members, when the change waits, and when it is done.
#include <utility>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/member/membership/change_bench.h"

namespace tenure::member {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::Not;

TEST(ChangeRules, MalformedChangeGetsASpecificError) {
  const std::pair<ChangeMembers, const char*> cases[] = {
      {{static_cast<MemberAction>(99), "n2"}, "upgrade it"},
      {{MemberAction::kRemove, ""}, "which member?"},
      {{MemberAction::kAdd, "n5", ""}, "at which address is n5?"},
      {{MemberAction::kAdd, "n5", "n5:1,n6=n6:1"}, "is not one host:port"},
      {{MemberAction::kAdd, "n5", "n2:1"}, "n2 is the member at n2:1"},
      {{MemberAction::kAdd, "n5", "n4:1"}, "n4 is the member at n4:1"}};
  ChangeBench n1("n1 n2 n3", "n4");
  n1.Lead();
  for (const auto& [change, mistake] : cases)
    EXPECT_THAT(n1.Outcome(n1.Ask(change)), HasSubstr(mistake));
}

TEST(ChangeRules, ChangeIsRefusedWhile64OthersAreWaiting) {
  ChangeBench n1("n1");
  n1.Lead();
  const ChangeMembers add{MemberAction::kAdd, "n2", "n2:1"};
  for (int i = 0; i < 64; ++i) ASSERT_EQ(n1.Outcome(n1.Ask(add)), "waits");
  EXPECT_THAT(n1.Outcome(n1.Ask(add)), HasSubstr("too many changes"));
}

TEST(ChangeRules, ChangeThatCannotCompleteFailsAfterTwoMinutes) {
  ChangeBench n1("n1");
  n1.Lead();
  const auto asked = n1.Ask({MemberAction::kAdd, "n2", "n2:1"});
  n1.Beat(1199);
  EXPECT_EQ(n1.Outcome(asked), "waits");
  n1.Beat(2);
  EXPECT_THAT(n1.Outcome(asked), HasSubstr("gave up after 2m"));
}

TEST(ChangeRules, EighthMemberIsRefusedUnlessItReplacesAnother) {
  ChangeBench n1("n1 n2 n3 n4 n5 n6", "n7");
  n1.Lead();
  EXPECT_EQ(n1.Outcome(n1.Ask({MemberAction::kAdd, "n8", "n8:1"})),
            "a cluster has 7 members at most");
  EXPECT_EQ(n1.Outcome(n1.Ask({MemberAction::kAdd, "n8", "n8:1", "mistyped"})),
            "a cluster has 7 members at most");
  EXPECT_EQ(n1.Outcome(n1.Ask({MemberAction::kAdd, "n8", "n8:1", "n2"})), "waits");
}

TEST(ChangeRules, OnlyOneOfTwoWaitingMembersGetsTheLastSeat) {
  ChangeBench n1("n1 n2 n3 n4 n5 n6");
  n1.Lead();
  n1.Ask({MemberAction::kAdd, "n7", "n7:1"});
  const auto second = n1.Ask({MemberAction::kAdd, "n8", "n8:1"});
  for (const char* const name : {"n7", "n8"}) {
    n1.members.OnJoiner({.id = BenchId(name), .in = true});
    n1.DeliverAnswers();
    ASSERT_TRUE(n1.members.MayConfigure());
  }
  n1.Beat();
  EXPECT_EQ(n1.configuration().learners, BenchServers("n7"));
  EXPECT_EQ(n1.Outcome(second), "a cluster has 7 members at most");
}

TEST(ChangeRules, ConcurrentChangesWaitForTheOneInProgressAndThenAllComplete) {
  ChangeBench n1("n1 n2 n3 n4");
  n1.Lead();
  const auto remove = n1.Ask({MemberAction::kRemove, "n4"});
  const auto add = n1.Ask({MemberAction::kAdd, "n2", "n2:1"});
  const auto leave = n1.Ask({MemberAction::kLeave, "n3"}, "n3");
  for (const auto asked : {remove, add, leave}) EXPECT_EQ(n1.Outcome(asked), "waits");
  n1.Beat(3);
  for (const auto asked : {remove, add, leave}) EXPECT_EQ(n1.Outcome(asked), "done");
  EXPECT_EQ(n1.configuration(), *BenchMembers("n1 n2", "n3"));
  EXPECT_THAT(n1.log, Contains("removes n4"));
  EXPECT_THAT(n1.log, Contains(HasSubstr(BenchId("n3").ToString() + " is about to stop")));
}

TEST(ChangeRules, ReplacementWaitsUntilTheNewMemberHasCaughtUp) {
  ChangeBench n1("n1 n2 n3", "n4");
  n1.stuck_at["n4"] = 0;
  n1.Lead();
  const auto asked = n1.Ask({MemberAction::kAdd, "n4", "n4:1", "n3"});
  n1.Beat(5);
  EXPECT_EQ(n1.configuration(), *BenchMembers("n1 n2 n3", "n4"));
  n1.stuck_at.clear();
  n1.Beat(3);
  EXPECT_EQ(n1.Outcome(asked), "done");
  EXPECT_EQ(n1.configuration(), *BenchMembers("n1 n2 n4"));
}

TEST(ChangeRules, ReplacementWaitsForASuccessorThatVotesButIsDown) {
  ChangeBench n1("n1 n2 n3 n4");
  n1.silent = {"n4"};
  n1.Lead();
  const auto asked = n1.Ask({MemberAction::kAdd, "n4", "n4:1", "n3"});
  n1.Beat(5);
  EXPECT_EQ(n1.configuration(), *BenchMembers("n1 n2 n3 n4"));
  n1.silent.clear();
  n1.Beat(5);
  EXPECT_EQ(n1.Outcome(asked), "done");
  EXPECT_EQ(n1.configuration(), *BenchMembers("n1 n2 n4"));
}

TEST(ChangeRules, SuccessorThatLeadsCompletesTheReplacement) {
  ChangeBench n1("n1 n2 n3 n4");
  n1.Lead();
  n1.Ask({MemberAction::kAdd, "n1", "n1:1", "n3"});
  n1.Beat(3);
  EXPECT_EQ(n1.configuration(), *BenchMembers("n1 n2 n4"));
}

TEST(ChangeRules, ReplacingANameThatIsNoMemberLogsNoRemoval) {
  ChangeBench n1("n1 n2 n3", "n4");
  n1.Lead();
  const auto asked = n1.Ask({MemberAction::kAdd, "n4", "n4:1", "n9"});
  n1.members.PromoteLearners([](const MemberId&) { return false; });
  n1.Beat(3);
  EXPECT_EQ(n1.Outcome(asked), "done");
  EXPECT_THAT(n1.log, Not(Contains("removes n9")));
}

TEST(ChangeRules, ReplacedLearnerIsRemovedEvenIfItsSuccessorVotesAlready) {
  ChangeBench n1("n1 n2 n4", "n3");
  n1.silent = {"n3"};
  n1.Lead();
  const auto asked = n1.Ask({MemberAction::kAdd, "n4", "n4:1", "n3"});
  n1.Beat(3);
  EXPECT_EQ(n1.Outcome(asked), "done");
  EXPECT_EQ(n1.configuration(), *BenchMembers("n1 n2 n4"));
}

TEST(ChangeRules, LearnerThatIsAboutToStopIsNotPromoted) {
  ChangeBench n1("n1 n2", "n3");
  n1.Lead();
  ASSERT_EQ(n1.Outcome(n1.Ask({MemberAction::kLeave, "n3"}, "n3")), "done");
  n1.Ask({MemberAction::kPromote, "n3"});
  n1.Beat(3);
  EXPECT_EQ(n1.configuration(), *BenchMembers("n1 n2", "n3"));
}

TEST(ChangeRules, TransferToTheLeaderOrAwayFromAFollowerSucceedsWithoutATransfer) {
  ChangeBench n1("n1 n2 n3");
  n1.Lead();
  EXPECT_EQ(n1.Outcome(n1.Ask({MemberAction::kTransfer, "n1"})), "done");
  EXPECT_EQ(n1.Outcome(n1.Ask({.action = MemberAction::kTransfer, .replaced = "n2"})), "done");
  EXPECT_FALSE(n1.core()->transferring());
}

TEST(ChangeRules, LastVotersLeaveWaitsWhileALearnerAnswersAndFailsOnceItIsSilent) {
  ChangeBench n1("n1", "n2");
  n1.stuck_at["n2"] = 0;
  n1.Lead();
  const auto asked = n1.Ask({MemberAction::kLeave, "n1"});
  n1.Beat(50);
  EXPECT_EQ(n1.Outcome(asked), "waits");
  n1.silent = {"n2"};
  n1.Beat(10);
  EXPECT_EQ(n1.Outcome(asked), "no other member is there");
}

TEST(ChangeRules, PauseRequestWaitsUntilTheOtherRespondingMembersAreAMajority) {
  ChangeBench n1("n1 n2 n3");
  n1.silent = {"n3"};
  n1.Lead();
  const auto asked = n1.Ask({MemberAction::kPause, "n2"}, "n2");
  n1.Beat(5);
  EXPECT_EQ(n1.Outcome(asked), "waits");
  n1.silent.clear();
  n1.Beat(2);
  EXPECT_EQ(n1.Outcome(asked), "done");
}

}  // namespace
}  // namespace tenure::member
