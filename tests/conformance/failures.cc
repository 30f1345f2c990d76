// Failures of the cluster: the leader dies or is partitioned, or the whole cluster is down.
#include <atomic>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "conformance/conformance.h"
#include "gmock/gmock.h"
#include "tenure/mutex.h"
#include "tenure/session.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::conformance {
namespace {

using Guard = absl::StatusOr<LockGuard>;

// Expects that a holder keeps its lock, and a waiter its place, across `change_leader`.
void HoldersAndWaitersOutlive(Coordinator& one, Coordinator& two,
                              const std::function<void()>& change_leader) {
  Guard held = one.mutex("a").Lock({.value = "still mine"});
  ASSERT_OK(held);
  Awaited<Guard> waited;
  two.mutex("a").Lock({}, waited.Callback());
  const Revision token = held->token();
  change_leader();
  EXPECT_TRUE(held->Valid());
  EXPECT_FALSE(held->lost().stop_requested());
  const absl::StatusOr<LockDescription> seen = two.mutex("a").Inspect(kPatience);
  ASSERT_OK(seen);
  EXPECT_EQ(seen->holder.token, token);
  EXPECT_EQ(seen->holder.value, "still mine");
  EXPECT_FALSE(waited.IsReady());
  EXPECT_OK(held->Unlock(kPatience));
  const Guard next = waited.Get();
  ASSERT_OK(next);
  EXPECT_GT(next->token(), token);
}

TEST_P(ConformanceWithLeaderKill, L3_LocksAndWaitsSurviveTheRaftLeadersDeath) {
  HoldersAndWaitersOutlive(one(), two(), [this] { fixture().KillLeader(); });
}

TEST_P(ConformanceWithLeaderCut, L3_LocksAndWaitsSurviveAPartitionThatDeposesTheRaftLeader) {
  HoldersAndWaitersOutlive(one(), two(), [this] { fixture().DeposeLeader(); });
}

TEST_P(ConformanceWithLeaderKill, LockWaitersKeepTheirQueueOrderWhenTheRaftLeaderDies) {
  Guard held = one().mutex("a").Lock();
  ASSERT_OK(held);
  constexpr std::size_t kWaiters = 8;
  std::vector<Awaited<Guard>> waits(kWaiters);
  for (std::size_t i = 0; i < kWaiters; ++i) {
    (i % 2 == 0 ? one() : two()).mutex("a").Lock({}, waits[i].Callback());
    for (;;) {
      const absl::StatusOr<LockDescription> seen = one().mutex("a").Inspect();
      ASSERT_OK(seen);
      if (seen->waiting == i + 1) break;
    }
  }
  fixture().KillLeader();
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

// The leader dies halfway through the rounds.
TEST_P(ConformanceWithLeaderKill, LockStaysExclusiveWhileTheLeaderDies) {
  constexpr int kThreads = 4;
  constexpr int kRounds = 100;
  std::atomic<int> counter = 0;
  std::atomic<int> inside = 0;
  Awaited<int> halfway;
  std::vector<std::thread> threads;
  for (int t = 0; t < kThreads; ++t) {
    threads.emplace_back([&, t] {
      Mutex mutex = (t % 2 == 0 ? one() : two()).mutex("counter");
      for (int i = 0; i < kRounds; ++i) {
        Guard guard = mutex.Lock({.wait = kPatience});
        ASSERT_OK(guard);
        EXPECT_EQ(inside.fetch_add(1), 0);
        if (counter.fetch_add(1) == kThreads * kRounds / 2) halfway.Callback()(1);
        inside.fetch_sub(1);
        EXPECT_OK(guard->Unlock(kPatience));
      }
    });
  }
  halfway.Get();
  fixture().KillLeader();
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(counter.load(), kThreads * kRounds);
}

// The new leader repeats the original replies to commands that were applied before the fail-over.
TEST_P(ConformanceWithLeaderKill, CommandsResentAfterAFailOverGetTheirOriginalReplies) {
  RawClient client(one(), {5, 6});
  const OpenSession open{30'000'000'000, "raw"};
  const SessionId session = client.Get<SessionOpened>(open).session;
  const AcquireLock a{"a", 0, ""};
  const AcquireLock b{"b", 0, ""};
  const Revision token_a = client.Get<LockGranted>(a, session, 1).token;
  const Revision token_b = client.Get<LockGranted>(b, session, 2).token;
  client.Get<LockReleased>(ReleaseLock{"b", token_b}, session, 3);
  fixture().KillLeader();
  EXPECT_EQ(client.Get<SessionOpened>(open).session, session);
  EXPECT_EQ(client.Get<LockGranted>(a, session, 1).token, token_a);
  EXPECT_EQ(client.Get<LockGranted>(b, session, 2).token, token_b);
  client.Get<LockReleased>(ReleaseLock{"b", token_b}, session, 3);
  const absl::StatusOr<LockList> locks = two().ListLocks();
  ASSERT_OK(locks);
  ASSERT_EQ(locks->locks.size(), 1u);
  EXPECT_EQ(locks->locks[0].holder.token, token_a);
  // A new request gets a higher token.
  EXPECT_GT(client.Get<LockGranted>(b, session, 4).token, token_b);
}

// The holder crashes, and then the leader that granted its lock dies.
TEST_P(ConformanceWithLeaderKill, L2_NextRaftLeaderExpiresTheSessionOfACrashedHolder) {
  RawClient dead(two(), {7, 8});
  const SessionId session = dead.Get<SessionOpened>(OpenSession{1'000'000'000, "dead"}).session;
  const Revision token = dead.Get<LockGranted>(AcquireLock{"a", 0, ""}, session, 1).token;
  fixture().KillLeader();
  const Guard next = one().mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(next);
  EXPECT_GT(next->token(), token);
}

// ---- The whole cluster is down

// The session goes from safe to jeopardy to expired, by the holder's own clock alone.
TEST_P(ConformanceWithOutage, SessionExpiresByTheClientsClockDuringAnOutage) {
  absl::StatusOr<Session> session = one().OpenSession({.ttl = GetParam().ShortTtl()});
  ASSERT_OK(session);
  Guard held = session->mutex("a").Lock();
  ASSERT_OK(held);
  std::mutex mutex;
  std::vector<SessionState> states;
  Awaited<int> expired;
  session->Watch([&, notify = expired.Callback()](SessionState state) {
    const std::lock_guard<std::mutex> lock(mutex);
    states.push_back(state);
    if (state == SessionState::kExpired) notify(1);
  });
  Awaited<int> lost;
  const std::stop_callback on_lost(held->lost(), [notify = lost.Callback()] { notify(1); });
  Awaited<Guard> waited;
  session->mutex("b").Lock({}, waited.Callback());
  ASSERT_OK(waited.Get());
  Awaited<Guard> queued;
  session->mutex("a").Lock({}, queued.Callback());

  fixture().TakeDown();
  lost.Get();
  expired.Get();
  {
    const std::lock_guard<std::mutex> lock(mutex);
    // On a loaded host, the session may also have been in jeopardy earlier.
    ASSERT_GE(states.size(), 2u);
    EXPECT_EQ(states[states.size() - 2], SessionState::kJeopardy);
    EXPECT_EQ(states.back(), SessionState::kExpired);
  }
  EXPECT_EQ(session->state(), SessionState::kExpired);
  EXPECT_FALSE(held->Valid());
  EXPECT_FALSE(session->Valid());
  EXPECT_EQ(session->remaining(), absl::ZeroDuration());
  EXPECT_EQ(queued.Get().status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(session->mutex("c").Lock().status().code(), absl::StatusCode::kFailedPrecondition);
}

// L17: destructors do not wait for the cluster, and all pending calls fail.
TEST_P(ConformanceWithOutage, L17_DestroyingHandlesDuringAnOutageEndsPendingCalls) {
  Coordinator third = fixture().Connect();
  absl::StatusOr<Session> session = third.OpenSession();
  ASSERT_OK(session);
  Guard held = session->mutex("a").Lock();
  ASSERT_OK(held);
  Awaited<Guard> queued;
  session->mutex("a").Lock({}, queued.Callback());
  fixture().TakeDown();
  Awaited<Guard> asked;
  third.mutex("b").Lock({}, asked.Callback());
  Awaited<absl::Status> unlocked;
  held->Unlock(absl::InfiniteDuration(), unlocked.Callback());
  Awaited<absl::Status> closed;
  session->Close(absl::InfiniteDuration(), closed.Callback());
  *held = LockGuard();
  *session = Session();
  third = Coordinator();
  EXPECT_FALSE(queued.Get().ok());
  EXPECT_FALSE(asked.Get().ok());
  EXPECT_FALSE(unlocked.Get().ok());
  EXPECT_FALSE(closed.Get().ok());
}

// kUnavailable tells the caller that the call had no effect.
TEST_P(ConformanceWithOutage, CallsTimeOutWithUnavailableDuringAnOutage) {
  absl::StatusOr<Session> session = two().OpenSession();
  ASSERT_OK(session);
  fixture().TakeDown();
  const absl::Duration limit = absl::Milliseconds(300);
  EXPECT_EQ(one().mutex("a").Lock({.wait = limit}).status().code(), absl::StatusCode::kUnavailable)
      << "the implicit session cannot be opened";
  EXPECT_EQ(session->mutex("a").Lock({.wait = limit}).status().code(),
            absl::StatusCode::kUnavailable);
  EXPECT_EQ(one().OpenSession({.open_timeout = limit}).status().code(),
            absl::StatusCode::kUnavailable);
  EXPECT_EQ(one().ListLocks("", 1, limit).status().code(), absl::StatusCode::kUnavailable);
}

}  // namespace
}  // namespace tenure::conformance
