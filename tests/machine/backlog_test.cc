// Commands and timers while clean-up lags behind. Each entry has a budget of one clean-up step.
#include <cstdint>
#include <string>

#include "fixture.h"
#include "machine/core.h"

namespace tenure::machine {
namespace {

class CleanupBacklogTest : public MachineTest {
 protected:
  void SetUp() override { StartSlow(); }
  void StartSlow(std::int64_t grants_from_ns = 0) {
    Start({.grants_from_ns = grants_from_ns, .limits = {.cleanup_per_entry = 1}});
    a_ = Open(60);
    b_ = Open(60);
    doomed_ = Open(1);
  }
  // Begins an attempt on `key` and abandons it. The key then expires after one second.
  void Abandon(const std::string& key) {
    const Revision token = Attempt(Execute(a_.Next(Begin{.key = key, .retention_ns = kSecond})));
    Execute(a_.Next(FinishAttempt{"", key, token, Outcome::kAbandoned}));
  }
  void Watch(Client& client, std::uint64_t times) {
    for (std::uint64_t i = 0; i < times; ++i) {
      Execute(client.Next(Observe{ObjectKind::kLock, "x", machine.revision()}));
    }
  }

  Client a_, b_, doomed_;
};

TEST_F(CleanupBacklogTest, ExpiringKeyStillCountsWaitersOfEndedSessionWhenCleanupBudgetIsUsedUp) {
  Abandon("k");
  for (int i = 0; i < 3; ++i) Execute(doomed_.Next(AwaitOperation{"", "k"}));
  Advance(1);
  EXPECT_EQ(std::get<OperationDescription>(machine.Query(GetOperation{"", "k"}).result).waiting,
            3u);
}

TEST_F(CleanupBacklogTest, CommandOnExpiredKeyWithWaiterKeepsKeyForAnotherRetention) {
  Close(doomed_);
  Abandon("first");
  Abandon("k");
  Execute(b_.Next(AwaitOperation{"", "k"}));
  now += kSecond;
  EXPECT_TRUE(Is<AttemptInProgress>(Execute(a_.Next(AwaitOperation{"", "k", 0}))));
  EXPECT_EQ(machine.NextDeadline(), now + kSecond);
}

TEST_F(CleanupBacklogTest, AcquireFreesPermitOfDeadSessionOnlyAmongFirst32Holders) {
  for (const std::uint64_t total : {kStepsPerCommand, kStepsPerCommand + 1}) {
    StartSlow();
    const AcquireLock permit{"s", 0, "", LockMode::kPermits, 1, total};
    for (std::uint64_t i = 1; i < total; ++i) Token(Execute(a_.Next(permit)));
    Acquire(doomed_, "first");
    Token(Execute(doomed_.Next(permit)));
    now += kSecond;
    EXPECT_EQ(Is<LockGranted>(Execute(b_.Next(permit))), total == kStepsPerCommand);
  }
}

TEST_F(CleanupBacklogTest, LockDelayDoesNotBlockDeferredGrantsOfOtherLocks) {
  StartSlow(kSecond);
  for (const char* name : {"first", "second", "delayed", "last"}) {
    Execute(a_.Next(AcquireLock{.name = name, .wait_ns = kWaitForever, .delay_ns = kSecond}));
  }
  now += kSecond;
  Acquire(b_, "delayed");  // this try makes the machine grant the lock to its waiter, a_
  Execute(b_.Next(BreakLock{.name = "delayed", .token = GetLockState("delayed").holder.token}));
  ASSERT_NE(GetLockState("delayed").delay, 0u);
  Advance(0);
  Advance(0);
  EXPECT_EQ(GetLockState("last").holder.session, a_.session);
}

TEST_F(CleanupBacklogTest, BeginGetsMismatchIfItTriggersDeferredGrantToWaiterWithOtherFingerprint) {
  StartSlow(kSecond);
  Acquire(a_, "first", kWaitForever);
  Execute(a_.Next(Begin{.key = "k", .fingerprint = "one", .wait_ns = kWaitForever, .lock = "x"}));
  now += kSecond;
  EXPECT_EQ(Execute(b_.Next(Begin{.key = "k", .fingerprint = "other", .lock = "x"})).code,
            ReplyCode::kMismatch);
  EXPECT_NE(StartedEvent(a_).token, 0u);
}

TEST_F(CleanupBacklogTest, TakingLockOfOverdueAttemptGrantsKeyToNextWaiter) {
  for (const Operation& take :
       {Operation(AcquireLock{"x"}), Operation(Begin{.key = "other", .lock = "x"})}) {
    StartSlow();
    Client taker = Open(60);
    Attempt(Execute(a_.Next(Begin{.key = "k", .deadline_ns = kSecond, .lock = "x"})));
    Execute(doomed_.Next(Begin{.key = "k", .wait_ns = kWaitForever}));
    Execute(b_.Next(Begin{.key = "k", .wait_ns = kWaitForever}));
    now += kSecond;
    Execute(taker.Next(take));
    EXPECT_EQ(GetLockState("x").holder.session, taker.session);
    EXPECT_NE(StartedEvent(b_).token, 0u);
  }
}

TEST_F(CleanupBacklogTest, FailedAcquireAllRemovesLockFreedFromDeadSession) {
  Acquire(a_, "x");
  Acquire(doomed_, "first");
  Acquire(doomed_, "y");
  now += kSecond;
  EXPECT_TRUE(Is<LockHeld>(Execute(b_.Next(AcquireAll{{{"x"}, {"y"}}}))));
  EXPECT_EQ(machine.lock_count(), 1u);
}

TEST_F(CleanupBacklogTest, NewObserverIsNotSentChangeItHasSeenWhileOlderObserversStillAwaitIt) {
  Watch(a_, kStepsPerCommand + 5);
  const Revision token = Token(Acquire(a_, "x"));
  EXPECT_TRUE(Is<Observing>(Execute(b_.Next(Observe{ObjectKind::kLock, "x", token}))));
  EXPECT_EQ(EventsFor<ChangedEvent>(a_).size(), 5u);
  EXPECT_TRUE(EventsFor<ChangedEvent>(b_).empty());
  Release(a_, "x", token);
  EXPECT_EQ(EventsFor<ChangedEvent>(b_).size(), 1u);
}

TEST_F(CleanupBacklogTest, FreeLockIsRemovedOneEntryLaterIfNotifyingObserversUsesUpBudget) {
  const Revision token = Token(Acquire(a_, "x"));
  Watch(b_, kStepsPerCommand);
  Watch(doomed_, 1);
  Release(a_, "x", token);
  Advance(1);
  EXPECT_EQ(machine.lock_count(), 1u);
  EXPECT_TRUE(machine.HasBacklog());
  Advance(0);
  EXPECT_EQ(machine.lock_count(), 0u);
}

TEST_F(CleanupBacklogTest, GetLockListsOnlyLiveWaitersAmongFirstThousandInQueue) {
  Acquire(a_, "x");
  Acquire(doomed_, "first");
  for (int i = 0; i < 999; ++i) Acquire(doomed_, "x", kWaitForever);
  for (int i = 0; i < 2; ++i) Acquire(b_, "x", kWaitForever);
  Advance(1);
  EXPECT_EQ(GetLockState("x").waiters.size(), 1u);
}

}  // namespace
}  // namespace tenure::machine
