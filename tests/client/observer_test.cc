// Tests the Observer of a lock: the changes that it reports, resuming, gaps and cancellation.
#include <stop_token>

#include "client/fixture.h"

namespace tenure::client_internal {
namespace {

class ObserverNewsTest : public ClientTest {
 protected:
  Observer observer_ = client_.mutex("a").Observe();
  const News initial_ = observer_.Next().value();
  Captured<absl::StatusOr<News>> next_;
};

TEST_F(ObserverNewsTest, ChangeEventNamesTheNewHolderWithoutAnotherRequest) {
  observer_.Next(absl::Minutes(1), next_.Callback());
  const std::size_t asked = net_->Count<Observe>();
  Session session = OpenAt(rival_, {.label = "host-3"});
  const Guard held = Lock(session, "a", {.value = "v"});
  ASSERT_TRUE(next_.ready());
  EXPECT_EQ(next_->value().holder, (LockHolder{session.id(), held->token(), "host-3", "v"}));
  EXPECT_EQ(net_->Count<Observe>(), asked);
}

TEST_F(ObserverNewsTest, ObserverResumingFromAnotherObserversRevisionSeesTheNextChange) {
  const Guard held = Lock(rival_, "a");
  const News news = client_.mutex("a").Observe(initial_.change.revision).Next().value();
  EXPECT_FALSE(news.initial || news.gap);
  EXPECT_EQ(news.change.token, held->token());
}

TEST_F(ObserverNewsTest, ResumingFromBeforeALockWasFirstObservedReportsOneGap) {
  const Guard held = Lock(rival_, "b");
  Observer late = client_.mutex("b").Observe(initial_.change.revision);
  const News news = late.Next(absl::Seconds(1)).value();
  EXPECT_TRUE(news.gap);
  EXPECT_EQ(news.holder.token, held->token());
  EXPECT_EQ(late.Next(absl::Seconds(1)).status().code(), absl::StatusCode::kAborted);
}

TEST_F(ObserverNewsTest, CallbackOfNextMayCallNextAgain) {
  observer_.Next(absl::Minutes(1), [this](const absl::StatusOr<News>& news) {
    if (news.ok()) observer_.Next(absl::Minutes(1), next_.Callback());
  });
  ASSERT_TRUE(IsFree(rival_, "a"));
  ASSERT_TRUE(next_.ready());
  EXPECT_EQ(next_->value().change.kind, ChangeKind::kReleased);
}

TEST_F(ObserverNewsTest, CancelledNextReturnsWithoutWaitingForTheCluster) {
  std::stop_source stop;
  observer_.Next(absl::Minutes(1), stop.get_token(), next_.Callback());
  CutOff(Fate::kHold);
  stop.request_stop();
  ASSERT_TRUE(next_.ready());
  EXPECT_EQ(next_->status().code(), absl::StatusCode::kCancelled);
}

TEST_F(ObserverNewsTest, DestroyingTheLastHandleClosesTheSessionEvenIfACancelIsUnanswered) {
  observer_.Next(absl::Minutes(1), next_.Callback());
  CutOff(Fate::kHold);
  observer_ = {};
  client_ = {};
  EXPECT_EQ(net_->Count<CloseSession>(), 1u);
}

TEST_F(ObserverNewsTest, NextWithZeroWaitReturnsAtOnceAfterItsSessionEnded) {
  net_->hold_events = true;
  EndSessionAtCluster();
  observer_.Next(absl::ZeroDuration(), next_.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return next_.ready(); }, absl::Milliseconds(1)));
  EXPECT_EQ(next_->status().code(), absl::StatusCode::kAborted);
}

}  // namespace
}  // namespace tenure::client_internal
