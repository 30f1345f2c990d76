// Tests exclusive locks: queues, tries, deadlines, cancels, releases, limits, listing, and a new
// cluster's initial pause before it grants.
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "fixture.h"

namespace tenure::machine {
namespace {

class LocksTest : public MachineTest {};

TEST_F(LocksTest, GrantsReleasesAndGrantsAgain) {
  Client client = Open();
  const Revision first = Token(Acquire(client, "a", 0, "me"));
  EXPECT_EQ(GetLockState("a").holder.session, client.session);
  EXPECT_EQ(GetLockState("a").holder.value, "me");
  EXPECT_EQ(GetLockState("a").holder.label, "host:1");
  EXPECT_TRUE(Is<LockReleased>(Release(client, "a", first)));
  EXPECT_EQ(machine.lock_count(), 0u);
  EXPECT_EQ(GetLockState("a").holder, LockHolder{});
  EXPECT_GT(Token(Acquire(client, "a")), first);
  EXPECT_EQ(GetLockState("a").holder.value, "");
}

TEST_F(LocksTest, TryOnHeldLockReportsHolderAndQueueLength) {
  Client holder = Open(), other = Open();
  const Revision token = Token(Acquire(holder, "a", 0, "busy"));
  Acquire(other, "a", kWaitForever);
  now += 3 * kSecond;
  const Reply reply = Acquire(other, "a");
  ASSERT_TRUE(Is<LockHeld>(reply));
  const LockHeld& held = std::get<LockHeld>(reply.result);
  EXPECT_EQ(held.holder, (LockHolder{holder.session, token, "host:1", "busy", 3 * kSecond}));
  EXPECT_EQ(held.waiting, 1u);
  EXPECT_EQ(held.held_back_ns, 0);
}

TEST_F(LocksTest, WaitersAreGrantedInArrivalOrder) {
  Client holder = Open();
  Revision token = Token(Acquire(holder, "a"));
  std::vector<Client> waiters;
  for (int i = 0; i < 5; ++i) {
    Client& waiter = waiters.emplace_back(Open());
    const Reply reply = Acquire(waiter, "a", kWaitForever, "v" + std::to_string(i));
    ASSERT_TRUE(Is<LockQueued>(reply));
    EXPECT_EQ(std::get<LockQueued>(reply.result).ahead, static_cast<std::uint64_t>(i));
  }
  Release(holder, "a", token);
  for (int i = 0; i < 5; ++i) {
    const Revision next = Granted(waiters[i]);
    EXPECT_GT(next, token);
    EXPECT_EQ(GetLockState("a").holder.value, "v" + std::to_string(i));
    token = next;
    EXPECT_TRUE(Is<LockReleased>(Release(waiters[i], "a", token)));
  }
  EXPECT_EQ(machine.lock_count(), 0u);
}

TEST_F(LocksTest, TryDoesNotOvertakeQueue) {
  Client holder = Open(), waiter = Open(), other = Open();
  const Revision token = Token(Acquire(holder, "a"));
  Acquire(waiter, "a", kWaitForever);
  const std::vector<Reply> replies =
      Apply({holder.Next(ReleaseLock{"a", token}), other.Next(AcquireLock{"a", 0, ""})});
  EXPECT_TRUE(Is<LockReleased>(replies[0]));
  EXPECT_TRUE(Is<LockHeld>(replies[1]));
  EXPECT_NE(Granted(waiter), 0u);
}

TEST_F(LocksTest, HolderThatAcquiresAgainWaitsForItsOwnRelease) {
  Client client = Open();
  const Revision token = Token(Acquire(client, "a"));
  EXPECT_TRUE(Is<LockHeld>(Acquire(client, "a")));
  EXPECT_TRUE(Is<LockQueued>(Acquire(client, "a", kWaitForever)));
  Release(client, "a", token);
  EXPECT_GT(Granted(client), token);
}

TEST_F(LocksTest, L10_RepeatedReleaseDoesNotFreeLaterGrant) {
  Client a = Open(), b = Open();
  const Revision first = Token(Acquire(a, "x"));
  Release(a, "x", first);
  EXPECT_EQ(Release(a, "x", first).code, ReplyCode::kNotHeld);
  const Revision second = Token(Acquire(a, "x"));
  EXPECT_EQ(Release(a, "x", first).code, ReplyCode::kNotHeld);
  EXPECT_EQ(Release(b, "x", second).code, ReplyCode::kNotHeld);
  EXPECT_EQ(Release(a, "x", 0).code, ReplyCode::kNotHeld);
  EXPECT_EQ(GetLockState("x").holder.token, second);
}

TEST_F(LocksTest, L11_WaiterWhoseSessionExpiredIsSkipped) {
  Client holder = Open(60), doomed = Open(10), next = Open(60);
  const Revision token = Token(Acquire(holder, "a"));
  Acquire(doomed, "a", kWaitForever);
  Acquire(next, "a", kWaitForever);
  now += 10 * kSecond;
  // The waiter's session expires in the same entry as the release.
  Release(holder, "a", token);
  EXPECT_EQ(Granted(doomed), 0u);
  EXPECT_NE(Granted(next), 0u);
  EXPECT_EQ(machine.EventsAfter(doomed.session, 0).size(), 1u);
}

TEST_F(LocksTest, L13_NewSessionWithSameLabelDoesNotInheritLock) {
  // A process has reconnected with a new session and the same label. Its old session still holds
  // the lock.
  Client old = Open(10);
  const Revision token = Token(Acquire(old, "a"));
  Client renewed = Open(60);
  EXPECT_TRUE(Is<LockQueued>(Acquire(renewed, "a", kWaitForever)));
  EXPECT_EQ(Release(renewed, "a", token).code, ReplyCode::kNotHeld);
  Advance(10);
  EXPECT_GT(Granted(renewed), token);
  EXPECT_EQ(GetLockState("a").holder.session, renewed.session);
}

TEST_F(LocksTest, L14_WaitThatTimedOutIsNeverGranted) {
  Client holder = Open(60), waiter = Open(60);
  const Revision token = Token(Acquire(holder, "a"));
  Acquire(waiter, "a", 5 * kSecond);
  Advance(4.9);
  EXPECT_TRUE(EventsFor<WaitEndedEvent>(waiter).empty());
  now += kSecond / 10;
  // The deadline and the release fall into one entry. The deadline is handled first.
  Release(holder, "a", token);
  ASSERT_EQ(EventsFor<WaitEndedEvent>(waiter).size(), 1u);
  EXPECT_EQ(EventsFor<WaitEndedEvent>(waiter)[0].acquire, 1u);
  EXPECT_EQ(EventsFor<WaitEndedEvent>(waiter)[0].name, "a");
  EXPECT_EQ(Granted(waiter), 0u);
  EXPECT_EQ(machine.lock_count(), 0u);
}

TEST_F(LocksTest, WaitsTimeOutByDeadlineThenArrival) {
  Client holder = Open(60), waiter = Open(60);
  Acquire(holder, "a");
  Acquire(waiter, "a", 5 * kSecond);
  Acquire(waiter, "a", 3 * kSecond);
  Acquire(waiter, "a", 5 * kSecond);
  Acquire(waiter, "a", kWaitForever);
  Advance(30);
  std::vector<Sequence> ended;
  for (const WaitEndedEvent& event : EventsFor<WaitEndedEvent>(waiter))
    ended.push_back(event.acquire);
  EXPECT_EQ(ended, (std::vector<Sequence>{2, 1, 3}));
  EXPECT_EQ(GetLockState("a").waiting, 1u);
}

TEST_F(LocksTest, CancelledWaitIsNeitherGrantedNorTimedOut) {
  Client holder = Open(), a = Open(), b = Open();
  const Revision token = Token(Acquire(holder, "x"));
  const Command wait = a.Next(AcquireLock{"x", 5 * kSecond, ""});
  EXPECT_TRUE(Is<LockQueued>(Execute(wait)));
  Acquire(b, "x", kWaitForever);
  EXPECT_TRUE(Is<WaitCancelled>(Cancel(a, 1)));
  EXPECT_TRUE(Is<WaitCancelled>(Cancel(a, 1)));
  EXPECT_TRUE(Is<WaitCancelled>(Execute(wait)))
      << "a late retry must not be told that it is queued";
  Release(holder, "x", token);
  EXPECT_EQ(Granted(a), 0u);
  EXPECT_NE(Granted(b), 0u);
  Advance(6);
  EXPECT_TRUE(EventsFor<WaitEndedEvent>(a).empty());
}

TEST_F(LocksTest, CancelThatArrivesAfterGrantReportsTheGrant) {
  Client holder = Open(), waiter = Open();
  const Revision token = Token(Acquire(holder, "x"));
  Acquire(waiter, "x", kWaitForever);
  const std::vector<Reply> replies =
      Apply({holder.Next(ReleaseLock{"x", token}), waiter.Next(CancelWait{1})});
  EXPECT_EQ(Token(replies[1]), Granted(waiter));
  EXPECT_EQ(GetLockState("x").holder.session, waiter.session);
  // The cancel also reports the grant if the reply and the event were already acknowledged.
  waiter.acknowledged_through = 1;
  waiter.events_seen_through = machine.revision();
  EXPECT_EQ(Token(Cancel(waiter, 1)), GetLockState("x").holder.token);
  // The cancel also reports an immediate grant.
  Client direct = Open();
  const Revision granted = Token(Acquire(direct, "y"));
  EXPECT_EQ(Token(Cancel(direct, 1)), granted);
  EXPECT_EQ(GetLockState("y").holder.token, granted);
}

TEST_F(LocksTest, T14_CancelThatArrivesBeforeItsAcquirePreventsGrant) {
  Client client = Open(), other = Open();
  EXPECT_TRUE(Is<WaitCancelled>(Execute(client.Make(CancelWait{1}, 2))));
  EXPECT_TRUE(Is<WaitCancelled>(Execute(client.Make(AcquireLock{"a", kWaitForever, ""}, 1))));
  EXPECT_EQ(machine.lock_count(), 0u);
  EXPECT_TRUE(Is<LockGranted>(Acquire(other, "a")));
  // The acquire is also not executed if the client acknowledged both commands before it arrives.
  EXPECT_TRUE(Is<WaitCancelled>(Execute(client.Make(CancelWait{3}, 4))));
  client.acknowledged_through = 4;
  EXPECT_EQ(Execute(client.Make(AcquireLock{"b", kWaitForever, ""}, 3)).code,
            ReplyCode::kForgotten);
  EXPECT_EQ(machine.lock_count(), 1u);
}

TEST_F(LocksTest, CancelNamingInvalidSequenceNumberIsRefused) {
  Client client = Open();
  EXPECT_EQ(Execute(client.Make(CancelWait{0}, 1)).code, ReplyCode::kInvalid);
  EXPECT_EQ(Execute(client.Make(CancelWait{2}, 2)).code, ReplyCode::kInvalid);
  EXPECT_EQ(Execute(client.Make(CancelWait{1'000'000}, 3)).code, ReplyCode::kLimit);
  // Cancelling a refused command succeeds, and leaves that command's kept reply unchanged.
  const Command attempt = client.Make(AcquireLock{"a", -1, ""}, 4);
  EXPECT_EQ(Execute(attempt).code, ReplyCode::kInvalid);
  EXPECT_TRUE(Is<WaitCancelled>(Execute(client.Make(CancelWait{4}, 5))));
  EXPECT_EQ(Execute(attempt).code, ReplyCode::kInvalid);
}

TEST_F(LocksTest, L20_ReleaseWakesExactlyOneWaiter) {
  Client holder = Open();
  const Revision token = Token(Acquire(holder, "a"));
  std::vector<Client> waiters(100);
  for (Client& waiter : waiters) {
    waiter = Open();
    Acquire(waiter, "a", kWaitForever);
  }
  Release(holder, "a", token);
  ASSERT_EQ(last_events.size(), 1u);
  EXPECT_EQ(last_events[0].session, waiters[0].session);
}

TEST_F(LocksTest, L21_TokensRiseAcrossDifferentLocksAndAfterLockIsDeleted) {
  Client client = Open();
  std::set<Revision> tokens;
  Revision last = 0;
  for (int i = 0; i < 300; ++i) {
    const std::string name = "lock" + std::to_string(i % 7);
    const Revision token = Token(Acquire(client, name));
    EXPECT_GT(token, last);
    EXPECT_TRUE(tokens.insert(token).second);
    last = token;
    EXPECT_TRUE(Is<LockReleased>(Release(client, name, token)));
  }
  EXPECT_EQ(machine.lock_count(), 0u);
}

TEST_F(LocksTest, T10_NewClusterGrantsNothingUntilItsPauseEnds) {
  Genesis genesis;
  genesis.grants_from_ns = 30 * kSecond;
  Start(genesis);
  EXPECT_TRUE(machine.HasDeadline());
  Client a = Open(60), b = Open(60), c = Open(60);
  now = 10 * kSecond;
  const Reply held = Acquire(a, "x");
  ASSERT_TRUE(Is<LockHeld>(held));
  EXPECT_EQ(std::get<LockHeld>(held.result).held_back_ns, 20 * kSecond);
  EXPECT_EQ(std::get<LockHeld>(held.result).delay, 0u) << "the pause is not a delay after a loss";
  EXPECT_EQ(machine.lock_count(), 0u);
  EXPECT_EQ(GetLockState("x").delay_left_ns, 20 * kSecond) << "the free lock shows the pause";
  const Reply queued = Acquire(b, "x", kWaitForever);
  ASSERT_TRUE(Is<LockQueued>(queued));
  EXPECT_EQ(std::get<LockQueued>(queued.result).held_back_ns, 20 * kSecond);
  EXPECT_EQ(std::get<LockQueued>(queued.result).holder, LockHolder{});
  EXPECT_EQ(GetLockState("x").delay_left_ns, 20 * kSecond);
  Acquire(c, "y", kWaitForever);
  Acquire(a, "x", kWaitForever);
  Acquire(c, "z", 5 * kSecond);
  Acquire(a, "w", kWaitForever);
  Cancel(a, a.last);
  Advance(19.9);
  EXPECT_TRUE(EventsFor<LockGrantedEvent>(a).empty());
  EXPECT_TRUE(EventsFor<LockGrantedEvent>(b).empty());
  EXPECT_FALSE(machine.HasBacklog());
  // The waits for z and w have ended.
  EXPECT_EQ(std::get<LockList>(machine.Query(ListLocks{}).result).locks.size(), 2u);
  Advance(0.1);
  ASSERT_EQ(last_events.size(), 2u);
  EXPECT_EQ(last_events[0].session, b.session);
  EXPECT_EQ(last_events[1].session, c.session);
  EXPECT_EQ(machine.lock_count(), 2u);
  EXPECT_TRUE(Is<LockGranted>(Acquire(a, "free")));
}

TEST_F(LocksTest, InitEndsThePauseOfANewClusterOnlyFromMachineVersion3On) {
  Start({.machine_version = 2, .grants_from_ns = 30 * kSecond});
  Client waiter = Open(60);
  Acquire(waiter, "x", kWaitForever);
  Command init{.machine_version = 3, .operation = InitCluster{}};
  const auto run = [&] { return machine.Apply(now, {init}); };
  EXPECT_EQ(run().replies[0].code, ReplyCode::kVersion);
  machine.RaiseVersion(3);
  init.session = waiter.session;
  EXPECT_EQ(run().replies[0].code, ReplyCode::kInvalid);
  init.session = 0;
  const Applied first = run();
  EXPECT_TRUE(Is<ClusterInitialized>(first.replies[0]));
  ASSERT_EQ(first.events.size(), 1u);
  EXPECT_TRUE(std::holds_alternative<LockGrantedEvent>(first.events[0].body));
  const Revision revision = machine.revision();
  EXPECT_TRUE(Is<ClusterInitialized>(run().replies[0]));
  EXPECT_EQ(machine.revision(), revision);
}

TEST_F(LocksTest, T10_GrantsAfterInitialPauseSpanEntriesButTryMakesItsLockGoToWaiterAtOnce) {
  Genesis genesis;
  genesis.grants_from_ns = 30 * kSecond;
  genesis.limits.cleanup_per_entry = 2;
  Start(genesis);
  Client waiter = Open(60), other = Open(60);
  for (int i = 0; i < 7; ++i) Acquire(waiter, "l" + std::to_string(i), kWaitForever);
  Advance(30);
  EXPECT_EQ(EventsFor<LockGrantedEvent>(waiter).size(), 2u);
  EXPECT_TRUE(machine.HasBacklog());
  const Reply reply = Acquire(other, "l6");  // this entry's clean-up also grants l2 and l3
  ASSERT_TRUE(Is<LockHeld>(reply));
  EXPECT_EQ(std::get<LockHeld>(reply.result).holder.session, waiter.session);
  EXPECT_EQ(EventsFor<LockGrantedEvent>(waiter).size(), 3u);
  EXPECT_EQ(EventsFor<LockGrantedEvent>(waiter)[2].name, "l6");
  while (machine.HasBacklog()) Apply({});
  EXPECT_EQ(machine.EventsAfter(waiter.session, 0).size(), 7u);
}

TEST_F(LocksTest, AcquireRefusesInvalidNameNegativeWaitOrOversizedValue) {
  Client client = Open();
  EXPECT_EQ(Acquire(client, "").code, ReplyCode::kInvalid);
  EXPECT_EQ(Acquire(client, std::string(513, 'n')).code, ReplyCode::kInvalid);
  EXPECT_EQ(Acquire(client, "a", -1).code, ReplyCode::kInvalid);
  EXPECT_EQ(Acquire(client, "a", 0, std::string(4097, 'v')).code, ReplyCode::kInvalid);
  EXPECT_EQ(machine.lock_count(), 0u);
  EXPECT_TRUE(Is<LockGranted>(Acquire(client, std::string(512, 'n'))));
  EXPECT_TRUE(
      Is<LockGranted>(Acquire(client, std::string("\0\xff", 2), 0, std::string(4096, 'v'))));
}

TEST_F(LocksTest, X4_ExceedingLimitOnLocksOrWaitsIsRefusedWithMessage) {
  Genesis genesis;
  genesis.limits.locks_max = 4;
  genesis.limits.locks_per_session_max = 3;
  genesis.limits.waiters_per_lock_max = 2;
  genesis.limits.waits_per_session_max = 2;
  Start(genesis);
  const auto full = [](const Reply& reply) {
    return reply.code == ReplyCode::kLimit && !reply.message.empty();
  };
  Client a = Open(), b = Open(), c = Open();
  for (const char* name : {"1", "2", "3"}) EXPECT_TRUE(Is<LockGranted>(Acquire(a, name)));
  EXPECT_TRUE(full(Acquire(a, "4")));  // exceeds locks_per_session_max
  EXPECT_TRUE(Is<LockGranted>(Acquire(b, "4")));
  EXPECT_TRUE(full(Acquire(b, "5")));  // exceeds locks_max
  EXPECT_TRUE(Is<LockQueued>(Acquire(b, "1", kWaitForever)));
  EXPECT_TRUE(Is<LockQueued>(Acquire(c, "1", kSecond)));
  EXPECT_TRUE(full(Acquire(c, "1", kWaitForever)));  // exceeds waiters_per_lock_max
  EXPECT_TRUE(Is<LockQueued>(Acquire(c, "2", kSecond)));
  EXPECT_TRUE(full(Acquire(c, "3", kWaitForever)));  // exceeds waits_per_session_max
  // Unacknowledged events count towards waits_per_session_max too, so waits that time out
  // repeatedly cannot pile up events.
  Advance(1);
  EXPECT_TRUE(full(Acquire(c, "3", kWaitForever)));
  c.events_seen_through = machine.revision();
  EXPECT_TRUE(Is<LockQueued>(Acquire(c, "3", kWaitForever)));
  EXPECT_EQ(machine.lock_count(), 4u);
}

TEST_F(LocksTest, ListLocksReturnsPagesSortedByName) {
  Client client = Open();
  for (const char* name : {"b", "aa", "c", "a", "\xff"}) {
    Acquire(client, name);
  }
  Acquire(client, "aa", kWaitForever);
  const auto page = [&](const std::string& after, std::uint32_t limit) {
    return std::get<LockList>(machine.Query(ListLocks{after, limit}).result);
  };
  const auto names = [](const LockList& list) {
    std::vector<std::string> result;
    for (const LockDescription& lock : list.locks) result.push_back(lock.name);
    return result;
  };
  EXPECT_EQ(names(page("", 1000)), (std::vector<std::string>{"a", "aa", "b", "c", "\xff"}));
  EXPECT_EQ(names(page("a", 2)), (std::vector<std::string>{"aa", "b"}));
  EXPECT_TRUE(page("a", 2).more);
  EXPECT_EQ(page("a", 2).locks[0].waiting, 1u);
  EXPECT_TRUE(page("a", 2).locks[0].waiters.empty());
  EXPECT_FALSE(page("b", 2).more);
  EXPECT_EQ(page("", 0).locks.size(), 1u);
}

// Uses more locks than LockTable's hash table holds, so some are in its B-tree and some are not.
TEST_F(LocksTest, ListLocksIsCompleteAndSortedAfterThousandsOfAcquiresAndReleases) {
  Client client = Open();
  std::map<std::string, Revision> held;
  for (int i = 0; i < 6000; ++i) {
    const std::string name = std::to_string(i * 7919 % 4001);
    if (const auto old = held.extract(name)) {
      ASSERT_EQ(Release(client, name, old.mapped()).code, ReplyCode::kOk) << name;
    } else {
      held[name] = std::get<LockGranted>(Acquire(client, name).result).token;
    }
  }
  std::string after;
  for (const auto& [name, token] : held) {
    ASSERT_EQ(std::get<LockList>(machine.Query(ListLocks{after, 1}).result).locks.at(0).name, name);
    after = name;
  }
  EXPECT_TRUE(std::get<LockList>(machine.Query(ListLocks{after, 1}).result).locks.empty());
}

TEST_F(LocksTest, GetLockRefusesEmptyAndOverlongNames) {
  EXPECT_EQ(machine.Query(GetLock{""}).code, ReplyCode::kInvalid);
  EXPECT_EQ(machine.Query(GetLock{std::string(513, 'n')}).code, ReplyCode::kInvalid);
  EXPECT_EQ(machine.Query(GetLock{std::string(512, 'n')}).code, ReplyCode::kOk);
}

TEST_F(LocksTest, GetLockListsOnlyFirstHundredWaiters) {
  Client holder = Open();
  Acquire(holder, "a");
  std::vector<Client> waiters;
  for (int i = 0; i < 120; ++i) Acquire(waiters.emplace_back(Open()), "a", kWaitForever);
  now += kSecond;
  Apply({});
  const LockDescription lock = GetLockState("a");
  EXPECT_EQ(lock.waiting, 120u);
  ASSERT_EQ(lock.waiters.size(), 100u);
  EXPECT_EQ(lock.waiters[99], (LockWaiter{waiters[99].session, "host:1", kSecond}));
}

TEST_F(LocksTest, GetLockReportsHoldDurationAtGivenReadTimeWithoutAdvancingClusterTime) {
  Client a = Open(), b = Open();
  Acquire(a, "x");
  const Reply read = machine.Query(GetLock{"x"}, 5 * kSecond);
  EXPECT_EQ(std::get<LockDescription>(read.result).holder.held_ns, 5 * kSecond);
  now += kSecond;
  EXPECT_EQ(std::get<LockHeld>(Acquire(b, "x").result).holder.held_ns, kSecond);
}

TEST_F(LocksTest, ListLocksPageEndsAtOneMebibyte) {
  Client a = Open(60, "host");
  // Each lock counts as 4096 bytes: its value, its name, the label, and 128 for the rest.
  const std::string value(4096 - 4 - 4 - 128, 'v');
  for (int i = 1000; i < 1300; ++i) Acquire(a, std::to_string(i), 0, value);
  const LockList page = std::get<LockList>(machine.Query(ListLocks{}).result);
  EXPECT_EQ(page.locks.size(), 256u);
  EXPECT_TRUE(page.more);
}

// A lock that is only observed is free, so ListLocks skips it. ListLocks lists the 10,000th free
// lock anyway, because the caller needs a name to continue from.
TEST_F(LocksTest, ListLocksSkipsAtMost9999FreeLocksAndListsTheNext) {
  Client a = Open();
  for (int i = 1; i <= 10'001; ++i) {
    a.acknowledged_through = a.last;
    machine.Apply(
        now, {a.Next(Observe{ObjectKind::kLock, std::to_string(100'000 + i), machine.revision()})});
  }
  const LockList page = std::get<LockList>(machine.Query(ListLocks{"", 1}).result);
  ASSERT_EQ(page.locks.size(), 1u);
  EXPECT_EQ(page.locks[0].name, "110000");
  EXPECT_TRUE(page.more);
}

TEST_F(LocksTest, ConflictMessageSaysWhetherNameIsLockOrSemaphore) {
  Client a = Open();
  Token(Acquire(a, "x"));
  Token(Execute(a.Next(AcquireLock{"s", 0, "", LockMode::kPermits, 1, 3})));
  EXPECT_EQ(Acquire(a, "s").message, "'s' is a semaphore of 3 permits");
  EXPECT_EQ(Execute(a.Next(AcquireLock{"x", 0, "", LockMode::kPermits, 1, 3})).message,
            "'x' is a lock, no semaphore");
}

TEST_F(LocksTest, DenyingWaitEndsItWithOneEventButDenyingHolderDoesNothing) {
  Start({.machine_version = kNewestMachineVersion});
  Client holder = Open();
  Client waiter = Open();
  const Revision token = Token(Acquire(holder, "a"));
  Acquire(waiter, "a", kWaitForever);
  const auto deny = [this](const Client& client) {
    Command command = client.Unsequenced(CancelWait{client.last, /*denied=*/true});
    command.machine_version = VersionFor(command.operation);
    EXPECT_EQ(Execute(command).code, ReplyCode::kOk);
    return EventsFor<WaitEndedEvent>(client);
  };
  EXPECT_EQ(deny(waiter).at(0).reason, WaitEnd::kDenied);
  EXPECT_TRUE(deny(waiter).empty());
  EXPECT_TRUE(deny(holder).empty());
  EXPECT_EQ(GetLockState("a").waiting, 0u);
  EXPECT_EQ(Release(holder, "a", token).code, ReplyCode::kOk);
}

}  // namespace
}  // namespace tenure::machine
