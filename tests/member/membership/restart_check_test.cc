// A member's storage is rolled back, and the other members remember what it had reported. A member
// with such a record is called a witness.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "tests/member/cluster.h"
#include "tests/support/sanitized.h"

namespace tenure::member {
namespace {

using ::tenure::testing::World;
using ::testing::HasSubstr;

class RestartCheckTest : public ::testing::Test {
 protected:
  void Begin(bool strict, std::uint64_t seed = 71) {
    options_.durable = true;
    options_.change = [strict](MemberOptions& member) {
      member.strict_restart = strict;
      member.ttl_max = absl::Seconds(60);
    };
    cluster_.reset();
    world_.emplace(seed);
    cluster_.emplace(*world_, options_);
    cluster_->StartAll();
    ASSERT_TRUE(cluster_->AwaitConverged());
    leader_ = cluster_->Leader();
    rolled_back_ = (leader_ + 1) % 3;
    third_ = 3 - leader_ - rolled_back_;
  }
  void OpenASession() {
    auto port = Caller::Port(*cluster_, cluster_->Leader());
    OpenSessionOn(*port, absl::Seconds(30), ++last_key_);
  }
  // Kills the member, and rolls its disk back to before its last acknowledgement.
  void RollBackDisk() {
    cluster_->machine(rolled_back_).disk().Copy();
    OpenASession();
    ASSERT_TRUE(cluster_->AwaitConverged());
    world_->RunFor(absl::Milliseconds(10));  // it has acknowledged everything
    cluster_->Kill(rolled_back_);
    cluster_->machine(rolled_back_).disk().GoBack();
  }
  bool Stopped(int i) const { return !cluster_->stopped(i).ok(); }
  bool RunUntilStopped(int i) {
    return world_->RunUntil([&] { return Stopped(i); }, absl::Seconds(10));
  }
  // Restarts a member that stopped with kAborted, as its process must.
  void RestartAfterAbort(int i) {
    EXPECT_EQ(cluster_->stopped(i).code(), absl::StatusCode::kAborted) << cluster_->stopped(i);
    cluster_->Restart(i);
  }

  // Restarts the member on an empty disk, and waits until the new incarnation is a voter.
  void Replace(int i) {
    cluster_->Kill(i);
    cluster_->machine(i).disk().Wipe();
    ASSERT_TRUE(cluster_->AwaitLeader());
    cluster_->Start(i);
    ASSERT_TRUE(world_->RunUntil([&] { return IsAVoter(i); }, absl::Seconds(30)));
    world_->RunFor(absl::Seconds(3));
    ASSERT_TRUE(cluster_->AwaitConverged());
  }
  bool IsAVoter(int i) {
    const int leader = cluster_->Leader();
    if (leader < 0) return false;
    for (const MemberStatus& member : cluster_->Status(leader).members) {
      if (member.id == cluster_->node(i).id()) return member.role == "follower";
    }
    return false;
  }
  void Change(MemberAction action, int i) {
    auto port = Caller::Port(*cluster_, leader_);
    EXPECT_EQ(port->AwaitReply(port->Change(action, cluster_->name(i), cluster_->address(i)),
                               absl::Seconds(30))
                  .code,
              ReplyCode::kOk);
  }
  void TryACopyFromBeforeTheOthersWereExchanged(bool strict);

  std::optional<World> world_{std::in_place, 71};
  ClusterOptions options_;
  std::optional<Cluster> cluster_;
  std::uint64_t last_key_ = 0;
  int leader_ = -1;
  int rolled_back_ = -1;
  int third_ = -1;
};

TEST_F(RestartCheckTest, RolledBackStorageIsDetectedAndItsMemberReplaced) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*strict=*/false));
  ASSERT_NO_FATAL_FAILURE(RollBackDisk());
  const MemberId before = [&] {
    for (const MemberStatus& member : cluster_->Status(leader_).members) {
      if (member.id.name == cluster_->name(rolled_back_)) return member.id;
    }
    return MemberId();
  }();
  cluster_->Start(rolled_back_);
  EXPECT_EQ(cluster_->node(rolled_back_).id(), before)
      << "the member should start as the same incarnation";
  ASSERT_TRUE(RunUntilStopped(rolled_back_));
  EXPECT_THAT(std::string(cluster_->stopped(rolled_back_).message()),
              HasSubstr("its storage went back: n"));
  RestartAfterAbort(rolled_back_);
  EXPECT_NE(cluster_->node(rolled_back_).id(), before);
  ASSERT_TRUE(world_->RunUntil(
      [&] {
        for (const MemberStatus& member : cluster_->Status(leader_).members) {
          if (member.id == cluster_->node(rolled_back_).id() && member.role == "follower")
            return true;
        }
        return false;
      },
      absl::Seconds(20)));
  OpenASession();
  ASSERT_TRUE(cluster_->AwaitConverged());
  cluster_->CheckHashes();
}

// A leader sends no acknowledgements. But its appends report its durable index, and the followers'
// records of that reveal the rollback.
TEST_F(RestartCheckTest, LeadersRolledBackStorageIsDetected) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*strict=*/false));
  rolled_back_ = leader_;
  ASSERT_NO_FATAL_FAILURE(RollBackDisk());
  ASSERT_TRUE(cluster_->AwaitLeader());
  cluster_->Start(rolled_back_);
  ASSERT_TRUE(RunUntilStopped(rolled_back_));
  RestartAfterAbort(rolled_back_);
  ASSERT_TRUE(cluster_->AwaitConverged());
}

// The witness keeps its records on its own disk.
TEST_F(RestartCheckTest, RollbackIsDetectedAlthoughItsWitnessRestarted) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*strict=*/false));
  ASSERT_NO_FATAL_FAILURE(RollBackDisk());
  world_->RunFor(absl::Seconds(1));  // the last record is written within a heartbeat
  cluster_->Restart(leader_);
  ASSERT_TRUE(cluster_->AwaitLeader());
  cluster_->Start(rolled_back_);
  ASSERT_TRUE(RunUntilStopped(rolled_back_));
  EXPECT_THAT(std::string(cluster_->stopped(rolled_back_).message()),
              HasSubstr(cluster_->name(leader_) + " heard it attest"));
}

// No session is open, so the witness appends no entry after the last acknowledgement. It must save
// its record with a write of its own.
TEST_F(RestartCheckTest, RollbackIsDetectedAlthoughItsWitnessRestartedInAnIdleCluster) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*strict=*/false));
  {
    auto port = Caller::Port(*cluster_, leader_);
    const Session session = OpenSessionOn(*port, absl::Seconds(30), ++last_key_);
    cluster_->machine(rolled_back_).disk().Copy();
    ASSERT_EQ(port->AwaitReply(port->Write(session.Close())).code, ReplyCode::kOk);
  }
  ASSERT_TRUE(cluster_->AwaitConverged());
  world_->RunFor(absl::Seconds(1));
  cluster_->Kill(rolled_back_);
  cluster_->machine(rolled_back_).disk().GoBack();
  cluster_->Restart(leader_);
  ASSERT_TRUE(cluster_->AwaitLeader());
  cluster_->Start(rolled_back_);
  EXPECT_TRUE(RunUntilStopped(rolled_back_));
}

TEST_F(RestartCheckTest, RestartWithIntactDiskReportsNoLoss) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*strict=*/true));
  for (int round = 0; round < 6; ++round) {
    OpenASession();
    const int i = round % 3;
    const MemberId before = cluster_->node(i).id();
    cluster_->Restart(i);
    ASSERT_TRUE(cluster_->AwaitConverged());
    EXPECT_TRUE(
        world_->RunUntil([&] { return cluster_->Logged(i, "it may vote"); }, absl::Seconds(10)));
    EXPECT_FALSE(Stopped(i)) << cluster_->stopped(i);
    EXPECT_EQ(cluster_->node(i).id(), before);
  }
}

// The leader that counted the lost acknowledgement is down. Only waiting for it preserves the
// acknowledged command.
TEST_F(RestartCheckTest, StrictRestartElectsNoLeaderUntilTheOnlyWitnessOfARollbackReturns) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*strict=*/true));
  cluster_->Kill(third_);  // so that only the other two get the next entry
  ASSERT_NO_FATAL_FAILURE(RollBackDisk());
  world_->RunFor(absl::Seconds(1));  // the last record is written within a heartbeat
  cluster_->Kill(leader_);
  cluster_->Start(third_);
  cluster_->Start(rolled_back_);
  world_->RunFor(absl::Seconds(20));
  EXPECT_EQ(cluster_->Leader(), -1) << "a leader was elected without the acknowledged entry";
  EXPECT_TRUE(cluster_->Logged(rolled_back_, "does not vote until"));
  cluster_->Start(leader_);
  ASSERT_TRUE(RunUntilStopped(rolled_back_));
  RestartAfterAbort(rolled_back_);
  ASSERT_TRUE(cluster_->AwaitLeader(absl::Seconds(30)));
  ASSERT_TRUE(cluster_->AwaitConverged());
  auto port = Caller::Port(*cluster_, cluster_->Leader());
  const Reply sessions = port->AwaitReply(port->Read(ListSessions{}));
  const auto* list = As<SessionList>(sessions);
  ASSERT_NE(list, nullptr);
  EXPECT_EQ(list->sessions.size(), 1u) << "the acknowledged session should survive";
}

// The witness is down. The network repeats its answer to an earlier process of this member. That
// answer is older than the lost acknowledgement.
TEST_F(RestartCheckTest, StrictRestartIgnoresAnAnswerToAnEarlierProcess) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    ASSERT_NO_FATAL_FAILURE(Begin(/*strict=*/true, seed));
    cluster_->Isolate(third_, true);  // so that only the other two get the next entry
    world_->RunFor(absl::Seconds(1));
    ASSERT_EQ(cluster_->Leader(), leader_);
    testing::LinkOptions replayed;
    replayed.duplication = 1;
    replayed.duplicate_delay = absl::Seconds(4);
    const std::string from = cluster_->address(leader_);
    const std::string to = cluster_->address(rolled_back_);
    world_->network().SetLinkOptions(from, to, replayed);
    cluster_->Restart(rolled_back_);
    const auto follows = [&] {
      return cluster_->Status(rolled_back_).leader.name == cluster_->name(leader_) &&
             cluster_->Status(rolled_back_).applied == cluster_->Status(leader_).applied;
    };
    ASSERT_TRUE(world_->RunUntil(follows, absl::Seconds(5)));
    world_->network().SetLinkOptions(from, to, {});
    cluster_->machine(rolled_back_).disk().Copy();
    OpenASession();  // acknowledged by the leader and `rolled_back_`
    ASSERT_TRUE(world_->RunUntil(follows, absl::Seconds(5)));
    cluster_->Kill(rolled_back_);
    cluster_->machine(rolled_back_).disk().GoBack();
    cluster_->Kill(leader_);
    cluster_->Isolate(third_, false);
    cluster_->Start(rolled_back_);
    world_->RunFor(absl::Seconds(20));
    ASSERT_EQ(cluster_->Leader(), -1)
        << "a leader was elected without the acknowledged entry; "
        << cluster_->Status(cluster_->Leader()).sessions << " sessions are left";
  }
}

// An acknowledgement is still in flight when the storage is rolled back and the member asks for its
// record. A leader that counted it would never send that entry again.
TEST_F(RestartCheckTest, AcknowledgementInFlightAcrossARollbackDoesNotPreventCatchingUp) {
  const auto link = [this](const testing::LinkOptions& options) {
    world_->network().SetLinkOptions(cluster_->address(rolled_back_), cluster_->address(leader_),
                                     options);
  };
  for (int late = 10; late <= 120; late += 10) {
    SCOPED_TRACE(late);
    ASSERT_NO_FATAL_FAILURE(Begin(/*strict=*/false));
    cluster_->machine(rolled_back_).disk().Copy();
    const absl::Duration latency = absl::Milliseconds(late);
    link({.latency_min = latency, .latency_max = latency});
    OpenASession();
    cluster_->Kill(rolled_back_);
    cluster_->machine(rolled_back_).disk().GoBack();
    link({.reordering = 1});
    cluster_->Start(rolled_back_);
    EXPECT_TRUE(cluster_->AwaitConverged(absl::Seconds(5)))
        << cluster_->Status(rolled_back_).applied;
    EXPECT_FALSE(Stopped(rolled_back_)) << cluster_->stopped(rolled_back_);
  }
}

// The witnesses replay a log whose first configuration lacks the member. They must keep its record.
TEST_F(RestartCheckTest, RollbackOfAMemberThatJoinedLaterIsDetectedAfterWitnessesRestart) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*strict=*/false));
  ASSERT_NO_FATAL_FAILURE(Replace(rolled_back_));
  leader_ = cluster_->Leader();
  third_ = 3 - leader_ - rolled_back_;
  ASSERT_NE(leader_, rolled_back_);
  ASSERT_NO_FATAL_FAILURE(RollBackDisk());
  world_->RunFor(absl::Seconds(1));
  for (const int i : {leader_, third_}) cluster_->Kill(i);
  for (const int i : {leader_, third_}) cluster_->Start(i);
  ASSERT_TRUE(cluster_->AwaitLeader());
  world_->RunFor(absl::Seconds(1));
  cluster_->Start(rolled_back_);
  EXPECT_TRUE(RunUntilStopped(rolled_back_));
}

// The rolled-back member is elected while its witness is down. Its messages as leader must not
// overwrite the witness's record before that is checked.
TEST_F(RestartCheckTest, RollbackIsDetectedEvenAfterTheMemberWasElected) {
  constexpr int kTries = testing::kSanitized ? 5 : 40;
  int tried = 0;
  for (std::uint64_t seed = 1; seed < 300 && tried < kTries; ++seed) {
    ASSERT_NO_FATAL_FAILURE(Begin(/*strict=*/false, seed));
    cluster_->Kill(third_);
    ASSERT_NO_FATAL_FAILURE(RollBackDisk());
    world_->RunFor(absl::Seconds(1));
    cluster_->Kill(leader_);
    for (const int i : {third_, rolled_back_}) cluster_->Start(i);
    ASSERT_TRUE(cluster_->AwaitLeader(absl::Seconds(30)));
    if (cluster_->Leader() != rolled_back_) continue;
    ++tried;
    cluster_->Start(leader_);
    EXPECT_TRUE(RunUntilStopped(rolled_back_)) << "seed " << seed;
  }
  EXPECT_EQ(tried, kTries);
}

// A member must answer an AttestationQuery even from a member that its own log does not name.
// Otherwise that member could never vote.
TEST_F(RestartCheckTest, StrictRestartElectsALeaderAlthoughAMemberMissedAChangeOfMembers) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*strict=*/true));
  cluster_->Kill(third_);
  const int four = cluster_->AddMachine();
  cluster_->Start(four);
  Change(MemberAction::kAdd, four);
  Change(MemberAction::kRemove, rolled_back_);
  world_->RunFor(absl::Seconds(2));
  for (const int i : {leader_, rolled_back_, four}) cluster_->Kill(i);
  for (const int i : {leader_, third_, four}) cluster_->Start(i);
  EXPECT_TRUE(cluster_->AwaitLeader(absl::Minutes(1))) << "all three members are up";
}

// A member that lost its disk has no records, so the others must not wait for it.
TEST_F(RestartCheckTest, StrictRestartElectsALeaderAlthoughAMemberLostItsDisk) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*strict=*/true));
  OpenASession();
  ASSERT_TRUE(cluster_->AwaitConverged());
  for (int i = 0; i < 3; ++i) cluster_->Kill(i);
  cluster_->machine(third_).disk().Wipe();
  for (int i = 0; i < 3; ++i) cluster_->Start(i);
  ASSERT_TRUE(cluster_->AwaitLeader(absl::Minutes(1)));
  EXPECT_TRUE(world_->RunUntil([&] { return IsAVoter(third_); }, absl::Seconds(30)));
}

// The rolled-back log names two incarnations that are gone. Their successors have the records.
void RestartCheckTest::TryACopyFromBeforeTheOthersWereExchanged(bool strict) {
  int tried = 0;
  for (std::uint64_t seed = 1; seed < 30 && tried < 8; ++seed) {
    SCOPED_TRACE(seed);
    ASSERT_NO_FATAL_FAILURE(Begin(strict, seed));
    cluster_->machine(rolled_back_).disk().Copy();
    ASSERT_NO_FATAL_FAILURE(Replace(third_));
    ASSERT_NO_FATAL_FAILURE(Replace(leader_));
    const int leads = cluster_->Leader();
    if (leads == rolled_back_) continue;
    ++tried;
    cluster_->Kill(3 - rolled_back_ - leads);
    OpenASession();  // only `leads` and `rolled_back_` get this entry
    ASSERT_TRUE(cluster_->AwaitConverged());
    world_->RunFor(absl::Seconds(1));
    for (const int i : {rolled_back_, leads}) cluster_->Kill(i);
    cluster_->machine(rolled_back_).disk().GoBack();
    for (int i = 0; i < 3; ++i) cluster_->Start(i);
    EXPECT_TRUE(RunUntilStopped(rolled_back_));
  }
  EXPECT_EQ(tried, 8);
}
TEST_F(RestartCheckTest, DiskCopyFromBeforeTheOthersWereReplacedIsDetectedAsARollback) {
  TryACopyFromBeforeTheOthersWereExchanged(/*strict=*/false);
}
TEST_F(RestartCheckTest, StrictRestartDetectsADiskCopyFromBeforeTheOthersWereReplaced) {
  TryACopyFromBeforeTheOthersWereExchanged(/*strict=*/true);
}

// The copy is from before two members were added. Only those two know what it lacks.
TEST_F(RestartCheckTest, StrictRestartWaitsForVotersThatItsOwnLogLacks) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*strict=*/true));
  world_->RunFor(absl::Seconds(1));
  const std::string old_list = cluster_->list();
  cluster_->Kill(rolled_back_);
  cluster_->machine(rolled_back_).disk().Copy();
  for (const int added : {3, 4}) {
    cluster_->Start(cluster_->AddMachine());
    Change(MemberAction::kAdd, added);
  }
  world_->RunFor(absl::Seconds(2));
  Change(MemberAction::kTransfer, 3);
  cluster_->Start(rolled_back_);
  world_->RunFor(absl::Seconds(2));
  for (const int i : {leader_, third_}) cluster_->Isolate(i, true);
  OpenASession();
  world_->RunFor(absl::Seconds(1));
  for (const int i : {rolled_back_, 3, 4}) cluster_->Kill(i);
  world_->network().MendAll();

  cluster_->machine(rolled_back_).disk().GoBack();
  cluster_->options().change = [&](MemberOptions& member) {
    member.strict_restart = true;
    if (member.id != "n4") member.cluster = old_list;
  };
  cluster_->Start(rolled_back_);
  EXPECT_FALSE(cluster_->AwaitLeader()) << "the acknowledged session is lost";
  EXPECT_TRUE(cluster_->Logged(rolled_back_, "does not vote until n4, n5"));
  cluster_->Start(3);
  EXPECT_TRUE(RunUntilStopped(rolled_back_));
}

TEST_F(RestartCheckTest, StrictRestartDoesNotWaitForAMemberThatWasRemovedMeanwhile) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*strict=*/true));
  const int four = cluster_->AddMachine();
  cluster_->Start(four);
  Change(MemberAction::kAdd, four);
  cluster_->Kill(third_);
  Change(MemberAction::kRemove, four);
  for (const int i : {leader_, rolled_back_, four}) cluster_->Kill(i);
  // These two answer each other, and then only third_ can give a second vote.
  for (const int i : {leader_, rolled_back_, third_}) cluster_->Start(i);
  world_->RunFor(absl::Milliseconds(400));
  cluster_->Kill(rolled_back_);
  EXPECT_TRUE(cluster_->AwaitLeader());
}

TEST_F(RestartCheckTest, CopyFromWhenTheMemberWasAloneIsDetectedThroughItsList) {
  options_.size = 1;
  ASSERT_NO_FATAL_FAILURE(Begin(/*strict=*/true));
  cluster_->machine(0).disk().Copy();
  cluster_->Start(cluster_->AddMachine());
  Change(MemberAction::kAdd, 1);
  OpenASession();
  cluster_->Kill(0);
  cluster_->machine(0).disk().GoBack();
  cluster_->Start(0);
  EXPECT_TRUE(RunUntilStopped(0));
}

}  // namespace
}  // namespace tenure::member
