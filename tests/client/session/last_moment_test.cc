// A grant that comes after a wait's timeout, and before its cancel (src/client/session/README.md).
#include <functional>
#include <stop_token>

#include "client/fixture.h"
#include "client/session/call.h"
#include "gmock/gmock.h"
#include "tenure/idempotency.h"
#include "tenure/semaphore.h"
#include "tests/support/status.h"

namespace tenure::client_internal {
namespace {

class LastMomentTest : public ClientTest {
 protected:
  static constexpr absl::Duration kWait = absl::Seconds(1);

  // Runs `grant` just before the client's timeout. Then the cancel is on its way, and the events.
  void GrantAndTimeOut(const std::function<void()>& grant) {
    net_->hold_events = true;
    SetFate<CancelWait>(Fate::kHold);
    world_.RunFor(kWait - absl::Milliseconds(1));
    grant();
    world_.RunFor(absl::Milliseconds(1));
    ASSERT_EQ(net_->held(), 1u);
  }
  void LockAndTimeOut() {
    Guard held = Lock(rival_, "a");
    session_.mutex("a").Lock({.wait = kWait, .cancel = stop_.get_token()}, waiting_.Callback());
    GrantAndTimeOut([&] { *held = LockGuard(); });
  }

  Session session_ = Open();
  std::stop_source stop_;
  Captured<Guard> waiting_;
};

TEST_F(LastMomentTest, CallerGetsTheLockWithItsFirstReport) {
  for (const bool event_is_first : {true, false}) {
    waiting_ = {};
    LockAndTimeOut();
    EXPECT_FALSE(waiting_.ready());
    event_is_first ? net_->ReleaseEvents() : net_->Release();
    EXPECT_TRUE(waiting_.ready());
    event_is_first ? net_->Release() : net_->ReleaseEvents();
    world_.RunFor(2 * kCancelTimeout);
    ASSERT_OK(*waiting_);
    EXPECT_FALSE(IsFree(rival_, "a"));
    EXPECT_OK((*waiting_)->Unlock());
    EXPECT_TRUE(IsFree(rival_, "a"));
  }
}

TEST_F(LastMomentTest, StopRequestAfterTheTimeoutReleasesTheGrant) {
  LockAndTimeOut();
  stop_.request_stop();
  net_->ReleaseEvents();
  net_->Release();
  EXPECT_EQ(waiting_->status().code(), absl::StatusCode::kAborted);
  EXPECT_TRUE(IsFree(rival_, "a"));
}

TEST_F(LastMomentTest, ReportAfterTheCallersErrorReleasesTheGrant) {
  LockAndTimeOut();
  world_.RunFor(kCancelTimeout);
  EXPECT_EQ(waiting_->status().code(), absl::StatusCode::kAborted);
  net_->Release();
  EXPECT_TRUE(IsFree(rival_, "a"));
}

// The cancel arrives after the first reply's acknowledgement, and so finds no second hold.
TEST_F(LastMomentTest, CallerGetsAHoldThatOnlyTheFirstReplyReports) {
  Guard outer = Lock(session_, "a", {.owner = "job", .reentrant = true});
  SetFate<AcquireLock>(Fate::kHoldReply);
  session_.mutex("a").Lock({.wait = kWait, .owner = "job", .reentrant = true}, waiting_.Callback());
  SetFate<CancelWait>(Fate::kHold);
  world_.RunFor(kWait);
  net_->Release();
  EXPECT_TRUE(IsFree(session_, "b"));
  net_->Release();
  ASSERT_OK(*waiting_);
  EXPECT_OK(outer->Unlock());
  EXPECT_FALSE(IsFree(rival_, "a"));
  EXPECT_OK((*waiting_)->Unlock());
  EXPECT_TRUE(IsFree(rival_, "a"));
}

TEST_F(LastMomentTest, GrantThatIsBrokenBeforeTheCallerGetsItIsNotValid) {
  SetFate<AcquireLock>(Fate::kHoldReply);
  session_.mutex("a").Lock({.wait = kWait}, waiting_.Callback());
  EXPECT_OK(rival_.BreakLock("a", rival_.mutex("a").Inspect()->holder.token, "stuck"));
  SetFate<CancelWait>(Fate::kHoldReply);
  world_.RunFor(kWait);
  net_->Release();
  ASSERT_OK(*waiting_);
  EXPECT_FALSE((*waiting_)->Valid());
}

TEST_F(LastMomentTest, CancelThatComesAfterTheCallersReleaseLeavesItsNextGrantAlone) {
  LockAndTimeOut();
  net_->ReleaseEvents();
  ASSERT_OK(*waiting_);
  EXPECT_OK((*waiting_)->Unlock());
  const Guard next = Lock(session_, "a");
  net_->Release();
  EXPECT_FALSE(IsFree(rival_, "a"));
}

TEST_F(LastMomentTest, SemaphoreGivesItsSeat) {
  const Guard first = rival_.semaphore("s", 2).Acquire();
  Guard second = rival_.semaphore("s", 2).Acquire();
  session_.semaphore("s", 2).Acquire({.wait = kWait}, waiting_.Callback());
  GrantAndTimeOut([&] { *second = LockGuard(); });
  net_->Release();
  ASSERT_OK(*waiting_);
  EXPECT_EQ((*waiting_)->seats()[0].first, 1u);
}

TEST_F(LastMomentTest, BeginGivesItsAttempt) {
  absl::StatusOr<Begun> first = rival_.idempotency("s").Begin("k", "");
  Captured<absl::StatusOr<Begun>> second;
  session_.idempotency("s").Begin("k", "", {.wait = kWait}, second.Callback());
  GrantAndTimeOut([&] { EXPECT_OK(first->attempt.Abandon()); });
  net_->Release();
  ASSERT_OK(*second);
  ASSERT_EQ((*second)->state, Begun::State::kStarted);
  EXPECT_OK((*second)->attempt.Complete("done"));
}

}  // namespace
}  // namespace tenure::client_internal
