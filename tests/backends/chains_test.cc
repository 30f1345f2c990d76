// Tests that chains of callbacks, each starting the next call, neither starve timers nor overflow
// the stack on backends that answer without a network. Each chain is finite, but longer than any
// limit of a turn. So a broken limit fails the test instead of hanging it.
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <memory>
#include <stdexcept>
#include <thread>
#include <utility>

#include "backends/local/local_backend.h"
#include "tenure/coordinator.h"
#include "tenure/member.h"
#include "tenure/mutex.h"
#include "tenure/storage.h"
#include "tenure/transport.h"
#include "tests/support/one_shot_event.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::backends {
namespace {

// Waits until the Loop has run all work posted so far.
void AwaitLoop(Loop& loop) {
  OneShotEvent ran;
  loop.Post([&ran] { ran.Set(); });
  ASSERT_TRUE(ran.Await());
}

// Locks and unlocks in a chain of callbacks, and sets a timer in the middle. True if the timer
// fires before the chain ends.
bool TimerInterruptsLockingChain(const Coordinator& coordinator) {
  Loop& loop = coordinator.backend()->loop();
  Mutex mutex = coordinator.mutex("busy");
  std::atomic<bool> fired = false;
  TimerHandle timer;
  bool interrupted = false;
  int cycles = 0;
  OneShotEvent ended;
  std::function<void()> cycle = [&] {
    if (++cycles == 100) timer = loop.At(loop.Now(), [&fired] { fired = true; });
    interrupted = fired;
    if (interrupted || cycles == 70'000) return ended.Set();
    mutex.Lock({}, [&](absl::StatusOr<LockGuard> guard) {
      ASSERT_OK(guard);
      guard->Unlock(kPatience, [&](const absl::Status&) { cycle(); });
    });
  };
  cycle();
  EXPECT_TRUE(ended.Await());
  AwaitLoop(loop);
  return interrupted;
}

TEST(CallbackChainTest, LockUnlockCallbackChainOnLocalBackendDoesNotStarveTimer) {
  EXPECT_TRUE(TimerInterruptsLockingChain(Coordinator(LocalBackend::New())));
}

TEST(CallbackChainTest, LockUnlockCallbackChainOnSingleMemberDoesNotStarveTimer) {
  const std::unique_ptr<InProcessNetwork> network = NewInProcessNetwork();
  const absl::StatusOr<std::unique_ptr<Member>> member =
      Member::Start({.id = "n1", .cluster = "n1=n1:1", .assert_new = true}, network->NewTransport(),
                    NewMemoryStorage());
  ASSERT_OK(member);
  EXPECT_TRUE(TimerInterruptsLockingChain((*member)->coordinator()));
}

class LocalBackendCallbackTest : public ::testing::Test {
 protected:
  // Makes calls one after another, as a coroutine does, as long as each callback runs inline
  // (within its call). Returns the number of inline answers.
  int CallWhileAnsweredAtOnce(const Operation& operation = GetStatus{}) {
    for (int calls = 0; calls < kCallsMax; ++calls) {
      const auto here = std::make_shared<std::atomic<bool>>(false);
      backend_->Call({.operation = operation}, {},
                     [here, caller = std::this_thread::get_id()](const absl::StatusOr<Reply>&) {
                       *here = std::this_thread::get_id() == caller;
                     });
      if (!*here) return calls;
    }
    return kCallsMax;
  }

  static constexpr int kCallsMax = 1000;
  const std::shared_ptr<Backend> backend_ = LocalBackend::New();
  Coordinator one_{backend_};
  Coordinator two_{backend_};
};

TEST_F(LocalBackendCallbackTest, CallbacksThatPassALockBackAndForthMoveOffTheCallersThread) {
  constexpr int kGrants = 5000;
  int grants = 0;
  int grants_on_this_thread = 0;
  OneShotEvent ended;
  // Each holder makes the other coordinator queue for the lock, and then releases the lock by
  // dropping its guard.
  std::function<void(bool)> queue = [&, self = std::this_thread::get_id()](bool first) {
    (first ? one_ : two_).mutex("a").Lock({}, [&, self, first](absl::StatusOr<LockGuard> guard) {
      ASSERT_OK(guard);
      if (std::this_thread::get_id() == self) ++grants_on_this_thread;
      if (++grants == kGrants) return ended.Set();
      queue(!first);
    });
  };
  absl::StatusOr<LockGuard> held = two_.mutex("a").Lock();
  ASSERT_OK(held);
  queue(true);
  EXPECT_OK(held->Unlock(kPatience));
  ASSERT_TRUE(ended.Await());
  AwaitLoop(backend_->loop());
  EXPECT_LT(grants_on_this_thread, kGrants);
}

TEST_F(LocalBackendCallbackTest, CallsFromOutsideTheLoopAreAllAnsweredInline) {
  EXPECT_EQ(CallWhileAnsweredAtOnce(), kCallsMax);
}

TEST_F(LocalBackendCallbackTest, ConsecutiveInlineAnswersOnTheLoopAreLimitedExceptForRenewals) {
  backend_->loop().Post([this] {
    EXPECT_LT(CallWhileAnsweredAtOnce(), kCallsMax);
    EXPECT_EQ(CallWhileAnsweredAtOnce(RenewSession{}), kCallsMax);
  });
  AwaitLoop(backend_->loop());
}

TEST_F(LocalBackendCallbackTest, ConsecutiveInlineAnswersInsideGrantCallbackAreLimited) {
  absl::StatusOr<LockGuard> held = one_.mutex("a").Lock();
  ASSERT_OK(held);
  int answers = 0;
  OneShotEvent ended;
  two_.mutex("a").Lock({}, [&](const absl::StatusOr<LockGuard>&) {
    answers = CallWhileAnsweredAtOnce();
    ended.Set();
  });
  EXPECT_OK(held->Unlock(kPatience));
  ASSERT_TRUE(ended.Await());
  EXPECT_LT(answers, kCallsMax);
}

TEST_F(LocalBackendCallbackTest, CallbackThatRetriesAfterShutdownDoesNotRecurseWithoutLimit) {
  backend_->Shutdown();
  std::atomic<int> calls = 0;
  int calls_on_this_stack = 0;
  OneShotEvent ended;
  std::function<void()> call = [&, self = std::this_thread::get_id()] {
    if (std::this_thread::get_id() == self) ++calls_on_this_stack;
    if (++calls == kCallsMax) return ended.Set();
    backend_->Call({.operation = GetStatus{}}, {}, [&](const absl::StatusOr<Reply>&) { call(); });
  };
  call();
  ASSERT_TRUE(ended.Await());
  AwaitLoop(backend_->loop());
  EXPECT_LT(calls_on_this_stack, kCallsMax);
}

TEST_F(LocalBackendCallbackTest,
       ExceptionInGrantCallbackTerminatesProcessInsteadOfPropagatingToUnlocker) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto unlock = [this] {
    absl::StatusOr<LockGuard> held = one_.mutex("a").Lock();
    two_.mutex("a").Lock(
        {}, [](const absl::StatusOr<LockGuard>&) { throw std::runtime_error("by a callback"); });
    held->Unlock().IgnoreError();
  };
  EXPECT_DEATH(unlock(), "terminate.*by a callback");
}

TEST_F(LocalBackendCallbackTest, DeferFromAnotherThreadAbortsTheProcess) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_DEATH(backend_->loop().Defer([] {}), "the caller is on the Loop");
}

}  // namespace
}  // namespace tenure::backends
