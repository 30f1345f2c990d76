// Tests shared locks, re-entrant locks and semaphores, and what GetLock shows of them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "machine/locks/free_seats.h"
#include "shares_fixture.h"

namespace tenure::machine {
namespace {

TEST_F(SharesTest, GetLockShowsModeAndOwnerOfWaiters) {
  Client holder = Open(60), writer = Open(60), reader = Open(60);
  Lock(holder, kWaitForever, "me");
  Lock(writer, kWaitForever, "you");
  Share(reader);
  const LockDescription lock = GetLockState("x");
  EXPECT_EQ(lock.holder.owner, "me");
  ASSERT_EQ(lock.waiters.size(), 2u);
  EXPECT_EQ(lock.waiters[0].mode, LockMode::kExclusive);
  EXPECT_EQ(lock.waiters[0].owner, "you");
  EXPECT_EQ(lock.waiters[1].mode, LockMode::kShared);
  EXPECT_EQ(lock.broken, BreakRecord{});
}

TEST_F(SharesTest, GetLockShowsPermitsOfHoldersAndWaiters) {
  Client a = Open(60), b = Open(60);
  AcquirePermits(a, 2, 3);
  AcquirePermits(b, 2, 3);
  const LockDescription lock = GetLockState("x");
  ASSERT_EQ(lock.sharers.size(), 1u);
  EXPECT_EQ(lock.sharers[0].permits, 2u);
  ASSERT_EQ(lock.waiters.size(), 1u);
  EXPECT_EQ(lock.waiters[0].mode, LockMode::kPermits);
  EXPECT_EQ(lock.waiters[0].permits, 2u);
}

TEST_F(SharesTest, GetLockShowsAuthorTimeAndReasonOfLastBreak) {
  Client holder = Open(60), admin = Open(60);
  const Revision token = Token(Lock(holder));
  Break(admin, token);
  Advance(2);
  const BreakRecord broken = GetLockState("x").broken;
  EXPECT_GT(broken.revision, token);
  EXPECT_EQ(broken.token, token);
  EXPECT_EQ(broken.session, holder.session);
  EXPECT_EQ(broken.ago_ns, 2 * kSecond);
  EXPECT_THAT(broken.by, ::testing::HasSubstr("stuck"));
  EXPECT_THAT(broken.by, ::testing::HasSubstr(std::to_string(admin.session)));
  // After several breaks, the description shows the last.
  const Revision again = Token(Lock(holder));
  EXPECT_EQ(GetLockState("x").broken, broken) << "a new grant keeps the record";
  Break(admin, again);
  EXPECT_EQ(GetLockState("x").broken.token, again);
  EXPECT_EQ(GetLockState("y").broken, BreakRecord{});
}

// ---- Shared locks

TEST_F(SharesTest, ConcurrentReadersGetSameFencingValueAndExcludeWriter) {
  Client a = Open(60), b = Open(60), writer = Open(60);
  const LockGranted first = GrantOf(Share(a)), second = GrantOf(Share(b));
  EXPECT_LT(first.token, second.token) << "each grant has its own token";
  EXPECT_EQ(first.fence, first.token);
  EXPECT_EQ(second.fence, first.token) << "concurrent readers have one fence";
  EXPECT_TRUE(Is<LockHeld>(Lock(writer, 0)));
  EXPECT_TRUE(Is<LockQueued>(Lock(writer)));
  EXPECT_EQ(GetLockState("x").shares, 2u);
  EXPECT_EQ(GetLockState("x").sharers.size(), 2u);
  Release(a, "x", first.token);
  EXPECT_EQ(Granted(writer), 0u);
  Release(b, "x", second.token);
  EXPECT_GT(Granted(writer), second.token);
  EXPECT_EQ(GetLockState("x").shares, 0u);
}

TEST_F(SharesTest, NewReaderQueuesBehindWaitingWriter) {
  Client reader = Open(60), writer = Open(60), late = Open(60);
  const Revision token = GrantOf(Share(reader)).token;
  EXPECT_TRUE(Is<LockQueued>(Lock(writer)));
  EXPECT_TRUE(Is<LockQueued>(Share(late))) << "the reader must queue behind the writer";
  EXPECT_TRUE(Is<LockHeld>(Share(late, 0)));
  Release(reader, "x", token);
  const Revision written = Granted(writer);
  ASSERT_NE(written, 0u);
  Release(writer, "x", written);
  const auto received = EventsFor<LockGrantedEvent>(late);
  ASSERT_EQ(received.size(), 1u);
  EXPECT_EQ(received[0].fence, received[0].token)
      << "the first reader after a writer sets the fence";
}

TEST_F(SharesTest, L20_ReleaseWakesOnlyWaitersThatAreGranted) {
  Client holder = Open(60), w1 = Open(60), r1 = Open(60), r2 = Open(60), w2 = Open(60),
         r3 = Open(60);
  const Revision token = Token(Lock(holder));
  Lock(w1);
  Share(r1);
  Share(r2);
  Lock(w2);
  Share(r3);
  Release(holder, "x", token);
  EXPECT_EQ(last_events.size(), 1u);
  const Revision first = Granted(w1);
  Release(w1, "x", first);
  EXPECT_EQ(last_events.size(), 2u) << "only the two readers at the head are granted";
  const Revision one = Granted(r1), two = Granted(r2);
  EXPECT_NE(one * two, 0u);
  Release(r1, "x", one);
  EXPECT_TRUE(last_events.empty());
  Release(r2, "x", two);
  EXPECT_EQ(last_events.size(), 1u);
  EXPECT_NE(Granted(w2), 0u);
}

TEST_F(SharesTest, L19_UpgradeFromSharedToExclusiveIsRefusedInsteadOfHanging) {
  Client a = Open(60);
  const Revision token = GrantOf(Share(a)).token;
  const Reply refused = Lock(a);
  EXPECT_EQ(refused.code, ReplyCode::kConflict);
  EXPECT_EQ(GetLockState("x").waiting, 0u);
  EXPECT_EQ(Lock(a, 0).code, ReplyCode::kConflict);
  // Another owner in the same session may wait, because it does not wait for itself.
  EXPECT_TRUE(Is<LockQueued>(Lock(a, kWaitForever, "thread 2")));
  Release(a, "x", token);
  EXPECT_NE(Granted(a), 0u);
}

TEST_F(SharesTest, DowngradeKeepsTokenAndAdmitsReadersAtHeadOfQueue) {
  Client a = Open(60), r1 = Open(60), w = Open(60), r2 = Open(60);
  const Revision token = Token(Lock(a));
  Share(r1);
  Lock(w);
  Share(r2);
  EXPECT_EQ(Execute(a.Next(Downgrade{"x", token + 1})).code, ReplyCode::kNotHeld);
  const LockGranted kept = GrantOf(Execute(a.Next(Downgrade{"x", token})));
  EXPECT_EQ(kept.token, token);
  EXPECT_EQ(kept.fence, token);
  ASSERT_EQ(EventsFor<LockGrantedEvent>(r1).size(), 1u);
  EXPECT_EQ(EventsFor<LockGrantedEvent>(r1)[0].fence, token);
  EXPECT_EQ(Granted(w), 0u);
  EXPECT_EQ(Granted(r2), 0u);
  const LockGranted again = GrantOf(Execute(a.Next(Downgrade{"x", token})));
  EXPECT_EQ(again.token, token) << "a repeated downgrade succeeds";
  EXPECT_EQ(again.fence, token);
  EXPECT_TRUE(last_events.empty());
  EXPECT_EQ(Execute(r1.Next(Downgrade{"x", token})).code, ReplyCode::kNotHeld)
      << "another session's token";
  EXPECT_TRUE(Is<LockReleased>(Release(a, "x", token)));
  EXPECT_EQ(Execute(a.Next(Downgrade{"x", token})).code, ReplyCode::kNotHeld);
  EXPECT_EQ(GetLockState("x").shares, 1u);
}

TEST_F(SharesTest, L10_RepeatedReleaseKeepsOtherShares) {
  Client a = Open(60), b = Open(60);
  const Revision token = GrantOf(Share(a)).token;
  GrantOf(Share(b));
  EXPECT_TRUE(Is<LockReleased>(Release(a, "x", token)));
  EXPECT_EQ(Release(a, "x", token).code, ReplyCode::kNotHeld);
  EXPECT_EQ(Release(b, "x", token).code, ReplyCode::kNotHeld);
  EXPECT_EQ(GetLockState("x").shares, 1u);
}

TEST_F(SharesTest, SharesEndWithTheirSession) {
  Client a = Open(5), b = Open(60), w = Open(60);
  GrantOf(Share(a));
  const Revision token = GrantOf(Share(b)).token;
  Lock(w);
  Advance(5);
  EXPECT_EQ(Granted(w), 0u);
  EXPECT_EQ(GetLockState("x").shares, 1u);
  Release(b, "x", token);
  EXPECT_NE(Granted(w), 0u);
}

TEST_F(SharesTest, T15_DeadReaderDoesNotBlockWriterBeforeCleanup) {
  Genesis genesis;
  genesis.limits.cleanup_per_entry = 1;
  Start(genesis);
  Client dead = Open(5), next = Open(60);
  for (int i = 0; i < 20; ++i) Acquire(dead, "l" + std::to_string(i));
  GrantOf(Share(dead));
  Advance(5);
  EXPECT_TRUE(machine.HasBacklog());
  EXPECT_TRUE(Is<LockGranted>(Lock(next, 0)));
}

TEST_F(SharesTest, T15_GetLockSkipsDeadReaderBeforeCleanup) {
  Genesis genesis;
  genesis.limits.cleanup_per_entry = 1;
  Start(genesis);
  Client dead = Open(5), other = Open(60);
  for (int i = 0; i < 20; ++i) Acquire(dead, "l" + std::to_string(i));
  GrantOf(Share(dead));
  const Revision token = GrantOf(Share(other)).token;
  Advance(5);
  EXPECT_TRUE(machine.HasBacklog());
  EXPECT_EQ(GetLockState("x").holder.token, token);
}

// Clean-up must get past a dead waiter behind many live readers, and reach the next dead session.
TEST_F(SharesTest, T15_ManyLiveReadersDoNotStallCleanup) {
  Genesis genesis;
  genesis.limits.cleanup_per_entry = 100;
  Start(genesis);
  Client readers = Open(60), dead = Open(5), dead_too = Open(5), next = Open(60);
  for (int i = 0; i < 101; ++i) GrantOf(Share(readers));
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(Is<LockQueued>(Lock(dead)));
  Token(Acquire(dead_too, "y"));
  EXPECT_TRUE(Is<LockQueued>(Acquire(next, "y", kWaitForever)));
  Advance(5);
  for (int i = 0; i < 10 && machine.HasBacklog(); ++i) Apply({});
  EXPECT_FALSE(machine.HasBacklog());
  EXPECT_EQ(GetLockState("y").holder.session, next.session);
  EXPECT_EQ(GetLockState("x").waiting, 0u);
}

// An acquire may end many shares of dead sessions. Each end is a change with its own revision.
TEST_F(SharesTest, ChangeHistoryStaysInRevisionOrderWhenAcquireEndsSharesOfDeadSession) {
  Genesis genesis;
  genesis.limits.cleanup_per_entry = 1;
  genesis.limits.changes_kept = 1000;
  Start(genesis);
  Client watcher = Open(60), dead = Open(5), next = Open(60);
  const Reply start = Execute(watcher.Next(Observe{ObjectKind::kLock, "x", 0}));
  for (int i = 0; i < 100; ++i) GrantOf(Share(dead));
  Advance(5);
  const Revision token = GrantOf(Share(next)).token;
  const Reply all = Execute(watcher.Next(Observe{ObjectKind::kLock, "x", start.revision}));
  ASSERT_TRUE(Is<Observed>(all)) << all.message;
  std::vector<Revision> received;
  for (const Change& change : std::get<Observed>(all.result).changes) {
    received.push_back(change.revision);
  }
  EXPECT_TRUE(std::is_sorted(received.begin(), received.end()))
      << ::testing::PrintToString(received);
  EXPECT_THAT(received, ::testing::Contains(token));
}

// The sessions of all earlier readers have expired. The new readers' shared fence must be above the
// old readers' tokens, so that a resource that checks fences rejects the old readers.
TEST_F(SharesTest, ReadersFencingValueRisesIfSessionsOfAllEarlierReadersExpired) {
  Genesis genesis;
  genesis.limits.cleanup_per_entry = 1;
  Start(genesis);
  Client dead = Open(5), next = Open(60), other = Open(60);
  Revision last = 0;
  for (int i = 0; i < 100; ++i) last = GrantOf(Share(dead)).token;
  Advance(5);
  const LockGranted first = GrantOf(Share(next)), second = GrantOf(Share(other));
  EXPECT_GT(first.fence, last);
  EXPECT_EQ(first.fence, first.token);
  EXPECT_EQ(second.fence, first.token) << "concurrent readers have one fence";
}

TEST_F(SharesTest, ReaderIsGrantedWhenWriterAheadLeavesQueue) {
  Client a = Open(60), writer = Open(60), hasty = Open(60), dying = Open(5), reader = Open(60);
  GrantOf(Share(a));
  Lock(writer);
  const Sequence wait = writer.last;
  Share(reader);
  EXPECT_EQ(Granted(reader), 0u);
  Cancel(writer, wait);
  const Revision again = Granted(reader);
  EXPECT_NE(again, 0u) << "the writer ahead has left";
  Release(reader, "x", again);
  Lock(hasty, 2 * kSecond);
  Share(reader);
  Advance(2);
  const Revision third = Granted(reader);
  EXPECT_NE(third, 0u);
  Release(reader, "x", third);
  Lock(dying);
  Share(reader);
  Advance(5);
  EXPECT_NE(Granted(reader), 0u);
}

// ---- Re-entrancy

class ReentrancyTest : public SharesTest {
 protected:
  Reply Enter(Client& client, const std::string& owner = "o", std::int64_t wait_ns = 0,
              LockMode mode = LockMode::kExclusive) {
    AcquireLock acquire = Make(mode, wait_ns);
    acquire.owner = owner;
    acquire.reentrant = true;
    return Execute(client.Next(acquire));
  }
};

TEST_F(ReentrancyTest, L10_OnlyLastReleaseFreesLockAndRetriedAcquireAddsNoHold) {
  Client a = Open(60), b = Open(60);
  const LockGranted first = GrantOf(Enter(a));
  EXPECT_EQ(first.holds, 1u);
  const LockGranted second = GrantOf(Enter(a));
  EXPECT_EQ(second.token, first.token);
  EXPECT_EQ(second.holds, 2u);
  AcquireLock same = Make(LockMode::kExclusive, 0);
  same.owner = "o";
  same.reentrant = true;
  EXPECT_EQ(GrantOf(Execute(a.Make(same, a.last))).holds, 2u) << "a retry, not a third hold";
  EXPECT_EQ(GetLockState("x").holds, 2u);
  Lock(b);
  const Reply once = Release(a, "x", first.token);
  ASSERT_TRUE(Is<LockReleased>(once));
  EXPECT_EQ(std::get<LockReleased>(once.result).holds, 1u);
  const Reply retried = Execute(a.Make(ReleaseLock{"x", first.token}, a.last));
  EXPECT_EQ(std::get<LockReleased>(retried.result).holds, 1u);
  EXPECT_EQ(Granted(b), 0u);
  const Reply last = Release(a, "x", first.token);
  EXPECT_EQ(std::get<LockReleased>(last.result).holds, 0u);
  EXPECT_NE(Granted(b), 0u);
  EXPECT_EQ(Release(a, "x", first.token).code, ReplyCode::kNotHeld);
}

TEST_F(ReentrancyTest, ReentryNeedsSameSessionSameOwnerAndReentrantFlag) {
  Client a = Open(60), b = Open(60);
  const Revision token = GrantOf(Enter(a)).token;
  EXPECT_TRUE(Is<LockHeld>(Enter(a, "p")));
  EXPECT_TRUE(Is<LockHeld>(Enter(b)));
  EXPECT_TRUE(Is<LockHeld>(Lock(a, 0, "o"))) << "a request without `reentrant` does not re-enter";
  EXPECT_EQ(Enter(a, "").code, ReplyCode::kInvalid);
  EXPECT_TRUE(Is<LockReleased>(Release(a, "x", token)));
  // Re-entry also works after a grant by event, and while other sessions wait.
  const Revision held = Token(Lock(b));
  Enter(a, "o", kWaitForever);
  Lock(b, kWaitForever);
  Release(b, "x", held);
  const Revision granted = Granted(a);
  ASSERT_NE(granted, 0u);
  EXPECT_EQ(GrantOf(Enter(a)).token, granted);
}

TEST_F(ReentrancyTest, L19_ReentrantRequestThatWouldWaitForItsOwnOwnerIsRefused) {
  Client a = Open(60), b = Open(60);
  const Revision token = GrantOf(Enter(a)).token;
  EXPECT_EQ(Enter(a, "o", kWaitForever, LockMode::kShared).code, ReplyCode::kConflict);
  Enter(a);
  EXPECT_EQ(Execute(a.Next(Downgrade{"x", token})).code, ReplyCode::kConflict);
  Release(a, "x", token);
  EXPECT_EQ(GrantOf(Execute(a.Next(Downgrade{"x", token}))).token, token);
  EXPECT_EQ(Enter(a, "o", kWaitForever).code, ReplyCode::kConflict);
  EXPECT_TRUE(Is<LockGranted>(Enter(a, "o", 0, LockMode::kShared)));
  Lock(b);
  EXPECT_EQ(Enter(a, "o", kWaitForever, LockMode::kShared).code, ReplyCode::kConflict);
  AcquireLock permits = Make(LockMode::kPermits, 0, 1, 1);
  permits.name = "y";
  permits.owner = "o";
  permits.reentrant = true;
  EXPECT_EQ(Execute(a.Next(permits)).code, ReplyCode::kInvalid);
}

TEST_F(ReentrancyTest, BreakOrSessionExpiryFreesAllNestedHolds) {
  Client a = Open(5), b = Open(60), admin = Open(60);
  const Revision token = GrantOf(Enter(a)).token;
  Enter(a);
  Enter(a);
  EXPECT_TRUE(Is<LockBroken>(Break(admin, token)));
  EXPECT_EQ(EventsFor<LockLostEvent>(a).size(), 1u);
  EXPECT_EQ(Release(a, "x", token).code, ReplyCode::kNotHeld);
  EXPECT_EQ(GrantOf(Enter(a)).holds, 1u) << "the count of holds restarts";
  Enter(a);
  Lock(b);
  Advance(5);
  EXPECT_NE(Granted(b), 0u);
}

// ---- Semaphores

// After its permit is broken, the unused semaphore stays in the table for its history. Its name can
// nevertheless be reused for a lock, and later for a semaphore again.
TEST_F(SharesTest, UnusedNameCanSwitchBetweenLockAndSemaphore) {
  Client a = Open(60), b = Open(60), c = Open(60);
  const LockGranted permit = GrantOf(AcquirePermits(a, 1, 3));
  EXPECT_TRUE(Is<LockBroken>(Break(b, permit.token)));
  const Revision token = Token(Lock(b, 0));
  EXPECT_TRUE(Is<LockQueued>(Lock(c)));
  EXPECT_EQ(AcquirePermits(a, 1, 3, 0).code, ReplyCode::kConflict);
  EXPECT_EQ(GetLockState("x").total, 0u);
  Release(b, "x", token);
  Release(c, "x", Granted(c));
  EXPECT_EQ(GrantOf(AcquirePermits(a, 2, 2, 0)).seat, 0u);
  EXPECT_EQ(GetLockState("x").total, 2u);
}

TEST_F(SharesTest, SemaphoreGrantsInArrivalOrderAndNeverExceedsTotal) {
  Client a = Open(60), b = Open(60), c = Open(60), d = Open(60);
  const LockGranted two = GrantOf(AcquirePermits(a, 2, 3));
  EXPECT_TRUE(Is<LockQueued>(AcquirePermits(b, 2, 3)));
  EXPECT_TRUE(Is<LockQueued>(AcquirePermits(c, 1, 3))) << "c must not overtake b";
  EXPECT_EQ(GetLockState("x").permits, 2u);
  EXPECT_EQ(GetLockState("x").total, 3u);
  Release(a, "x", two.token);
  EXPECT_NE(Granted(b), 0u);
  EXPECT_NE(Granted(c), 0u);
  EXPECT_TRUE(Is<LockHeld>(AcquirePermits(d, 1, 3, 0)));
  EXPECT_EQ(GetLockState("x").permits, 3u);
}

TEST_F(SharesTest, SemaphoreHoldersGetDistinctSeatsAndFreedSeatIsReused) {
  Client a = Open(60), b = Open(60), c = Open(60);
  const LockGranted one = GrantOf(AcquirePermits(a, 1, 3)), two = GrantOf(AcquirePermits(b, 1, 3)),
                    three = GrantOf(AcquirePermits(c, 1, 3));
  EXPECT_EQ((std::set<std::uint64_t>{one.seat, two.seat, three.seat}),
            (std::set<std::uint64_t>{0, 1, 2}));
  Release(b, "x", two.token);
  const LockGranted next = GrantOf(AcquirePermits(a, 1, 3));
  EXPECT_EQ(next.seat, two.seat);
  EXPECT_GT(next.token, two.token) << "the higher token fences off the seat's earlier holder";
}

// A holder of several permits gets one seat for each. The seats need not be adjacent.
TEST_F(SharesTest, HolderOfSeveralPermitsGetsOneSeatPerPermit) {
  Client a = Open(60), b = Open(60), c = Open(60);
  const LockGranted first = GrantOf(AcquirePermits(a, 2, 6)),
                    second = GrantOf(AcquirePermits(b, 1, 6));
  const LockGranted third = GrantOf(AcquirePermits(a, 2, 6));
  EXPECT_EQ(first.seats, (std::vector<SeatRange>{{0, 2}}));
  EXPECT_EQ(second.seat, 2u);
  EXPECT_EQ(second.seats, std::vector<SeatRange>());
  EXPECT_EQ(third.seats, (std::vector<SeatRange>{{3, 2}}));
  Release(a, "x", first.token);
  Release(a, "x", third.token);
  EXPECT_TRUE(Is<LockQueued>(AcquirePermits(c, 6, 6)));
  Cancel(c, c.last);
  const LockGranted rest = GrantOf(AcquirePermits(c, 5, 6));
  EXPECT_EQ(rest.seat, 0u);
  EXPECT_EQ(rest.seats, (std::vector<SeatRange>{{0, 2}, {3, 3}}));
  AcquirePermits(a, 6, 6);
  Release(b, "x", second.token);
  Release(c, "x", rest.token);
  ASSERT_EQ(EventsFor<LockGrantedEvent>(a).size(), 1u);
  EXPECT_EQ(EventsFor<LockGrantedEvent>(a)[0].seats, (std::vector<SeatRange>{{0, 6}}));
}

TEST_F(SharesTest, ConflictingOrInvalidSemaphoreTotalIsRefused) {
  Client a = Open(60), b = Open(60);
  const Revision token = GrantOf(AcquirePermits(a, 1, 3)).token;
  EXPECT_EQ(AcquirePermits(b, 1, 4).code, ReplyCode::kConflict);
  EXPECT_EQ(Share(b).code, ReplyCode::kConflict);
  EXPECT_EQ(Lock(b).code, ReplyCode::kConflict);
  Release(a, "x", token);
  EXPECT_TRUE(Is<LockGranted>(AcquirePermits(b, 4, 4)))
      << "an unused semaphore may get a new total";
  Client c = Open(60);
  const Revision lock = Token(Acquire(c, "y"));
  AcquireLock permits = Make(LockMode::kPermits, 0, 1, 2);
  permits.name = "y";
  EXPECT_EQ(Execute(b.Next(permits)).code, ReplyCode::kConflict);
  EXPECT_NE(lock, 0u);
  EXPECT_EQ(AcquirePermits(b, 0, 4).code, ReplyCode::kInvalid);
  EXPECT_EQ(AcquirePermits(b, 5, 4).code, ReplyCode::kInvalid);
  EXPECT_EQ(AcquirePermits(b, 1, machine.limits().permits_max + 1).code, ReplyCode::kInvalid);
  // A lock takes neither `permits` nor `total`.
  EXPECT_EQ(Execute(b.Next(Make(LockMode::kExclusive, 0, 1, 0))).code, ReplyCode::kInvalid);
  EXPECT_EQ(Execute(b.Next(Make(LockMode::kShared, 0, 0, 1))).code, ReplyCode::kInvalid);
}

// ---- Free seats

// Restoring a snapshot allocates the seats that it names. If the snapshot is damaged, those may be
// taken or out of range.
TEST(FreeSeatsTest, AllocatingSeatRangeSucceedsOnlyIfAllItsSeatsAreFree) {
  const std::string seats = "xx..x.";  // x: taken
  for (std::uint64_t first = 0; first <= seats.size(); ++first) {
    for (std::uint64_t count = 0; count <= 3; ++count) {
      FreeSeats free(seats.size());
      ASSERT_TRUE(free.Allocate({0, 2}));
      ASSERT_TRUE(free.Allocate({4, 1}));
      EXPECT_EQ(free.Allocate({first, count}),
                count > 0 && seats.substr(first, count) == std::string(count, '.'))
          << first << "+" << count;
    }
  }
}

}  // namespace
}  // namespace tenure::machine
