// The adapters for coroutines and for the standard library's locks.
#include <atomic>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "conformance/conformance.h"
#include "tenure/awaitable.h"
#include "tenure/election.h"
#include "tenure/idempotency.h"
#include "tenure/lockable.h"
#include "tenure/mutex.h"
#include "tenure/session.h"
#include "tests/support/patience.h"
#include "tests/support/sanitized.h"
#include "tests/support/status.h"

namespace tenure::conformance {
namespace {

// Takes a lock, wins an election, observes that, and releases both. Each step is a co_await.
Detached LockAndLead(Coordinator coordinator, Awaited<absl::Status>* result, Revision* token,
                     Revision* term) {
  auto notify = result->Callback();
  const LockOptions lock_options{.wait = kPatience, .value = "in a coroutine"};
  absl::StatusOr<LockGuard> guard = co_await co::Lock(coordinator.mutex("a"), lock_options);
  if (!guard.ok()) co_return notify(guard.status());
  *token = guard->token();
  const CampaignOptions campaign_options{.value = "led", .wait = kPatience};
  absl::StatusOr<Leadership> lead =
      co_await co::Campaign(coordinator.election("a"), campaign_options);
  if (!lead.ok()) co_return notify(lead.status());
  *term = lead->term();
  Observer observer = coordinator.election("a").Observe();
  const absl::StatusOr<News> news = co_await co::Next(observer, kPatience);
  if (!news.ok()) co_return notify(news.status());
  EXPECT_EQ(news->holder.token, lead->term());
  EXPECT_EQ(news->holder.value, "led");
  const absl::Status resigned = co_await co::Await<absl::Status>(
      [&](auto done) { lead->Resign(kPatience, std::move(done)); });
  if (!resigned.ok()) co_return notify(resigned);
  notify(co_await co::Await<absl::Status>(
      [&](auto done) { guard->Unlock(kPatience, std::move(done)); }));
}

TEST_P(Conformance, CoroutineLocksCampaignsObservesAndReleasesInSequence) {
  absl::StatusOr<LockGuard> held = one().mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(held);
  Awaited<absl::Status> result;
  Revision token = 0;
  Revision term = 0;
  LockAndLead(two(), &result, &token, &term);
  EXPECT_FALSE(result.IsReady()) << "the lock is held";
  const Revision first = held->token();
  ASSERT_OK(held->Unlock(kPatience));
  const absl::Status done = result.Get();
  EXPECT_OK(done);
  EXPECT_GT(token, first);
  EXPECT_GT(term, token);
  const auto seen = one().election("a").Describe(kPatience);
  ASSERT_OK(seen);
  EXPECT_EQ(seen->leader.session, 0u);
}

// Executes an operation, or fetches its stored outcome.
Detached ExecuteOnce(IdempotencyStore store, Awaited<absl::StatusOr<std::string>>* result) {
  auto notify = result->Callback();
  const BeginOptions options{.wait = kPatience};
  absl::StatusOr<Begun> begun = co_await co::Begin(std::move(store), "k", "f", options);
  if (!begun.ok()) co_return notify(begun.status());
  if (begun->state == Begun::State::kDone) co_return notify(begun->outcome.result);
  const std::string receipt = absl::StrCat("receipt ", begun->attempt.number());
  const absl::Status stored = co_await co::Await<absl::Status>(
      [&](auto done) { begun->attempt.Complete(receipt, kPatience, std::move(done)); });
  if (!stored.ok()) co_return notify(stored);
  notify(receipt);
}

TEST_P(Conformance, CoroutinesExecuteAnOperationOnce) {
  for (Coordinator* client : {&one(), &two()}) {
    Awaited<absl::StatusOr<std::string>> result;
    ExecuteOnce(client->idempotency("s"), &result);
    const absl::StatusOr<std::string> receipt = result.Get();
    ASSERT_OK(receipt);
    EXPECT_EQ(*receipt, "receipt 1");
  }
}

Detached WaitForLock(Mutex mutex, std::stop_token cancel, Awaited<absl::Status>* result) {
  auto notify = result->Callback();
  const LockOptions options{.cancel = std::move(cancel)};
  const absl::StatusOr<LockGuard> guard = co_await co::Lock(std::move(mutex), options);
  notify(guard.status());
}

TEST_P(Conformance, StopTokenCancelsALockWaitInACoroutine) {
  absl::StatusOr<LockGuard> held = one().mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(held);
  std::stop_source stop;
  Awaited<absl::Status> result;
  WaitForLock(two().mutex("a"), stop.get_token(), &result);
  EXPECT_FALSE(result.IsReady());
  stop.request_stop();
  EXPECT_EQ(result.Get().code(), absl::StatusCode::kCancelled);
  ASSERT_OK(held->Unlock(kPatience));
  EXPECT_OK(one().mutex("a").Lock({.wait = kPatience}));
}

// ---- The standard library's locks

// Two threads take two locks in opposite orders, and move amounts between two protected counters.
TEST_P(Conformance, ScopedLocksInOppositeOrdersDoNotDeadlock) {
  constexpr int kRounds = testing::kSanitized ? 3 : 10;
  // Atomic only for the thread sanitizer, which cannot see synchronization through sockets. The
  // separate reads and writes below are correct only under the locks.
  std::atomic<int> here = 100;
  std::atomic<int> there = 100;
  const auto move = [&](Coordinator& coordinator, const char* first, const char* second, int by) {
    StdLockable a(coordinator.mutex(first));
    StdLockable b(coordinator.mutex(second));
    for (int i = 0; i < kRounds; ++i) {
      const std::scoped_lock both(a, b);
      EXPECT_TRUE(a.Valid());
      EXPECT_TRUE(b.Valid());
      EXPECT_NE(a.token(), b.token());
      const int before = here;
      std::this_thread::yield();
      here = before - by;
      there = there + by;
    }
    EXPECT_EQ(a.token(), 0u);
  };
  std::thread other([&] { move(two(), "std/b", "std/a", -3); });
  move(one(), "std/a", "std/b", 2);
  other.join();
  EXPECT_EQ(here, 100 + kRounds);
  EXPECT_EQ(there, 100 - kRounds);
}

TEST_P(Conformance, StdLockableWorksWithUniqueLockAndThrowsOnErrors) {
  StdLockable mine(one().mutex("std"));
  std::unique_lock<StdLockable> held(mine);
  EXPECT_TRUE(held.owns_lock());
  EXPECT_GT(mine.token(), 0u);
  std::stop_source stop;
  stop.request_stop();
  StdLockable others(two().mutex("std"), {.cancel = stop.get_token()});
  try {
    const std::unique_lock<StdLockable> never(others);
    ADD_FAILURE() << "locking with a stopped token must throw";
  } catch (const LockError& error) {
    EXPECT_EQ(error.status().code(), absl::StatusCode::kCancelled) << error.what();
  }
  if (Has(Capability::kSteady)) {
    StdLockable tried(two().mutex("std"));
    EXPECT_FALSE(tried.try_lock());
  }
  held.unlock();
  StdLockable next(two().mutex("std"));
  const std::unique_lock<StdLockable> taken(next);
  EXPECT_TRUE(next.Valid());
  StdLockable unnamed(one().mutex(""));
  EXPECT_THROW(unnamed.try_lock(), LockError);
  EXPECT_THROW(StdLockable(Mutex()).lock(), LockError);
}

}  // namespace
}  // namespace tenure::conformance
