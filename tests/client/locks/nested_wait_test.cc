// A wait for a lock inside the caller's own WithLock for that lock.
#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/fixture.h"
#include "tenure/errors.h"
#include "tenure/idempotency.h"
#include "tenure/kept_locks.h"
#include "tenure/lock_set.h"
#include "tenure/semaphore.h"

namespace tenure::client_internal {
namespace {

class NestedWaitTest : public ClientTest {
 protected:
  using Wait = std::function<absl::Status(const std::stop_token&)>;

  // kCancelled if `wait` has really waited.
  absl::StatusCode EndOf(const Wait& wait) {
    std::stop_source cancel;
    world_.After(absl::Seconds(30), [cancel]() mutable { cancel.request_stop(); });
    const absl::Status status = wait(cancel.get_token());
    EXPECT_EQ(IsTransientConflict(status), absl::IsFailedPrecondition(status)) << status;
    return status.code();
  }
  Wait Locking(const Mutex& mutex) {
    return [mutex](const auto& cancel) { return mutex.Lock({.cancel = cancel}).status(); };
  }

  static constexpr absl::StatusCode kRefused = absl::StatusCode::kFailedPrecondition;
  static constexpr absl::StatusCode kWaited = absl::StatusCode::kCancelled;
  const Mutex own_ = client_.mutex("a");
};

TEST_F(NestedWaitTest, EachEndlessWaitForTheOwnLockIsRefused) {
  const std::vector<Wait> waits = {
      Locking(own_),
      Locking(Open().mutex("a")),
      [&](const auto& cancel) { return own_.Lock({.cancel = cancel, .owner = "x"}).status(); },
      [&](const auto& cancel) { return own_.WithLock([] {}, {.cancel = cancel}); },
      [&](const auto& cancel) {
        return client_.shared_mutex("a").LockShared({.cancel = cancel}).status();
      },
      [&](const auto& cancel) {
        return client_.AcquireAll({{"c"}, {"a"}}, {.cancel = cancel}).status();
      },
      [&](const auto& cancel) { return KeptLocks(client_).Lock("a", {.cancel = cancel}).status(); },
      [&](const auto& cancel) {
        const BeginOptions options = {
            .wait = absl::InfiniteDuration(), .cancel = cancel, .lock = "a"};
        return client_.idempotency("s").Begin("k", "", options).status();
      }};
  for (const Wait& wait : waits) {
    const auto inner = [&] { return client_.mutex("b").WithLock([&] { return EndOf(wait); }); };
    EXPECT_EQ(own_.WithLock(inner), absl::StatusOr<absl::StatusCode>(kRefused))
        << &wait - waits.data();
    EXPECT_EQ(EndOf(wait), absl::StatusCode::kOk) << "outside: " << &wait - waits.data();
  }
}

TEST_F(NestedWaitTest, FunctionOfExecuteCannotWaitForTheLockOfItsAttempt) {
  const auto function = [&](Attempt& /*attempt*/) {
    EXPECT_EQ(EndOf(Locking(own_)), kRefused);
    return absl::OkStatus();
  };
  EXPECT_OK(client_.idempotency("s").Execute("k", "", function, {.lock = "a"}));
}

TEST_F(NestedWaitTest, PermitsAreRefusedOnlyIfTheOwnOnesLeaveTooFew) {
  const Semaphore pool = client_.semaphore("s", 3);
  const auto taking = [&](std::uint64_t permits) -> Wait {
    return [=](const auto& cancel) {
      return pool.Acquire({.permits = permits, .cancel = cancel}).status();
    };
  };
  EXPECT_OK(pool.WithPermits([&] {
    EXPECT_EQ(EndOf(taking(2)), absl::StatusCode::kOk);
    EXPECT_EQ(EndOf(taking(3)), kRefused);
  }));
}

TEST_F(NestedWaitTest, SecondShareIsRefusedBehindAWriter) {
  const SharedMutex shared = client_.shared_mutex("a");
  EXPECT_OK(shared.WithSharedLock([&] {
    rival_.mutex("a").Lock({}, [](const Guard& /*dropped*/) {});
    world_.RunFor(absl::Seconds(1));
    EXPECT_EQ(
        EndOf([&](const auto& cancel) { return shared.LockShared({.cancel = cancel}).status(); }),
        kRefused);
  }));
}

TEST_F(NestedWaitTest, FiniteWaitAnotherThreadAndABareGuardStillWait) {
  EXPECT_OK(own_.WithLock([&] {
    EXPECT_TRUE(absl::IsAborted(own_.TryLockFor(absl::Seconds(1)).status()));
    std::optional<absl::StatusCode> of_other;
    node_.Run([&] { of_other = EndOf(Locking(own_)); });
    world_.RunFor(absl::Minutes(1));
    EXPECT_EQ(of_other, kWaited);
  }));
  const Guard bare = own_.Lock();
  EXPECT_EQ(EndOf(Locking(own_)), kWaited);
}

TEST_F(NestedWaitTest, ReentrantLockASecondShareAnotherClusterAndALostLockAreGranted) {
  const LockOptions reentrant = {.owner = "me", .reentrant = true};
  EXPECT_OK(own_.WithLock([&] { return own_.Lock(reentrant).status(); }, reentrant));
  const SharedMutex shared = client_.shared_mutex("a");
  EXPECT_OK(shared.WithSharedLock([&] { return shared.LockShared().status(); }));
  EXPECT_OK(own_.WithLock([&] { return node_.Open("memory:")->mutex("a").Lock().status(); }));
  const absl::Status broken = own_.WithLock([&](const LockGuard& guard) {
    EXPECT_OK(rival_.BreakLock("a", guard.token(), "stuck"));
    world_.RunFor(absl::Seconds(1));
    EXPECT_OK(own_.Lock());
  });
  EXPECT_TRUE(IsOwnershipLost(broken));
}

}  // namespace
}  // namespace tenure::client_internal
