// Locks: acquiring, waiting and releasing.
#include <algorithm>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "conformance/conformance.h"
#include "gmock/gmock.h"
#include "tenure/errors.h"
#include "tenure/fencing.h"
#include "tenure/mutex.h"
#include "tenure/session.h"
#include "tests/support/patience.h"
#include "tests/support/sanitized.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::conformance {
namespace {

using ::testing::HasSubstr;
using Guard = absl::StatusOr<LockGuard>;

TEST_P(Conformance, GuardIsValidAfterLockAndEmptyAfterUnlock) {
  Guard guard = one().mutex("a").Lock();
  ASSERT_OK(guard);
  EXPECT_EQ(guard->name(), "a");
  EXPECT_GT(guard->token(), 0u);
  EXPECT_LT(guard->token(), Revision{1} << 53);
  EXPECT_TRUE(guard->Valid());
  EXPECT_FALSE(guard->lost().stop_requested());
  EXPECT_OK(guard->Unlock(kPatience));
  EXPECT_FALSE(guard->Valid());
  EXPECT_EQ(guard->token(), 0u);
  EXPECT_EQ(guard->Unlock().code(), absl::StatusCode::kFailedPrecondition);
}

TEST_P(Conformance, L21_TokensIncreaseAcrossAllLocks) {
  FencingGate gate;
  Revision last = 0;
  for (int i = 0; i < 10; ++i) {
    Guard guard = (i % 2 == 0 ? one() : two()).mutex(i % 3 == 0 ? "a" : "b").Lock();
    ASSERT_OK(guard);
    EXPECT_GT(guard->token(), last);
    last = guard->token();
    EXPECT_OK(gate.Admit(last));
    ASSERT_OK(guard->Unlock(kPatience));
  }
}

TEST_P(Conformance, RefusedTryLockNamesTheHolder) {
  absl::StatusOr<Session> session = one().OpenSession({.label = "host-3"});
  ASSERT_OK(session);
  Guard held = session->mutex("invoices/42").Lock();
  ASSERT_OK(held);
  const Guard refused = two().mutex("invoices/42").TryLock();
  EXPECT_EQ(refused.status().code(), absl::StatusCode::kAborted);
  EXPECT_EQ(KindOf(refused.status()), ErrorKind::kRefused);
  EXPECT_THAT(refused.status().message(), HasSubstr("invoices/42 is held by host-3 (session "));
  EXPECT_THAT(refused.status().message(), HasSubstr(absl::StrCat("token ", held->token())));
}

TEST_P(Conformance, TryLockIsRefusedIfTheSameSessionHoldsTheLock) {
  const Guard held = one().mutex("a").Lock();
  ASSERT_OK(held);
  EXPECT_EQ(one().mutex("a").TryLock().status().code(), absl::StatusCode::kAborted);
}

TEST_P(Conformance, WaiterIsGrantedTheLockWhenTheHolderUnlocks) {
  Guard held = one().mutex("a").Lock();
  ASSERT_OK(held);
  const Revision first = held->token();
  Awaited<Guard> waited;
  two().mutex("a").Lock({}, waited.Callback());
  ASSERT_OK(held->Unlock(kPatience));
  const Guard next = waited.Get();
  ASSERT_OK(next);
  EXPECT_GT(next->token(), first);
}

TEST_P(Conformance, DestroyedGuardReleasesTheLock) {
  {
    const Guard held = one().mutex("a").Lock();
    ASSERT_OK(held);
  }
  EXPECT_OK(two().mutex("a").Lock({.wait = kPatience}));
}

// A wait that the cluster never answers returns kUnavailable instead of kAborted. So this wait is
// long enough for a busy host to answer.
TEST_P(SteadyConformance, WaitForAHeldLockReturnsAbortedAtItsDeadline) {
  const Guard held = one().mutex("a").Lock();
  ASSERT_OK(held);
  const Guard late = two().mutex("a").Lock({.wait = absl::Seconds(2)});
  EXPECT_EQ(late.status().code(), absl::StatusCode::kAborted) << late.status();
  EXPECT_THAT(late.status().message(), HasSubstr("within 2s"));
}

// L14: a caller that timed out is not granted the lock later.
TEST_P(Conformance, L14_TimedOutWaiterIsNotGrantedTheLock) {
  Guard held = one().mutex("a").Lock();
  ASSERT_OK(held);
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(two().mutex("a").Lock({.wait = absl::Milliseconds(20)}).status().ok());
  }
  ASSERT_OK(held->Unlock(kPatience));
  EXPECT_OK(one().mutex("a").Lock({.wait = kPatience}));
}

TEST_P(Conformance, CancelEndsTheWait) {
  Guard held = one().mutex("a").Lock();
  ASSERT_OK(held);
  std::stop_source stop;
  Awaited<Guard> waited;
  two().mutex("a").Lock({.cancel = stop.get_token()}, waited.Callback());
  stop.request_stop();
  EXPECT_EQ(waited.Get().status().code(), absl::StatusCode::kCancelled);
  EXPECT_EQ(two().mutex("a").Lock({.cancel = stop.get_token()}).status().code(),
            absl::StatusCode::kCancelled);
  ASSERT_OK(held->Unlock(kPatience));
  EXPECT_OK(one().mutex("a").Lock({.wait = kPatience}));
}

// L20: each release grants the lock to one waiter, and wakes no other.
TEST_P(Conformance, L20_EachUnlockGrantsTheLockOnlyToTheOldestWaiter) {
  Guard held = one().mutex("a").Lock();
  ASSERT_OK(held);
  constexpr std::size_t kWaiters = 20;
  std::vector<Session> sessions;
  std::vector<Awaited<Guard>> waits(kWaiters);
  for (std::size_t i = 0; i < kWaiters; ++i) {
    absl::StatusOr<Session> session = (i % 2 == 0 ? one() : two()).OpenSession();
    ASSERT_OK(session);
    session->mutex("a").Lock({}, waits[i].Callback());
    sessions.push_back(*std::move(session));
    // The queue is in order of arrival, so wait until this request is queued.
    for (;;) {
      const absl::StatusOr<LockDescription> seen = one().mutex("a").Inspect();
      ASSERT_OK(seen);
      if (seen->waiting == i + 1) break;
    }
  }
  Revision last = held->token();
  ASSERT_OK(held->Unlock(kPatience));
  for (std::size_t i = 0; i < kWaiters; ++i) {
    Guard next = waits[i].Get();
    ASSERT_OK(next);
    EXPECT_GT(next->token(), last);
    last = next->token();
    for (std::size_t j = i + 1; j < kWaiters; ++j)
      EXPECT_FALSE(waits[j].IsReady()) << i << " " << j;
    ASSERT_OK(next->Unlock(kPatience));
  }
}

TEST_P(Conformance, InspectShowsTheValueOfAWaiter) {
  Guard held = one().mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(held);
  Awaited<Guard> next;
  two().mutex("a").Lock({.value = "invoice 43"}, next.Callback());
  std::vector<LockWaiter> waiters;
  while (waiters.empty()) waiters = one().mutex("a").Inspect(kPatience).value().waiters;
  EXPECT_EQ(waiters[0].value, "invoice 43");
  ASSERT_OK(held->Unlock(kPatience));
  EXPECT_OK(next.Get());
}

// Half of the waiters cancel while the holder's session closes. The others are each granted once,
// in order, and the lock ends up free. Needs a steady leader, because requests that are resent
// after a fail-over may change their order.
TEST_P(SteadyConformance, L14_L20_TenThousandWaitersAreServedInOrderWhileHalfCancel) {
  const std::size_t count = fixture().IsSlow() || testing::kSanitized ? 1'000 : 10'000;
  RawClient holder(two(), {1, 1});
  const SessionId session =
      holder.Get<SessionOpened>(OpenSession{60'000'000'000, "holder"}).session;
  const Revision held =
      holder.Get<LockGranted>(AcquireLock{"a", kWaitForever, ""}, session, 1).token;
  struct Seen {
    std::mutex mutex;
    std::vector<std::size_t> granted;
    std::vector<Revision> tokens;
    std::size_t cancelled = 0;
    std::size_t others = 0;

    std::size_t answers() const { return granted.size() + cancelled + others; }
  };
  const auto seen = std::make_shared<Seen>();
  Awaited<int> all;
  std::vector<std::stop_source> stops(count);
  absl::StatusOr<Session> waiters = one().OpenSession();
  ASSERT_OK(waiters);
  Mutex mutex = waiters->mutex("a");
  for (std::size_t i = 0; i < count; ++i) {
    mutex.Lock({.cancel = stops[i].get_token()},
               [seen, i, count, done = all.Callback()](Guard guard) mutable {
                 const std::lock_guard<std::mutex> lock(seen->mutex);
                 if (guard.ok()) {
                   seen->granted.push_back(i);
                   seen->tokens.push_back(guard->token());
                 } else if (guard.status().code() == absl::StatusCode::kCancelled) {
                   ++seen->cancelled;
                 } else {
                   ++seen->others;
                 }
                 if (seen->answers() == count) done(1);
               });  // the guard unlocks when the callback returns
    // A longer burst can overload a slow member, and calls that it pushes back lose their places.
    if ((i + 1) % 1000 != 0 && i + 1 != count) continue;
    for (;;) {
      const absl::StatusOr<LockDescription> lock = two().mutex("a").Inspect(kPatience);
      ASSERT_OK(lock);
      if (lock->waiting == i + 1) break;
    }
  }
  std::thread leaving([&stops, count] {
    for (std::size_t i = 1; i < count; i += 2) stops[i].request_stop();
  });
  holder.Get<SessionClosed>(CloseSession{}, session);
  leaving.join();
  EXPECT_TRUE(process::EventuallyReaches(count, [&seen] {
    const std::lock_guard<std::mutex> lock(seen->mutex);
    return seen->answers();
  }));
  all.Get();
  const std::lock_guard<std::mutex> lock(seen->mutex);
  EXPECT_EQ(seen->others, 0u);
  EXPECT_TRUE(std::is_sorted(seen->granted.begin(), seen->granted.end()));
  EXPECT_TRUE(std::is_sorted(seen->tokens.begin(), seen->tokens.end()));
  EXPECT_EQ(std::adjacent_find(seen->tokens.begin(), seen->tokens.end()), seen->tokens.end());
  EXPECT_GT(seen->tokens.front(), held);
  std::size_t stayed = 0;
  for (const std::size_t i : seen->granted) stayed += i % 2 == 0 ? 1 : 0;
  EXPECT_EQ(stayed, count / 2) << "each remaining waiter is granted once";
  EXPECT_OK(two().mutex("a").Lock({.wait = kPatience})) << "a cancelled waiter holds the lock";
}

TEST_P(Conformance, MovingAGuardTransfersItsLockAndReleasesTheOldOne) {
  Guard a = one().mutex("a").Lock();
  Guard b = one().mutex("b").Lock();
  ASSERT_OK(a);
  ASSERT_OK(b);
  const Revision token = b->token();
  LockGuard moved = *std::move(a);
  EXPECT_EQ(moved.name(), "a");
  moved = *std::move(b);  // releases "a"
  EXPECT_EQ(moved.name(), "b");
  EXPECT_EQ(moved.token(), token);
  EXPECT_OK(two().mutex("a").Lock({.wait = kPatience}));
  EXPECT_EQ(two().mutex("b").TryLock().status().code(), absl::StatusCode::kAborted);
  moved = LockGuard();
  EXPECT_OK(two().mutex("b").Lock({.wait = kPatience}));
}

TEST_P(Conformance, InspectShowsHolderAndQueue) {
  absl::StatusOr<LockDescription> seen = one().mutex("a").Inspect();
  ASSERT_OK(seen);
  EXPECT_EQ(seen->holder.session, 0u);

  absl::StatusOr<Session> session = one().OpenSession({.label = "holder"});
  ASSERT_OK(session);
  const Guard held = session->mutex("a").Lock({.value = "why"});
  ASSERT_OK(held);
  std::stop_source stop;
  Awaited<Guard> waited;
  two().mutex("a").Lock({.cancel = stop.get_token()}, waited.Callback());
  do {
    seen = one().mutex("a").Inspect();
    ASSERT_OK(seen);
  } while (seen->waiting == 0);
  EXPECT_EQ(seen->name, "a");
  EXPECT_EQ(seen->holder.session, session->id());
  EXPECT_EQ(seen->holder.token, held->token());
  EXPECT_EQ(seen->holder.label, "holder");
  EXPECT_EQ(seen->holder.value, "why");
  EXPECT_EQ(seen->waiters.size(), 1u);
  stop.request_stop();
  EXPECT_FALSE(waited.Get().ok());
}

TEST_P(Conformance, ListLocksReturnsAllLocksInPagesOfTheGivenSize) {
  std::vector<LockGuard> guards;
  for (int i = 0; i < 7; ++i) {
    Guard guard = one().mutex(absl::StrCat("list/", i)).Lock();
    ASSERT_OK(guard);
    guards.push_back(*std::move(guard));
  }
  std::vector<std::string> names;
  std::string after;
  for (bool more = true; more;) {
    const absl::StatusOr<LockList> page = two().ListLocks(after, 3);
    ASSERT_OK(page);
    ASSERT_LE(page->locks.size(), 3u);
    for (const LockDescription& lock : page->locks) names.push_back(lock.name);
    more = page->more;
    if (more) after = names.back();
  }
  EXPECT_THAT(names, ::testing::ElementsAre("list/0", "list/1", "list/2", "list/3", "list/4",
                                            "list/5", "list/6"));
  const absl::StatusOr<SessionList> sessions = two().ListSessions();
  ASSERT_OK(sessions);
  ASSERT_EQ(sessions->sessions.size(), 1u);
  EXPECT_EQ(sessions->sessions[0].locks, 7u);
}

TEST_P(Conformance, StatusCountsSessionsAndLocks) {
  const Guard held = one().mutex("a").Lock();
  ASSERT_OK(held);
  // Status() is not a linearizable read: one member answers from its own state, which may lag. So
  // poll until that state includes the lock.
  absl::StatusOr<ClusterStatus> status;
  do {
    status = one().Status();
    ASSERT_OK(status);
  } while (status->revision < held->token() || status->leader.empty());
  EXPECT_EQ(status->sessions, 1u);
  EXPECT_EQ(status->locks, 1u);
  EXPECT_FALSE(status->members.empty());
}

TEST_P(Conformance, HoldLimitPassesALockAndATermOn) {
  constexpr absl::Duration kLimit = absl::Milliseconds(50);
  LockGuard hung = one().mutex("a").Lock({.hold_limit = kLimit}).value();
  EXPECT_OK(two().mutex("a").Lock({.wait = kPatience}));
  EXPECT_TRUE(!hung.Valid() && hung.lost().stop_requested());
  EXPECT_TRUE(absl::IsNotFound(hung.Unlock(kPatience)));
  const Leadership term = one().election("e").Campaign({.hold_limit = kLimit}).value();
  EXPECT_OK(two().election("e").Campaign({.wait = kPatience}));
  EXPECT_TRUE(absl::IsAborted(term.Extend()));
}

}  // namespace
}  // namespace tenure::conformance
