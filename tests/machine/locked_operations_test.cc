// Tests attempts on an idempotency key that also hold a lock (Begin::lock). The key and the lock
// are granted together and end together.
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "fixture.h"
#include "gmock/gmock.h"
#include "machine/snapshot/snapshot.h"
#include "tests/support/status.h"

namespace tenure::machine {
namespace {

using ::testing::StartsWith;

class AttemptWithLockTest : public MachineTest {
 protected:
  static Begin Ask(const std::string& key = "k", std::int64_t wait_ns = kWaitForever,
                   std::int64_t deadline_ns = kWaitForever) {
    Begin begin{"pay", key, "42 EUR", deadline_ns, 100 * kSecond, wait_ns, "x", "me"};
    return begin;
  }
  Reply Try(Client& client) { return Execute(client.Next(Ask("k", 0))); }
  Reply Wait(Client& client) { return Execute(client.Next(Ask())); }
  Reply BeginWithoutLock(Client& client, std::int64_t wait_ns = 0) {
    Begin begin = Ask("k", wait_ns);
    begin.lock.clear();
    return Execute(client.Next(begin));
  }
  Reply Finish(Client& client, Revision token, Outcome outcome = Outcome::kCompleted,
               const std::string& key = "k") {
    return Execute(client.Next(FinishAttempt{"pay", key, token, outcome, "receipt"}));
  }
  OperationDescription Describe(const std::string& key = "k") const {
    return std::get<OperationDescription>(machine.Query(GetOperation{"pay", key}).result);
  }
  // Expects that the lock and the key are free, and that the lock has no waiters.
  void ExpectBothFree() {
    EXPECT_EQ(GetLockState("x").holder.session, 0u);
    EXPECT_EQ(GetLockState("x").waiting, 0u);
    EXPECT_EQ(Describe().holder.session, 0u);
    EXPECT_EQ(Describe().lock, "");
    EXPECT_EQ(machine.lock_count(), 0u) << "the unused lock must be removed";
  }
};

TEST_F(AttemptWithLockTest, BeginCanUseNameOfUnusedSemaphoreAsLock) {
  Client a = Open(60), b = Open(60);
  Execute(b.Next(Observe{ObjectKind::kLock, "x", Revision{1} << 50}));  // keeps "x" in the table
  AcquireLock permit{"x", 0, ""};
  permit.mode = LockMode::kPermits;
  permit.permits = permit.total = 1;
  EXPECT_TRUE(Is<LockReleased>(Release(a, "x", Token(Execute(a.Next(permit))))));
  Attempt(Try(a));
  EXPECT_TRUE(Is<LockHeld>(Acquire(b, "x"))) << "x is no longer a semaphore";
}

TEST_F(AttemptWithLockTest, GetOperationReportsScopeEvenIfKeyIsAbsent) {
  Client a = Open();
  EXPECT_EQ(Describe().scope, "pay");
  Attempt(Try(a));
  EXPECT_EQ(Describe().scope, "pay");
}

TEST_F(AttemptWithLockTest, WaiterWithSameRetentionDoesNotPostponeKeyExpiry) {
  Client a = Open(), b = Open();
  Finish(a, Attempt(Try(a)), Outcome::kAbandoned);
  Token(Acquire(a, "x"));
  Advance(1);
  EXPECT_TRUE(Is<AttemptInProgress>(Wait(b)));
  EXPECT_EQ(Describe().expires_in_ns, 99 * kSecond);
}

TEST_F(AttemptWithLockTest, KeyAndLockAreGrantedAndReleasedTogether) {
  Client a = Open(60), b = Open(60);
  const Revision token = Attempt(Try(a));
  EXPECT_EQ(GetLockState("x").holder.session, a.session);
  EXPECT_EQ(GetLockState("x").holder.token, token) << "the key and the lock share one token";
  EXPECT_EQ(GetLockState("x").holder.value, "me");
  EXPECT_EQ(Describe().holder.token, token);
  EXPECT_EQ(Describe().lock, "x");
  const Reply other = Try(b);
  ASSERT_TRUE(Is<AttemptInProgress>(other));
  EXPECT_EQ(std::get<AttemptInProgress>(other.result).holder.session, a.session);
  EXPECT_TRUE(Is<LockHeld>(Acquire(b, "x")));
  EXPECT_EQ(Execute(a.Next(Downgrade{"x", token})).code, ReplyCode::kConflict);
  EXPECT_TRUE(Is<AttemptFinished>(Finish(a, token)));
  ExpectBothFree();
  EXPECT_TRUE(Is<OperationDone>(Try(b))) << "a finished key needs no lock";
  ExpectBothFree();
}

TEST_F(AttemptWithLockTest, AttemptCannotFinishAfterLosingItsLock) {
  for (const int how : {0, 1, 2, 3}) {
    Start();
    Client a = Open(5), b = Open(60);
    const Revision token = Attempt(Try(a));
    EXPECT_TRUE(Is<AttemptInProgress>(Wait(b)));
    if (how < 3) {
      const Command commands[] = {
          a.Next(ReleaseLock{"x", token}),
          b.Next(BreakLock{ObjectKind::kLock, "", "x", token, "stuck"}),
          b.Next(BreakLock{ObjectKind::kOperation, "pay", "k", token, ""}),
      };
      EXPECT_EQ(Execute(commands[how]).code, ReplyCode::kOk);
      EXPECT_EQ(EventsFor<LockLostEvent>(a).size(), how == 0 ? 0u : 1u);
    } else {
      Advance(5);
    }
    const AttemptStartedEvent next = StartedEvent(b);
    EXPECT_GT(next.token, token) << how;
    EXPECT_EQ(next.attempts, 2u);
    EXPECT_EQ(next.scope, "pay");
    EXPECT_EQ(next.key, "k");
    EXPECT_EQ(GetLockState("x").holder.token, next.token);
    EXPECT_EQ(Finish(a, token).code, how == 3 ? ReplyCode::kSessionEnded : ReplyCode::kNotHeld);
    EXPECT_TRUE(Is<AttemptFinished>(Finish(b, next.token)));
    ExpectBothFree();
  }
}

TEST_F(AttemptWithLockTest, KeyIsCreatedOnlyWhenLockIsGranted) {
  Client holder = Open(60), a = Open(60);
  const Revision held = Token(Acquire(holder, "x"));
  EXPECT_TRUE(Is<AttemptInProgress>(Wait(a)));
  EXPECT_EQ(Describe().state, OperationState::kAbsent);
  EXPECT_EQ(machine.key_count(), 0u);
  Release(holder, "x", held);
  EXPECT_GT(StartedEvent(a).token, held);
  EXPECT_EQ(Describe().state, OperationState::kInProgress);
  EXPECT_EQ(machine.key_count(), 1u);
}

TEST_F(AttemptWithLockTest, WaitingBeginIsNotGrantedIfKeyWasFinishedOrGotAnotherFingerprint) {
  Client a = Open(60), b = Open(60), c = Open(60), other = Open(60);
  const Revision first = Attempt(Try(a));
  EXPECT_TRUE(Is<AttemptInProgress>(Wait(b)));
  Begin mismatch = Ask();
  mismatch.fingerprint = "43 EUR";
  EXPECT_EQ(Execute(other.Next(mismatch)).code, ReplyCode::kMismatch);
  EXPECT_TRUE(Is<LockQueued>(Acquire(c, "x", kWaitForever)));
  Finish(a, first);
  // b's wait ends with the outcome, and the lock goes to c.
  ASSERT_EQ(EventsFor<OperationEndedEvent>(b).size(), 1u);
  EXPECT_EQ(EventsFor<OperationEndedEvent>(b)[0].scope, "pay");
  EXPECT_EQ(EventsFor<OperationEndedEvent>(b)[0].key, "k");
  EXPECT_NE(Granted(c), 0u);
  EXPECT_TRUE(Is<OperationDone>(Try(b)));

  // While b waits, another session begins the key with another fingerprint.
  Begin late = Ask("l");
  EXPECT_TRUE(Is<AttemptInProgress>(Execute(b.Next(late))));
  Begin without = Ask("l", 0);
  without.lock.clear();
  without.fingerprint = "43 EUR";
  Attempt(Execute(other.Next(without)));
  Release(c, "x", GetLockState("x").holder.token);
  EXPECT_EQ(EventsFor<OperationEndedEvent>(b).size(), 1u);
  EXPECT_EQ(GetLockState("x").holder.session, 0u);
  EXPECT_EQ(Execute(b.Next(late)).code, ReplyCode::kMismatch);
}

// A Begin waits for a lock that a reader holds. Meanwhile another attempt uses its key. That does
// not end the wait, because the machine checks the key only once the lock is available. Another
// session's try for the lock does not trigger that check either.
TEST_F(AttemptWithLockTest, WaitingBeginStaysQueuedBehindReaderWhileAnotherAttemptUsesItsKey) {
  Client sharer = Open(60), waiter = Open(60), other = Open(60);
  AcquireLock share{"x", 0, ""};
  share.mode = LockMode::kShared;
  const Revision shared = Token(Execute(sharer.Next(share)));
  EXPECT_TRUE(Is<AttemptInProgress>(Wait(waiter)));
  const Revision token = Attempt(BeginWithoutLock(other));
  EXPECT_TRUE(Is<LockHeld>(Acquire(other, "x")));
  EXPECT_EQ(EventsFor<OperationEndedEvent>(waiter).size(), 0u);
  EXPECT_EQ(GetLockState("x").waiting, 1u);
  Finish(other, token, Outcome::kAbandoned);
  Release(sharer, "x", shared);
  EXPECT_GT(StartedEvent(waiter).token, token);
}

TEST_F(AttemptWithLockTest, WaitingBeginGetsKeyOfDeadSessionBeforeCleanup) {
  Client dead = Open(4), waiter = Open(60);
  Token(Acquire(dead, "x"));
  EXPECT_TRUE(Is<AttemptInProgress>(Wait(waiter)));
  // Clean-up frees the dead session's lock first, while that session still holds the key.
  const Revision token = Attempt(BeginWithoutLock(dead));
  Advance(5);
  EXPECT_EQ(EventsFor<OperationEndedEvent>(waiter).size(), 0u);
  EXPECT_GT(StartedEvent(waiter).token, token);
  EXPECT_EQ(Describe().lock, "x");
  EXPECT_EQ(Describe().attempts, 2u);
}

// A waiter may extend the retention of another attempt's outcome. The extension must also hold if a
// waiter with a shorter retention takes over.
TEST_F(AttemptWithLockTest, WaiterCanExtendRetentionOfOutcome) {
  for (const bool taken_over : {false, true}) {
    Start();
    Client a = Open(60), b = Open(60), c = Open(60);
    const Revision token = Attempt(Try(a));  // asks for a retention of 100 s
    Begin waiter = Ask();
    waiter.retention_ns = kSecond;
    Execute(b.Next(waiter));
    waiter.retention_ns = 1000 * kSecond;
    Execute(c.Next(waiter));
    if (taken_over) Release(a, "x", token);
    EXPECT_TRUE(
        Is<AttemptFinished>(taken_over ? Finish(b, StartedEvent(b).token) : Finish(a, token)));
    EXPECT_EQ(Describe().expires_in_ns, 1000 * kSecond);
  }
}

TEST_F(AttemptWithLockTest, BeginWithDifferentLockThanRunningAttemptConflicts) {
  Client a = Open(60), b = Open(60);
  const Revision token = Attempt(BeginWithoutLock(a));
  EXPECT_EQ(Try(b).code, ReplyCode::kConflict);
  EXPECT_EQ(Wait(b).code, ReplyCode::kConflict);
  EXPECT_EQ(GetLockState("x").holder.session, 0u);
  Finish(a, token, Outcome::kAbandoned);
  Begin elsewhere = Ask();
  elsewhere.lock = "y";
  const Revision other = Attempt(Execute(a.Next(elsewhere)));
  EXPECT_EQ(Wait(b).code, ReplyCode::kConflict);
  // A Begin without a lock waits for the key only.
  EXPECT_TRUE(Is<AttemptInProgress>(BeginWithoutLock(b, kWaitForever)));
  EXPECT_TRUE(Is<LockReleased>(Release(a, "y", other)));
  EXPECT_NE(StartedEvent(b).token, 0u);
  EXPECT_EQ(Describe().lock, "");
  EXPECT_EQ(GetLockState("y").holder.session, 0u);
}

TEST_F(AttemptWithLockTest, AcquireOrBeginTakesOverLockOfOverdueAttempt) {
  Client slow = Open(60), next = Open(60);
  // Until another session takes over, the overdue attempt can still finish.
  Revision token = Attempt(Execute(slow.Next(Ask("k", 0, 5 * kSecond))));
  Advance(20);
  EXPECT_EQ(GetLockState("x").holder.session, slow.session);
  EXPECT_TRUE(Is<AttemptFinished>(Finish(slow, token)));
  ExpectBothFree();
  // A waiter gets the lock when the deadline passes.
  token = Attempt(Execute(slow.Next(Ask("l", 0, 5 * kSecond))));
  EXPECT_TRUE(Is<LockQueued>(Acquire(next, "x", kWaitForever)));
  Advance(5);
  ASSERT_EQ(EventsFor<LockLostEvent>(slow).size(), 1u);
  EXPECT_EQ(EventsFor<LockLostEvent>(slow)[0].token, token);
  EXPECT_EQ(EventsFor<LockLostEvent>(slow)[0].acquire, slow.last);
  EXPECT_THAT(EventsFor<LockLostEvent>(slow)[0].by, StartsWith("taken over by host:1 (session "));
  const Revision granted = Granted(next);
  EXPECT_GT(granted, token);
  EXPECT_EQ(Finish(slow, token, Outcome::kCompleted, "l").code, ReplyCode::kNotHeld);
  EXPECT_EQ(Describe("l").state, OperationState::kClaimable);
  Release(next, "x", granted);
  // A try that arrives after the deadline takes over too. It may ask for the lock, for the lock
  // with the same or another key, or for the key alone.
  for (const int how : {0, 1, 2, 3}) {
    const std::string key = absl::StrCat("m", how);
    token = Attempt(Execute(slow.Next(Ask(key, 0, 5 * kSecond))));
    Advance(6);
    Begin alone = Ask(key, 0);
    alone.lock.clear();
    const Reply reply = how == 0   ? Acquire(next, "x")
                        : how == 1 ? Execute(next.Next(Ask(key, 0)))
                        : how == 2 ? Execute(next.Next(Ask("other", 0)))
                                   : Execute(next.Next(alone));
    const Revision got = how == 0 ? Token(reply) : Attempt(reply);
    EXPECT_EQ(EventsFor<LockLostEvent>(slow).size(), 1u) << "one event covers the key and the lock";
    EXPECT_GT(got, token) << how;
    EXPECT_EQ(Finish(slow, token, Outcome::kCompleted, key).code, ReplyCode::kNotHeld) << how;
    EXPECT_EQ(GetLockState("x").holder.session, how == 3 ? 0 : next.session) << how;
    if (how == 0) Release(next, "x", got);
    if (how == 1 || how == 3) Finish(next, got, Outcome::kCompleted, key);
    if (how == 2) Finish(next, got, Outcome::kCompleted, "other");
    EXPECT_EQ(machine.lock_count(), 0u) << how;
  }
}

TEST_F(AttemptWithLockTest, BeginAndAcquireShareOneFifoQueue) {
  Client holder = Open(60), a = Open(60), b = Open(60), c = Open(60);
  const Revision held = Token(Acquire(holder, "x"));
  EXPECT_TRUE(Is<LockQueued>(Acquire(a, "x", kWaitForever)));
  EXPECT_TRUE(Is<AttemptInProgress>(Wait(b)));
  EXPECT_TRUE(Is<LockQueued>(Acquire(c, "x", kWaitForever)));
  EXPECT_TRUE(Is<AttemptInProgress>(Try(c)));
  Release(holder, "x", held);
  Release(a, "x", Granted(a));
  const Revision token = StartedEvent(b).token;
  EXPECT_NE(token, 0u);
  Finish(b, token, Outcome::kFailed);
  EXPECT_NE(Granted(c), 0u);
  EXPECT_EQ(Describe().state, OperationState::kFailed);
}

TEST_F(AttemptWithLockTest, T14_CancelEndsQueuedBeginOrReportsAttemptThatAlreadyStarted) {
  Client holder = Open(60), a = Open(60);
  const Revision held = Token(Acquire(holder, "x"));
  Wait(a);
  const Sequence asked = a.last;
  EXPECT_TRUE(Is<WaitCancelled>(Cancel(a, asked)));
  EXPECT_EQ(GetLockState("x").waiting, 0u);
  Wait(a);
  const Sequence again = a.last;
  Release(holder, "x", held);
  const Revision token = StartedEvent(a).token;
  const Reply late = Cancel(a, again);
  ASSERT_TRUE(Is<AttemptStarted>(late));
  EXPECT_EQ(std::get<AttemptStarted>(late.result).token, token);
  EXPECT_TRUE(Is<AttemptFinished>(Finish(a, token, Outcome::kAbandoned)));
  ExpectBothFree();
  // A wait that times out also leaves the key and the lock free.
  Token(Acquire(holder, "x"));
  Execute(a.Next(Ask("k", kSecond)));
  Advance(2);
  EXPECT_EQ(EventsFor<WaitEndedEvent>(a).size(), 1u);
  Release(holder, "x", GetLockState("x").holder.token);
  ExpectBothFree();
}

TEST_F(AttemptWithLockTest, T10_NewClusterGrantsNeitherKeyNorLockDuringInitialPause) {
  Start({.grants_from_ns = 20 * kSecond});
  Client a = Open(60);
  const Reply tried = Try(a);
  ASSERT_TRUE(Is<AttemptInProgress>(tried));
  EXPECT_EQ(std::get<AttemptInProgress>(tried.result).held_back_ns, 20 * kSecond);
  EXPECT_TRUE(Is<AttemptInProgress>(Wait(a)));
  Advance(19);
  EXPECT_EQ(StartedEvent(a).token, 0u);
  Advance(1);
  EXPECT_NE(StartedEvent(a).token, 0u);
}

TEST_F(AttemptWithLockTest, RefusedBeginTakesNeitherKeyNorLock) {
  Genesis genesis;
  genesis.limits.locks_per_session_max = 2;
  Start(genesis);
  Client a = Open(60);
  Begin bad = Ask();
  bad.lock = std::string(genesis.limits.name_bytes_max + 1, 'x');
  EXPECT_EQ(Execute(a.Next(bad)).code, ReplyCode::kInvalid);
  bad = Ask();
  bad.value = std::string(genesis.limits.value_bytes_max + 1, 'x');
  EXPECT_EQ(Execute(a.Next(bad)).code, ReplyCode::kInvalid);
  const Revision one = Token(Acquire(a, "other"));
  EXPECT_EQ(Try(a).code, ReplyCode::kLimit) << "key and lock would make three claims";
  EXPECT_EQ(machine.lock_count(), 1u);
  EXPECT_EQ(machine.key_count(), 0u);
  Release(a, "other", one);
  EXPECT_NE(Attempt(Try(a)), 0u);
  EXPECT_EQ(Acquire(a, "other").code, ReplyCode::kLimit);
  Client b = Open(60);
  AcquireLock permit{"s", 0, ""};
  permit.mode = LockMode::kPermits;
  permit.permits = permit.total = 1;
  Token(Execute(b.Next(permit)));
  Begin semaphore = Ask("other");
  semaphore.lock = "s";
  EXPECT_EQ(Execute(b.Next(semaphore)).code, ReplyCode::kConflict);
}

// After the attempt's deadline any request may take its lock, including an AcquireAll.
TEST_F(AttemptWithLockTest, AcquireAllTakesOverLockOfOverdueAttempt) {
  AcquireAll both;
  both.locks = {{"x", LockMode::kShared}, {"y", LockMode::kExclusive}};
  for (const std::int64_t wait_ns : {std::int64_t{0}, kWaitForever}) {
    Start();
    Client a = Open(60), b = Open(60);
    const Revision token = Attempt(Execute(a.Next(Ask("k", 0, kSecond))));
    Advance(2);
    both.wait_ns = wait_ns;
    EXPECT_GT(Token(Execute(b.Next(both))), token);
    EXPECT_EQ(GetLockState("x").holder.session, b.session);
    EXPECT_EQ(Describe().state, OperationState::kClaimable);
    EXPECT_EQ(Finish(a, token).code, ReplyCode::kNotHeld);
  }
}

// The overdue attempt can still finish until the AcquireAll gets all its locks.
TEST_F(AttemptWithLockTest, BlockedAcquireAllDoesNotEndOverdueAttempt) {
  for (const bool finishes : {true, false}) {
    Start();
    Client a = Open(60), b = Open(60), c = Open(60);
    const Revision token = Attempt(Execute(a.Next(Ask("k", 0, kSecond))));
    const Revision other = Token(Acquire(c, "y"));
    AcquireAll both;
    both.locks = {{"x"}, {"y"}};
    both.wait_ns = kWaitForever;
    EXPECT_TRUE(Is<LockQueued>(Execute(b.Next(both))));
    Advance(2);
    EXPECT_EQ(Granted(b), 0u);
    if (finishes) Finish(a, token);
    EXPECT_EQ(Describe().state, finishes ? OperationState::kDone : OperationState::kClaimable);
    EXPECT_EQ(GetLockState("x").holder.session, finishes ? 0 : a.session);
    Release(c, "y", other);
    EXPECT_GT(Granted(b), other);
    EXPECT_EQ(GetLockState("x").holder.session, b.session);
    EXPECT_EQ(Finish(a, token).code, ReplyCode::kNotHeld);
  }
}

TEST_F(AttemptWithLockTest, SnapshotKeepsAttemptWithItsLockAndWaiters) {
  Client a = Open(60), b = Open(60);
  const Revision token = Attempt(Try(a));
  Wait(b);
  std::string bytes, chunk;
  {
    const std::unique_ptr<SnapshotEncoder> reader = machine.Freeze();
    // The snapshot was started above, so it must have the state from before this release.
    machine.Apply(now, {a.Next(ReleaseLock{"x", token})});
    while (reader->Next(100, &chunk)) bytes += chunk;
  }
  SnapshotDecoder writer;
  ASSERT_OK(writer.Add(bytes));
  absl::StatusOr<Machine> restored = writer.Finish();
  ASSERT_OK(restored);
  machine = *std::move(restored);
  EXPECT_EQ(Describe().lock, "x");
  EXPECT_EQ(Describe().holder.token, token);
  EXPECT_EQ(GetLockState("x").holder.token, token);
  EXPECT_TRUE(Is<LockReleased>(Release(a, "x", token)));
  const Revision next = StartedEvent(b).token;
  EXPECT_GT(next, token);
  EXPECT_EQ(Finish(a, token).code, ReplyCode::kNotHeld);
  EXPECT_TRUE(Is<AttemptFinished>(Finish(b, next)));
  ExpectBothFree();
}

// An AcquireAll's wait for "a" and "x" times out in the entry in which the holder of "k" and "x"
// expires. The next waiter for "a" takes over "k". That frees and deletes "x", while the AcquireAll
// is still leaving its queues.
TEST_F(AttemptWithLockTest, WaiterTakesOverKeyWhenItsHolderExpiresAndAcquireAllTimesOutInOneEntry) {
  Client holder = Open(60), dying = Open(10), set = Open(60), next = Open(60);
  const Revision held = Token(Acquire(holder, "x"));
  EXPECT_TRUE(Is<AttemptInProgress>(Wait(dying)));
  EXPECT_TRUE(Is<LockQueued>(Execute(set.Next(AcquireAll{{{"a"}, {"x"}}, 10 * kSecond, "", ""}))));
  Begin begin = Ask();
  begin.lock = "a";
  EXPECT_TRUE(Is<AttemptInProgress>(Execute(next.Next(begin))));
  Release(holder, "x", held);
  EXPECT_GT(StartedEvent(dying).token, held);
  Advance(10);
  EXPECT_EQ(EventsFor<WaitEndedEvent>(set).size(), 1u);
  EXPECT_EQ(Describe().holder.token, StartedEvent(next).token);
  EXPECT_EQ(Describe().lock, "a");
  EXPECT_EQ(GetLockState("x").holder.session, 0u);
  EXPECT_EQ(machine.lock_count(), 1u);
}

// An overdue attempt holds "x". An AcquireAll that is blocked on "y" waits for "x", and another
// request waits behind the AcquireAll.
class AcquireAllBehindOverdueAttemptTest : public AttemptWithLockTest {
 protected:
  void SetUp() override {
    AttemptWithLockTest::SetUp();
    for (Client* client : {&late_, &elsewhere_, &all_, &next_, &other_}) *client = Open(60);
  }
  void Wait(Operation wanted) {
    Attempt(Execute(late_.Next(Ask("k", 0, 5 * kSecond))));
    Token(Acquire(elsewhere_, "y"));
    EXPECT_TRUE(
        Is<LockQueued>(Execute(all_.Next(AcquireAll{{{"x"}, {"y"}}, kWaitForever, "v", ""}))));
    const Sequence set = all_.last;
    Execute(next_.Next(std::move(wanted)));
    Advance(6);
    EXPECT_EQ(GetLockState("x").holder.session, late_.session);  // the attempt may still finish
    EXPECT_TRUE(Is<WaitCancelled>(Cancel(all_, set)));
  }
  Client late_, elsewhere_, all_, next_, other_;
};

TEST_F(AcquireAllBehindOverdueAttemptTest, NextWaiterGetsLockWhenAcquireAllIsCancelled) {
  Wait(AcquireLock{"x", kWaitForever, ""});
  EXPECT_EQ(GetLockState("x").holder.session, next_.session);
  EXPECT_EQ(GetLockState("x").waiting, 0u);
}

TEST_F(AcquireAllBehindOverdueAttemptTest,
       QueuedBeginThatTookOverKeepsKeyDespiteLaterBeginWithoutLock) {
  Wait(Ask());
  BeginWithoutLock(other_);
  EXPECT_EQ(GetLockState("x").holder.session, next_.session);
  EXPECT_EQ(Describe().holder.token, GetLockState("x").holder.token);
  EXPECT_TRUE(Is<AttemptFinished>(Finish(next_, Describe().holder.token)));
}

TEST_F(AcquireAllBehindOverdueAttemptTest, ForgetIsRefusedAfterQueuedBeginTookOver) {
  Wait(Ask());
  EXPECT_EQ(Execute(other_.Next(Forget{"pay", "k"})).code, ReplyCode::kConflict);
  EXPECT_TRUE(Is<LockQueued>(Acquire(other_, "x", kWaitForever)));
  EXPECT_EQ(Describe().holder.token, GetLockState("x").holder.token);
}

// An overdue attempt holds "x". Ten waits of a dead session and then a live Begin are queued for
// "x". The dead waits use up the entry's clean-up budget, so the Begin's takeover is still pending
// when the test's command arrives.
class DeferredTakeoverTest : public AttemptWithLockTest {
 protected:
  void SetUp() override {
    Genesis genesis;
    genesis.limits.cleanup_per_entry = 2;
    Start(genesis);
    Client late = Open(60), dead = Open(4);
    waiter_ = Open(60);
    other_ = Open(60);
    Attempt(Execute(late.Next(Ask("k", 0, 5 * kSecond))));
    for (int i = 0; i < 10; ++i) EXPECT_TRUE(Is<LockQueued>(Acquire(dead, "x", kWaitForever)));
    EXPECT_TRUE(Is<AttemptInProgress>(Wait(waiter_)));
    now += 6 * kSecond;
  }
  Client waiter_, other_;
};

TEST_F(DeferredTakeoverTest, ExactlyOneOfQueuedBeginAndNewBeginStartsAttempt) {
  const int started =
      Is<AttemptStarted>(BeginWithoutLock(other_)) + (StartedEvent(waiter_).token != 0);
  EXPECT_EQ(started, 1);
}

TEST_F(DeferredTakeoverTest, QueuedBeginGetsKeyAndLockTogetherDespiteConcurrentForget) {
  Execute(other_.Next(Forget{"pay", "k"}));
  Advance(1);
  EXPECT_EQ(GetLockState("x").holder.session, waiter_.session);
  EXPECT_EQ(Describe().holder.token, GetLockState("x").holder.token);
  Acquire(other_, "x");
}

}  // namespace
}  // namespace tenure::machine
