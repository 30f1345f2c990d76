// Tests idempotency keys, which make an operation take effect once.
#include <algorithm>
#include <string>
#include <vector>

#include "fixture.h"
#include "machine/core.h"

namespace tenure::machine {
namespace {

class IdempotencyKeysTest : public MachineTest {
 protected:
  static Begin Ask(const std::string& key, std::int64_t wait_ns = 0,
                   std::int64_t deadline_ns = kWaitForever) {
    Begin begin;
    begin.scope = "pay";
    begin.key = key;
    begin.fingerprint = "42 EUR";
    begin.wait_ns = wait_ns;
    begin.deadline_ns = deadline_ns;
    begin.retention_ns = 100 * kSecond;
    return begin;
  }
  Reply Try(Client& client, std::int64_t wait_ns = 0, std::int64_t deadline_ns = kWaitForever) {
    return Execute(client.Next(Ask("k", wait_ns, deadline_ns)));
  }
  Reply Finish(Client& client, Revision token, const std::string& response,
               Outcome outcome = Outcome::kCompleted) {
    return Execute(client.Next(FinishAttempt{"pay", "k", token, outcome, response}));
  }
  OperationDescription Describe(const std::string& key = "k") const {
    return std::get<OperationDescription>(machine.Query(GetOperation{"pay", key}).result);
  }
};

TEST_F(IdempotencyKeysTest, AllClientsGetSameStoredOutcome) {
  Client a = Open(60), b = Open(60);
  const Revision token = Attempt(Try(a));
  const Reply other = Try(b);
  ASSERT_TRUE(Is<AttemptInProgress>(other));
  EXPECT_EQ(std::get<AttemptInProgress>(other.result).holder.session, a.session);
  EXPECT_EQ(Describe().state, OperationState::kInProgress);
  EXPECT_TRUE(Is<AttemptFinished>(Finish(a, token, "receipt")));
  for (Client* client : {&a, &b}) {
    const Reply done = Try(*client);
    ASSERT_TRUE(Is<OperationDone>(done));
    EXPECT_EQ(std::get<OperationDone>(done.result).response, "receipt");
    EXPECT_FALSE(std::get<OperationDone>(done.result).failed);
  }
  EXPECT_EQ(Describe().state, OperationState::kDone);
  EXPECT_EQ(Describe().response, "receipt");
}

TEST_F(IdempotencyKeysTest, WaitersAreNotifiedOfOutcome) {
  Client a = Open(60), b = Open(60), c = Open(60), late = Open(60);
  const Revision token = Attempt(Try(a));
  EXPECT_TRUE(Is<AttemptInProgress>(Try(b, kWaitForever)));
  EXPECT_TRUE(Is<AttemptInProgress>(Execute(c.Next(AwaitOperation{"pay", "k", kWaitForever}))));
  EXPECT_TRUE(Is<AttemptInProgress>(Try(late, kSecond)));
  Advance(2);
  EXPECT_EQ(EventsFor<WaitEndedEvent>(late).size(), 1u);
  EXPECT_EQ(EventsFor<WaitEndedEvent>(late)[0].name, "k");
  Finish(a, token, "receipt");
  ASSERT_EQ(EventsFor<OperationEndedEvent>(b).size(), 1u);
  EXPECT_EQ(EventsFor<OperationEndedEvent>(b)[0].key, "k");
  EXPECT_EQ(EventsFor<OperationEndedEvent>(c).size(), 1u);
  EXPECT_TRUE(EventsFor<OperationEndedEvent>(late).empty());
  EXPECT_TRUE(Is<OperationDone>(Try(b)));
  EXPECT_TRUE(Is<OperationDone>(Execute(c.Next(AwaitOperation{"pay", "k", 0}))));
  EXPECT_EQ(Execute(c.Next(AwaitOperation{"pay", "nobody's", 0})).code, ReplyCode::kAbsent);
}

TEST_F(IdempotencyKeysTest, I1_AttemptThatWasTakenOverCannotFinishCheckpointOrExtend) {
  Client slow = Open(60), next = Open(60);
  const Revision first = Attempt(Try(slow, 0, 5 * kSecond));
  EXPECT_TRUE(Is<AttemptInProgress>(Try(next, kWaitForever)));
  Advance(5);
  const AttemptStartedEvent second = StartedEvent(next);
  EXPECT_GT(second.token, first);
  EXPECT_EQ(second.attempts, 2u);
  EXPECT_EQ(Finish(slow, first, "stale").code, ReplyCode::kNotHeld);
  EXPECT_EQ(Execute(slow.Next(Checkpoint{"pay", "k", first, "x"})).code, ReplyCode::kNotHeld);
  EXPECT_EQ(Execute(slow.Next(Extend{"pay", "k", first, kSecond})).code, ReplyCode::kNotHeld);
  EXPECT_TRUE(Is<AttemptFinished>(Finish(next, second.token, "right")));
  EXPECT_EQ(Finish(slow, first, "stale").code, ReplyCode::kNotHeld);
  EXPECT_EQ(Describe().response, "right");
}

// A waiter can extend the retention of another attempt's outcome, but cannot shorten it.
TEST_F(IdempotencyKeysTest, WaiterCannotShortenRetention) {
  for (const std::int64_t waiters_s : {1, 1000}) {
    Start();
    Client a = Open(60), b = Open(60);
    const Revision token = Attempt(Try(a));  // asks for a retention of 100 s
    Begin waiter = Ask("k", kSecond);
    waiter.retention_ns = waiters_s * kSecond;
    EXPECT_TRUE(Is<AttemptInProgress>(Execute(b.Next(waiter))));
    Advance(2);
    EXPECT_TRUE(Is<AttemptFinished>(Finish(a, token, "receipt")));
    const Reply done = Try(b);
    ASSERT_TRUE(Is<OperationDone>(done));
    EXPECT_EQ(std::get<OperationDone>(done.result).expires_in_ns,
              std::max<std::int64_t>(100, waiters_s) * kSecond);
  }
}

TEST_F(IdempotencyKeysTest, OverdueAttemptCanFinishUntilTakenOver) {
  Client slow = Open(60), late = Open(60);
  const Revision token = Attempt(Try(slow, 0, 5 * kSecond));
  Advance(20);
  EXPECT_EQ(Describe().state, OperationState::kClaimable);
  EXPECT_TRUE(Is<AttemptFinished>(Finish(slow, token, "done")));
  EXPECT_TRUE(Is<OperationDone>(Try(late)));
}

TEST_F(IdempotencyKeysTest, NextBeginTakesOverOverdueAttempt) {
  Client slow = Open(60), next = Open(60);
  const Revision first = Attempt(Try(slow, 0, 5 * kSecond));
  Execute(slow.Next(Checkpoint{"pay", "k", first, "charged"}));
  Advance(4.9);
  EXPECT_TRUE(Is<AttemptInProgress>(Try(next)));
  Advance(0.2);
  const Reply taken = Try(next);
  EXPECT_GT(Attempt(taken), first);
  EXPECT_EQ(std::get<AttemptStarted>(taken.result).point, "charged");
  EXPECT_EQ(Finish(slow, first, "stale").code, ReplyCode::kNotHeld);
}

TEST_F(IdempotencyKeysTest, CheckpointAndExtendPostponeDeadline) {
  Client a = Open(60), b = Open(60);
  const Revision token = Attempt(Try(a, 0, 5 * kSecond));
  Advance(4);
  EXPECT_TRUE(Is<AttemptExtended>(Execute(a.Next(Checkpoint{"pay", "k", token, "p"}))));
  Advance(4);
  EXPECT_TRUE(Is<AttemptInProgress>(Try(b)));
  EXPECT_TRUE(Is<AttemptExtended>(Execute(a.Next(Extend{"pay", "k", token, 20 * kSecond}))));
  Advance(19);
  EXPECT_TRUE(Is<AttemptInProgress>(Try(b)));
  // Extend also works after the deadline, as long as no other session has taken over.
  Advance(2);
  EXPECT_TRUE(Is<AttemptExtended>(Execute(a.Next(Extend{"pay", "k", token, 20 * kSecond}))));
  EXPECT_TRUE(Is<AttemptInProgress>(Try(b)));
}

TEST_F(IdempotencyKeysTest, I2_SessionExpiryFreesKeyAndZeroDeadlineIsRefused) {
  Client crashed = Open(10), waiter = Open(60), late = Open(60);
  EXPECT_EQ(Try(crashed, 0, 0).code, ReplyCode::kInvalid);
  EXPECT_EQ(Try(crashed, 0, -1).code, ReplyCode::kInvalid);
  Begin unkept = Ask("k");
  unkept.retention_ns = 0;
  EXPECT_EQ(Execute(crashed.Next(unkept)).code, ReplyCode::kInvalid);
  const Revision first = Attempt(Try(crashed));
  EXPECT_TRUE(Is<AttemptInProgress>(Try(late))) << "the running attempt blocks the key";
  EXPECT_TRUE(Is<AttemptInProgress>(Try(waiter, kWaitForever)));
  Advance(9);
  EXPECT_EQ(StartedEvent(waiter).token, 0u);
  Advance(1);
  EXPECT_GT(StartedEvent(waiter).token, first) << "the session's expiry frees the key";
}

TEST_F(IdempotencyKeysTest, I3_BeginWithSameKeyButAnotherFingerprintGetsMismatch) {
  Client a = Open(60), b = Open(60);
  const Revision token = Attempt(Try(a));
  Begin other = Ask("k", kWaitForever);
  other.fingerprint = "43 EUR";
  EXPECT_EQ(Execute(b.Next(other)).code, ReplyCode::kMismatch);
  Finish(a, token, "receipt");
  EXPECT_EQ(Execute(b.Next(other)).code, ReplyCode::kMismatch);
  other.scope = "refund";
  EXPECT_TRUE(Is<AttemptStarted>(Execute(b.Next(other)))) << "another scope is another key";
}

TEST_F(IdempotencyKeysTest, I4_OutcomeExpiresWhenClusterTimePassesRetention) {
  Client a = Open(60), b = Open(60);
  const Revision token = Attempt(Try(a));
  Finish(a, token, "receipt");
  const auto pass = [&](double seconds) {
    for (; seconds > 0; seconds -= 50) {
      Advance(std::min(seconds, 50.0));
      Renew(a);
      Renew(b);
    }
  };
  pass(99.5);
  const Reply done = Try(b);
  ASSERT_TRUE(Is<OperationDone>(done));
  EXPECT_EQ(std::get<OperationDone>(done.result).expires_in_ns, kSecond / 2);
  EXPECT_TRUE(machine.HasDeadline());
  pass(0.5);
  EXPECT_EQ(machine.key_count(), 0u);
  EXPECT_EQ(Describe().state, OperationState::kAbsent);
  EXPECT_TRUE(Is<AttemptStarted>(Try(b)));
}

// Machine version 1 limits the retention to 30 days. A cluster keeps that limit until its upgrade.
TEST_F(IdempotencyKeysTest, I4_OutcomeCanBeKeptForAYearFromMachineVersion2) {
  constexpr std::int64_t kDay = 86'400 * kSecond;
  for (const std::uint32_t version : {1u, 2u}) {
    Genesis genesis;
    genesis.machine_version = version;
    Start(genesis);
    Client a = Open(60);
    for (const char* lock : {"", "with"}) {
      Begin begin = Ask(std::string("k") + lock);
      begin.lock = lock;
      begin.retention_ns = 365 * kDay;
      const Revision token = Attempt(Execute(a.Next(begin)));
      Execute(a.Next(FinishAttempt{"pay", begin.key, token, Outcome::kCompleted, "r"}));
      EXPECT_EQ(Describe(begin.key).expires_in_ns, (version == 1 ? 30 : 365) * kDay);
    }
    // kWaitForever is clamped to the maximum retention.
    Begin begin = Ask("ever");
    begin.retention_ns = kWaitForever;
    const Revision token = Attempt(Execute(a.Next(begin)));
    Execute(a.Next(FinishAttempt{"pay", "ever", token, Outcome::kCompleted, "r"}));
    EXPECT_EQ(Describe("ever").expires_in_ns, version == 1 ? 30 * kDay : kRetentionMaxNs);
  }
}

TEST_F(IdempotencyKeysTest, I5_FailedAttemptStoresItsOutcomeButAbandonedAttemptDoesNot) {
  Client a = Open(60), b = Open(60), waiter = Open(60);
  const Revision first = Attempt(Try(a));
  Try(waiter, kWaitForever);
  EXPECT_TRUE(Is<AttemptFinished>(Finish(a, first, "timeout", Outcome::kAbandoned)));
  const Revision second = StartedEvent(waiter).token;
  EXPECT_GT(second, first) << "an abandoned attempt stores no outcome";
  Finish(waiter, second, "card declined", Outcome::kFailed);
  const Reply failed = Try(b);
  ASSERT_TRUE(Is<OperationDone>(failed));
  EXPECT_TRUE(std::get<OperationDone>(failed.result).failed);
  EXPECT_EQ(std::get<OperationDone>(failed.result).response, "card declined");
}

TEST_F(IdempotencyKeysTest, I6_NextAttemptGetsLastRecoveryPoint) {
  Client dead = Open(5), next = Open(60), third = Open(60);
  const Revision first = Attempt(Try(dead));
  EXPECT_TRUE(std::get<AttemptStarted>(Execute(dead.Make(Ask("k"), 1)).result).point.empty());
  Execute(dead.Next(Checkpoint{"pay", "k", first, "reserved"}));
  Execute(dead.Next(Checkpoint{"pay", "k", first, "charged"}));
  Try(next, kWaitForever);
  Advance(5);
  EXPECT_EQ(StartedEvent(next).point, "charged");
  EXPECT_EQ(StartedEvent(next).attempts, 2u);
  // The recovery point is also kept if the attempt ends without waiters.
  Finish(next, StartedEvent(next).token, "", Outcome::kAbandoned);
  Advance(50);
  Renew(third);
  const Reply late = Try(third);
  EXPECT_EQ(std::get<AttemptStarted>(late.result).point, "charged");
  EXPECT_EQ(std::get<AttemptStarted>(late.result).attempts, 3u);
}

TEST_F(IdempotencyKeysTest, RetriedBeginReturnsSameAttemptToken) {
  Client a = Open(60);
  const Command begin = a.Next(Ask("k"));
  const Revision token = Attempt(Execute(begin));
  EXPECT_EQ(Attempt(Execute(begin)), token);
  const Command finish = a.Next(FinishAttempt{"pay", "k", token, Outcome::kCompleted, "r"});
  EXPECT_TRUE(Is<AttemptFinished>(Execute(finish)));
  EXPECT_TRUE(Is<AttemptFinished>(Execute(finish)));
  EXPECT_EQ(Attempt(Execute(begin)), token) << "a retry gets the kept reply";
}

// Outcomes can be large, so the machine does not keep a reply with an outcome for retries.
TEST_F(IdempotencyKeysTest, CopyOfACommandThatGotAnOutcomeStartsNothingFromVersion5) {
  for (const std::uint32_t version : {4, 5}) {
    Start({.machine_version = version});
    Client a = Open(60);
    Finish(a, Attempt(Try(a)), "r");
    const Command begin = a.Next(Ask("k"));
    const Command await = a.Next(AwaitOperation{"pay", "k"});
    for (const Command& copy : {begin, await, begin, await})
      EXPECT_TRUE(Is<OperationDone>(Execute(copy)));
    EXPECT_TRUE(Is<OperationForgotten>(Execute(a.Next(Forget{"pay", "k"}))));
    EXPECT_EQ(Is<AttemptStarted>(Execute(begin)), version == 4);
    Try(a);
    EXPECT_EQ(Execute(await).code, version == 4 ? ReplyCode::kOk : ReplyCode::kForgotten);
  }
}

TEST_F(IdempotencyKeysTest, CancelEndsQueuedBeginOrReportsAttemptThatAlreadyStarted) {
  Client a = Open(60), b = Open(60);
  const Revision token = Attempt(Try(a));
  Try(b, kWaitForever);
  EXPECT_TRUE(Is<WaitCancelled>(Cancel(b, b.last)));
  Try(b, kWaitForever);
  const Sequence begin = b.last;
  Finish(a, token, "", Outcome::kAbandoned);
  const Reply late = Cancel(b, begin);
  ASSERT_TRUE(Is<AttemptStarted>(late));
  EXPECT_EQ(std::get<AttemptStarted>(late.result).token, Describe().holder.token);
}

TEST_F(IdempotencyKeysTest, ForgetIsRefusedWhileKeyHasRunningAttempt) {
  Client a = Open(60), b = Open(60);
  const auto forget = [&](Client& client) { return Execute(client.Next(Forget{"pay", "k"})); };
  EXPECT_TRUE(Is<OperationForgotten>(forget(b))) << "forgetting an absent key succeeds";
  const Revision token = Attempt(Try(a));
  EXPECT_EQ(forget(b).code, ReplyCode::kConflict);
  Finish(a, token, "r");
  EXPECT_TRUE(Is<OperationForgotten>(forget(b)));
  EXPECT_EQ(machine.key_count(), 0u);
  EXPECT_EQ(Finish(a, token, "again").code, ReplyCode::kNotHeld);
  EXPECT_GT(Attempt(Try(b)), token);
}

TEST_F(IdempotencyKeysTest, LimitsOnKeyCountResponseSizeAndRetentionAreEnforced) {
  Genesis genesis;
  genesis.limits.keys_max = 2;
  genesis.limits.key_bytes_max = 100;
  genesis.limits.response_bytes_max = 100;
  genesis.limits.retention_max_ns = 50 * kSecond;
  Start(genesis);
  Client a = Open(60);
  const Revision token = Attempt(Try(a));
  EXPECT_EQ(Finish(a, token, std::string(101, 'x')).code, ReplyCode::kInvalid);
  EXPECT_TRUE(Is<AttemptFinished>(Finish(a, token, std::string(100, 'x'))));
  const Reply full = Execute(a.Next(Ask("k2")));
  EXPECT_EQ(full.code, ReplyCode::kLimit);
  EXPECT_NE(full.message.find("100 bytes"), std::string::npos) << full.message;
  EXPECT_EQ(std::get<OperationDone>(Try(a).result).expires_in_ns, 50 * kSecond);
  Execute(a.Next(Forget{"pay", "k"}));
  Attempt(Execute(a.Next(Ask("k2"))));
  Attempt(Execute(a.Next(Ask("k3"))));
  EXPECT_EQ(Execute(a.Next(Ask("k4"))).code, ReplyCode::kLimit);
  Begin bad = Ask("");
  EXPECT_EQ(Execute(a.Next(bad)).code, ReplyCode::kInvalid);
  bad = Ask("k");
  bad.scope = std::string("a\0b", 3);
  EXPECT_EQ(Execute(a.Next(bad)).code, ReplyCode::kInvalid);
}

// A session gets a LockLostEvent whenever another session ends its overdue attempt. The machine
// keeps events until they are acknowledged, so their number needs a limit.
TEST_F(IdempotencyKeysTest, X4_LockLostEventsAreBoundedIfSessionNeverAcknowledgesThem) {
  Genesis genesis;
  genesis.limits.waits_per_session_max = 10;
  Start(genesis);
  Client late = Open(60), other = Open(60);
  for (int i = 0; i < 100; ++i) {
    late.acknowledged_through = late.last;
    other.acknowledged_through = other.last;
    Begin begin = Ask("k");
    begin.deadline_ns = 1;
    const Revision token = Attempt(Execute(late.Next(begin)));
    Advance(0.001);
    EXPECT_TRUE(Is<OperationForgotten>(Execute(other.Next(Forget{"pay", "k"}))));
    EXPECT_EQ(Finish(late, token, "late").code, ReplyCode::kNotHeld);
  }
  EXPECT_EQ(machine.EventsAfter(late.session, 0).size(), 10u);
}

TEST_F(IdempotencyKeysTest, T15_ManyExpiredKeysAreRemovedOverSeveralEntries) {
  Genesis genesis;
  genesis.limits.cleanup_per_entry = 10;
  Start(genesis);
  Client a = Open(60);
  for (int i = 0; i < 100; ++i) {
    a.acknowledged_through = a.last;
    const std::string key = "k" + std::to_string(i);
    const Revision token = Attempt(Execute(a.Next(Ask(key))));
    Execute(a.Next(FinishAttempt{"pay", key, token, Outcome::kCompleted, "r"}));
  }
  EXPECT_EQ(machine.key_count(), 100u);
  Advance(50);
  Renew(a);
  Advance(50);
  EXPECT_EQ(machine.key_count(), 90u);
  EXPECT_TRUE(machine.HasBacklog());
  // Expired keys count as absent even before clean-up removes them.
  EXPECT_EQ(Describe("k99").state, OperationState::kAbsent);
  EXPECT_TRUE(std::get<OperationList>(machine.Query(ListOperations{"pay", "", 1000}).result)
                  .operations.empty());
  EXPECT_TRUE(Is<AttemptStarted>(Execute(a.Next(Ask("k99")))));
  for (int i = 0; machine.HasBacklog(); ++i) {
    ASSERT_LT(i, 20);
    Advance(0);
  }
  EXPECT_EQ(machine.key_count(), 1u);
}

TEST_F(IdempotencyKeysTest, T10_NewClusterStartsNoAttemptDuringInitialPause) {
  Genesis genesis;
  genesis.grants_from_ns = 5 * kSecond;
  Start(genesis);
  Client a = Open(60), b = Open(60);
  const Reply held_back = Try(a);
  ASSERT_TRUE(Is<AttemptInProgress>(held_back));
  EXPECT_EQ(std::get<AttemptInProgress>(held_back.result).held_back_ns, 5 * kSecond);
  EXPECT_EQ(machine.key_count(), 0u);
  Try(a, kWaitForever);
  Try(b, kWaitForever);
  Advance(5);
  EXPECT_NE(StartedEvent(a).token, 0u);
  EXPECT_EQ(StartedEvent(b).token, 0u);
}

TEST_F(IdempotencyKeysTest, ListOperationsReturnsKeysOfOneScopeInSortedPages) {
  Client a = Open(60);
  for (const char* key : {"b", "a", "c"}) Execute(a.Next(Ask(key)));
  Begin other = Ask("aa");
  other.scope = "pay2";
  Execute(a.Next(other));
  const auto page = std::get<OperationList>(machine.Query(ListOperations{"pay", "", 2}).result);
  ASSERT_EQ(page.operations.size(), 2u);
  EXPECT_EQ(page.operations[0].key, "a");
  EXPECT_EQ(page.operations[1].key, "b");
  EXPECT_TRUE(page.more);
  const auto rest = std::get<OperationList>(machine.Query(ListOperations{"pay", "b", 2}).result);
  ASSERT_EQ(rest.operations.size(), 1u);
  EXPECT_FALSE(rest.more);
}

}  // namespace
}  // namespace tenure::machine
