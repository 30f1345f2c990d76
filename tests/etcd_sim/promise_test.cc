// Promises of the public headers that the keys in etcd keep only with special care.
#include <cstdlib>
#include <stop_token>
#include <string>

#include "backends/etcd/schema/key_space.h"
#include "tenure/observer.h"
#include "tests/etcd_sim/fault_test.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

class Promise : public FaultTest {
 protected:
  Coordinator a_ = Connect("a");
  Coordinator b_ = Connect("b");
};

TEST_F(Promise, EmptyAnswerToAReadIsAnError) {
  Always("a", Calling(Method::kTxn), {Fate::kAnswerEmpty});
  EXPECT_THAT(a_.mutex("x").Inspect().status().message(), ::testing::HasSubstr("incomplete"));
}

TEST_F(Promise, BreakOfALostHolderLeavesItsDelay) {
  Later<LockGuard> held = Lock(a_, "x", {.lock_delay = absl::Minutes(10)});
  const Revision token = held->token();
  // The second break comes before the first has started the delay.
  Once("b", Putting("!d"), {Fate::kDelayed});
  b_.BreakLock("x", token, "first", absl::Seconds(20), [](const absl::Status& /*status*/) {});
  Settle();
  const Coordinator c = Connect("c");
  const Revision delay = c.mutex("x").Inspect()->delay;
  EXPECT_TRUE(absl::IsNotFound(Coordinator(c).BreakLock("x", token, "second")));
  Land();
  EXPECT_TRUE(absl::IsAborted(c.mutex("x").TryLock().status()));
  EXPECT_EQ(c.mutex("x").Inspect()->delay, delay);
}

TEST_F(Promise, BeginThatWaitsLengthensTheRetention) {
  Later<Begun> first = BeginAt(a_, "k", {.retention = absl::Seconds(1)});
  const Later<Begun> second =
      BeginAt(b_, "k", {.wait = absl::Minutes(1), .retention = absl::Hours(1)});
  EXPECT_OK(first->attempt.Complete("done"));
  world.RunFor(absl::Minutes(3));
  EXPECT_EQ(b_.idempotency("s").Get("k")->response, "done");
}

TEST_F(Promise, ObserverOfAFutureRevisionGetsOneGapAndThenTheChanges) {
  Observer observer = b_.mutex("x").Observe(Lock(a_, "y")->token() + 1'000'000);
  EXPECT_TRUE(observer.Next(absl::Seconds(1))->gap);
  EXPECT_TRUE(absl::IsAborted(observer.Next(absl::Seconds(1)).status()));
  Later<LockGuard> held = Lock(a_, "x");
  EXPECT_EQ(observer.Next(absl::Seconds(1))->change.token, held->token());
}

TEST_F(Promise, CancelThatWaitsForRoomHoldsUpNoRelease) {
  Later<LockGuard> held = Lock(a_, "x");
  etcd.SetFull(true);
  std::stop_source stop;
  a_.mutex("x").Lock({.cancel = stop.get_token()}, Later<LockGuard>().Callback());
  stop.request_stop();
  Settle();
  EXPECT_OK(held->Unlock());
  EXPECT_THAT(Claims(), IsEmpty());
}

// The Loop's thread may still name a session while the process exits. A handler that is registered
// first runs last, after that of OpenSSL if there is one.
TEST(PromiseDeathTest, OpenSslStillWorksDuringExit) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");  // a new process, which has not used OpenSSL
  const auto run = [] {
    static const std::string* before = nullptr;
    std::atexit([] { std::_Exit(InstanceOf({1, 2}) == *before ? 0 : 1); });
    before = new std::string(InstanceOf({1, 2}));
    std::exit(2);  // NOLINT(concurrency-mt-unsafe)
  };
  EXPECT_EXIT(run(), ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace tenure::etcd
