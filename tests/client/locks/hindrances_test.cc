// What the error of a failed wait says about its cause.
#include <gmock/gmock.h>

#include <string>

#include "client/fixture.h"
#include "tenure/errors.h"
#include "tenure/idempotency.h"
#include "tenure/lock_set.h"
#include "tenure/semaphore.h"

namespace tenure::client_internal {
namespace {

using absl::Minutes;
using absl::Seconds;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

// The parameter is the wait of the call that fails.
class HindranceTest : public ClientTest, public ::testing::WithParamInterface<absl::Duration> {
 protected:
  void Reserve(const std::string& name, const std::string& id) {
    ASSERT_OK(client_.mutex(name).Lock({.reservation = id})->Reserve(Minutes(2)));
  }
  std::string ErrorOf(const std::string& name) {
    return std::string(client_.mutex(name).Lock({.wait = GetParam()}).status().message());
  }

  Captured<absl::StatusOr<LockSetGuard>> set_, other_set_;
};
INSTANTIATE_TEST_SUITE_P(Waits, HindranceTest, ::testing::Values(Seconds(0), Seconds(1)));

TEST_P(HindranceTest, FreeLockNamesTheHeldOneAtTheEndOfAChainOfSets) {
  const auto held = client_.mutex("x").Lock();
  rival_.AcquireAll({{"y"}, {"x"}}, {}, set_.Callback());
  world_.RunFor(Seconds(1));
  EXPECT_THAT(ErrorOf("y"), HasSubstr("waits for x, which is held by"));
  rival_.AcquireAll({{"z"}, {"y"}}, {}, other_set_.Callback());
  world_.RunFor(Seconds(1));
  EXPECT_THAT(ErrorOf("z"), HasSubstr("waits for x, which is held by"));
  EXPECT_THAT(ErrorOf("x"), Not(HasSubstr("several locks")));
}

TEST_P(HindranceTest, FreeLockNamesTheReservedOneForWhichASetWaits) {
  Reserve("x", "secret");
  rival_.AcquireAll({{"y"}, {"x"}}, {}, set_.Callback());
  world_.RunFor(Seconds(1));
  EXPECT_THAT(ErrorOf("y"),
              AllOf(HasSubstr("waits for x, which is reserved by"), Not(HasSubstr("secret"))));
}

TEST_P(HindranceTest, SetThatIsOnlyPartlyReservedHearsThatItWaitsBehindItsOwnReservation) {
  Reserve("x", "b");
  rival_.AcquireAll({{"x"}}, {}, set_.Callback());
  world_.RunFor(Seconds(1));
  const absl::Status status =
      client_.AcquireAll({{"y"}, {"x"}}, {.wait = GetParam(), .reservation = "b"}).status();
  EXPECT_THAT(status.message(), HasSubstr("x is reserved under this call's id"));
  EXPECT_EQ(RetryAfter(status), absl::ZeroDuration());
}

TEST_P(HindranceTest, LowerTotalIsNamed) {
  const auto old = client_.semaphore("s", 1).Acquire();
  EXPECT_THAT(rival_.semaphore("s", 8).Acquire({.wait = GetParam()}).status().message(),
              HasSubstr("s is limited by the total 1"));
  EXPECT_THAT(rival_.semaphore("s", 1).Acquire({.wait = GetParam()}).status().message(),
              HasSubstr("held by"));
}

TEST_P(HindranceTest, OperationNamesItsReservedLock) {
  Reserve("x", "b");
  const auto run = [](Attempt&) { return absl::OkStatus(); };
  const auto result =
      rival_.idempotency("s").Execute("k", "", run, {.wait = GetParam(), .lock = "x"});
  EXPECT_THAT(result.status().message(), HasSubstr("x is reserved by"));
}

TEST_F(HindranceTest, ReservationThatEndsDuringTheWaitIsNotNamed) {
  Reserve("x", "b");
  rival_.AcquireAll({{"x"}}, {}, set_.Callback());
  world_.RunFor(Seconds(1));
  const absl::Status status = client_.mutex("x").Lock({.wait = Minutes(3)}).status();
  EXPECT_THAT(status.message(), HasSubstr("x is held by"));
  EXPECT_EQ(RetryAfter(status), absl::ZeroDuration());
}

TEST_F(HindranceTest, FunctionThatWouldWaitForItsOwnLowerTotalIsRefused) {
  const auto inner = [&] { return client_.semaphore("s", 8).Acquire().status(); };
  EXPECT_TRUE(absl::IsFailedPrecondition(client_.semaphore("s", 1).WithPermits(inner)));
}

// Either the client's timer or the cluster's deadline ends the wait.
TEST_F(HindranceTest, ReservationThatBeginsDuringTheWaitIsNamed) {
  for (const double drift : {-0.009, 0.009}) {
    node_.SetClockDrift(for_testing::Clock::kBoottime, drift);
    node_.SetClockDrift(for_testing::Clock::kMonotonicRaw, drift);
    const std::string name = drift < 0 ? "slow" : "fast";
    auto held = rival_.mutex(name).Lock({.reservation = "b"});
    world_.After(Seconds(1), [&] {
      held->Reserve(Minutes(2), Seconds(5), [&](const absl::Status&) { *held = {}; });
    });
    const absl::Status status = client_.mutex(name).Lock({.wait = Seconds(60)}).status();
    EXPECT_THAT(status.message(), HasSubstr(name + " is reserved by"));
    EXPECT_NEAR(absl::ToDoubleSeconds(RetryAfter(status)), 61, 1);
  }
}

}  // namespace
}  // namespace tenure::client_internal
