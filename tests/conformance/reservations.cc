// Reservations, and semaphores whose callers name different totals.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "conformance/conformance.h"
#include "tenure/awaitable.h"
#include "tenure/errors.h"
#include "tenure/semaphore.h"
#include "tests/support/status.h"

namespace tenure::conformance {
namespace {

using ::testing::HasSubstr;

constexpr absl::Duration kLong = absl::Hours(1);

LockOptions Booking(std::string id, bool must_be_reserved = false) {
  return {.wait = kPatience, .reservation = std::move(id), .must_be_reserved = must_be_reserved};
}

TEST_P(ConformanceWithReservations, ReservationOutlivesItsSessionAndLetsOnlyItsIdPassTheQueue) {
  Session first = one().OpenSession({.ttl = kPatience, .label = "first"}).value();
  LockGuard reserving = first.mutex("a").Lock(Booking("b")).value();
  ASSERT_OK(reserving.Reserve(kLong, kPatience));
  const Revision earlier = reserving.token();
  ASSERT_OK(first.Close(kPatience));

  const absl::Status refused = two().mutex("a").TryLock().status();
  EXPECT_TRUE(absl::IsAborted(refused)) << refused;
  EXPECT_THAT(refused.message(), HasSubstr("a is reserved by first"));
  EXPECT_GT(RetryAfter(refused), kLong / 2);
  Awaited<absl::StatusOr<LockGuard>> rival;
  two().mutex("a").Lock({}, rival.Callback());
  AwaitWaiters(one(), "a", 1);

  LockGuard confirming = one().mutex("a").Lock(Booking("b", true)).value();
  EXPECT_GT(confirming.token(), earlier);
  EXPECT_FALSE(rival.IsReady());
  ASSERT_OK(confirming.Reserve(absl::ZeroDuration(), kPatience));
  ASSERT_OK(confirming.Unlock(kPatience));
  EXPECT_OK(rival.Get());
  EXPECT_TRUE(absl::IsNotFound(one().mutex("a").Lock(Booking("b", true)).status()));
}

TEST_P(ConformanceWithReservations, ReservationOfASetEndsByItself) {
  const std::vector<LockInSet> names = {{"a"}, {"b"}};
  LockSetGuard set = one().AcquireAll(names, {.wait = kPatience, .reservation = "b"}).value();
  ASSERT_OK(set.Reserve(absl::Milliseconds(200), kPatience));
  ASSERT_OK(set.Unlock(kPatience));
  EXPECT_OK(two().AcquireAll(names, {.wait = kPatience}));
  EXPECT_TRUE(absl::IsNotFound(
      one().AcquireAll(names, {.reservation = "b", .must_be_reserved = true}).status()));
}

TEST_P(ConformanceWithReservations, CoroutineReservesAndAnAdministratorEndsThat) {
  Awaited<absl::Status> reserved;
  [](Mutex mutex, auto done) -> Detached {
    const absl::StatusOr<LockGuard> guard = co_await co::Lock(std::move(mutex), Booking("b"));
    std::move(done)(co_await co::Reserve(guard.value(), kLong, kPatience));
  }(one().mutex("a"), reserved.Callback());
  ASSERT_OK(reserved.Get());
  const LockList list = two().ListLocks().value();
  ASSERT_EQ(list.locks.size(), 1u);
  ASSERT_OK(two().BreakLock("a", list.locks[0].reserved.revision, "test", kPatience));
  EXPECT_OK(two().mutex("a").Lock({.wait = kPatience}));
}

TEST_P(ConformanceWithReservations, PermitsFitUnderTheTotalOfEachHolder) {
  LockGuard old = one().semaphore("a", 2).Acquire({.wait = kPatience}).value();
  const Semaphore raised = two().semaphore("a", 4);
  const LockGuard second = raised.Acquire({.wait = kPatience}).value();
  EXPECT_THAT(raised.TryAcquire().status().message(), HasSubstr("a is limited by the total 2"));
  ASSERT_OK(old.Unlock(kPatience));
  EXPECT_OK(raised.Acquire({.permits = 3, .wait = kPatience}));
}

TEST_P(Conformance, BackendWithoutReservationsRefusesThemAndAnotherTotal) {
  const LockGuard guard = one().mutex("a").Lock({.wait = kPatience}).value();
  const LockGuard permit = one().semaphore("s", 3).Acquire({.wait = kPatience}).value();
  const bool refuses = !Has(Capability::kReservations);
  EXPECT_EQ(absl::IsUnimplemented(guard.Reserve(kLong, kPatience)), refuses);
  EXPECT_EQ(absl::IsUnimplemented(two().mutex("b").Lock(Booking("b")).status()), refuses);
  EXPECT_EQ(absl::IsFailedPrecondition(two().semaphore("s", 4).TryAcquire().status()), refuses);
}

}  // namespace
}  // namespace tenure::conformance
