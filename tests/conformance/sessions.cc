// Sessions: opening, ending, and many concurrent waits.
#include <dirent.h>

#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "conformance/conformance.h"
#include "conformance/unreliable.h"
#include "tenure/awaitable.h"
#include "tenure/mutex.h"
#include "tenure/session.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::conformance {
namespace {

using Guard = absl::StatusOr<LockGuard>;

int Threads() {
  DIR* const dir = opendir("/proc/self/task");
  if (dir == nullptr) return 0;
  int count = 0;
  while (readdir(dir) != nullptr) ++count;
  closedir(dir);
  return count;
}

TEST_P(Conformance, SessionsOfOneCoordinatorAreIndependent) {
  const Instant asked = ReadMonotonicClocks();
  absl::StatusOr<Session> a = one().OpenSession();
  absl::StatusOr<Session> b = one().OpenSession();
  ASSERT_OK(a);
  ASSERT_OK(b);
  EXPECT_NE(a->id(), b->id());
  EXPECT_EQ(a->state(), SessionState::kSafe);
  EXPECT_TRUE(a->Valid());
  EXPECT_GT(LeaseCountedFrom(asked, *a), absl::Seconds(1));
  EXPECT_LT(a->remaining(), absl::Seconds(10));
  const Guard held = a->mutex("a").Lock();
  ASSERT_OK(held);
  EXPECT_EQ(b->mutex("a").TryLock().status().code(), absl::StatusCode::kAborted);
}

// ---- Openings that are cancelled

using Opened = absl::StatusOr<Session>;

// Cancels an opening after the cluster has opened the session, but before the reply arrives.
// Expects that the client closes the session. `open` starts the opening.
template <typename Ask>
void CancelLate(Coordinator& coordinator, const Ask& open) {
  Unreliable network(coordinator);
  Coordinator client = network.Connect();
  Awaited<SessionId> closed;
  network.SetPolicy([notify = closed.Callback()](const Command& command) mutable {
    if (Is<CloseSession>(command)) notify(command.session);
    return Is<OpenSession>(command) ? Unreliable::Fate::kHoldReply : Unreliable::Fate::kPass;
  });
  std::stop_source stop;
  Awaited<Opened> opened;
  // With this TTL, a leaked session would outlast the test.
  open(client, {.ttl = absl::Seconds(60), .cancel = stop.get_token()}, opened.Callback());
  network.AwaitHeld();
  EXPECT_FALSE(opened.IsReady());
  stop.request_stop();
  EXPECT_EQ(opened.Get().status().code(), absl::StatusCode::kCancelled)
      << "the cancel does not wait for the reply";
  EXPECT_FALSE(closed.IsReady()) << "no close is sent before the reply names the session";
  network.Release();
  const SessionId session = closed.Get();
  EXPECT_NE(session, 0u);
  for (;;) {
    const absl::StatusOr<SessionList> all = coordinator.ListSessions();
    ASSERT_OK(all);
    if (all->sessions.empty()) break;
    EXPECT_EQ(all->sessions.front().session, session);
  }
}

TEST_P(SteadyConformance, CancellingCallbackOpenSessionClosesTheSessionOpenedMeanwhile) {
  CancelLate(one(), [](Coordinator& client, SessionOptions options, auto done) {
    client.OpenSession(std::move(options), std::move(done));
  });
}

TEST_P(SteadyConformance, CancellingBlockingOpenSessionClosesTheSessionOpenedMeanwhile) {
  std::thread blocked;
  CancelLate(one(), [&](Coordinator& client, SessionOptions options, auto done) {
    blocked = std::thread([client, options = std::move(options), done = std::move(done)]() mutable {
      done(client.OpenSession(std::move(options)));
    });
  });
  blocked.join();
}

Detached OpenInACoroutine(Coordinator client, SessionOptions options,
                          absl::AnyInvocable<void(Opened)> done) {
  done(co_await co::OpenSession(std::move(client), options));
}

TEST_P(SteadyConformance, CancellingCoroutineOpenSessionClosesTheSessionOpenedMeanwhile) {
  CancelLate(one(), [](Coordinator& client, SessionOptions options, auto done) {
    OpenInACoroutine(client, std::move(options), std::move(done));
  });
}

TEST_P(Conformance, OpenSessionFailsIfAlreadyCancelledAndIgnoresACancelAfterItReturns) {
  std::stop_source stop;
  stop.request_stop();
  EXPECT_EQ(one().OpenSession({.cancel = stop.get_token()}).status().code(),
            absl::StatusCode::kCancelled);
  // A cancel after the answer leaves the session open.
  std::stop_source late;
  const Opened session = one().OpenSession({.cancel = late.get_token()});
  ASSERT_OK(session);
  late.request_stop();
  EXPECT_TRUE(session->Valid());
  EXPECT_OK(session->mutex("a").TryLock());
}

// ---- Ending sessions

TEST_P(Conformance, CloseReleasesAllLocksAndEndsAllWaits) {
  absl::StatusOr<Session> session = one().OpenSession();
  ASSERT_OK(session);
  Guard a = session->mutex("a").Lock();
  const Guard b = session->mutex("b").Lock();
  ASSERT_OK(a);
  ASSERT_OK(b);
  Awaited<Guard> waited;
  session->mutex("a").Lock({}, waited.Callback());
  EXPECT_OK(session->Close(kPatience));
  EXPECT_EQ(waited.Get().status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(session->state(), SessionState::kClosed);
  EXPECT_FALSE(session->Valid());
  EXPECT_FALSE(a->Valid());
  EXPECT_FALSE(session->lost().stop_requested()) << "Close() does not fire lost()";
  EXPECT_EQ(session->mutex("a").Lock().status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(a->Unlock().code(), absl::StatusCode::kNotFound);
  EXPECT_OK(session->Close(kPatience)) << "a second Close() succeeds";
  EXPECT_OK(two().mutex("a").Lock({.wait = kPatience}));
  EXPECT_OK(two().mutex("b").Lock({.wait = kPatience}));
}

TEST_P(Conformance, GuardKeepsItsSessionOpenUntilTheGuardIsDestroyed) {
  absl::StatusOr<Session> session = one().OpenSession();
  ASSERT_OK(session);
  Guard held = session->mutex("a").Lock();
  ASSERT_OK(held);
  *session = Session();
  EXPECT_TRUE(held->Valid()) << "the guard keeps the session open";
  *held = LockGuard();
  EXPECT_OK(two().mutex("a").Lock({.wait = kPatience}));
}

TEST_P(Conformance, MutexAndGuardStillWorkAfterTheirCoordinatorIsDestroyed) {
  Coordinator third = fixture().Connect();
  Mutex mutex = third.mutex("a");
  third = Coordinator();
  Guard held = mutex.Lock();
  ASSERT_OK(held);
  mutex = Mutex();
  EXPECT_TRUE(held->Valid());
  EXPECT_OK(held->Unlock(kPatience));
}

// A crashed client's lock goes to the next waiter only when its lease has expired.
TEST_P(Conformance, UnrenewedSessionExpiresAndItsLockGoesToTheWaiter) {
  RawClient dead(two(), {1, 2});
  const std::int64_t ttl_ns = absl::ToInt64Nanoseconds(GetParam().ShortTtl());
  const SessionId session = dead.Get<SessionOpened>(OpenSession{ttl_ns, "dead"}).session;
  const Revision token = dead.Get<LockGranted>(AcquireLock{"a", 0, ""}, session, 1).token;
  EXPECT_FALSE(one().mutex("a").TryLock().status().ok());
  const Guard next = one().mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(next);
  EXPECT_GT(next->token(), token);
  EXPECT_EQ(dead.Execute(RenewSession{1}, session).code, ReplyCode::kSessionEnded);
}

// Needs a steady leader, because a fail-over may take longer than this lease.
TEST_P(SteadyConformance, RenewalsKeepALockHeldBeyondAShortTtl) {
  absl::StatusOr<Session> session = one().OpenSession({.ttl = absl::Seconds(1)});
  ASSERT_OK(session);
  const Guard held = session->mutex("a").Lock();
  ASSERT_OK(held);
  // Another client waits for twice the TTL, and does not get the lock.
  EXPECT_EQ(two().mutex("a").Lock({.wait = absl::Seconds(2)}).status().code(),
            absl::StatusCode::kAborted);
  EXPECT_TRUE(held->Valid());
}

TEST_P(Conformance, HolderIsNotifiedWhenTheClusterEndsItsSession) {
  constexpr std::uint64_t kSeed = 7;
  Coordinator third = fixture().Connect({.seed = kSeed});
  absl::StatusOr<Session> session = third.OpenSession();
  ASSERT_OK(session);
  Guard held = session->mutex("a").Lock();
  ASSERT_OK(held);
  Awaited<int> lost;
  const std::stop_callback on_lost(held->lost(), [notify = lost.Callback()] { notify(1); });
  Awaited<SessionState> state;
  session->Watch(state.Callback());
  Awaited<Guard> waited;
  session->mutex("a").Lock({}, waited.Callback());

  // Another client closes the session with the session's key.
  RawClient(two(), FirstKey(kSeed)).Get<SessionClosed>(CloseSession{}, session->id());

  lost.Get();
  EXPECT_EQ(waited.Get().status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(state.Get(), SessionState::kExpired);
  EXPECT_FALSE(held->Valid());
  EXPECT_EQ(session->state(), SessionState::kExpired);
  EXPECT_EQ(held->Unlock().code(), absl::StatusCode::kNotFound);
  EXPECT_EQ(session->mutex("b").TryLock().status().code(), absl::StatusCode::kFailedPrecondition);
}

TEST_P(Conformance, ImplicitSessionIsReopenedAfterItsLoss) {
  constexpr std::uint64_t kSeed = 8;
  Coordinator third = fixture().Connect({.seed = kSeed});
  Guard held = third.mutex("a").Lock({.value = "mine"});
  ASSERT_OK(held);
  Awaited<int> lost;
  const std::stop_callback on_lost(held->lost(), [notify = lost.Callback()] { notify(1); });
  const absl::StatusOr<LockDescription> seen = third.mutex("a").Inspect();
  ASSERT_OK(seen);
  RawClient(two(), FirstKey(kSeed)).Get<SessionClosed>(CloseSession{}, seen->holder.session);
  lost.Get();
  const Guard again = third.mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(again);
  EXPECT_FALSE(held->Valid());
  EXPECT_TRUE(again->Valid());
}

TEST_P(Conformance, ConcurrentFirstCallsOfACoordinatorShareOneImplicitSession) {
  std::vector<std::thread> threads;
  for (int i = 0; i < 8; ++i) {
    threads.emplace_back([this, i] {
      const Guard guard = one().mutex(absl::StrCat("first/", i)).Lock({.wait = kPatience});
      EXPECT_OK(guard);
    });
  }
  for (std::thread& thread : threads) thread.join();
  const absl::StatusOr<SessionList> sessions = one().ListSessions();
  ASSERT_OK(sessions);
  EXPECT_EQ(sessions->sessions.size(), 1u);
}

TEST_P(Conformance, LockIsExclusiveAmongThreads) {
  // The read and the write are separate, so a second holder would cause a lost update. The
  // variables are atomic only because a sanitizer cannot see the ordering that a remote lock
  // provides.
  std::atomic<int> counter = 0;
  std::atomic<Revision> last = 0;
  std::vector<std::thread> threads;
  for (int t = 0; t < 6; ++t) {
    threads.emplace_back([this, t, &counter, &last] {
      Mutex mutex = (t % 2 == 0 ? one() : two()).mutex("counter");
      for (int i = 0; i < 50; ++i) {
        const Guard guard = mutex.Lock({.wait = kPatience});
        ASSERT_OK(guard);
        const int count = counter.load();
        EXPECT_GT(guard->token(), last.load());
        last.store(guard->token());
        counter.store(count + 1);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(counter.load(), 300);
}

TEST_P(Conformance, L18_ThousandPendingWaitsStartNoExtraThreads) {
  constexpr int kWaits = 1000;
  Guard held = one().mutex("a").Lock();
  ASSERT_OK(held);
  ASSERT_OK(two().mutex("b").TryLock());  // this starts all background threads
  const int before = Threads();
  // Each waiter unlocks for the next. Their order is arbitrary if a leader dies meanwhile.
  std::atomic<int> unlocked = 0;
  std::atomic<Revision> last = 0;
  Awaited<int> all;
  for (int i = 0; i < kWaits; ++i) {
    // The limit gives each wait a timer. It must not end the wait on a slow machine.
    two().mutex("a").Lock({.wait = absl::Hours(1)}, [&, notify = all.Callback()](Guard guard) {
      ASSERT_OK(guard);
      EXPECT_GT(guard->token(), last.exchange(guard->token()));
      guard->Unlock(kPatience, [&unlocked, notify](absl::Status status) {
        EXPECT_OK(status);
        if (++unlocked == kWaits) notify(1);
      });
    });
  }
  for (;;) {
    const absl::StatusOr<LockDescription> seen = one().mutex("a").Inspect(kPatience);
    ASSERT_OK(seen);
    if (seen->waiting == kWaits) break;
  }
  EXPECT_LE(Threads(), before + fixture().ThreadSlack());
  ASSERT_OK(held->Unlock(kPatience));
  EXPECT_TRUE(process::EventuallyReaches(kWaits, [&] { return unlocked.load(); }));
  all.Get();
}

}  // namespace
}  // namespace tenure::conformance
