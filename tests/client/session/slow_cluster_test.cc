// A client whose cluster answers everything, but only after seconds.
#include <stop_token>
#include <string>
#include <utility>

#include "client/fixture.h"
#include "tenure/idempotency.h"
#include "tests/support/status.h"

namespace tenure::client_internal {
namespace {

class SlowClusterTest : public ClientTest {
 protected:
  void AnswerAfter(absl::Duration latency) {
    net_->latency = latency;
    CutOff(Fate::kSlow);
  }
  // Opens a session, and makes all further answers take `latency`. Returns once the session's
  // renewals have measured that round-trip time.
  Session OpenSlowed(absl::Duration latency) {
    Session session = Open({.ttl = absl::Seconds(30)});
    AnswerAfter(latency);
    world_.RunFor(absl::Seconds(30));
    return session;
  }
};

TEST_F(SlowClusterTest, SessionSurvivesRenewalsThatTakeMostOfTheTtl) {
  const Session session = Open({.ttl = absl::Seconds(10)});
  for (const int seconds : {4, 6, 7}) {
    AnswerAfter(absl::Seconds(seconds));
    world_.RunFor(absl::Minutes(1));
    EXPECT_TRUE(session.Valid()) << seconds;
  }
}

TEST_F(SlowClusterTest, TryLockSucceedsPastItsUsualTimeoutIfRoundTripsAreSlow) {
  Session session = OpenSlowed(absl::Seconds(6));
  EXPECT_TRUE(IsFree(session, "a"));
}

TEST_F(SlowClusterTest, CancelledWaitAllowsExtraTimeForTheClusterToConfirmTheCancel) {
  Session other = OpenAt(rival_);
  const Guard held = Lock(other, "a");
  Session session = OpenSlowed(absl::Seconds(3));
  net_->fate = [](const Command& command) {
    return Is<CancelWait>(command) ? Fate::kHold : Fate::kSlow;
  };
  Captured<Guard> waited;
  std::stop_source stop;
  session.mutex("a").Lock({.cancel = stop.get_token()}, waited.Callback());
  stop.request_stop();
  world_.RunFor(absl::Seconds(3));
  ASSERT_EQ(net_->held(), 1u);
  EXPECT_FALSE(waited.ready());
  net_->Release();
  EXPECT_TRUE(waited.ready());
}

TEST_F(SlowClusterTest, ExecuteAllowsExtraTimeToStoreItsResult) {
  Session session = OpenSlowed(absl::Seconds(6));
  Captured<absl::StatusOr<std::string>> result;
  session.idempotency("pay").Execute(
      "key", "",
      [](Attempt&, IdempotencyStore::ResultCallback finish) { std::move(finish)("paid"); }, {},
      result.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return result.ready(); }, absl::Minutes(1)));
  EXPECT_OK(*result);
}

}  // namespace
}  // namespace tenure::client_internal
