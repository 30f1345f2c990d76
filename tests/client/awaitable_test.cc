// Tests co::Awaitable: when and on which executor a coroutine resumes, and what happens if a
// waiting coroutine is destroyed.
#include "tenure/awaitable.h"

#include <chrono>
#include <coroutine>
#include <exception>
#include <functional>
#include <latch>
#include <optional>
#include <stop_token>
#include <thread>
#include <utility>
#include <vector>

#include "client/fixture.h"
#include "tests/client/coroutine.h"
#include "tests/support/status.h"

namespace tenure::client_internal {
namespace {

class AwaitableTest : public ClientTest {
 protected:
  using Executor = co::Awaitable<Guard>::Executor;

  static Coroutine AwaitLock(Session& session, Guard* got) {
    *got = co_await co::Lock(session.mutex("a"));
  }
  static Coroutine AwaitLockVia(Session& session, Executor executor, Guard* got) {
    *got = co_await co::Lock(session.mutex("a")).Via(std::move(executor));
  }
};

TEST_F(AwaitableTest, ContinuesAtOnceIfTheAnswerIsImmediate) {
  Session session = Open();
  Guard got = absl::UnknownError("not yet");
  const Coroutine taking = AwaitLock(session, &got);
  EXPECT_TRUE(taking.handle.done());
  EXPECT_OK(got);
  taking.handle.destroy();
}

TEST_F(AwaitableTest, ResumesWhenTheAnswerArrives) {
  Session session = Open();
  SetFateOfFirst<AcquireLock>(1, Fate::kHoldReply);
  Guard got = absl::UnknownError("not yet");
  const Coroutine taking = AwaitLock(session, &got);
  EXPECT_FALSE(taking.handle.done());
  net_->Release();
  EXPECT_TRUE(taking.handle.done());
  EXPECT_OK(got);
  taking.handle.destroy();
}

TEST_F(AwaitableTest, GrantForADestroyedCoroutineIsReleased) {
  Session session = Open();
  SetFateOfFirst<AcquireLock>(1, Fate::kHoldReply);
  Guard got = absl::UnknownError("not yet");
  const Coroutine taking = AwaitLock(session, &got);
  EXPECT_FALSE(IsFree(rival_, "a"));
  taking.handle.destroy();
  net_->Release();
  EXPECT_EQ(got.status().code(), absl::StatusCode::kUnknown);
  EXPECT_TRUE(IsFree(rival_, "a"));
}

TEST_F(AwaitableTest, DestroyedCoroutineCancelsItsLockWaitAndPostsNothingToItsExecutor) {
  const Guard held = Lock(rival_, "a");
  Session session = Open();
  int posted = 0;
  Guard got = absl::UnknownError("not yet");
  AwaitLock(session, &got).handle.destroy();
  EXPECT_EQ(net_->Count<CancelWait>(), 1u);
  AwaitLockVia(
      session, [&posted](absl::AnyInvocable<void() &&> /*work*/) { ++posted; }, &got)
      .handle.destroy();
  EXPECT_EQ(net_->Count<CancelWait>(), 2u);
  session.Close(absl::Seconds(5), [](const absl::Status&) {});
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(posted, 0);
}

// A user's stop callback runs inside request_stop(), and may wait for the thread that destroys the
// coroutine. If that destruction waited for request_stop(), the two threads would deadlock.
TEST_F(AwaitableTest, DestroyingACoroutineDoesNotWaitForTheThreadThatCancelsIt) {
  std::stop_source cancel;
  std::latch cancelling(1);
  std::latch destroyed(1);
  std::optional<std::stop_callback<std::function<void()>>> wait;
  const auto start = [&](const std::stop_token& token, auto /*done*/) {
    wait.emplace(token, [&] {
      cancelling.count_down();
      destroyed.wait();
    });
  };
  const auto await = [](co::Awaitable<absl::Status> call) -> Coroutine {
    (co_await call).IgnoreError();
  };
  const Coroutine waiting = await(co::Awaitable<absl::Status>(cancel.get_token(), start));
  const std::jthread other([&cancel] { cancel.request_stop(); });
  cancelling.wait();
  waiting.handle.destroy();
  destroyed.count_down();
}

TEST_F(AwaitableTest, ResumesThroughTheGivenExecutor) {
  Session session = Open();
  std::vector<absl::AnyInvocable<void() &&>> posted;
  Guard got = absl::UnknownError("not yet");
  const Coroutine taking = AwaitLockVia(
      session, [&](absl::AnyInvocable<void() &&> work) { posted.push_back(std::move(work)); },
      &got);
  EXPECT_FALSE(taking.handle.done());
  ASSERT_EQ(posted.size(), 1u);
  std::move(posted.front())();
  EXPECT_TRUE(taking.handle.done());
  EXPECT_OK(got);
  taking.handle.destroy();
}

TEST_F(AwaitableTest, CallsOfTheManualTakeALockASetAndPermits) {
  const auto take = [](Coordinator coordinator) -> Coroutine {
    using namespace std::chrono_literals;
#include "blocks/await_locks_and_permits.inc"
    EXPECT_OK(guard);
    EXPECT_EQ(both.ok() ? both->size() : 0, 2u) << both.status();
    EXPECT_OK(permits);
    EXPECT_TRUE(absl::IsAborted(coordinator.semaphore("uploads", 8).TryAcquire(7).status()));
    EXPECT_OK(coordinator.semaphore("uploads", 8).TryAcquire(6));
  };
  const Coroutine taking = take(rival_);
  EXPECT_TRUE(taking.handle.done());
  taking.handle.destroy();
}

TEST_F(AwaitableTest, SetsPermitsAndSharesWaitForTheHolderOrUntilTheyAreCancelled) {
  const Session session = Open();
  std::vector<Guard> held;
  held.push_back(Lock(rival_, "in the set"));
  held.push_back(Lock(rival_, "shared"));
  held.push_back(rival_.semaphore("permits", 2).TryAcquire(2));
  std::vector<absl::StatusCode> codes;
  const auto await = [](auto call, std::vector<absl::StatusCode>* ended) -> Coroutine {
    ended->push_back((co_await call).status().code());
  };
  const std::stop_source cancel;
  std::vector<Coroutine> waits;
  for (const std::stop_token& token : {cancel.get_token(), std::stop_token()}) {
    waits.push_back(
        await(co::AcquireAll(session, {{"free"}, {"in the set"}}, {.cancel = token}), &codes));
    waits.push_back(
        await(co::LockShared(session.shared_mutex("shared"), {.cancel = token}), &codes));
    waits.push_back(await(co::Acquire(session.semaphore("permits", 2), {.cancel = token}), &codes));
  }
  EXPECT_TRUE(codes.empty());
  std::stop_source(cancel).request_stop();
  EXPECT_EQ(std::exchange(codes, {}), std::vector(3, absl::StatusCode::kCancelled));
  held.clear();
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(codes, std::vector(3, absl::StatusCode::kOk));
  for (const Coroutine& wait : waits) wait.handle.destroy();
}

TEST_F(AwaitableTest, AwaitableThatIsNeverAwaitedSendsNothing) {
  Session session = Open();
  static_cast<void>(co::Lock(session.mutex("a")));
  EXPECT_EQ(net_->Count<AcquireLock>(), 0u);
}

}  // namespace
}  // namespace tenure::client_internal
