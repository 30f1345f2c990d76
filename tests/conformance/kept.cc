// Kept locks, and the hints that free them.
#include <atomic>
#include <functional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "conformance/conformance.h"
#include "tenure/awaitable.h"
#include "tenure/kept_locks.h"
#include "tenure/lock_set.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::conformance {
namespace {

constexpr KeptLocksOptions kKeepForEver = {.keep = absl::InfiniteDuration()};

// Takes the lock and keeps it. Returns its token.
Revision UseAndKeep(const KeptLocks& locks, const std::string& name) {
  absl::StatusOr<LockGuard> guard = locks.Lock(name, {.wait = kPatience});
  EXPECT_OK(guard);
  if (!guard.ok()) return 0;
  const Revision token = guard->token();
  locks.Keep(*std::move(guard));
  return token;
}

void AwaitContended(const LockGuard& guard) {
  Awaited<int> fired;
  const std::stop_callback on_hint(guard.contended(),
                                   [done = fired.Callback()]() mutable { std::move(done)(1); });
  fired.Get();
}

Detached LockInCoroutine(KeptLocks locks, Mutex::LockCallback done) {
  absl::StatusOr<LockGuard> guard = co_await co::Lock(locks, "a");
  std::move(done)(std::move(guard));
}

TEST_P(Conformance, KeptLockIsReusedInEachFormUntilAGuardIsDestroyed) {
  const KeptLocks locks(one(), kKeepForEver);
  const Revision token = UseAndKeep(locks, "a");
  EXPECT_EQ(UseAndKeep(locks, "a"), token);
  EXPECT_EQ(two().mutex("a").Inspect(kPatience)->holder.token, token);
  for (const bool coroutine : {false, true}) {
    Awaited<absl::StatusOr<LockGuard>> answer;
    coroutine ? void(LockInCoroutine(locks, answer.Callback()))
              : locks.Lock("a", {}, answer.Callback());
    absl::StatusOr<LockGuard> guard = answer.Get();
    ASSERT_OK(guard);
    EXPECT_EQ(guard->token(), token);
    if (!coroutine) locks.Keep(*std::move(guard));
  }
  EXPECT_GT(UseAndKeep(locks, "a"), token);
}

TEST_P(Conformance, KeptLockGoesToAWaiterAfterKeepAtTheLatest) {
  const KeptLocks locks(one(), {.keep = absl::Milliseconds(100)});
  const Revision token = UseAndKeep(locks, "a");
  EXPECT_GT(two().mutex("a").Lock({.wait = kPatience}).value_or(LockGuard()).token(), token);
}

TEST_P(ConformanceWithHints, WaitersOfEachKindFreeKeptLocks) {
  const KeptLocks locks(one(), kKeepForEver);
  for (const char* const name : {"plain", "shared", "first", "second", "attempt"})
    UseAndKeep(locks, name);
  EXPECT_OK(two().mutex("plain").Lock({.wait = kPatience}));
  EXPECT_OK(two().shared_mutex("shared").LockShared({.wait = kPatience}));
  EXPECT_OK(two().AcquireAll({{"first"}, {"second"}}, {.wait = kPatience}));
  EXPECT_OK(two().idempotency("s").Begin("k", "", {.wait = kPatience, .lock = "attempt"}));
}

TEST_P(ConformanceWithHints, ContendedFiresForAnEarlierWaiterAndForTheNextInTheQueue) {
  absl::StatusOr<LockGuard> first = one().mutex("a").Lock({.wait = kPatience});
  const absl::StatusOr<LockGuard> unwanted = one().mutex("b").Lock({.wait = kPatience});
  ASSERT_OK(first);
  Awaited<absl::StatusOr<LockGuard>> second, third;
  const auto await_waiters = [&](std::uint64_t count) {
    while (two().mutex("a").Inspect(kPatience).value().waiting != count) continue;
  };
  one().mutex("a").Lock({}, second.Callback());
  await_waiters(1);
  two().mutex("a").Lock({}, third.Callback());
  await_waiters(2);
  AwaitContended(*first);
  EXPECT_OK(first->Unlock(kPatience));
  AwaitContended(second.Get().value());
  EXPECT_OK(third.Get());
  EXPECT_FALSE(unwanted->contended().stop_requested());
}

TEST_P(ConformanceWithHintsAndFailover, WaiterFreesAKeptLockAfterAChangeOfLeader) {
  const KeptLocks locks(one(), kKeepForEver);
  const Revision token = UseAndKeep(locks, "a");
  Has(Capability::kLeaderKill) ? fixture().KillLeader() : fixture().DeposeLeader();
  EXPECT_EQ(UseAndKeep(locks, "a"), token);
  EXPECT_OK(two().mutex("a").Lock({.wait = kPatience}));
}

TEST_P(Conformance, KeepersCountExactly) {
  const int each = fixture().IsSlow() ? 10 : 200;
  const KeptLocks keepers[] = {KeptLocks(one(), {.keep = absl::Milliseconds(10)}),
                               KeptLocks(two(), {.keep = absl::Milliseconds(10)})};
  std::atomic<int> count = 0;
  std::vector<std::jthread> threads;
  for (int thread = 0; thread < 4; ++thread) {
    threads.emplace_back([&, &locks = keepers[thread % 2]] {
      for (int i = 0; i < each; ++i) {
        absl::StatusOr<LockGuard> guard = locks.Lock("counter", {.wait = kPatience});
        ASSERT_OK(guard);
        const int seen = count;
        std::this_thread::yield();
        count = seen + 1;
        locks.Keep(*std::move(guard));
      }
    });
  }
  threads.clear();
  EXPECT_EQ(count, 4 * each);
}

}  // namespace
}  // namespace tenure::conformance
