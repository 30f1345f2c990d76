// Operators' mistakes: volumes that are missing and return, a recovery from a member that lags, and
// removed members that start again.
#include <initializer_list>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tenure/coordinator.h"
#include "tests/member/cluster.h"
#include "tests/member/solo.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class Mistakes : public ::testing::Test {
 protected:
  using Some = std::initializer_list<int>;

  ~Mistakes() override { user_.Kill(); }

  void Form() {
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.AwaitConverged());
    first_ = cluster_.Status(0).cluster;
    Pass(1);
  }
  void Pass(int seconds) { world_.RunFor(absl::Seconds(seconds)); }
  void Kill(Some members) {
    for (const int i : members) cluster_.Kill(i);
  }
  void Restart(Some members) {
    for (const int i : members) cluster_.Restart(i);
  }
  void StartWithoutVolumes(Some members) {
    Kill(members);
    for (const int i : members) {
      cluster_.machine(i).disk().Copy();
      cluster_.machine(i).disk().Wipe();
    }
    Restart(members);
  }
  void StartWithVolumes(Some members) {
    Kill(members);
    for (const int i : members) cluster_.machine(i).disk().GoBack();
    Restart(members);
  }
  Coordinator At(int i) { return *user_.Open("tenure://" + cluster_.address(i)); }
  // 0 if the member's cluster grants nothing.
  Revision Token(int i) {
    const auto guard = At(i).mutex(absl::StrCat(++locks_)).Lock({.wait = absl::Seconds(70)});
    return guard.ok() ? guard->token() : 0;
  }
  std::string Pay(int i, const std::string& receipt) {
    const auto pay = [&](Attempt&) -> absl::StatusOr<std::string> { return receipt; };
    return At(i)
        .idempotency("")
        .Execute("key", "", pay, {.wait = absl::Seconds(70)})
        .value_or("none");
  }
  absl::Status RecoverAt(int i, std::vector<std::string> lost = {}) {
    return At(i).RecoverMember(cluster_.name(i), {.lost = std::move(lost)}).status();
  }
  std::string Message(int i) const { return cluster_.Status(i).message; }
  bool FirstClusterElects() {
    return world_.RunUntil(
        [this] {
          return cluster_.Status(0).cluster == first_ && !cluster_.Status(0).leader.empty();
        },
        absl::Seconds(20));
  }
  // Only the volumes of n1 and n3 have the outcome.
  void StartMajorityWithoutVolumes() {
    Form();
    Kill({1});
    ASSERT_EQ(Pay(0, "first"), "first");
    StartWithoutVolumes({0, 2});
    Restart({1});
    Pass(5);
  }
  // Only n1 and n3 get the outcome. n2 is recovered while they are down.
  void RecoverLaggard() {
    Form();
    Kill({1});
    ASSERT_EQ(Pay(0, "first"), "first");
    Pass(1);
    Kill({0, 2});
    Restart({1});
    ASSERT_OK(RecoverAt(1, {"n1", "n3"}));
  }
  // Both followers get an election timeout of 30 s. Then all members restart with the default.
  void CorrectLongTimeout() {
    cluster_.options().change = [](MemberOptions& options) {
      options.election_timeout_min = absl::Seconds(30);
      options.election_timeout_max = absl::Seconds(60);
    };
    const int follower = Other(cluster_, cluster_.Leader());
    for (const int i : {follower, Other(cluster_, follower)}) {
      Restart({i});
      Pass(2);
    }
    cluster_.options().change = nullptr;
    Restart({0, 1, 2});
  }

  testing::World world_{5};
  Cluster cluster_{world_, {.durable = true}};
  testing::VirtualNode& user_ = world_.AddNode("user");
  ClusterId first_;
  int locks_ = 0;
};

TEST_F(Mistakes, MajorityThatMissedItsVolumesOnceComesBackWithItsOutcomes) {
  StartMajorityWithoutVolumes();
  EXPECT_THAT(Message(1),
              HasSubstr("If the data of the others still exists, restart them with it"));
  StartWithVolumes({0, 2});
  EXPECT_EQ(Pay(1, "second"), "first");
  Pass(5);
  EXPECT_TRUE(cluster_.Status(cluster_.Leader()).may_stop_one);
}

TEST_F(Mistakes, BeforeMediaAreRecordedTheAdviceBringsThatMajorityBack) {
  cluster_.options().machine_versions = kUnrecordedMedia;
  StartMajorityWithoutVolumes();
  StartWithVolumes({0, 2});
  Pass(5);
  EXPECT_THAT(cluster_.stopped(0).ToString() + cluster_.stopped(2).ToString(),
              HasSubstr("keep the data, and restart each member"));
  Restart({0, 1, 2});
  EXPECT_EQ(Pay(1, "second"), "first");
}

TEST_F(Mistakes, VolumesThatReturnAfterARecoveryKeepTheirNewerData) {
  StartMajorityWithoutVolumes();
  ASSERT_OK(RecoverAt(1));
  StartWithVolumes({0, 2});
  Pass(5);
  EXPECT_EQ(cluster_.Status(0).cluster, first_);
  EXPECT_THAT(Message(0), HasSubstr("gives no vote"));
}

TEST_F(Mistakes, MembersThatRefuseARecoveryElectNobodyEvenAfterARestart) {
  RecoverLaggard();
  Restart({0, 2});
  EXPECT_FALSE(FirstClusterElects());
  EXPECT_THAT(Message(1), HasSubstr("`tenure status --endpoints=n1:1`"));
  Kill({1});
  Pass(5);  // so that no probe is under way
  Restart({0, 2});
  EXPECT_FALSE(FirstClusterElects());
}

TEST_F(Mistakes, RemovedMembersThatReturnElectNobodyBesideTheRecovery) {
  RecoverLaggard();
  ASSERT_OK(At(1).RemoveMember("n1"));
  ASSERT_OK(At(1).RemoveMember("n3"));
  Restart({0, 2});
  EXPECT_FALSE(FirstClusterElects());
}

TEST_F(Mistakes, OldMembersWhoseNamesTheRecoveryHasForgottenElectNobody) {
  cluster_.options().change = [](MemberOptions& options) { options.snapshot_log_bytes = 50'000; };
  RecoverLaggard();
  for (const char* const name : {"n1", "n3"}) ASSERT_OK(At(1).RemoveMember(name));
  ASSERT_NE(Pay(1, std::string(60'000, 'x')), "none");
  Pass(5);
  cluster_.options().change = [](MemberOptions& options) {
    if (options.id == "n2") options.cluster = "n2=n2:1";
  };
  Restart({1});
  Pass(3);
  Restart({0, 2});
  EXPECT_FALSE(FirstClusterElects());
}

TEST_F(Mistakes, RemovedMembersThatFollowedARecoveryElectNobodyAfterARestart) {
  Form();
  Kill({0, 1, 2});
  Restart({1});
  ASSERT_OK(RecoverAt(1, {"n1", "n3"}));
  for (const char* const name : {"n1", "n3"}) ASSERT_OK(At(1).RemoveMember(name));
  Restart({0, 2});
  Pass(5);
  Kill({1});
  Pass(5);
  Restart({0, 2});
  EXPECT_FALSE(FirstClusterElects());
}

TEST_F(Mistakes, ReplacedLearnerIsToldOfItsRemoval) {
  const std::string old_list = cluster_.list();
  RecoverLaggard();
  cluster_.Start(cluster_.AddMachine());
  ASSERT_OK(At(1).ReplaceMember("n1", "n4", "n4:1"));
  Pass(5);
  cluster_.options().assert_new = false;
  cluster_.options().change = [=](MemberOptions& options) { options.cluster = old_list; };
  StartWithoutVolumes({0});
  Pass(5);
  EXPECT_THAT(Message(0), HasSubstr("n1 was removed from cluster"));
}

TEST_F(Mistakes, SurvivorThatKnewTheOthersInMemoryAsksForTheirVolumes) {
  cluster_.options().storage = [](int i, std::unique_ptr<Storage> disk) {
    return i == 1 ? std::move(disk) : NewMemoryStorage();
  };
  Form();
  ASSERT_EQ(Pay(0, "first"), "first");
  cluster_.options().storage = nullptr;
  StartWithoutVolumes({0, 2});
  Pass(5);
  EXPECT_THAT(Message(1), HasSubstr("If the data of the others still exists"));
}

TEST_F(Mistakes, AdviceToRecoverARemovedMemberPrefersALaterBackup) {
  cluster_.options().change = [](MemberOptions& options) { options.wait_if_removed = true; };
  Form();
  ASSERT_OK(At(0).RemoveMember("n3"));
  Pass(3);
  StartWithoutVolumes({0, 1});
  Restart({2});
  Pass(5);
  EXPECT_THAT(Message(0), HasSubstr("n3 was removed, so a later backup has more"));
}

TEST_F(Mistakes, LeaderDoesNotPromiseThatAMemberWhichHasExitedCatchesUp) {
  Form();
  const int gone = Other(cluster_, cluster_.Leader());
  StartWithoutVolumes({gone});
  Pass(5);
  StartWithVolumes({gone});
  Pass(20);
  ASSERT_FALSE(cluster_.stopped(gone).ok());
  EXPECT_THAT(Message(cluster_.Leader()), HasSubstr("does not answer"));
}

TEST_F(Mistakes, RecoveryIsRefusedWhileAMemberThatTheLogLacksIsBeingRecovered) {
  Form();
  Kill({2});
  ASSERT_OK(At(0).RemoveMember("n3"));
  Pass(1);
  Kill({1});
  Pass(3);
  Restart({2});
  Coordinator removed = At(2);
  removed.RecoverMember("n3", {.lost = {"n1", "n2"}}, [](const auto&) {});
  world_.RunFor(absl::Milliseconds(300));
  EXPECT_THAT(RecoverAt(0, {"n2"}).message(), HasSubstr("n3 is being recovered"));
  Pass(5);
  EXPECT_OK(RecoverAt(0, {"n2"}));
}

TEST_F(Mistakes, AdvisedRecoveryKeepsTheOldDataWithHigherTokens) {
  RecoverLaggard();
  const Revision seen = Token(1);
  Restart({0, 2});
  Pass(3);
  EXPECT_THAT(Message(2), HasSubstr("`tenure member recover n1`"));
  EXPECT_FALSE(RecoverAt(0).ok()) << "the recovered cluster still serves";
  StartWithoutVolumes({1});
  ASSERT_OK(RecoverAt(0));
  EXPECT_GT(Token(0), seen);
  EXPECT_EQ(Pay(0, "second"), "first");
  Kill({0});
  Restart({2});
  EXPECT_GT(Token(2), seen) << "n3 votes again";
  EXPECT_GT(cluster_.Status(2).recovered_unix_ms, cluster_.Status(2).data_since_unix_ms);
}

TEST_F(Mistakes, NewClientLeavesAnOldMemberForTheClusterThatServes) {
  Form();
  ASSERT_NE(Token(0), 0U);
  StartWithoutVolumes({0, 1, 2});
  ASSERT_NE(Token(0), 0U);
  cluster_.Move(0);
  cluster_.Isolate(0, true);
  StartWithVolumes({0});
  world_.network().SetLinks("user", cluster_.address(0), true);
  EXPECT_OK(user_.Open("tenure://n1:2,n2:1")->mutex("a").Lock({.wait = absl::Seconds(4)}));
}

TEST_F(Mistakes, ReturningVolumesHaveLowerTokensUntilAFloorAndGiveObserversAGap) {
  Form();
  const Revision old = Token(0);
  StartWithoutVolumes({0, 1, 2});
  const Revision seen = Token(0);
  const Term term = cluster_.Status(0).term;
  ASSERT_GT(seen, old);
  StartWithVolumes({0, 1, 2});
  const auto observer_gets_gap = [&] {
    const auto news = At(0).election("e").Observe(seen).Next(absl::Seconds(1));
    return news.ok() && news->gap;
  };
  EXPECT_LT(Token(0), seen);
  EXPECT_TRUE(observer_gets_gap());

  cluster_.options().change = [seen](MemberOptions& options) { options.revision_floor = seen; };
  Restart({0, 1, 2});
  EXPECT_GT(Token(0), seen);
  EXPECT_GT(cluster_.Status(0).term, term);
  EXPECT_TRUE(observer_gets_gap());
  EXPECT_TRUE(absl::IsAborted(At(0).election("e").Observe(old).Next(absl::Seconds(1)).status()));
}

TEST_F(Mistakes, MemberAtANewAddressShowsItAlsoWithoutALeader) {
  Form();
  Kill({0, 1, 2});
  cluster_.Move(0);
  Restart({0});
  Pass(1);
  EXPECT_EQ(cluster_.Status(0).members.at(0).address, "n1:2");
}

TEST_F(Mistakes, MemberVotesAgainOnceOthersLeadAndTheRecoveryIsGone) {
  cluster_.AddMachine();
  cluster_.AddMachine();
  Form();
  Kill({1});
  ASSERT_EQ(Pay(0, "first"), "first");
  Pass(1);
  Kill({0, 2, 3, 4});
  Restart({1});
  ASSERT_OK(RecoverAt(1, {"n1", "n3", "n4", "n5"}));
  Restart({0});
  Pass(3);
  ASSERT_THAT(Message(0), HasSubstr("gives no vote"));
  Kill({1});
  Pass(1);  // no probe is in transit then
  Restart({2, 3, 4});
  Pass(10);
  EXPECT_OK(At(2).TransferLeadership("n1"));
}

// A cluster that is restored elsewhere meanwhile takes its tokens and terms from the clock.
TEST_F(Mistakes, AbandonedMembersThatRestartKeepTheirLowTokensAndTerms) {
  Form();
  const Revision token = Token(0);
  const Term term = cluster_.Status(0).term;
  cluster_.options().wall_clock += absl::Hours(1);
  Restart({0, 1, 2});
  EXPECT_LT(Token(0) - token, 100'000U);
  EXPECT_LT(cluster_.Status(0).term - term, 10U);
}

TEST_F(Mistakes, RevisionFloorOfOneFollowerRaisesAnExistingClusterOnce) {
  Form();
  const Revision floor = Token(0) + (Revision{1} << 40);
  cluster_.options().change = [floor](MemberOptions& options) { options.revision_floor = floor; };
  Restart({Other(cluster_, cluster_.Leader())});
  Pass(3);
  const Revision raised = Token(0);
  EXPECT_GT(raised, floor);
  EXPECT_GT(cluster_.Status(0).term, floor / 4096);
  Restart({0, 1, 2});
  EXPECT_LT(Token(0) - raised, 100'000U);
}

TEST_F(Mistakes, RevisionFloorWaitsForMachineVersion5AndSaysSo) {
  cluster_.options().machine_versions = {{2, 4}};
  Form();
  const Revision floor = Token(0) + (Revision{1} << 40);
  cluster_.options().change = [floor](MemberOptions& options) { options.revision_floor = floor; };
  Restart({0, 1});
  EXPECT_LT(Token(0), floor);
  Pass(3);
  EXPECT_THAT(Message(cluster_.Leader()), HasSubstr("only from machine version 5 on"));
  cluster_.options().machine_versions.clear();
  Restart({2});
  Pass(5);
  EXPECT_GT(Token(0), floor);
}

TEST_F(Mistakes, CorrectedElectionTimeoutCostsNoWaitWithoutALease) {
  Form();
  CorrectLongTimeout();
  EXPECT_TRUE(cluster_.AwaitLeader(absl::Seconds(2)));
}

TEST_F(Mistakes, CorrectedElectionTimeoutWaitsOutALeaseAndSaysSo) {
  Form();
  const int follower = Other(cluster_, cluster_.Leader());
  cluster_.node(cluster_.Leader()).WatchLead();
  CorrectLongTimeout();
  EXPECT_FALSE(cluster_.AwaitLeader(absl::Seconds(50.5)));
  EXPECT_THAT(cluster_.Status(follower).not_ready, HasSubstr("gives no vote for another 10s"));
  EXPECT_TRUE(cluster_.AwaitConverged());
  EXPECT_EQ(Message(follower), "");
}

TEST_F(Mistakes, MemberThatWaitsOutALeaseIsNamedAndNoticesThatItsLeaderIsGone) {
  Form();
  const int follower = Other(cluster_, cluster_.Leader());
  cluster_.node(cluster_.Leader()).WatchLead();
  cluster_.options().change = [](MemberOptions& options) {
    options.election_timeout_min = absl::Seconds(30);
    options.election_timeout_max = absl::Seconds(60);
  };
  Restart({follower});
  Pass(2);
  cluster_.options().change = nullptr;
  Restart({follower});
  Pass(5);
  ASSERT_FALSE(cluster_.Status(follower).leader.empty());
  EXPECT_THAT(Message(cluster_.Leader()),
              HasSubstr(cluster_.name(follower) + " could not be elected now"));
  cluster_.Isolate(follower, true);
  Pass(2);
  EXPECT_TRUE(cluster_.Status(follower).leader.empty());
}

TEST_F(Mistakes, ExistingClusterLetsAMemberJoinButFormsNoNewOne) {
  Form();
  cluster_.options().change = [](MemberOptions& options) {
    options.existing_cluster = options.id == "n2";
  };
  StartWithoutVolumes({1});
  Pass(5);
  EXPECT_TRUE(IsHealthyVoter(cluster_, cluster_.Leader(), 1));
  StartWithoutVolumes({0, 1, 2});
  Pass(20);
  for (const int i : {0, 1, 2}) {
    EXPECT_TRUE(cluster_.Status(i).cluster.empty());
    EXPECT_THAT(Message(i), HasSubstr("--existing-cluster"));
  }
}

TEST_F(Mistakes, MemberWithADiskKeepsItsDataAlthoughNoClientHasUsedIt) {
  Form();
  StartWithoutVolumes({0, 1});
  Pass(20);
  EXPECT_OK(cluster_.stopped(2));
  EXPECT_THAT(Message(2), HasSubstr("tenure member recover n3"));
}

class StaleLog : public Mistakes, public ::testing::WithParamInterface<bool> {};
INSTANTIATE_TEST_SUITE_P(Listed, StaleLog, ::testing::Bool());

TEST_P(StaleLog, RecoveryHearsAMemberThatWasAddedSince) {
  Form();
  const std::string old_list = cluster_.list();
  Kill({2});
  cluster_.Start(cluster_.AddMachine());
  ASSERT_OK(At(0).AddMember("n4", "n4:1"));
  ASSERT_EQ(Pay(0, "first"), "first");
  Kill({0, 1});
  if (!GetParam())
    cluster_.options().change = [=](MemberOptions& options) { options.cluster = old_list; };
  Restart({2});
  EXPECT_THAT(RecoverAt(2, {"n1", "n2"}).ToString(),
              HasSubstr("(tenure member recover n4 --endpoints=n4:1 --lost=n1,n2)"));
  ASSERT_OK(RecoverAt(3, {"n1", "n2"}));
  EXPECT_EQ(Pay(3, "second"), "first");
  EXPECT_EQ(cluster_.Status(2).cluster, cluster_.Status(3).cluster);
}

// n3 was replaced by n4 while it was down. n1 and n2 have lost their data, and n3 boots again.
class ReplacedSurvivor : public Mistakes {
 protected:
  void SetUp() override {
    Form();
    const std::string old_list = cluster_.list();
    Kill({2});
    cluster_.options().change = [](MemberOptions& options) {
      options.cluster = "n1=n1:1,n2=n2:1,n4=n4:1";
    };
    cluster_.Start(cluster_.AddMachine());
    ASSERT_OK(At(0).ReplaceMember("n3", "n4", "n4:1"));
    ASSERT_EQ(Pay(0, "first"), "first");
    Pass(1);
    Kill({0, 1});
    Pass(2);
    cluster_.options().change = [=](MemberOptions& options) { options.cluster = old_list; };
    StartWithoutVolumes({0, 1});
    Restart({2});
    Pass(5);
  }
};

TEST_F(ReplacedSurvivor, AllAdviseTheNewerMemberAndLostDoesNotOverrideItWhileItAnswers) {
  for (const int i : {0, 1, 2, 3}) EXPECT_THAT(Message(i), HasSubstr("member recover n4")) << i;
  EXPECT_THAT(RecoverAt(2).ToString(), HasSubstr("(tenure member recover n4 --endpoints=n4:1)"));
  EXPECT_THAT(RecoverAt(2, {"n4"}).ToString(), HasSubstr("answers other members"));
  ASSERT_OK(RecoverAt(3));
  EXPECT_EQ(Pay(3, "second"), "first");
}

TEST_F(ReplacedSurvivor, NewerMemberThatHasFallenSilentMustBeNamedAsLost) {
  Kill({3});
  Pass(60);
  EXPECT_THAT(Message(2), HasSubstr("n4 does not answer: first start"));
  EXPECT_THAT(RecoverAt(2).ToString(), HasSubstr("add it to --lost"));
  EXPECT_OK(RecoverAt(2, {"n4"}));
}

TEST_F(ReplacedSurvivor, NewerMemberThatHasJustStoppedCanBeNamedAsLost) {
  Kill({3});
  EXPECT_OK(RecoverAt(2, {"n4"}));
}

TEST_F(Mistakes, SilentListedNameThatIsNoMemberBlocksNoRecovery) {
  Form();
  Kill({0, 1});
  cluster_.AddMachine();
  Restart({2});
  EXPECT_OK(RecoverAt(2, {"n1", "n2"}));
}

TEST_F(Mistakes, ReplacedMembersThatRestartEmptyFormNoClusterButCanBeAddedAgain) {
  Form();
  const std::string old_list = cluster_.list();
  for (const int old : {0, 1, 2}) {
    const int added = cluster_.AddMachine();
    cluster_.Start(added);
    ASSERT_OK(At(old + 1).ReplaceMember(cluster_.name(old), cluster_.name(added),
                                        cluster_.address(added)));
  }
  cluster_.options().assert_new = false;
  cluster_.options().change = [=](MemberOptions& options) { options.cluster = old_list; };
  Pass(60);
  StartWithoutVolumes({0, 1, 2});
  Pass(30);
  for (const int i : {0, 1, 2}) EXPECT_TRUE(cluster_.Status(i).cluster.empty());
  EXPECT_THAT(Message(0), HasSubstr("n1 was removed from cluster " + first_.ToString()));
  ASSERT_OK(At(3).AddMember("n1", "n1:1"));
  ASSERT_OK(At(3).RemoveMember("n1"));

  // With --new, their addresses serve a separate cluster.
  cluster_.options().assert_new = true;
  StartWithoutVolumes({0, 1, 2});
  EXPECT_NE(Token(0), 0U);
  std::vector<std::string> warnings;
  Coordinator both = *user_.Open("tenure://n4:1,n1:1", {.log_record = [&](const LogRecord& record) {
                                   warnings.push_back(record.message);
                                 }});
  EXPECT_OK(both.mutex("a").TryLock());
  Pass(10);
  EXPECT_THAT(warnings, ::testing::ElementsAre(HasSubstr("the endpoint n1:1 is skipped")));
  EXPECT_EQ(Message(0), "");
}

TEST_F(Mistakes, NoMemberMayBeStoppedBesideAHungDisk) {
  Form();
  const int hung = Other(cluster_, cluster_.Leader());
  const int third = Other(cluster_, hung);
  cluster_.machine(hung).disk().Stall();
  ASSERT_NE(Token(0), 0U);
  Pass(3);
  EXPECT_FALSE(cluster_.Status(cluster_.Leader()).may_stop_one);
  // It cannot store the new term, so it answers no append any more.
  ASSERT_OK(At(third).TransferLeadership(cluster_.name(third)));
  Pass(10);
  EXPECT_THAT(Message(third), HasSubstr(cluster_.name(hung) + "'s disk has finished no write"));
  EXPECT_THAT(Message(third), Not(HasSubstr("start it")));
  cluster_.machine(hung).disk().Resume();
  Pass(5);
  EXPECT_TRUE(cluster_.Status(third).may_stop_one);
}

TEST_F(Mistakes, AdministratorBreaksALockAtTheLimitOfSessions) {
  Form();
  ASSERT_OK(At(0).SetLimits({.sessions = 1}));
  const auto guard = At(0).mutex("a").TryLock();
  ASSERT_OK(guard);
  EXPECT_TRUE(absl::IsResourceExhausted(At(0).BreakLock("a", guard->token(), "")));
  Coordinator admin = *user_.Open("tenure://n1:1", {.session = {.may_use_reserve = true}});
  EXPECT_OK(admin.BreakLock("a", guard->token(), ""));
  std::vector<absl::StatusOr<tenure::Session>> more;
  do {
    more.push_back(admin.OpenSession({.may_use_reserve = true}));
  } while (more.back().ok() && more.size() < 100);
  EXPECT_EQ(more.size(), 16U);
}

}  // namespace
}  // namespace tenure::member
