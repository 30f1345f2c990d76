// How a call ends when its answer is late or missing, and what the client cleans up.
#include <gmock/gmock.h>

#include <memory>
#include <stop_token>
#include <utility>

#include "client/core/handle_core.h"
#include "client/fixture.h"
#include "tests/support/status.h"

namespace tenure::client_internal {
namespace {

class CallEndTest : public ClientTest {
 protected:
  Session session_ = Open();
  std::stop_source stop_;
  Captured<Guard> wait_;
};

TEST_F(CallEndTest, LockThatTimesOutBeforeItsGrantReplyGetsTheLockFromItsCancel) {
  net_->fate = [](const Command& command) {
    return Is<AcquireLock>(command) ? Fate::kHoldReply : Fate::kSlow;
  };
  net_->latency = absl::Milliseconds(100);
  const Guard guard = Lock(session_, "a", {.wait = absl::Seconds(1)});
  ASSERT_OK(guard);
  net_->Release();  // the first reply
  world_.RunFor(absl::Seconds(1));
  EXPECT_FALSE(IsFree(rival_, "a"));
}

TEST_F(CallEndTest, LockWaitTimedOutByTheClusterReturnsAbortedAndNamesTheHolder) {
  const Guard held = Lock(rival_, "a");
  node_.SetClockDrift(tenure::testing::Clock::kBoottime, -0.2);
  node_.SetClockDrift(tenure::testing::Clock::kMonotonicRaw, -0.2);
  const absl::Status status = Lock(session_, "a", {.wait = absl::Seconds(2)}).status();
  EXPECT_EQ(status.code(), absl::StatusCode::kAborted);
  EXPECT_THAT(status.ToString(), ::testing::HasSubstr("a was held by"));
}

TEST_F(CallEndTest, ConnectionErrorAfterTheGrantReturnsUnavailableAndFreesTheLock) {
  SetFate<AcquireLock>(Fate::kHoldReply);
  session_.mutex("a").Lock({.wait = absl::Seconds(1)}, wait_.Callback());
  net_->AnswerHeld(absl::UnknownError("reset"));
  ASSERT_TRUE(wait_.ready());
  EXPECT_EQ(wait_->status().code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(wait_->status().ToString(), ::testing::HasSubstr("within 1s (reset)"));
  EXPECT_TRUE(IsFree(rival_, "a"));
}

TEST_F(CallEndTest, ForgetReturnsUnavailableIfNeverSentAndUnknownIfSentButUnanswered) {
  SetFate<Forget>(Fate::kScript);
  net_->script = absl::UnavailableError("not sent");
  EXPECT_EQ(session_.idempotency("s").Forget("k").code(), absl::StatusCode::kUnavailable);
  net_->script = absl::DeadlineExceededError("sent");
  EXPECT_EQ(session_.idempotency("s").Forget("k").code(), absl::StatusCode::kUnknown);
}

TEST_F(CallEndTest, UnlockReturnsUnknownIfTheLeaseEndsBeforeTheAnswer) {
  Guard held = Lock(session_, "a");
  CutOff(Fate::kHold);
  EXPECT_EQ(held->Unlock(absl::Minutes(1)).code(), absl::StatusCode::kUnknown);
}

TEST_F(CallEndTest, CancelledLockRequestIsNotResent) {
  SetFate<AcquireLock>(Fate::kLoseRequest);
  session_.mutex("a").Lock({.cancel = stop_.get_token()}, wait_.Callback());
  stop_.request_stop();
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(net_->Count<AcquireLock>(), 1u);
}

TEST_F(CallEndTest, TimedOutCallDestroysItsCallbackWhileItsCommandIsStillUnanswered) {
  Guard held = Lock(session_, "a");
  CutOff(Fate::kHold);
  const auto captured = std::make_shared<int>(0);
  session_.mutex("b").Lock({.wait = absl::Seconds(1)}, [captured](const Guard&) { ++*captured; });
  held->Unlock(absl::Seconds(1), [captured](const absl::Status&) { ++*captured; });
  ASSERT_TRUE(world_.RunUntil([&] { return *captured == 2; }, absl::Seconds(5)));
  ASSERT_TRUE(session_.Valid());
  EXPECT_EQ(captured.use_count(), 1);
}

TEST_F(CallEndTest, CloseSucceedsWhenAPendingCallbackOwnsTheLastSessionHandle) {
  const Guard held = Lock(rival_, "a");
  auto owner = std::make_shared<Session>(std::exchange(session_, {}));
  Session& session = *owner;
  session.mutex("a").Lock({}, [owner = std::move(owner)](const Guard&) {});
  Captured<absl::Status> closed;
  session.Close(absl::Seconds(5), closed.Callback());
  ASSERT_TRUE(closed.ready());
  EXPECT_EQ(*closed, absl::OkStatus());
}

TEST_F(CallEndTest, ShutdownSucceedsWhenAPendingCallbackOwnsTheCoordinator) {
  const Guard held = Lock(rival_, "a");
  auto owner = std::make_shared<Coordinator>(std::exchange(client_, {}));
  Coordinator& coordinator = *owner;
  coordinator.mutex("a").Lock({}, [owner = std::move(owner)](const Guard&) {});
  EXPECT_EQ(coordinator.Shutdown(absl::Seconds(5)), absl::OkStatus());
}

// The session's first command is queued for a lock, but the "queued" reply is held back. So the
// session's window (its range of unacknowledged commands) cannot advance.
class StuckCallTest : public CallEndTest {
 protected:
  StuckCallTest() {
    SetFate<AcquireLock>(Fate::kHoldReply);
    session_.mutex("a").Lock({.cancel = stop_.get_token()}, wait_.Callback());
  }
  // Makes calls until the session reaches its limit of unacknowledged commands. Returns the result
  // of the first call that the session holds back, which is not ready yet.
  Captured<absl::Status> FillWindow() {
    SetFate<Forget>(Fate::kScript);
    net_->script = Reply{.result = OperationForgotten{}};
    for (int i = 0; i < 8192; ++i) {
      Captured<absl::Status> call;
      store_.Forget("k", absl::InfiniteDuration(), call.Callback());
      if (!call.ready()) return call;
    }
    return {};
  }

  Guard held_ = Lock(rival_, "a");
  IdempotencyStore store_ = session_.idempotency("s");
};

TEST_F(StuckCallTest, DelayedReplyArrivingUnblocksCallsHeldBackByTheUnacknowledgedLimit) {
  const auto next = FillWindow();
  net_->Release();
  EXPECT_TRUE(next.ready());
}

TEST_F(StuckCallTest, GrantEventForUnansweredLockUnblocksCallsHeldBackByTheUnacknowledgedLimit) {
  const auto next = FillWindow();
  held_ = LockGuard();
  EXPECT_TRUE(next.ready());
}

TEST_F(StuckCallTest, CancellingUnansweredLockUnblocksCallsHeldBackByTheUnacknowledgedLimit) {
  const auto next = FillWindow();
  stop_.request_stop();
  EXPECT_TRUE(next.ready());
}

TEST_F(StuckCallTest, AcknowledgementsCarriedByARefusedCallAreResentWithTheNextCall) {
  ASSERT_OK(store_.Forget("k"));
  SetFateOfFirst<Forget>(1, Fate::kRefuse);
  ASSERT_FALSE(store_.Forget("k").ok());
  ASSERT_OK(store_.Forget("k"));
  EXPECT_THAT(net_->sent.back().acknowledged, ::testing::UnorderedElementsAre(2, 3));
}

TEST_F(StuckCallTest, AcknowledgementsCarriedByALostRenewalAreResentWithTheNextRenewal) {
  ASSERT_OK(store_.Forget("k"));
  SetFateOfFirst<RenewSession>(1, Fate::kLoseRequest);
  ASSERT_TRUE(world_.RunUntil([&] { return net_->Count<RenewSession>() == 2; }, absl::Seconds(9)));
  EXPECT_THAT(net_->sent.back().acknowledged, ::testing::ElementsAre(2));
}

TEST(CallSizeTest, LockAndUnlockCanReuseEachOthersMemory) {
  using client_internal::CallWith;
  EXPECT_EQ(sizeof(CallWith<client_internal::DeliverGrant<LockGuard>>),
            sizeof(CallWith<client_internal::StatusDone>));
}

}  // namespace
}  // namespace tenure::client_internal
