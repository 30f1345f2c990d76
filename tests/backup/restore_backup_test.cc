// What a restored cluster has, and how it keeps apart from the earlier one.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "tests/backup/fixture.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::backup {
namespace {

class RestoreBackupTest : public BackupFixture {
 protected:
  // The cluster is an hour old at the backup, which has the keys 0 to 2. It then stores key 3.
  void SetUp() override {
    Start();
    Execute(0, 3);
    AdvanceWallClock(absl::Hours(1));
    old_ = ValueOf(TakeBackup(client_, file_));
    Execute(3, 4);
  }
  void ExpectOnlyTheBackupsOutcomes() {
    client_ = Connect();
    EXPECT_EQ(Execute(0, 3), 0);
    EXPECT_EQ(ValueOf(client_.idempotency("s").List()).operations.size(), 3u);
  }
  // Whether the member answers a client's read and a client's write.
  bool Serves(int member) {
    const auto port = member::Caller::Port(cluster_, member);
    const Command open = member::Session{.key = {7, 7}}.Open(absl::Seconds(1));
    const bool reads = port->Await(port->Read(ListLocks{})).refusal == Refusal::kNone;
    EXPECT_EQ(port->Await(port->Write(open)).refusal == Refusal::kNone, reads);
    return reads;
  }
  void Recover() {
    Wipe(1);
    Wipe(2);
    world_.RunFor(absl::Seconds(2));
    cluster_.Start(1);
    cluster_.Start(2);
    const auto port = member::Caller::Port(cluster_, 0);
    world_.RunFor(absl::Seconds(2));
    EXPECT_EQ(port->AwaitReply(port->Change(MemberAction::kRecover, "n1")).code, ReplyCode::kOk);
    ASSERT_TRUE(AwaitHealthy());
    client_ = Connect();
  }

  BackupInfo old_;
};

// ---- The state

TEST_F(RestoreBackupTest, OutcomesPointsAndSettingsStayAndSessionsEnd) {
  Begun running = ValueOf(client_.idempotency("t").Begin("half", "f"));
  ASSERT_OK(running.attempt.Checkpoint("charged"));
  const auto fail = [](Attempt&) -> absl::StatusOr<std::string> {
    return absl::InvalidArgumentError("no such card");
  };
  const absl::Status failure = client_.idempotency("t").Execute("failed", "f", fail).status();
  const LockGuard held = ValueOf(client_.mutex("held").Lock());
  ValueOf(client_.SetLimits({.sessions = 77}));
  ASSERT_OK(client_.SetQuota({.of_names = true, .whose = "s/", .bytes = 1 << 20}));
  const QuotaList quotas = ValueOf(client_.ListQuotas());
  ValueOf(TakeBackup(client_, file_));

  RestoreAll();
  EXPECT_NE(cluster_.Status(0).cluster, old_.cluster);
  EXPECT_EQ(cluster_.Status(0).sessions, 0u);
  EXPECT_EQ(cluster_.Status(0).locks, 0u);
  EXPECT_EQ(ValueOf(client_.ListQuotas()).quotas.at(0).used.bytes, quotas.quotas.at(0).used.bytes);
  const std::vector<LimitUse> limits = cluster_.Status(0).limits;
  EXPECT_TRUE(std::any_of(limits.begin(), limits.end(), [](const LimitUse& each) {
    return each.name == "sessions" && each.limit == 77;
  }));
  EXPECT_EQ(Execute(0, 4), 0);
  EXPECT_EQ(ValueOf(client_.idempotency("t").Begin("failed", "f")).outcome.result.status(),
            failure);
  const Begun resumed = ValueOf(client_.idempotency("t").Begin("half", "f"));
  EXPECT_EQ(resumed.attempt.recovery_point(), "charged");
  EXPECT_EQ(resumed.attempt.number(), 2u);

  std::string history;
  for (const HistoryRecord& each : ValueOf(client_.ReadHistory()).records)
    absl::StrAppend(&history, each.name, " ", HistoryName(each.event), ": ", each.reason, "\n");
  EXPECT_THAT(history, HasSubstr("started: a new cluster, without data"));
  EXPECT_THAT(history, HasSubstr("recovered: restored from a backup of cluster " +
                                 old_.cluster.ToString() + ", taken at 2026-09-21T15:13:2"));
  EXPECT_THAT(history, HasSubstr("held ended_by_recovery"));
  EXPECT_THAT(history, HasSubstr("started: a new cluster, with the restored data"));
  world_.RunFor(absl::Seconds(1));
  cluster_.CheckHashes();
  EXPECT_GT(cluster_.hashes_compared(), 0);
}

TEST_F(RestoreBackupTest, OutcomeAfterTheBackupRunsAgainAndNoneExpiresWhileInTheFile) {
  AdvanceWallClock(absl::Hours(24 * 365));
  RestoreAll();
  ExpectOnlyTheBackupsOutcomes();
  EXPECT_EQ(Execute(3, 4), 1);
}

TEST_F(RestoreBackupTest, RestartOfAllMembersNeitherRestoresNorWaitsAgain) {
  RestoreAll();
  Execute(3, 5);
  const LockGuard held = ValueOf(client_.mutex("held").Lock());
  cluster_.options().assert_new = false;
  for (int i = 0; i < 3; ++i) cluster_.Restart(i);
  world_.RunFor(absl::Seconds(30));
  EXPECT_TRUE(held.Valid());
  EXPECT_EQ(Execute(0, 5), 0);
}

TEST_F(RestoreBackupTest, BackupOfOlderMachineVersionIsRestored) {
  WipeAll();
  cluster_.options().machine_versions[2] = 1;
  cluster_.options().change = [](MemberOptions& options) { options.priority = options.id == "n1"; };
  Start();
  ASSERT_TRUE(world_.RunUntil([this] { return cluster_.Leader() == 0; }, absl::Seconds(10)));
  ASSERT_EQ(cluster_.Status(0).machine_version, 1u);
  Execute(0, 3);
  ValueOf(TakeBackup(client_, file_));
  cluster_.options().machine_versions.clear();
  RestoreAll();
  ExpectOnlyTheBackupsOutcomes();
}

TEST_F(RestoreBackupTest, MembersWithoutDisksGetTheDataFromOneMemberOnDisk) {
  bool first_has_disk = true;
  cluster_.options().storage = [&first_has_disk](int member, std::unique_ptr<Storage> disk) {
    return member == 0 && first_has_disk ? std::move(disk) : NewMemoryStorage();
  };
  RestoreAll();
  first_has_disk = false;
  cluster_.Restart(0);
  world_.RunFor(absl::Seconds(5));
  ASSERT_TRUE(AwaitHealthy());
  ExpectOnlyTheBackupsOutcomes();
}

// ---- What is refused

TEST_F(RestoreBackupTest, StorageWithDataOrInMemoryAndUnlistedNameAreRefused) {
  Stop(0);
  EXPECT_THAT(MessageOf(Restore(0)), HasSubstr("has the data of cluster"));
  EXPECT_THAT(MessageOf(RestoreBackup(file_, *NewMemoryStorage(), {"a", "a=h:1"}).status()),
              HasSubstr("durable storage"));
  EXPECT_THAT(MessageOf(RestoreBackup(file_, *NewMemoryStorage(), {"b", "a=h:1"}).status()),
              HasSubstr("'b' is not in the list"));
  cluster_.Start(0);
  ASSERT_TRUE(cluster_.AwaitConverged());
  EXPECT_EQ(cluster_.Status(0).cluster, old_.cluster);
}

TEST_F(RestoreBackupTest, FailedWriteLeavesAnEmptyStorage) {
  WipeAll();
  cluster_.machine(0).disk().FailNextWrite(absl::UnavailableError("the disk is full"));
  EXPECT_THAT(MessageOf(Restore(0)), HasSubstr("the disk is full"));
  cluster_.machine(0).Kill();
  EXPECT_EQ(Restore(0), absl::OkStatus());
}

// ---- The start

TEST_F(RestoreBackupTest, EmptyMembersFormNoClusterWithoutTheRestoredOne) {
  WipeAll();
  ASSERT_OK(Restore(2));
  cluster_.Start(0);
  cluster_.Start(1);
  world_.RunFor(absl::Seconds(20));
  EXPECT_TRUE(cluster_.Status(0).cluster.empty());
  cluster_.Start(2);
  ASSERT_TRUE(AwaitHealthy());
  ExpectOnlyTheBackupsOutcomes();
}

TEST_F(RestoreBackupTest, GrantsWaitForTheLongestTtlFromWhenAMajorityHasJoined) {
  cluster_.options().assert_new = false;
  WipeAll();
  ASSERT_OK(Restore(0));
  cluster_.Start(0);
  world_.RunFor(absl::Seconds(101));
  EXPECT_FALSE(Serves(0));
  EXPECT_THAT(cluster_.Status(0).not_ready,
              HasSubstr("start n2 and n3 with any old data moved aside"));
  cluster_.Start(1);
  const absl::Duration joined = world_.now();
  world_.RunFor(absl::Seconds(5));
  ExpectOnlyTheBackupsOutcomes();
  EXPECT_LT(world_.now() - joined, absl::Seconds(10)) << "replays do not wait";
  NextToken();
  EXPECT_GT(world_.now() - joined, absl::Seconds(61));
  for (const int member : {0, 1}) EXPECT_FALSE(cluster_.Logged(member, "lost")) << member;
}

TEST_F(RestoreBackupTest, NewOnOneMemberDoesNotEndTheWaitButInitDoes) {
  cluster_.options().change = [](MemberOptions& options) {
    options.assert_new = options.id == "n1";
  };
  RestoreAll();
  EXPECT_GT(cluster_.Status(cluster_.Leader()).held_back_ns, 0);
  EXPECT_EQ(client_.InitCluster(), absl::OkStatus());
  EXPECT_OK(client_.mutex("x").TryLock());
}

TEST_F(RestoreBackupTest, RemovalOfAbsentMembersLetsTheRestoredOneServeAlone) {
  WipeAll();
  ASSERT_OK(Restore(0));
  cluster_.Start(0);
  client_ = Connect();
  ValueOf(client_.RemoveMember("n2"));
  EXPECT_FALSE(Serves(0));
  ValueOf(client_.RemoveMember("n3"));
  world_.RunFor(absl::Seconds(1));
  ExpectOnlyTheBackupsOutcomes();
}

TEST_F(RestoreBackupTest, KillsDuringTheStartLoseNothing) {
  for (int round = 0; round < 12; ++round) {
    WipeAll();
    ASSERT_OK(Restore(0));
    cluster_.StartAll();
    for (int kill = 0; kill < 4; ++kill) {
      world_.RunFor(world_.RandomDuration(absl::ZeroDuration(), absl::Milliseconds(1200)));
      cluster_.Restart(static_cast<int>(world_.RandomBelow(3)));
    }
    world_.RunFor(absl::Seconds(3));
    ASSERT_TRUE(AwaitHealthy()) << round;
    ExpectOnlyTheBackupsOutcomes();
  }
}

TEST_F(RestoreBackupTest, SelfRepairOfAnEmptyClusterSparesRestoredData) {
  RestoreAll();  // no client has used this cluster
  for (const int member : {1, 2}) Wipe(member);
  cluster_.Restart(0);
  for (const int member : {1, 2}) cluster_.Start(member);
  world_.RunFor(absl::Seconds(30));
  EXPECT_EQ(cluster_.stopped(0), absl::OkStatus());
  Recover();
  ExpectOnlyTheBackupsOutcomes();
}

TEST_F(RestoreBackupTest, RestoreOnEveryMemberGivesNoClusterThatServes) {
  WipeAll();
  for (int i = 0; i < 3; ++i) ASSERT_OK(Restore(i));
  cluster_.StartAll();
  world_.RunFor(absl::Seconds(10));
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(Serves(i));
    EXPECT_THAT(cluster_.Status(i).message, HasSubstr("start them with their data moved aside"));
  }
  for (const int member : {1, 2}) Wipe(member);
  for (const int member : {1, 2}) cluster_.Start(member);
  ASSERT_TRUE(AwaitHealthy());
  ExpectOnlyTheBackupsOutcomes();
}

// ---- Members and clients of the earlier cluster

TEST_F(RestoreBackupTest, OldMajorityKeepsServingAndRestoredMemberWaitsWithItsData) {
  if (cluster_.Leader() == 0) ValueOf(client_.TransferLeadership("n2"));
  Wipe(0);
  ASSERT_OK(Restore(0));
  cluster_.Start(0);
  world_.RunFor(absl::Seconds(70));
  EXPECT_EQ(cluster_.stopped(0), absl::OkStatus());
  EXPECT_FALSE(Serves(0));
  EXPECT_EQ(cluster_.Status(1).cluster, old_.cluster);
  EXPECT_EQ(Execute(0, 5), 1);
  const Revision old_token = NextToken();

  for (const int member : {1, 2}) Wipe(member);
  for (const int member : {1, 2}) cluster_.Start(member);
  ASSERT_TRUE(AwaitHealthy());
  ExpectOnlyTheBackupsOutcomes();
  EXPECT_GT(NextToken(), old_token);
}

TEST_F(RestoreBackupTest, OldMajorityOutlastsATimeWithoutALeaderBesideARestoredMember) {
  Wipe(0);
  ASSERT_OK(Restore(0));
  cluster_.Start(0);
  world_.RunFor(absl::Seconds(5));
  for (const int member : {1, 2}) {
    cluster_.machine(member).Pause();
    world_.RunFor(absl::Seconds(5));
    cluster_.machine(member).Resume();
  }
  world_.RunFor(absl::Seconds(5));
  ASSERT_EQ(cluster_.stopped(1), absl::OkStatus());
  ASSERT_EQ(cluster_.stopped(2), absl::OkStatus());
  EXPECT_TRUE(Serves(1));
}

TEST_F(RestoreBackupTest, OldMajorityThatReturnsStopsAndNoSideLosesData) {
  for (const int member : {1, 2}) {
    Stop(member);
    cluster_.machine(member).disk().Copy();
  }
  RestoreAll();
  const ClusterId restored = cluster_.Status(0).cluster;
  for (const int member : {1, 2}) {
    Stop(member);
    cluster_.machine(member).disk().Wipe();
    cluster_.machine(member).disk().GoBack();
    cluster_.Start(member);
    world_.RunFor(absl::Seconds(5));
    EXPECT_EQ(cluster_.Status(member).cluster, old_.cluster);
  }
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(cluster_.stopped(1).code(), absl::StatusCode::kAlreadyExists);
  EXPECT_EQ(cluster_.Status(0).cluster, restored);
  Recover();
  ExpectOnlyTheBackupsOutcomes();
}

// n3 keeps running without a leader. It probes n2 before n2 has any data of the restored cluster.
TEST_F(RestoreBackupTest, JoiningMemberThatAnOldMemberDrawsAwayComesBack) {
  cluster_.options().storage = [](int member, std::unique_ptr<Storage> disk) {
    return member == 2 ? NewMemoryStorage() : std::move(disk);
  };
  WipeAll();
  Start();
  Execute(0, 1);
  Wipe(0);
  Wipe(1);
  ASSERT_OK(Restore(0));
  cluster_.Start(0);
  cluster_.Start(1);
  ASSERT_TRUE(
      world_.RunUntil([this] { return !cluster_.Status(1).cluster.empty(); }, absl::Seconds(9)));
  world_.network().SetLinks("n1:1", "n2:1", false);
  world_.RunFor(absl::Seconds(5));
  ASSERT_EQ(cluster_.Status(1).cluster, cluster_.Status(2).cluster);
  world_.network().MendAll();
  world_.RunFor(absl::Seconds(5));
  ASSERT_EQ(cluster_.stopped(1), absl::OkStatus());
  EXPECT_EQ(cluster_.Status(1).cluster, cluster_.Status(0).cluster);
  ExpectOnlyTheBackupsOutcomes();
}

TEST_F(RestoreBackupTest, OldClientLosesItsLockAndCannotFinishItsAttempt) {
  Coordinator old_client = client_;
  const Session session = ValueOf(old_client.OpenSession({.ttl = absl::Seconds(60)}));
  const LockGuard held = ValueOf(session.mutex("held").Lock());
  Begun running = ValueOf(session.idempotency("t").Begin("half", "f"));
  ValueOf(TakeBackup(client_, file_));
  RestoreAll();
  EXPECT_FALSE(running.attempt.Complete("late", absl::Seconds(20)).ok());
  EXPECT_FALSE(held.Valid());
  EXPECT_NE(ValueOf(client_.idempotency("t").Get("half")).state, OperationState::kDone);
  client_ = old_client;  // it goes on with a new session
  world_.RunFor(absl::Seconds(15));
  EXPECT_EQ(Execute(0, 4), 0);
}

TEST_F(RestoreBackupTest, ObserverOfTheOldClusterGetsAGap) {
  ASSERT_OK(ValueOf(client_.election("known").Campaign()).Resign(kPatience));
  ValueOf(TakeBackup(client_, file_));
  const Leadership known = ValueOf(client_.election("known").Campaign());
  const Leadership unknown = ValueOf(client_.election("unknown").Campaign());
  RestoreAll();
  for (const Leadership* const lost : {&known, &unknown}) {
    const News news =
        ValueOf(client_.election(lost->name()).Observe(lost->term()).Next(absl::Seconds(5)));
    EXPECT_TRUE(news.gap) << lost->name();
    EXPECT_EQ(news.holder.session, 0u);
  }
}

// ---- Tokens

TEST_F(RestoreBackupTest, TokensRiseThroughARecoveryAndTwoRestoresOfOneFile) {
  AdvanceWallClock(absl::Hours(24 * 30));
  Recover();
  Revision last = NextToken();
  for (int i = 0; i < 2; ++i) {
    RestoreAll();
    const Revision token = NextToken();
    EXPECT_GT(token, last);
    last = token;
  }
  // A later cluster without data is above them too.
  WipeAll();
  AdvanceWallClock(absl::Seconds(1));
  Start();
  EXPECT_GT(NextToken(), last);
}

TEST_F(RestoreBackupTest, TokensAreAboveAClusterThatBeganAfterTheRestoreCommand) {
  WipeAll();
  ASSERT_OK(Restore(0));
  cluster_.machine(0).disk().Copy();
  WipeAll();
  AdvanceWallClock(absl::Hours(24 * 7));
  Start();
  const Revision between = NextToken();
  WipeAll();
  cluster_.machine(0).disk().GoBack();
  AdvanceWallClock(absl::Seconds(1));
  Start();
  ASSERT_TRUE(AwaitHealthy());
  ExpectOnlyTheBackupsOutcomes();
  EXPECT_GT(NextToken(), between);
}

TEST_F(RestoreBackupTest, TokensAreAboveAClusterThatWasAheadOfTheClock) {
  AdvanceWallClock(-absl::Hours(24));  // the cluster had started with a clock that was ahead
  ValueOf(TakeBackup(client_, file_));
  Recover();
  Recover();
  Revision last = NextToken();
  for (int i = 0; i < 2; ++i) {
    RestoreAll();
    const Revision token = NextToken();
    EXPECT_GT(token, last);
    last = token;
  }
}

TEST_F(RestoreBackupTest, ClockBehindTheBackupNeedsARevisionFloor) {
  AdvanceWallClock(absl::Hours(24 * 30));
  Recover();
  const Revision last = NextToken();
  AdvanceWallClock(-absl::Hours(24 * 31));
  WipeAll();
  EXPECT_THAT(MessageOf(Restore(0)), HasSubstr("--revision-floor"));
  RestoreAll(last);
  EXPECT_GT(NextToken(), last);
}

TEST_F(RestoreBackupTest, ImplausibleClockAtTheStartMakesTheClusterWait) {
  WipeAll();
  ASSERT_OK(Restore(0));
  const absl::Time right = std::exchange(cluster_.options().wall_clock, absl::UnixEpoch());
  cluster_.StartAll();
  ASSERT_TRUE(AwaitHealthy());
  EXPECT_FALSE(Serves(0));
  EXPECT_THAT(cluster_.Status(0).message, HasSubstr("set the clock"));
  cluster_.options().wall_clock = right;
  world_.RunFor(absl::Seconds(1));
  ExpectOnlyTheBackupsOutcomes();
}

}  // namespace
}  // namespace tenure::backup
