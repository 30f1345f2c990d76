// Disaster recovery (Machine::StartRecovered()): a machine's state continues in a new cluster after
// the earlier cluster lost its majority.
#include <cstddef>
#include <cstdint>
#include <set>

#include "fixture.h"
#include "machine/core.h"
#include "tests/support/status.h"

namespace tenure::machine {
namespace {

class DisasterRecoveryTest : public MachineTest {
 protected:
  // A genesis that pauses grants for 60 s, and allows leases of up to 50 s.
  static Genesis Next() {
    Genesis genesis;
    genesis.grants_from_ns = 60 * kSecond;
    genesis.limits.ttl_max_ns = 50 * kSecond;
    return genesis;
  }
  void Recover(const Genesis& genesis) {
    absl::StatusOr<Applied> applied = machine.StartRecovered(genesis, now);
    ASSERT_OK(applied);
    last_events = applied->events;
  }
};

TEST_F(DisasterRecoveryTest, DisasterRecoveryKeepsOutcomesEndsSessionsAndPausesGrants) {
  Client a = Open(30), b = Open(30);
  const Revision token = Token(Acquire(a, "door"));
  EXPECT_TRUE(Is<LockQueued>(Acquire(b, "door", kWaitForever)));
  const Revision done = Attempt(Execute(a.Next(Begin{.key = "done"})));
  EXPECT_TRUE(Is<AttemptFinished>(
      Execute(a.Next(FinishAttempt{.key = "done", .token = done, .response = "receipt"}))));
  Attempt(Execute(a.Next(Begin{.key = "under way"})));

  Recover(Next());
  EXPECT_EQ(EventsFor<SessionEndedEvent>(a).size(), 1u);
  EXPECT_EQ(EventsFor<SessionEndedEvent>(b).size(), 1u);
  EXPECT_EQ(Granted(b), 0u);
  EXPECT_EQ(machine.session_count(), 0u);
  EXPECT_EQ(Renew(a).code, ReplyCode::kSessionEnded);

  Client c = Open(60);
  const Reply outcome = Execute(c.Next(Begin{.key = "done"}));
  ASSERT_TRUE(Is<OperationDone>(outcome)) << outcome.message;
  EXPECT_EQ(std::get<OperationDone>(outcome.result).response, "receipt");
  // Grants pause, because the lost members may have granted the lock or the key to another client.
  EXPECT_TRUE(Is<LockQueued>(Acquire(c, "door", kWaitForever)));
  EXPECT_TRUE(
      Is<AttemptInProgress>(Execute(c.Next(Begin{.key = "under way", .wait_ns = kWaitForever}))));
  // This machine's maximum TTL is 10 s above that of the genesis. Recovery adds twice that
  // difference to the pause of 60 s, so grants resume after 80 s.
  Advance(59);
  Renew(c);
  Advance(20);
  EXPECT_EQ(Granted(c), 0u);
  Advance(2);
  EXPECT_GT(Granted(c), token + (Revision{1} << 32));
  EXPECT_NE(StartedEvent(c).token, 0u);
}

TEST_F(DisasterRecoveryTest, TokensAfterDisasterRecoveryExceedGenesisAndPreviousRevision) {
  Open();
  Genesis genesis;
  genesis.first_revision = Revision{1} << 50;
  Recover(genesis);
  Client b = Open();
  EXPECT_GT(Token(Acquire(b, "door")), genesis.first_revision);  // this genesis has no pause
  genesis.first_revision = 0;
  const Revision before = machine.revision();
  Recover(genesis);
  EXPECT_GT(machine.revision(), before + (Revision{1} << 32));
  genesis.first_revision = Revision{1} << 53;
  EXPECT_FALSE(machine.StartRecovered(genesis, now).ok());
}

// A cluster without data takes its first revision from the wall clock. Its tokens must exceed those
// of a cluster that was recovered just before. So recovery must not skip past the wall clock's
// revision, which the genesis carries.
TEST_F(DisasterRecoveryTest, L22_DisasterRecoveryContinuesFromWallClockRevisionIfThatIsAhead) {
  Open();
  Genesis genesis;
  genesis.first_revision = machine.revision() + (Revision{60} << 22);  // a minute later
  Recover(genesis);
  EXPECT_GE(machine.revision(), genesis.first_revision);
  EXPECT_LT(machine.revision(), genesis.first_revision + (Revision{1} << 22));
}

// The earlier cluster may never have committed the grant, and may have granted the lock to another
// session. So the retry must not get the kept reply.
TEST_F(DisasterRecoveryTest, RetriedAcquireGetsSessionEndedAfterDisasterRecovery) {
  Genesis first;
  first.machine_version = kStrideVersion;
  Start(first);
  Client client = Open();
  const Command acquire = client.Next(AcquireLock{"door"});
  EXPECT_TRUE(Is<LockGranted>(Execute(acquire)));
  ASSERT_OK(machine.StartRecovered(Next(), now, 1));
  EXPECT_EQ(Execute(acquire).code, ReplyCode::kSessionEnded);
}

// Recovers the cluster repeatedly, from 1/32 s to 4 s after its start. Each time, the new revision
// must stay close to the revision derived from the wall clock, instead of leaping far ahead.
TEST_F(DisasterRecoveryTest, L22_RepeatedDisasterRecoverySoonAfterStartStaysAtWallClockRevision) {
  Genesis first;
  first.machine_version = kStrideVersion;
  first.first_revision = Revision{1} << 40;
  Start(first);
  for (int age = 1; age < 200; age *= 2) {  // the cluster's age, in 32nds of a second
    Open();
    Genesis next;
    next.first_revision = first.first_revision + (Revision{1} << 17) * age;
    ASSERT_OK(machine.StartRecovered(next, now, 1));
    EXPECT_LT(machine.revision(), next.first_revision + 2 * kRevisionStride);
  }
}

// Operators on different sides of a partition may each recover a cluster from one member's data,
// while the original cluster keeps running on another side.
TEST_F(DisasterRecoveryTest, ClustersRecoveredFromSameStateIssueDistinctTokens) {
  Genesis first;
  first.machine_version = kStrideVersion;
  first.first_revision = Revision{1} << 40;
  Genesis next;
  next.first_revision = first.first_revision + (Revision{1} << 27);
  std::set<Revision> tokens;
  std::size_t given = 0;
  for (const std::uint64_t remainder_offset :
       {0, 1, 2, 3}) {  // 0: the original cluster keeps running
    Start(first);
    Client before = Open();
    Token(Acquire(before, "door"));
    if (remainder_offset > 0) {
      ASSERT_OK(machine.StartRecovered(next, now, remainder_offset));
    } else {
      next.first_revision = machine.revision() + (Revision{1} << 27);
      first.first_revision = next.first_revision - 800;  // the original has reached the same range
      Start(first);
      first.first_revision = Revision{1} << 40;
    }
    Client client = Open();
    for (int i = 0; i < 300; ++i) {
      const Revision token = Token(Acquire(client, "door"));
      EXPECT_TRUE(tokens.insert(token).second) << remainder_offset << ' ' << token;
      ++given;
      Release(client, "door", token);
    }
  }
  EXPECT_EQ(tokens.size(), given);
  EXPECT_GT(*tokens.begin() + 4800 * 2, *tokens.rbegin())
      << "the clusters' token ranges did not overlap";
}

// The first revision comes from the wall clock. If that clock was decades ahead, few tokens are
// left below the limit of 2^53. Disaster recovery must still succeed.
TEST_F(DisasterRecoveryTest, DisasterRecoveryNearTokenLimitKeepsTokensBelow2To53) {
  for (const std::uint32_t version : {1, 2}) {
    Genesis first;
    first.machine_version = version;
    first.first_revision = (Revision{1} << 53) - 100'000;
    Start(first);
    for (int i = 0; i < 5; ++i) {
      const Revision before = machine.revision();
      ASSERT_OK(machine.StartRecovered(Genesis(), now, 1));
      EXPECT_GT(machine.revision(), before);
      Client client = Open();
      EXPECT_LT(Token(Acquire(client, "door")), Revision{1} << 53);
    }
  }
}

TEST_F(DisasterRecoveryTest, RevisionStillRisesInStepsOfOneAfterDisasterRecoveryInMachineVersion1) {
  Genesis first;
  first.machine_version = 1;
  Start(first);
  ASSERT_OK(machine.StartRecovered(Next(), now, 3));
  const Revision before = machine.revision();
  Open();
  EXPECT_EQ(machine.revision(), before + 1);
}

TEST_F(DisasterRecoveryTest, DisasterRecoveryFailsOnMachineThatWasNotStarted) {
  machine = Machine();
  EXPECT_EQ(machine.StartRecovered(Next(), 0).status().code(),
            absl::StatusCode::kFailedPrecondition);
}

TEST_F(DisasterRecoveryTest, GrantsAtOnceAfterDisasterRecoveryIfGenesisHasNoPause) {
  Genesis genesis = Next();
  genesis.grants_from_ns = 0;
  Recover(genesis);
  Client a = Open();
  EXPECT_TRUE(Is<LockGranted>(Acquire(a, "door")));
}

TEST_F(DisasterRecoveryTest, DisasterRecoveryUsesGenesisRevisionOnlyIfFarEnoughAhead) {
  for (const std::uint32_t version : {1u, 2u}) {
    const Revision lead = Revision{1} << (version == 1 ? 26 : 16);
    Start({.machine_version = version});
    Recover({.first_revision = lead});
    EXPECT_EQ(machine.revision(), lead);
    Recover({.first_revision = 2 * lead - 1});
    EXPECT_GT(machine.revision(), Revision{1} << 32);
  }
}

// The holder's lease may last until the wait of 80 s ends.
TEST_F(DisasterRecoveryTest, LockDelayBeginsWhenTheWaitEndsFromVersion5On) {
  for (const std::uint32_t version : {4, 5}) {
    for (const bool restored : {false, true}) {
      Start({.machine_version = version});
      Client holder = Open(60);
      Token(Execute(holder.Next(AcquireLock{.name = "door", .delay_ns = 60 * kSecond})));
      if (restored) {
        ASSERT_OK(machine.PrepareRestored(0, 0, "restored"));
        Advance(100);
      }
      Recover(Next());
      Advance(139);
      Client next = Open(60);
      EXPECT_EQ(Is<LockQueued>(Acquire(next, "door", kWaitForever)), version == 5) << restored;
      Advance(1);
      EXPECT_EQ(GetLockState("door").holder.session, next.session);
    }
  }
}

}  // namespace
}  // namespace tenure::machine
