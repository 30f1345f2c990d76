// What a cluster owes to those who outlive the earlier one, after each of the three steps.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "machine/machine.h"
#include "member/lead_board.h"
#include "tests/backup/fixture.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::backup {
namespace {

class SuccessionFixture : public BackupFixture {
 protected:
  // The cluster is an hour old at the backup.
  void SetUp() override {
    Start();
    Execute(0, 1);
    AdvanceWallClock(absl::Hours(1));
    ValueOf(TakeBackup(client_, file_));
  }
  // The terms that the running members' leadership() shows.
  std::vector<Term> LeadingTerms() {
    std::vector<Term> terms;
    for (int i = 0; i < cluster_.size(); ++i) {
      if (!cluster_.running(i)) continue;
      cluster_.node(i).WatchLead();
      if (const Term term = cluster_.node(i).lead()->Leads()) terms.push_back(term);
    }
    return terms;
  }
  Term AwaitTerm() {
    EXPECT_TRUE(world_.RunUntil([this] { return !LeadingTerms().empty(); }, absl::Seconds(30)));
    return LeadingTerms().at(0);
  }
  Coordinator ConnectTo(const std::string& endpoints) {
    return ValueOf(
        world_.AddNode(absl::StrCat("client", ++clients_)).Open("tenure://" + endpoints));
  }
  void RestoreFirst() {
    Wipe(0);
    ASSERT_OK(Restore(0));
    cluster_.Start(0);
  }
};

// The parameter names the step. The successor of a recovery has the data of n1.
class SuccessionTest : public SuccessionFixture, public ::testing::WithParamInterface<std::string> {
 protected:
  // n1 misses what happens from now on.
  void LeaveFirstBehind() {
    world_.RunFor(absl::Seconds(1));
    Stop(0);
    ASSERT_OK(client_.CheckReady(absl::Seconds(10)));
  }
  void Succeed(Revision floor = 0) {
    AdvanceWallClock(absl::Seconds(1));
    cluster_.options().change = [floor](MemberOptions& options) { options.revision_floor = floor; };
    for (const int member : {1, 2}) Wipe(member);
    if (GetParam() != "recovery") Wipe(0);
    if (GetParam() == "restore") {
      ASSERT_OK(Restore(0, floor));
    }
    cluster_.StartAll();
    if (GetParam() == "recovery") {
      world_.RunFor(absl::Seconds(2));
      ASSERT_OK(ConnectTo("n1:1").RecoverMember("n1"));
    }
    ASSERT_TRUE(AwaitHealthy());
  }
  Term HandOverOften() {
    for (int i = 0; i < 6; ++i) {
      world_.RunFor(absl::Seconds(1));
      EXPECT_OK(client_.TransferLeadership(cluster_.Leader() == 1 ? "n3" : "n2"));
    }
    return AwaitTerm();
  }
};

TEST_P(SuccessionTest, TermsRise) {
  LeaveFirstBehind();
  const Term before = HandOverOften();
  Succeed();
  const Term after = AwaitTerm();
  EXPECT_GT(after, before);
  // They have not run ahead of the clock, from which the next cluster counts.
  WipeAll();
  AdvanceWallClock(absl::Seconds(1));
  Start();
  EXPECT_GT(AwaitTerm(), after);
}

TEST_P(SuccessionTest, RevisionFloorProtectsTermsFromAClockThatIsBehind) {
  LeaveFirstBehind();
  const Term before = HandOverOften();
  const Revision token = NextToken();
  AdvanceWallClock(-absl::Hours(24));
  Succeed(GetParam() == "recovery" ? 0 : token);  // a recovery knows where the old cluster was
  EXPECT_GT(AwaitTerm(), before);
}

TEST_P(SuccessionTest, ObserversStopShowingADeadHolder) {
  std::vector<Observer> observers;
  const auto observe = [&](const std::string& name) {
    observers.push_back(client_.mutex(name).Observe());
    observers.push_back(client_.election(name).Observe());
    for (auto it = observers.end() - 2; it != observers.end(); ++it) ASSERT_OK(it->Next());
  };
  observe("known");
  LeaveFirstBehind();
  observe("unknown");
  Coordinator holder = Connect();
  std::vector<std::pair<LockGuard, Leadership>> holds;
  for (const char* const name : {"known", "unknown"})
    holds.emplace_back(ValueOf(holder.mutex(name).Lock()),
                       ValueOf(holder.election(name).Campaign()));
  for (Observer& observer : observers) ASSERT_NE(ValueOf(observer.Next()).holder.session, 0u);
  Succeed();
  for (Observer& observer : observers) {
    const News news = ValueOf(observer.Next(absl::Seconds(30)));
    EXPECT_TRUE(news.gap) << &observer - observers.data();
    EXPECT_EQ(news.holder.session, 0u);
    EXPECT_EQ(observer.Next(absl::Seconds(1)).status().code(), absl::StatusCode::kAborted);
  }
}

TEST_P(SuccessionTest, ObserverThatIsAheadOfTheClusterGetsAGap) {
  LeaveFirstBehind();
  Succeed();
  client_ = Connect();
  const Revision ahead = NextToken() + (Revision{1} << 40);
  EXPECT_TRUE(ValueOf(client_.election("e").Observe(ahead).Next(absl::Seconds(5))).gap);
  Observer from_now_on = client_.election("e").Observe(~Revision{0});
  EXPECT_EQ(from_now_on.Next(absl::Seconds(1)).status().code(), absl::StatusCode::kAborted);
  const Leadership lead = ValueOf(client_.election("e").Campaign());
  const News news = ValueOf(from_now_on.Next(absl::Seconds(1)));
  EXPECT_FALSE(news.gap);
  EXPECT_EQ(news.holder.token, lead.term());

  // A client could repeat its command without end if that were answered at once.
  machine::Machine machine;
  ASSERT_OK(machine.Start({.machine_version = kNewestMachineVersion, .limits = {}}, 0));
  const InstanceKey key = {1, 2};
  const Reply opened =
      machine.Apply(0, {{.key = key, .operation = OpenSession{.ttl_ns = 10'000'000'000}}})
          .replies[0];
  const Command observe = {.session = std::get<SessionOpened>(opened.result).session,
                           .key = key,
                           .sequence = 1,
                           .operation = Observe{.name = "e", .after = ahead}};
  EXPECT_TRUE(std::holds_alternative<Observing>(machine.Apply(0, {observe}).replies[0].result));
}

TEST_P(SuccessionTest, ClientThatAsksOneMemberGetsThatMembersStatus) {
  std::vector<Coordinator> askers;
  for (int i = 0; i < 3; ++i)
    ASSERT_OK(askers.emplace_back(ConnectTo(cluster_.address(i))).Status(kPatience));
  LeaveFirstBehind();
  Succeed();
  AwaitTerm();
  for (int i = 0; i < 3; ++i) {
    const ClusterStatus status = ValueOf(askers[i].Status(absl::Seconds(10)));
    EXPECT_EQ(status.answered_by.name, cluster_.name(i));
    EXPECT_EQ(status.cluster, cluster_.Status(0).cluster);
  }
}

INSTANTIATE_TEST_SUITE_P(Steps, SuccessionTest, ::testing::Values("start", "recovery", "restore"),
                         [](const auto& step) { return step.param; });

// ---- A restored cluster that waits

using RestoredWaitTest = SuccessionFixture;

TEST_F(RestoredWaitTest, RestoredMajorityWaitsWhileTheLastOldVoterServes) {
  for (const char* const name : {"n1", "n2"}) ASSERT_OK(client_.RemoveMember(name));
  const LockGuard held = ValueOf(client_.mutex("x").Lock());
  Wipe(1);
  cluster_.machine(2).Pause();  // it answers late
  RestoreFirst();
  cluster_.Start(1);
  world_.RunFor(absl::Milliseconds(2500));
  cluster_.machine(2).Resume();
  world_.RunFor(absl::Minutes(2));
  ASSERT_TRUE(cluster_.Logged(0, "makes a voter of n2"));
  EXPECT_THAT(LeadingTerms(), ::testing::ElementsAre(cluster_.Status(2).term));
  for (const int member : {0, 1})
    EXPECT_THAT(cluster_.Status(member).not_ready, HasSubstr("n3 belongs to cluster"));
  EXPECT_THAT(cluster_.Status(0).message, ::testing::Not(HasSubstr("member add")));
  EXPECT_EQ(cluster_.Status(0).members.back().role, "learner");
  EXPECT_EQ(Connect().mutex("x").TryLock().status().code(), absl::StatusCode::kAborted);
  EXPECT_TRUE(held.Valid());

  const Term old_term = AwaitTerm();
  const Revision old_token = NextToken();
  Wipe(2);
  EXPECT_GT(AwaitTerm(), old_term);
  cluster_.Start(2);  // the client has known only this member since the removals
  ASSERT_TRUE(world_.RunUntil([&] { return !held.Valid(); }, absl::Seconds(10)));
  EXPECT_GT(NextToken(), old_token);
}

TEST_F(RestoredWaitTest, WaitingMemberNeitherLeadsNorTakesNewClientsNorAlarmsTheOthers) {
  RestoreFirst();
  LeadingTerms();  // each member now asks for a lease
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(LeadingTerms().size(), 1u);
  EXPECT_FALSE(cluster_.Status(0).waits_for_start);
  EXPECT_OK(Connect().mutex("x").TryLock());
  for (const int member : {1, 2}) {
    EXPECT_THAT(cluster_.Status(member).message,
                HasSubstr("n1 waits in a cluster that was restored"));
    EXPECT_THAT(cluster_.Status(member).message, HasSubstr("To use the backup"));
    EXPECT_FALSE(cluster_.Logged(member, "If this member's is wrong"));
  }
  // A change of members goes to the cluster that serves, too.
  EXPECT_EQ(ValueOf(Connect().RemoveMember("n1")).cluster, cluster_.Status(1).cluster);
}

TEST_F(RestoredWaitTest, LeaderSaysSoIfAnOldClusterWakesUpBesideIt) {
  for (const char* const name : {"n1", "n2"}) ASSERT_OK(client_.RemoveMember(name));
  Wipe(1);
  cluster_.machine(2).Pause();
  RestoreFirst();
  cluster_.Start(1);
  ASSERT_TRUE(world_.RunUntil([&] { return cluster_.Logged(0, "begins the restored cluster"); },
                              absl::Seconds(30)));
  world_.RunFor(absl::Seconds(10));
  cluster_.machine(2).Resume();
  world_.RunFor(absl::Seconds(10));
  EXPECT_THAT(cluster_.Status(0).message, HasSubstr("both may grant the same locks"));
}

TEST_F(RestoredWaitTest, LeaderNamesAMemberWhoseProgramIsTooOld) {
  WipeAll();
  RestoreFirst();
  cluster_.options().machine_versions[1] = kNewestMachineVersion - 1;
  cluster_.Start(1);
  world_.RunFor(absl::Seconds(10));
  EXPECT_THAT(cluster_.Status(0).message, HasSubstr("n2 runs a program that is too old"));
}

TEST_F(RestoredWaitTest, ClientsErrorSaysWhatTheClusterWaitsFor) {
  WipeAll();
  RestoreFirst();
  EXPECT_THAT(MessageOf(Connect().CheckReady()),
              HasSubstr("start n2 and n3 with any old data moved aside"));
  EXPECT_THAT(MessageOf(client_.CheckReady()), HasSubstr("restored cluster that does not serve"));
}

TEST_F(RestoredWaitTest, MembersPassTheProbeWhileTheyWaitForLaterOnes) {
  WipeAll();
  cluster_.AddMachine();
  RestoreFirst();
  for (const int member : {0, 1}) {
    world_.RunFor(absl::Seconds(10));
    EXPECT_NE(cluster_.Status(member).not_ready, "");
    EXPECT_TRUE(cluster_.Status(member).waits_for_start) << member;
    cluster_.Start(member + 1);
  }
  AwaitTerm();
  EXPECT_FALSE(cluster_.Status(0).waits_for_start);
}

}  // namespace
}  // namespace tenure::backup
