// Single scenes of replicas under dns://, on virtual time.
#include <algorithm>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "protocol/conditions/lists.h"
#include "tests/sim/churn/fleet.h"
#include "tests/support/status.h"

namespace tenure::sim::churn {
namespace {

using absl::Seconds;
using client_internal::ReplicaBoard;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class VolunteersTest : public ::testing::Test {
 protected:
  static bool Settles(Fleet& fleet, absl::Duration limit = Seconds(15)) {
    return fleet.RunUntil([&] { return fleet.IsSettled(); }, limit);
  }
  static void Begin(Fleet& fleet, int replicas, const PodOptions& options = {}) {
    for (int i = 0; i < replicas; ++i) fleet.Add(options);
    fleet.Order(*fleet.Staying().front());
    ASSERT_TRUE(Settles(fleet));
    fleet.RunFor(Seconds(15));
  }
  void Begin(int replicas, const PodOptions& options = {}) { Begin(fleet_, replicas, options); }
  Pod& AVolunteer() {
    std::vector<Pod*> pods = fleet_.Staying();
    for (Pod* const voter : fleet_.Voters()) std::erase(pods, voter);
    return *pods.at(0);
  }
  ClusterStatus Status() { return fleet_.LeadersStatus().value(); }

  for_testing::World world_{1};
  Fleet fleet_{&world_, "shop", 3};
};

TEST_F(VolunteersTest, DeadVoterIsReplacedWithinFiveSeconds) {
  Begin(4);
  for (const int which : {0, 1}) {  // the leader, and then a follower
    fleet_.Kill(*fleet_.Voters().at(which));
    EXPECT_TRUE(Settles(fleet_, Seconds(5))) << which;
    fleet_.Add();
    fleet_.RunFor(Seconds(5));
  }
}

TEST_F(VolunteersTest, DeathAloneDoesNotShrinkTheCluster) {
  Begin(3);
  fleet_.Kill(*fleet_.Voters().at(1));
  fleet_.RunFor(Seconds(30));
  EXPECT_EQ(Status().members.size(), 3u);
}

TEST_F(VolunteersTest, DeploymentLogsNoWarning) {
  Begin(4);
  for (Pod* const old : fleet_.Staying()) old->warnings.clear();
  for (Pod* const old : fleet_.Staying()) {
    fleet_.Add();
    fleet_.RunFor(Seconds(1));
    fleet_.Terminate(*old);
  }
  fleet_.RunFor(Seconds(90));
  for (const Pod& pod : fleet_.pods()) EXPECT_THAT(pod.warnings, IsEmpty()) << pod.name;
  EXPECT_EQ(Status().message, "");
}

TEST_F(VolunteersTest, NoMemberSendsToADepartedVoterAfterAMinute) {
  Begin(3);
  const auto messages_in_ten_seconds = [this] {
    const std::uint64_t before = world_.network().messages_sent();
    fleet_.RunFor(Seconds(10));
    return static_cast<double>(world_.network().messages_sent() - before);
  };
  fleet_.RunFor(Seconds(60));
  const double at_first = messages_in_ten_seconds();
  for (int i = 0; i < 5; ++i) {
    fleet_.Add();
    fleet_.Terminate(*fleet_.Voters().back());
    ASSERT_TRUE(Settles(fleet_));
  }
  fleet_.RunFor(Seconds(65));
  EXPECT_NEAR(messages_in_ten_seconds(), at_first, at_first / 20);
}

TEST_F(VolunteersTest, VotersSpreadOverPlaces) {
  Begin(3, {.place = "west"});
  EXPECT_TRUE(conditions::Has(Status().conditions, ConditionKind::kVotersSharePlace));
  fleet_.Add({.place = "east"});
  fleet_.Add({.place = "north"});
  fleet_.Add({.place = "north"});
  fleet_.RunFor(Seconds(20));
  const ClusterStatus status = Status();
  std::vector<std::string> places;
  places.reserve(status.members.size());
  for (const MemberStatus& member : status.members) places.push_back(member.place);
  EXPECT_THAT(places, ::testing::UnorderedElementsAre("west", "east", "north"));
  EXPECT_EQ(status.volunteers, 3u);
  EXPECT_THAT(status.conditions, IsEmpty());
}

TEST_F(VolunteersTest, CanaryThatHasAllVotesRaisesNoMachineVersion) {
  constexpr std::uint32_t kOlder = kNewestMachineVersion - 1;
  Begin(4, {.machine_version = kOlder});
  Pod& old_volunteer = AVolunteer();
  for (int i = 0; i < 3; ++i) fleet_.Add();
  fleet_.RunFor(Seconds(11));
  for (Pod* const voter : fleet_.Voters()) fleet_.Terminate(*voter);
  fleet_.RunFor(absl::Minutes(6));
  ASSERT_FALSE(std::ranges::contains(fleet_.Voters(), &old_volunteer));
  old_volunteer.node->Pause();
  fleet_.RunFor(Seconds(30));
  old_volunteer.node->Resume();
  EXPECT_EQ(Status().machine_version, kOlder);
  EXPECT_THAT(Status().message, HasSubstr(old_volunteer.name));

  fleet_.Terminate(old_volunteer, Seconds(1));
  fleet_.RunFor(Seconds(10));
  EXPECT_EQ(Status().machine_version, kNewestMachineVersion);

  const Pod& rolled_back = fleet_.Add({.machine_version = kOlder});
  fleet_.RunFor(Seconds(3));
  EXPECT_THAT(rolled_back.facts().why_unfit, HasSubstr("machine version"));
  EXPECT_THAT(Status().message, HasSubstr("cannot become voters: " + rolled_back.name));
  EXPECT_EQ(Status().volunteers, 0u);
}

TEST_F(VolunteersTest, ReplicaKnowsWhetherTheLeaderReachesIt) {
  Begin(3);
  for (const Pod* const voter : fleet_.Voters())
    world_.network().SetLink(voter->options.address, "closed:1", false);
  const Pod& closed = fleet_.Add({.address = "closed:1"});
  const Pod& open = fleet_.Add();
  fleet_.RunFor(Seconds(15));
  EXPECT_TRUE(open.facts().was_reached);
  EXPECT_FALSE(closed.facts().was_reached);
  EXPECT_THAT(Status().message, HasSubstr("cannot become voters: " + closed.name + "."));
}

TEST_F(VolunteersTest, VoterThatWasRemovedAndAddedAgainKeepsItsDataThroughAHandOver) {
  Begin(3);
  const std::vector<Pod*> voters = fleet_.Voters();
  const Coordinator& admin = voters[0]->coordinator;
  for (const Pod* const follower : {voters[1], voters[2]}) {
    ASSERT_OK(admin.RemoveMember(follower->name, Seconds(5)));
    admin.AddMember(follower->name, follower->options.address, Seconds(5), [](const auto&) {});
    ASSERT_TRUE(Settles(fleet_));
  }
  fleet_.Add();
  fleet_.Terminate(*voters[0]);
  EXPECT_TRUE(Settles(fleet_));
}

TEST_F(VolunteersTest, VoterThatIsCutOffKeepsItsDataThroughItsShutdown) {
  Begin(3);
  Pod& voter = *fleet_.Voters().at(1);
  world_.network().Isolate(*voter.node);
  fleet_.Terminate(voter);
  fleet_.RunFor(Fleet::kShutdownLimit);
  EXPECT_TRUE(voter.stopped_as_member);
}

TEST_F(VolunteersTest, VoterErasesItsDataOnlyAtTheSecondNoMemberSinceItLostItsLeader) {
  Begin(3);
  Pod& voter = *fleet_.Voters().at(1);
  // Plays one answer that says "no member", as a deposed leader can give it.
  const auto member_after_one_more = [&] {
    voter.board->Update(
        [&](ReplicaBoard::Facts& facts) { facts.left_out_at = voter.node->loop().Now(); });
    fleet_.RunFor(Seconds(20));
    return voter.facts().member;
  };
  world_.network().Isolate(*voter.node);
  // This one arrives before the member misses its leader.
  ASSERT_EQ(member_after_one_more(), ReplicaBoard::Member::kInCluster);
  ASSERT_EQ(member_after_one_more(), ReplicaBoard::Member::kInCluster);
  EXPECT_EQ(member_after_one_more(), ReplicaBoard::Member::kFree);
}

TEST_F(VolunteersTest, ForgottenVoterBecomesFreeAlthoughMostOfItsNoticesFail) {
  Begin(4);
  Pod& forgotten = *fleet_.Voters().at(1);
  world_.network().Isolate(*forgotten.node);
  fleet_.RunFor(Seconds(10));
  for (Pod* const known : fleet_.Voters()) {
    fleet_.Add();
    fleet_.Terminate(*known);
    fleet_.RunFor(Seconds(30));
  }
  const auto is_free = [&] { return forgotten.facts().member == ReplicaBoard::Member::kFree; };
  for (int i = 0; i < 10 && !is_free(); ++i) {
    world_.network().MendAll();
    fleet_.RunFor(Seconds(3));
    world_.network().Isolate(*forgotten.node);
    fleet_.RunFor(Seconds(5));
  }
  EXPECT_TRUE(is_free());
}

TEST_F(VolunteersTest, HastyLeaverDoesNotLeaveTheLeaderWithADeadVoter) {
  Begin(5);
  const std::vector<Pod*> voters = fleet_.Voters();
  fleet_.Kill(*voters[1]);
  fleet_.RunFor(absl::Milliseconds(100));
  fleet_.Terminate(*voters[2], Seconds(5));
  EXPECT_TRUE(Settles(fleet_));
}

TEST_F(VolunteersTest, ReplicaThatHasKnownAClusterTakesNoOrderAndGivesTheSteps) {
  Begin(4);
  Pod& survivor = AVolunteer();
  EXPECT_EQ(fleet_.StatusOf(survivor).message, "");
  for (Pod* const voter : fleet_.Voters()) fleet_.Kill(*voter);
  fleet_.RunFor(Seconds(10));
  fleet_.Order(survivor);
  fleet_.RunFor(Seconds(10));
  const ClusterStatus status = fleet_.StatusOf(survivor);
  EXPECT_TRUE(status.cluster.empty());
  EXPECT_THAT(status.message, AllOf(HasSubstr("stop all replicas"), HasSubstr("init --form")));
  EXPECT_THAT(survivor.warnings, ::testing::Contains(HasSubstr("init --form")));

  Pod& fresh = fleet_.Add();
  fleet_.RunFor(Seconds(5));
  EXPECT_THAT(fleet_.StatusOf(fresh).message,
              AllOf(HasSubstr("`tenure init`"), HasSubstr("`tenure init --form`")));
}

TEST_F(VolunteersTest, LastVoterGivesTheCommandToRecover) {
  Begin(3);
  const std::vector<Pod*> voters = fleet_.Voters();
  fleet_.Kill(*voters[0]);
  fleet_.Kill(*voters[1]);
  fleet_.RunFor(Seconds(10));
  Pod& fresh = fleet_.Add();
  fleet_.RunFor(Seconds(5));
  fleet_.Order(fresh);
  fleet_.RunFor(Seconds(5));
  EXPECT_TRUE(fleet_.StatusOf(fresh).cluster.empty());

  for_testing::VirtualNode& node = world_.AddNode("operator");
  Coordinator coordinator = node.Open("tenure://" + voters[2]->options.address).value();
  ASSERT_OK(
      coordinator.RecoverMember(voters[2]->name, {.lost = {voters[0]->name, voters[1]->name}}));
  fleet_.Add();
  EXPECT_TRUE(Settles(fleet_));
}

TEST_F(VolunteersTest, ReplicaThatHasOnlyMetAClusterWithoutALeaderTakesNoOrder) {
  Begin(3);
  const std::vector<Pod*> voters = fleet_.Voters();
  fleet_.Kill(*voters[0]);
  fleet_.Kill(*voters[1]);
  fleet_.RunFor(Seconds(10));
  Pod& fresh = fleet_.Add();
  fleet_.RunFor(Seconds(5));
  fleet_.dns = [&fresh] { return std::vector{fresh.options.address}; };
  fleet_.RunFor(Seconds(5));
  fleet_.Order(fresh);
  fleet_.RunFor(Seconds(5));
  EXPECT_TRUE(fleet_.StatusOf(fresh).cluster.empty());
  EXPECT_THAT(fleet_.StatusOf(fresh).message, HasSubstr("stop all replicas"));
}

TEST_F(VolunteersTest, NewReplicaChoosesNeitherOfTwoClusters) {
  Fleet other(&world_, "other", 3);
  Begin(3);
  Begin(other, 4);
  // The stale address leads to a replica without a vote, which names its leader.
  std::vector<Pod*> others = other.Staying();
  for (Pod* const voter : other.Voters()) std::erase(others, voter);
  std::vector<std::string> addresses = fleet_.Addresses();
  addresses.push_back(others.at(0)->options.address);
  fleet_.dns = [&addresses] { return addresses; };

  Pod& fresh = fleet_.Add();
  fleet_.RunFor(Seconds(10));
  EXPECT_TRUE(fresh.facts().cluster.empty());
  EXPECT_THAT(fresh.warnings, ::testing::Contains(HasSubstr("two clusters")));
  fleet_.Order(fresh);
  fleet_.RunFor(Seconds(5));
  EXPECT_EQ(fresh.facts().member, ReplicaBoard::Member::kFree);

  addresses.pop_back();
  fleet_.RunFor(Seconds(2));
  EXPECT_EQ(fresh.facts().cluster, Status().cluster);
}

TEST_F(VolunteersTest, SilentAddressDelaysANewReplicaByASecond) {
  Begin(4);
  AVolunteer().node->Pause();
  Pod& fresh = fleet_.Add();
  const auto has_chosen = [&fresh] { return !fresh.facts().cluster.empty(); };
  EXPECT_FALSE(fleet_.RunUntil(has_chosen, absl::Milliseconds(900)));
  EXPECT_TRUE(fleet_.RunUntil(has_chosen, absl::Milliseconds(300)));
}

TEST_F(VolunteersTest, FreeMemberJoinsOnlyTheClusterOfItsClient) {
  Fleet other(&world_, "other", 3);
  Begin(4);
  Begin(other, 1);
  Pod& volunteer = AVolunteer();
  EXPECT_FALSE(other.Staying()
                   .front()
                   ->coordinator.AddMember(volunteer.name, volunteer.options.address, Seconds(5))
                   .ok());
  EXPECT_TRUE(volunteer.facts().last_cluster_of_member.empty());
}

TEST_F(VolunteersTest, VotersThatAllStopWaitForLateSuccessors) {
  Begin(3, {.has_disk = true});
  const ClusterId cluster = Status().cluster;
  for (Pod* const pod : fleet_.Staying()) fleet_.Terminate(*pod);
  fleet_.RunFor(Seconds(10));
  fleet_.Add();
  ASSERT_TRUE(Settles(fleet_, Seconds(9)));
  EXPECT_EQ(Status().cluster, cluster);
  for (const Pod& pod : fleet_.pods()) EXPECT_FALSE(pod.stopped_as_member) << pod.name;
}

TEST_F(VolunteersTest, FullStoreSaysWhatItHoldsAndWhatALargerOneNeeds) {
  Begin(3);
  Coordinator& coordinator = fleet_.Voters().at(1)->coordinator;
  const auto pay = [&](const std::string& key) {
    const auto handler = [](Attempt&) { return std::string(30'000, 'x'); };
    return coordinator.idempotency("payments").Execute(key, "", handler).status();
  };
  absl::Status status;
  for (int i = 0; status.ok(); ++i) status = pay(absl::StrCat(i));
  EXPECT_THAT(status.message(), AllOf(HasSubstr("the limit is 134217728"),
                                      HasSubstr("about four keys a second for a day")));
}

}  // namespace
}  // namespace tenure::sim::churn
