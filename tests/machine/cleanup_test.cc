// A session with many holds and waits ends at once, but their removal (clean-up) is spread over
// several log entries.
#include <string>
#include <vector>

#include "fixture.h"

namespace tenure::machine {
namespace {

class CleanupTest : public MachineTest {
 protected:
  void SetUp() override {
    Genesis genesis;
    genesis.limits.cleanup_per_entry = 10;
    Start(genesis);
  }
  // Acquires or waits for `count` locks in one entry.
  void AcquireMany(Client& client, int count, std::int64_t wait_ns) {
    std::vector<Command> commands;
    for (int i = 0; i < count; ++i) {
      client.acknowledged_through = client.last;
      commands.push_back(client.Next(AcquireLock{"lock" + std::to_string(i), wait_ns, ""}));
    }
    Apply(commands);
  }
};

TEST_F(CleanupTest, T15_LocksOfExpiredSessionAreHandedOverInOrderOverSeveralEntries) {
  Client doomed = Open(10), waiter = Open(60);
  AcquireMany(doomed, 105, 0);
  AcquireMany(waiter, 105, kWaitForever);
  now += 10 * kSecond;
  std::size_t granted = 0;
  int entries = 0;
  do {
    Apply({});
    const std::vector<LockGrantedEvent> received = EventsFor<LockGrantedEvent>(waiter);
    EXPECT_LE(received.size(), 10u);
    for (const LockGrantedEvent& event : received) {
      EXPECT_EQ(event.name, "lock" + std::to_string(granted++)) << "out of order";
    }
    EXPECT_TRUE(machine.HasDeadline());
    ++entries;
  } while (machine.HasBacklog());
  EXPECT_EQ(granted, 105u);
  EXPECT_GE(entries, 11);
  EXPECT_EQ(machine.session_count(), 1u);
}

TEST_F(CleanupTest, T15_LocksOfExpiredSessionCanBeAcquiredBeforeCleanup) {
  Client doomed = Open(10), other = Open(60);
  AcquireMany(doomed, 1000, 0);
  Advance(10);
  EXPECT_EQ(machine.session_count(), 1u);
  EXPECT_TRUE(machine.HasBacklog());
  // The last lock shows as free and a try gets it, although clean-up has not reached it yet.
  EXPECT_EQ(GetLockState("lock999").holder, LockHolder{});
  EXPECT_TRUE(Is<LockGranted>(Acquire(other, "lock999")));
  EXPECT_EQ(Renew(doomed).code, ReplyCode::kSessionEnded);
  EXPECT_EQ(Release(doomed, "lock998", 999).code, ReplyCode::kSessionEnded);
  while (machine.HasBacklog()) Apply({});
  EXPECT_EQ(machine.lock_count(), 1u);
  EXPECT_EQ(GetLockState("lock999").holder.session, other.session);
}

TEST_F(CleanupTest, T15_LocksOfClosedSessionAreFreedOverSeveralEntries) {
  Client doomed = Open(10), waiter = Open(60);
  AcquireMany(doomed, 100, 0);
  AcquireMany(waiter, 1, kWaitForever);
  EXPECT_TRUE(Is<SessionClosed>(Close(doomed)));
  EXPECT_NE(Granted(waiter), 0u) << "the first hand-over need not wait for another entry";
  EXPECT_GE(machine.lock_count(), 90u);
  while (machine.HasBacklog()) Apply({});
  EXPECT_EQ(machine.lock_count(), 1u);
}

TEST_F(CleanupTest, T15_DeadWaitersAreSkippedOverSeveralEntries) {
  Client holder = Open(60), doomed = Open(10), next = Open(60);
  const Revision token = Token(Acquire(holder, "x"));
  std::vector<Command> commands;
  for (int i = 0; i < 1000; ++i) {
    commands.push_back(doomed.Next(AcquireLock{"x", kWaitForever, ""}));
  }
  Apply(commands);
  EXPECT_TRUE(Is<LockQueued>(Acquire(next, "x", kWaitForever)));
  now += 10 * kSecond;
  EXPECT_TRUE(Is<LockReleased>(Release(holder, "x", token)));
  EXPECT_EQ(Granted(next), 0u) << "one command skipped a thousand dead waiters";
  int entries = 0;
  while (machine.HasBacklog()) {
    Apply({});
    ++entries;
  }
  EXPECT_EQ(GetLockState("x").holder.session, next.session);
  EXPECT_EQ(GetLockState("x").waiting, 0u);
  EXPECT_GE(entries, 90);
}

// Waits end in deadline order. A wait past its deadline is not granted, even if its timer has not
// run yet for lack of clean-up budget.
TEST_F(CleanupTest, T15_WaitsWithSameDeadlineTimeOutOverSeveralEntries) {
  Client holder = Open(60), late = Open(60), next = Open(60);
  const Revision token = Token(Acquire(holder, "x"));
  AcquireMany(holder, 50, 0);
  AcquireMany(late, 50, 5 * kSecond);
  Acquire(late, "x", 5 * kSecond);
  const Sequence last = late.last;
  Acquire(next, "x", kWaitForever);
  Advance(5);
  EXPECT_TRUE(machine.HasBacklog());
  EXPECT_TRUE(Is<LockReleased>(Release(holder, "x", token)));
  EXPECT_TRUE(Is<LockHeld>(Acquire(holder, "x"))) << "the lock still has a waiter";
  while (machine.HasBacklog()) {
    EXPECT_LE(last_events.size(), 10u);
    Apply({});
  }
  EXPECT_EQ(GetLockState("x").holder.session, next.session);
  const std::vector<SessionEvent> received = machine.EventsAfter(late.session, 0);
  ASSERT_EQ(received.size(), 51u);
  for (const SessionEvent& event : received)
    EXPECT_NE(std::get_if<WaitEndedEvent>(&event.body), nullptr);
  EXPECT_EQ(std::get<WaitEndedEvent>(received.back().body).acquire, last);
}

TEST_F(CleanupTest, L11_DeadSessionGetsNoGrantOrTimeoutEventsDuringCleanup) {
  Client a = Open(10), b = Open(10), c = Open(60);
  AcquireMany(a, 50, 0);
  AcquireMany(b, 50, kWaitForever);
  AcquireMany(c, 50, 12 * kSecond);
  now += 10 * kSecond;
  Apply({});
  do {
    for (const Client* dead : {&a, &b}) {
      EXPECT_TRUE(EventsFor<LockGrantedEvent>(*dead).empty());
      EXPECT_TRUE(EventsFor<WaitEndedEvent>(*dead).empty());
    }
    Apply({});
  } while (machine.HasBacklog());
  EXPECT_EQ(machine.EventsAfter(c.session, 0).size(), 50u);
  EXPECT_EQ(machine.lock_count(), 50u);
}

TEST_F(CleanupTest, ExpiredWaitsOfDeadSessionAreRemovedWithoutEvents) {
  Client holder = Open(60), doomed = Open(10);
  AcquireMany(holder, 100, 0);
  AcquireMany(doomed, 100, 10 * kSecond);
  Advance(10);
  while (machine.HasBacklog()) {
    EXPECT_TRUE(EventsFor<WaitEndedEvent>(doomed).empty());
    Apply({});
  }
  EXPECT_EQ(GetLockState("lock99").waiting, 0u);
  Advance(60);
  while (machine.HasBacklog()) Apply({});
  EXPECT_EQ(machine.lock_count(), 0u);
  EXPECT_FALSE(machine.HasDeadline());
}

TEST_F(CleanupTest, EventsOfDeadSessionAreRemovedOverSeveralEntries) {
  Client holder = Open(60), doomed = Open(10);
  AcquireMany(holder, 1, 0);
  std::vector<Command> commands;
  for (int i = 0; i < 100; ++i) {
    commands.push_back(doomed.Next(AcquireLock{"lock0", kSecond, ""}));
  }
  Apply(commands);
  Advance(1);
  while (machine.HasBacklog()) Apply({});
  EXPECT_EQ(machine.EventsAfter(doomed.session, 0).size(), 100u);
  Advance(9);
  EXPECT_TRUE(machine.HasBacklog());
  int entries = 1;
  while (machine.HasBacklog()) Apply({}), ++entries;
  EXPECT_GE(entries, 10);
}

TEST_F(CleanupTest, ThousandsOfSessionsExpiringTogetherEndInOneEntry) {
  for (int i = 0; i < 3000; ++i) {
    Client client = Open(10);
    Acquire(client, "lock" + std::to_string(i));
  }
  Client other = Open(60);
  Advance(10);
  EXPECT_EQ(machine.session_count(), 1u);
  EXPECT_EQ(last_events.size(), 3000u);
  EXPECT_TRUE(Is<LockGranted>(Acquire(other, "lock2999")));
  while (machine.HasBacklog()) Apply({});
  EXPECT_EQ(machine.lock_count(), 1u);
}

}  // namespace
}  // namespace tenure::machine
