#include "member/volunteers/policy.h"

#include <ostream>
#include <string>
#include <utility>

#include "absl/strings/str_join.h"
#include "gtest/gtest.h"

namespace tenure::member::policy {

// NOLINTNEXTLINE(misc-use-internal-linkage): GoogleTest finds it by its namespace
void PrintTo(const Change& change, std::ostream* out) {
  *out << "+" << absl::StrJoin(change.promote, ",") << " -" << absl::StrJoin(change.remove, ",")
       << " transfer " << change.transfer_to << " invite " << change.invite;
}

namespace {

using absl::Seconds;
using Role = Member::Role;

Member Voter(std::string name, std::string place = "") {
  return {.name = std::move(name), .place = std::move(place)};
}
Member Leads(Member member) {
  member.leads = true;
  return member;
}
Member Dead(Member member) {
  member.silent_for = kPatience;
  member.is_ready = false;
  return member;
}
Member Leaves(Member member, int spent_s = 0, int left_s = 20) {
  member.shutdown = {Seconds(spent_s), Seconds(left_s)};
  return member;
}
Member Unready(Member member) {
  member.is_ready = false;
  return member;
}
Member CaughtUp(std::string name, std::string place = "") {
  return {.name = std::move(name), .role = Role::kLearner, .place = std::move(place)};
}
Member Copying(std::string name) { return Unready(CaughtUp(std::move(name))); }
Volunteer Proven(std::string name, std::string place = "") {
  return {std::move(name), std::move(place), kProven};
}

TEST(PolicyTest, HealthyClusterStaysAsItIs) {
  EXPECT_EQ(NextChange({{Leads(Voter("a")), Voter("b"), Voter("c")}, {Proven("v")}}), Change());
}

TEST(PolicyTest, LearnersThatDoNotStayGoFirst) {
  EXPECT_EQ(NextChange({{Leads(Leaves(Voter("a"))), Voter("b"), Dead(Copying("c")),
                         Leaves(CaughtUp("d"))}}),
            (Change{.remove = {"c", "d"}}));
}

TEST(PolicyTest, LeaderThatLeavesHandsOverBeforeItInvites) {
  Facts facts = {{Leads(Leaves(Voter("a"))), Leaves(Voter("b")), Voter("c")}, {Proven("v")}};
  EXPECT_EQ(NextChange(facts), Change{.transfer_to = "c"});
  facts.may_transfer = false;
  EXPECT_EQ(NextChange(facts), Change{.invite = "v"});
  facts.may_transfer = true;
  facts.members[2].is_ready = false;
  EXPECT_EQ(NextChange(facts), Change{.invite = "v"});
}

TEST(PolicyTest, SuccessorReplacesTheDeadFirstAndThenTheLeaverWithTheLeastTime) {
  EXPECT_EQ(NextChange({{Leads(Voter("a")), Leaves(Voter("b")), Dead(Voter("c")), CaughtUp("n")}}),
            (Change{{"n"}, {"c"}}));
  EXPECT_EQ(NextChange({{Leads(Leaves(Voter("a"), 0, 10)), Leaves(Voter("b"), 0, 14),
                         Leaves(Voter("c"), 0, 12), CaughtUp("n")}}),
            (Change{{"n"}, {"c"}}));
}

TEST(PolicyTest, NoVoterThatStaysMakesRoomForALeaderThatLeaves) {
  EXPECT_EQ(NextChange({{Leads(Leaves(Voter("a"))), Unready(Voter("b")), Unready(Voter("c")),
                         CaughtUp("n")}}),
            Change{.promote = {"n"}});
}

TEST(PolicyTest, NewLeaderListensBeforeItRemovesAVoterThatSeemsToStay) {
  Facts facts = {{Leads(Voter("a", "x")), Voter("b", "y"), Voter("c", "x"), Voter("d", "z")}};
  EXPECT_EQ(NextChange(facts), Change{.remove = {"c"}});
  facts.led_for = kListening / 2;
  EXPECT_EQ(NextChange(facts), Change());
}

TEST(PolicyTest, DeathAloneShrinksNothing) {
  EXPECT_EQ(NextChange({{Leads(Voter("a")), Voter("b"), Dead(Leaves(Voter("c"), 9, 1))}}),
            Change());
}

TEST(PolicyTest, SuccessorReplacesADeadVoterEvenIfMoreVotersAreWanted) {
  EXPECT_EQ(NextChange({{Leads(Voter("a")), Voter("b"), Dead(Voter("c")), CaughtUp("n")}, {}, 5}),
            (Change{{"n"}, {"c"}}));
}

TEST(PolicyTest, LeaversWithoutASuccessorGoInOneChangeWithTheDead) {
  Facts facts = {{Leads(Voter("a")), Voter("b"), Leaves(Voter("c"), 3), Leaves(Voter("d"), 4),
                  Dead(Voter("e"))},
                 {},
                 5};
  EXPECT_EQ(NextChange(facts), (Change{.remove = {"c", "d", "e"}}));
  facts.led_for = kListening / 2;
  EXPECT_EQ(NextChange(facts), Change());
}

TEST(PolicyTest, LeaverWaitsForASuccessorUntilItsLastCall) {
  const auto change_with = [](int spent_s, int left_s, const Member& other) {
    return NextChange({{Leads(Voter("a")), Leaves(Voter("b"), spent_s, left_s), other}});
  };
  EXPECT_EQ(change_with(2, 18, Voter("c")), Change());
  EXPECT_EQ(change_with(14, 6, Copying("n")), Change());
  EXPECT_EQ(change_with(15, 5, Copying("n")), Change{.remove = {"b"}});
}

TEST(PolicyTest, LeaverGoesOnlyIfAMajorityOfTheRestHasAnsweredSinceItsNotice) {
  Facts facts = {{Leads(Voter("a")), Voter("b"), Leaves(Voter("c"), 1, 4)}, {Proven("v")}};
  EXPECT_EQ(NextChange(facts), Change{.remove = {"c"}});
  facts.members[1].silent_for = Seconds(2);
  EXPECT_EQ(NextChange(facts), Change{.invite = "v"});
}

TEST(PolicyTest, LeaversKeepTheirVotesWhileNobodyStays) {
  EXPECT_EQ(NextChange({{Leads(Leaves(Voter("a"), 19, 1)), Leaves(Voter("b"), 19, 1)}}), Change());
}

TEST(PolicyTest, LeaversMakeWayForOneThatHasMuchMoreTime) {
  const Member hasty = Leaves(Voter("a"), 0, 5);
  const Member patient = Leaves(Voter("b"), 0, 11);
  EXPECT_EQ(NextChange({{Leads(hasty), patient}}), Change{.transfer_to = "b"});
  EXPECT_EQ(NextChange({{hasty, Leads(patient)}}), Change{.remove = {"a"}});
  // A hand-over would begin the successor's copy again, and gain little.
  EXPECT_EQ(NextChange({{Leads(hasty), Leaves(Voter("b"), 0, 10)}}), Change());
}

TEST(PolicyTest, OnlyOneCopyRunsWhileNoVoterStays) {
  Facts facts = {{Leads(Leaves(Voter("a"))), Leaves(Voter("b")), Copying("n")}, {Proven("v")}};
  EXPECT_EQ(NextChange(facts), Change());
  facts.members[0].shutdown.reset();
  EXPECT_EQ(NextChange(facts), Change{.invite = "v"});
}

TEST(PolicyTest, ClusterHasAtMostSevenMembers) {
  EXPECT_EQ(NextChange({{Leads(Voter("a")), Leaves(Voter("b")), Leaves(Voter("c")),
                         Leaves(Voter("d")), Leaves(Voter("e")), Copying("m"), Copying("n")},
                        {Proven("v")},
                        5}),
            Change());
}

TEST(PolicyTest, VolunteersRankByFailuresPlaceAndAge) {
  Facts facts = {{Leads(Voter("a", "x"))},
                 {{"failed", "y", kProven, 1},
                  {"crowded", "x", kProven},
                  {"just begun", "y", Seconds(1)},
                  {"unproven", "y", Seconds(9)},
                  {"old", "y", Seconds(99)},
                  {"young", "y", Seconds(11)}}};
  for (; !facts.volunteers.empty(); facts.volunteers.pop_back())
    EXPECT_EQ(NextChange(facts).invite, facts.volunteers.back().name);
}

TEST(PolicyTest, ProvenVolunteerInAnEmptyPlaceRelievesACrowdedOne) {
  const auto invited = [](Volunteer volunteer) {
    return NextChange(
               {{Leads(Voter("a", "x")), Voter("b", "x"), Voter("c", "y")}, {std::move(volunteer)}})
        .invite;
  };
  EXPECT_EQ(invited(Proven("v", "z")), "v");
  EXPECT_EQ(invited(Proven("v", "y")), "");
  EXPECT_EQ(invited(Proven("v", "")), "");
  EXPECT_EQ(invited({"v", "z", Seconds(9)}), "");
  EXPECT_EQ(invited({"v", "z", kProven, 1}), "");
  EXPECT_EQ(
      NextChange({{Leads(Voter("a", "x")), Voter("b", "x"), Voter("c", "y"), CaughtUp("v", "z")}}),
      (Change{{"v"}, {"b"}}));
}

}  // namespace
}  // namespace tenure::member::policy
