// The window and the order of a session's commands (src/client/session/README.md).
#include <gmock/gmock.h>

#include <stop_token>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/fixture.h"
#include "client/session/small_window.h"
#include "tenure/election.h"
#include "tenure/idempotency.h"

namespace tenure::client_internal {
namespace {

// An abandoned wait for "a" is the oldest command, and releases have filled the window behind it.
class FullWindowTest : public ClientTest {
 protected:
  FullWindowTest() {
    std::vector<Guard> guards;
    for (int i = 0; i < 10; ++i) guards.push_back(Lock(session_, absl::StrCat(i)));
    SetFateOfFirst<AcquireLock>(1, Fate::kHoldReply);
    std::stop_source stop;
    session_.mutex("a").Lock({.cancel = stop.get_token(), .owner = "o", .reentrant = true},
                             [](const Guard&) {});
    guards.clear();
    stop.request_stop();
  }

  Session session_ = OpenWithWindow(world_, net_, 8);
};

TEST_F(FullWindowTest, ReplyToAnAbandonedWaitMakesRoom) {
  net_->Release();
  EXPECT_TRUE(IsFree(rival_, "a"));
  EXPECT_TRUE(IsFree(session_, "9"));
}

TEST_F(FullWindowTest, WaitThatTheBackendGaveUpIsCancelledFromTheLastPlace) {
  net_->AnswerHeld(absl::UnknownError("refused after a loss"));
  EXPECT_TRUE(IsFree(rival_, "a"));
  EXPECT_TRUE(IsFree(session_, "9"));
}

TEST_F(FullWindowTest, WaitLeavesTheWindowIfItsCancelFailsToo) {
  SetFate<CancelWait>(Fate::kRefuse);
  net_->AnswerHeld(absl::UnknownError("refused after a loss"));
  EXPECT_TRUE(IsFree(session_, "9"));
}

class NameOrderTest : public ClientTest {
 protected:
  static constexpr absl::Duration kShort = absl::Milliseconds(10);

  absl::StatusOr<std::string> Pay(const std::string& response) {
    return store_.Execute("k", "", [&](Attempt&) { return response; });
  }
  // The next command of type T takes a second to arrive.
  template <typename T>
  void Delay() {
    SetFateOfFirst<T>(1, Fate::kHold);
    world_.After(absl::Seconds(1), [this] { net_->Release(); });
  }

  Session session_ = Open();
  IdempotencyStore store_ = session_.idempotency("s");
};

TEST_F(NameOrderTest, LateForgetDeletesNoNewerOutcome) {
  Delay<Forget>();
  ASSERT_FALSE(store_.Forget("k", kShort).ok());
  ASSERT_OK(Pay("first"));
  world_.RunFor(absl::Seconds(2));
  EXPECT_EQ(Pay("second").value_or(""), "first");
}

TEST_F(NameOrderTest, LateDowngradeAdmitsNoReaderBesideAWriter) {
  const LockOptions options{.owner = "o", .reentrant = true};
  Guard first = Lock(session_, "a", options);
  const Guard second = Lock(session_, "a", options);
  Delay<Downgrade>();
  ASSERT_FALSE(session_.shared_mutex("a").Downgrade(*first, kShort).ok());
  ASSERT_OK(first->Unlock());
  EXPECT_FALSE(rival_.shared_mutex("a").LockShared({.wait = absl::Seconds(2)}).status().ok());
  EXPECT_TRUE(second->Valid());
}

TEST_F(NameOrderTest, LateCheckpointIsStoredBeforeTheAttemptIsAbandoned) {
  auto begun = store_.Begin("k", "");
  Delay<Checkpoint>();
  ASSERT_FALSE(begun->attempt.Checkpoint("half", kShort).ok());
  ASSERT_OK(begun->attempt.Abandon());
  EXPECT_EQ(store_.Begin("k", "")->attempt.recovery_point(), "half");
}

TEST_F(NameOrderTest, CampaignFollowsALateResign) {
  auto lead = session_.election("e").Campaign();
  Delay<Resign>();
  ASSERT_FALSE(lead->Resign(kShort).ok());
  EXPECT_OK(session_.election("e").Campaign({.wait = absl::ZeroDuration()}));
}

TEST_F(NameOrderTest, RequestWithTwoNamesFollowsAnUnlockThatTimedOut) {
  Guard held = Lock(session_, "a");
  Delay<ReleaseLock>();
  ASSERT_FALSE(held->Unlock(kShort).ok());
  EXPECT_EQ(store_.Begin("k", "", {.wait = absl::ZeroDuration(), .lock = "a"})->state,
            Begun::State::kStarted);
}

TEST_F(NameOrderTest, OtherNamesAndTheLockAfterADestructorDoNotWait) {
  Guard held = Lock(session_, "k");
  CutOff(Fate::kHold);
  store_.Forget("k", kShort, [](const absl::Status&) {});
  store_.Forget("other", kShort, [](const absl::Status&) {});
  held = LockGuard();
  session_.mutex("k").Lock({}, [](const Guard&) {});
  EXPECT_EQ(net_->held(), 4u);
  while (net_->held() > 0) net_->Release();
}

TEST_F(NameOrderTest, WaitThatTimesOutBehindAChangeIsNeverSent) {
  Delay<Forget>();
  ASSERT_FALSE(store_.Forget("k", kShort).ok());
  EXPECT_EQ(store_.Begin("k", "", {.wait = kShort}).status().code(),
            absl::StatusCode::kUnavailable);
  ASSERT_OK(store_.Forget("k"));
  EXPECT_EQ(net_->Count<Begin>(), 0u);
}

TEST_F(NameOrderTest, CloseFirstSendsAnOutcomeThatWaitsForItsTurn) {
  auto begun = store_.Begin("k", "");
  SetFate<Checkpoint>(Fate::kHoldReply);
  ASSERT_FALSE(begun->attempt.Checkpoint("half", kShort).ok());
  begun->attempt.Complete("paid", kShort, [](const absl::Status&) {});
  ASSERT_OK(session_.Close());
  EXPECT_EQ(rival_.idempotency("s").Get("k")->response, "paid");
}

TEST_F(NameOrderTest, ChangeThatTheBackendGaveUpNeverRunsAfterALaterCommand) {
  const auto stall = [this] {
    SetFate<AcquireLock>(Fate::kHold);
    session_.mutex("a").Lock({}, [](const Guard&) {});
  };
  stall();
  SetFate<Forget>(Fate::kScript);
  net_->script = absl::UnknownError("refused after a loss");
  ASSERT_FALSE(store_.Forget("k").ok());
  const Command late = net_->sent.back();
  stall();  // the first command that acknowledges the Forget
  ASSERT_OK(Pay("first"));
  machine_->Call(late, {}, [](const absl::StatusOr<Reply>&) {});
  EXPECT_EQ(Pay("second").value_or(""), "first");
}

using LateBeginTest = NameOrderTest;

TEST_F(LateBeginTest, CopyGetsTheOutcomeAgainButStartsNoAttempt) {
  ASSERT_OK(Pay("first"));
  ASSERT_OK(Pay("second"));
  const Command late = net_->sent.back();
  Captured<absl::StatusOr<Reply>> again;
  machine_->Call(late, {}, again.Callback());
  EXPECT_EQ(std::get<OperationDone>((*again)->result).response, "first");
  ASSERT_OK(rival_.idempotency("s").Forget("k"));
  machine_->Call(late, {}, [](const absl::StatusOr<Reply>&) {});
  EXPECT_EQ(rival_.idempotency("s").Begin("k", "", {.wait = kShort})->state,
            Begun::State::kStarted);
}

TEST_F(LateBeginTest, CallerWhoseOutcomeWasLostAndForgottenStartsAnAttempt) {
  ASSERT_OK(Pay("first"));
  SetFateOfFirst<Begin>(1, Fate::kLoseReply);
  world_.After(kShort,
               [this] { rival_.idempotency("s").Forget("k", kShort, [](const absl::Status&) {}); });
  EXPECT_EQ(Pay("second").value_or(""), "second");
}

}  // namespace
}  // namespace tenure::client_internal
