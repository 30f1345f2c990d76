// What the C++ standard demands of timed and shared mutexes ([thread.mutex.requirements]), for the
// threads of one coordinator.
#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "conformance/conformance.h"
#include "tenure/errors.h"
#include "tenure/idempotency.h"
#include "tenure/lock_set.h"
#include "tenure/lockable.h"
#include "tenure/mutex.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::conformance {
namespace {

using namespace std::chrono_literals;

auto OnAnotherThread(auto function) { return std::async(std::launch::async, std::move(function)); }

bool AwaitWaiter(const SharedMutex& mutex) {
  return process::Eventually([&] {
    const absl::StatusOr<LockDescription> lock = mutex.Inspect(kPatience);
    return lock.ok() && lock->waiting > 0;
  });
}

TEST_P(Conformance, WriterWaitsForTheShareOfAnotherThread) {
  const SharedMutex mutex = one().shared_mutex("a");
  const std::vector<std::function<absl::Status()>> writers = {
      [&] { return mutex.Lock().status(); },
      [&] { return one().AcquireAll({{"a"}, {"b"}}).status(); },
      [&] {
        const auto write = [](Attempt&) -> absl::StatusOr<std::string> { return "done"; };
        static std::atomic<int> keys = 0;
        const std::string key = std::to_string(++keys);
        return one().idempotency("s").Execute(key, "", write, {.lock = "a"}).status();
      }};
  for (const bool is_downgraded : {false, true}) {
    for (const auto& write : writers) {
      absl::StatusOr<LockGuard> share = is_downgraded ? mutex.Lock() : mutex.LockShared();
      ASSERT_OK(share);
      ASSERT_OK(mutex.Downgrade(*share, kPatience));
      std::future<absl::Status> written = OnAnotherThread(write);
      EXPECT_TRUE(AwaitWaiter(mutex));
      EXPECT_OK(share->Unlock(kPatience));
      EXPECT_OK(written.get());
    }
  }
}

TEST_P(Conformance, TriesOfAnotherThreadFailOnlyInTheModeThatConflicts) {
  const SharedMutex mutex = one().shared_mutex("a");
  const absl::StatusOr<LockGuard> share = mutex.LockShared();
  ASSERT_OK(share);
  EXPECT_OK(OnAnotherThread([&] { return mutex.TryLockSharedFor(kPatience).status(); }).get());
  const absl::Status tried = OnAnotherThread([&] { return mutex.TryLock().status(); }).get();
  EXPECT_TRUE(absl::IsAborted(tried) || !Has(Capability::kSteady)) << tried;
  EXPECT_FALSE(tried.ok() || IsTransientConflict(tried)) << tried;
}

TEST_P(Conformance, ThreadOrOwnerThatHasAShareIsRefusedTheExclusiveLock) {
  const SharedMutex mutex = one().shared_mutex("a");
  const absl::StatusOr<LockGuard> own = mutex.LockShared();
  const absl::StatusOr<LockGuard> named = mutex.LockShared({.owner = "job"});
  const auto write = [](Attempt&) -> absl::StatusOr<std::string> { return "done"; };
  for (const absl::Status& refusal :
       {mutex.Lock().status(), one().AcquireAll({{"a"}}).status(),
        one().idempotency("s").Execute("k", "", write, {.lock = "a"}).status(),
        OnAnotherThread([&] { return mutex.Lock({.owner = "job"}).status(); }).get()}) {
    EXPECT_EQ(refusal.code(), absl::StatusCode::kFailedPrecondition) << refusal;
    EXPECT_TRUE(IsTransientConflict(refusal));
  }
}

TEST_P(Conformance, ThreadsThatShareAStdLockableExcludeEachOther) {
  constexpr int kThreads = 3;
  constexpr int kRounds = 3;
  StdLockable lockable(one().mutex("a"));
  int count = 0;
  std::vector<std::future<void>> threads;
  for (int i = 0; i < kThreads; ++i) {
    threads.push_back(OnAnotherThread([&] {
      for (int round = 0; round < kRounds; ++round) {
        const std::scoped_lock lock(lockable);
        const int before = count;
        std::this_thread::yield();
        count = before + 1;
      }
    }));
  }
  for (std::future<void>& thread : threads) thread.get();
  EXPECT_EQ(count, kThreads * kRounds);
}

TEST_P(Conformance, TimedTriesOfAStdLockableWaitForTheHolderOrGiveUp) {
  StdLockable lockable(one().mutex("a"));
  std::unique_lock held(lockable, std::chrono::steady_clock::time_point::max());
  ASSERT_TRUE(held.owns_lock());
  EXPECT_FALSE(OnAnotherThread([&] { return lockable.try_lock_for(20ms); }).get());
  EXPECT_FALSE(OnAnotherThread([&] {
                 return lockable.try_lock_until(std::chrono::system_clock::now() + 200ms);
               }).get());
  std::future<bool> patient = OnAnotherThread(
      [&] { return std::unique_lock(lockable, std::chrono::hours::max()).owns_lock(); });
  EXPECT_TRUE(AwaitWaiter(one().shared_mutex("a")));
  held.unlock();
  EXPECT_TRUE(patient.get());
}

}  // namespace
}  // namespace tenure::conformance
