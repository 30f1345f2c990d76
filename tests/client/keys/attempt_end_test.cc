// Tests when an idempotent Attempt stops being valid: after Complete, Fail or Abandon, but not
// after an outcome that the cluster refuses.
#include <gtest/gtest.h>

#include <stop_token>
#include <string>
#include <utility>

#include "client/fixture.h"

namespace tenure::client_internal {
namespace {

using absl::StatusCode;

class AttemptEndTest : public ClientTest {
 protected:
  Attempt Start(absl::string_view key) {
    return std::move(client_.idempotency("s").Begin(key, "f", {.lock = "account"})->attempt);
  }
  const std::string too_long_ = std::string(64 * 1024 + 1, 'x');
};

TEST_F(AttemptEndTest, CompleteFailAndAbandonEachMakeLaterCallsReturnAborted) {
  const auto expect_over = [](Attempt& attempt) {
    EXPECT_FALSE(attempt.Valid());
    EXPECT_EQ(attempt.status().code(), StatusCode::kAborted);
    EXPECT_EQ(attempt.Complete("again").code(), StatusCode::kAborted);
    EXPECT_EQ(attempt.Abandon().code(), StatusCode::kAborted);
    EXPECT_EQ(attempt.Checkpoint("step").code(), StatusCode::kAborted);
  };
  Attempt completed = Start("1");
  EXPECT_EQ(completed.Complete("paid"), absl::OkStatus());
  expect_over(completed);
  Attempt failed = Start("2");
  EXPECT_EQ(failed.Fail(absl::NotFoundError("no account")), absl::OkStatus());
  expect_over(failed);
  Attempt abandoned = Start("3");
  EXPECT_EQ(abandoned.Abandon(), absl::OkStatus());
  expect_over(abandoned);
}

TEST_F(AttemptEndTest, RemainingFallsWithTimeAndIsZeroAfterTheOutcome) {
  Attempt attempt = Start("k");
  const absl::Duration at_first = attempt.remaining();
  world_.RunFor(absl::Milliseconds(100));
  EXPECT_EQ(attempt.remaining(), at_first - absl::Milliseconds(100));
  ASSERT_OK(attempt.Complete("paid"));
  EXPECT_EQ(attempt.remaining(), absl::ZeroDuration());
  EXPECT_EQ(Attempt().remaining(), absl::ZeroDuration());
}

TEST_F(AttemptEndTest, AttemptIsInvalidWhileItsCompletionIsInFlight) {
  Attempt attempt = Start("k");
  SetFate<FinishAttempt>(Fate::kHoldReply);
  attempt.Complete("paid", absl::Seconds(5), [](const absl::Status&) {});
  EXPECT_TRUE(IsFree(rival_, "account"));
  EXPECT_FALSE(attempt.Valid());
  net_->Release();
}

TEST_F(AttemptEndTest, AttemptStaysValidAfterAnOversizedOutcomeIsRefused) {
  Attempt attempt = Start("k");
  EXPECT_EQ(attempt.Complete(too_long_).code(), StatusCode::kInvalidArgument);
  EXPECT_TRUE(attempt.Valid());
  EXPECT_EQ(attempt.Complete("a reference"), absl::OkStatus());
}

TEST_F(AttemptEndTest, SessionLossAfterTheOutcomeDoesNotFireLost) {
  Attempt attempt = Start("k");
  const std::stop_token lost = attempt.lost();
  EXPECT_EQ(attempt.Complete("paid"), absl::OkStatus());
  EndSessionAtCluster();
  EXPECT_EQ(attempt.status().code(), StatusCode::kFailedPrecondition);
  EXPECT_FALSE(lost.stop_requested());
}

TEST_F(AttemptEndTest, ExecuteEndsTheAttemptAfterAnOversizedResultEvenIfItsFinishCallbackIsKept) {
  IdempotencyStore::ResultCallback kept;
  Captured<absl::StatusOr<std::string>> result;
  client_.idempotency("s").Execute(
      "k", "f", [&](Attempt&, auto finish) { kept = std::move(finish); }, {}, result.Callback());
  std::move(kept)(too_long_);
  EXPECT_EQ(result->status().code(), StatusCode::kInternal);
  EXPECT_EQ(rival_.idempotency("s").Begin("k", "f")->state, Begun::State::kDone);
}

}  // namespace
}  // namespace tenure::client_internal
