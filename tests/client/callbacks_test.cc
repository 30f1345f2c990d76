// Replies and events that arrive in any order, and callbacks that destroy handles or start calls.
#include <cstddef>
#include <functional>
#include <future>
#include <latch>
#include <memory>
#include <optional>
#include <stop_token>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/fixture.h"
#include "gmock/gmock.h"
#include "tenure/errors.h"
#include "tenure/fencing.h"
#include "tenure/local.h"
#include "tenure/observer.h"
#include "tests/support/sanitized.h"
#include "tests/support/status.h"

namespace tenure::client_internal {
namespace {

using ::testing::HasSubstr;

TEST_F(ClientTest, LockIsGrantedIfTheGrantEventArrivesBeforeTheQueuedReply) {
  Guard held = Lock(rival_, "a");
  Session session = Open();
  SetFateOfFirst<AcquireLock>(1, Fate::kHoldReply);
  Captured<Guard> waiting;
  session.mutex("a").Lock({}, waiting.Callback());
  *held = LockGuard();
  ASSERT_TRUE(waiting.ready());
  ASSERT_OK(*waiting);
  net_->Release();
  EXPECT_TRUE((*waiting)->Valid());
  EXPECT_FALSE(IsFree(rival_, "a"));
}

// Destroying a handle inside a callback is safe, even if it is the session's last handle.
TEST_F(ClientTest, SessionMayBeDestroyedInTheCallbackOfItsOwnLock) {
  auto session = std::make_unique<Session>(Open());
  Guard held = Lock(rival_, "a");
  bool called = false;
  session->mutex("a").Lock({}, [&](Guard guard) {
    called = guard.ok();
    session = nullptr;
  });
  *held = LockGuard();
  EXPECT_TRUE(called);
  world_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(IsFree(rival_, "a"));
}

// Each callback starts the next call.
TEST(LocalCallbacks, LongChainOfCallsDoesNotOverflowTheStack) {
  struct Chain {
    void Lock() {
      if (left-- == 0) return done.set_value();
      mutex.Lock({}, [this](Guard locked) {
        guard = *std::move(locked);
        guard.Unlock(absl::Seconds(5), [this](const absl::Status&) { Lock(); });
      });
    }
    Mutex mutex;
    int left = 20'000;
    LockGuard guard = {};
    std::promise<void> done = {};
  };
  absl::StatusOr<Coordinator> coordinator = OpenLocal();
  ASSERT_OK(coordinator);
  Chain chain{coordinator->mutex("a")};
  chain.Lock();
  chain.done.get_future().wait();
  EXPECT_OK(coordinator->mutex("a").TryLock());
}

// The scheduler may pause a thread anywhere in a call. Here a waiter's callback pauses it, inside
// Unlock. The other thread then makes more calls than a session may leave unacknowledged.
TEST(LocalCallbacks, ThreadPausedInsideACallHoldsBackNoCallOfAnotherThread) {
  constexpr int kCycles = 2500;
  int granted = 0;
  std::latch paused(1);
  std::latch resumed(1);
  absl::StatusOr<Coordinator> coordinator = OpenLocal();
  ASSERT_OK(coordinator);
  Guard held = coordinator->mutex("a").Lock();
  ASSERT_OK(held);
  coordinator->mutex("a").Lock({}, [&](const Guard& /*guard*/) {
    paused.count_down();
    resumed.wait();
  });
  const std::jthread unlocker([&held] { EXPECT_OK(held->Unlock(absl::InfiniteDuration())); });
  paused.wait();
  for (int i = 0; i < kCycles; ++i) {
    coordinator->mutex("b").TryLock(
        [&granted](const Guard& guard) { granted += guard.ok() ? 1 : 0; });
  }
  EXPECT_EQ(granted, kCycles);
  resumed.count_down();
}

// The first lost() callback destroys the guard and both callbacks, so the second never runs.
TEST_F(ClientTest, GuardMayBeDestroyedInItsLostCallback) {
  struct Job {
    LockGuard guard;
    std::optional<std::stop_callback<std::function<void()>>> one, other;
  };
  Session session = Open();
  auto job = std::make_unique<Job>();
  job->guard = *Lock(session, "a");
  int calls = 0;
  const std::function<void()> end = [&] {
    ++calls;
    job = nullptr;
  };
  job->one.emplace(job->guard.lost(), end);
  job->other.emplace(job->guard.lost(), end);
  CutOff();
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(calls, 1);
}

TEST_F(ClientTest, IdleSessionAcknowledgesRepliesAndEventsInItsNextRenewal) {
  Session session = Open();
  for (int i = 0; i < 10; ++i) {
    Guard held = Lock(rival_, "a");
    Captured<Guard> waiting;
    session.mutex("a").Lock({}, waiting.Callback());
    *held = LockGuard();
    ASSERT_TRUE(waiting.ready());
    ASSERT_OK(*waiting);
  }
  world_.RunFor(absl::Seconds(4));  // idle, so a renewal carries the remaining acknowledgements
  const Command& last = net_->sent.back();
  ASSERT_TRUE(Is<RenewSession>(last));
  EXPECT_EQ(last.acknowledged_through, 20u);
  EXPECT_GT(last.events_seen_through, 0u);
  EXPECT_TRUE(machine_ != nullptr);
}

// An unanswered command keeps acknowledged_through from advancing, so later replies are
// acknowledged individually. If the command that carries those acknowledgements is lost, they are
// sent again.
TEST_F(ClientTest, OutOfOrderAcknowledgementsAreResentIfTheirCommandIsLost) {
  bool stuck = true;
  bool lose = true;
  Session session = Open();
  net_->fate = [&](const Command& command) {
    if (const auto* acquire = std::get_if<AcquireLock>(&command.operation)) {
      if (acquire->name == "stuck" && stuck) return Fate::kHold;
    }
    return lose && !command.acknowledged.empty() ? Fate::kLoseRequest : Fate::kPass;
  };
  Captured<Guard> first;
  session.mutex("stuck").Lock({}, first.Callback());  // sequence 1
  const Guard second = Lock(session, "b");            // sequence 2
  ASSERT_OK(second);
  Captured<Guard> third;
  session.mutex("c").Lock({}, third.Callback());  // acknowledges 2, and is lost
  EXPECT_THAT(net_->sent.back().acknowledged, ::testing::ElementsAre(2));
  lose = false;
  ASSERT_TRUE(world_.RunUntil([&] { return third.ready(); }, absl::Seconds(1)));
  EXPECT_EQ(net_->sent.back().sequence, 3u);
  EXPECT_THAT(net_->sent.back().acknowledged, ::testing::ElementsAre(2));
  EXPECT_EQ(net_->sent.back().acknowledged_through, 0u);
  net_->Release();
  EXPECT_TRUE(first.ready());
}

TEST_F(ClientTest, BlockingCallsAreRefusedOnTheLoopThreadAndInCallbacks) {
  Session session = Open();
  absl::Status refused;
  node_.loop().Post([&] { refused = session.mutex("a").Lock().status(); });
  world_.RunFor(absl::Milliseconds(1));
  EXPECT_EQ(refused.code(), absl::StatusCode::kFailedPrecondition);
  // They are also refused in a callback through which a local backend delivers an event.
  Guard held = Lock(rival_, "a");
  rival_.mutex("a").Lock({}, [&](Guard) { refused = rival_.mutex("b").TryLock().status(); });
  refused = absl::OkStatus();
  *held = LockGuard();
  EXPECT_EQ(refused.code(), absl::StatusCode::kFailedPrecondition);
}

// All reentrant guards of an owner share a token. The reply that creates another such guard may
// arrive after BreakLock has revoked the token.
TEST_F(ClientTest, ReentrantGuardWhoseGrantReplyArrivesAfterBreakLockIsInvalid) {
  Session session = Open();
  const LockOptions again{.owner = "o", .reentrant = true};
  Captured<Guard> first;
  session.mutex("a").Lock(again, first.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return first.ready(); }, absl::Seconds(5)));
  ASSERT_OK(*first);
  SetFate<AcquireLock>(Fate::kHoldReply);
  std::vector<Captured<Guard>> late(2);
  for (auto& each : late) session.mutex("a").Lock(again, each.Callback());
  Captured<absl::Status> broken;
  rival_.BreakLock("a", (*first)->token(), "stuck", absl::Seconds(5), broken.Callback());
  ASSERT_TRUE(
      world_.RunUntil([&] { return broken.ready() && !(*first)->Valid(); }, absl::Seconds(5)));
  Heal();
  while (net_->held() > 0) net_->Release();
  for (auto& each : late) {
    ASSERT_TRUE(each.ready());
    ASSERT_OK(*each);
    EXPECT_FALSE((*each)->Valid());
    EXPECT_EQ((*each)->status().code(), absl::StatusCode::kAborted);
    EXPECT_TRUE((*each)->lost().stop_requested()) << "a token requested later is already stopped";
  }
}

// BreakLock revokes "a" while its grant reply is delayed. The client must remember that, although
// 100 other locks are revoked before the reply arrives.
TEST_F(ClientTest, LockRevokedBeforeItsGrantReplyIsInvalidEvenAfterManyOtherRevocations) {
  constexpr int kOthers = 100;
  Session session = Open();
  std::vector<Guard> others;
  for (int i = 0; i < kOthers; ++i) others.push_back(Lock(session, "b" + std::to_string(i)));
  SetFate<AcquireLock>(Fate::kHoldReply);
  Captured<Guard> late;
  session.mutex("a").Lock({}, late.Callback());
  Heal();
  const auto break_lock = [this](const std::string& name) {
    Captured<absl::StatusOr<LockDescription>> seen;
    rival_.mutex(name).Inspect(absl::Seconds(5), seen.Callback());
    Captured<absl::Status> broken;
    rival_.BreakLock(name, (*seen)->holder.token, "stuck", absl::Seconds(5), broken.Callback());
    EXPECT_OK(*broken);
  };
  break_lock("a");
  for (const Guard& other : others) break_lock(other->name());
  net_->Release();
  ASSERT_OK(*late);
  EXPECT_FALSE((*late)->Valid());
  EXPECT_TRUE(IsFree(rival_, "a"));
}

// With `memory:`, an observer hears of a grant before its holder does. Here the observer's callback
// revokes that grant, and then 100 other locks of the session.
TEST_F(ClientTest, LocalLockRevokedByAnObserverOfItsGrantIsInvalidEvenAfterManyOtherRevocations) {
  constexpr int kOthers = 100;
  Session session = OpenAt(rival_);
  std::vector<Guard> others;
  others.reserve(kOthers);
  for (int i = 0; i < kOthers; ++i) others.push_back(Lock(session, absl::StrCat("b", i)));
  const auto break_lock = [this](const std::string& name, Revision token) {
    rival_.BreakLock(name, token, "stuck", absl::Seconds(5),
                     [](const absl::Status& status) { EXPECT_OK(status); });
  };
  Observer observer = rival_.mutex("a").Observe();
  ASSERT_OK(observer.Next());
  observer.Next(absl::InfiniteDuration(), [&](const absl::StatusOr<News>& news) {
    ASSERT_OK(news);
    break_lock("a", news->change.token);
    for (const Guard& other : others) break_lock(other->name(), other->token());
  });
  world_.RunFor(absl::Milliseconds(1));
  Captured<Guard> late;
  session.mutex("a").Lock({}, late.Callback());
  ASSERT_TRUE(late.ready());
  ASSERT_OK(*late);
  EXPECT_FALSE(others.back()->Valid());
  EXPECT_FALSE((*late)->Valid());
  world_.RunFor(absl::Milliseconds(1));  // runs the posted callbacks of BreakLock
}

// A try fails with kUnavailable after 5 s without an answer (include/tenure/mutex.h).
TEST_F(ClientTest, ThousandsOfUnansweredTryLocksAllReturnUnavailable) {
  Session session = Open({.ttl = absl::Seconds(60)});
  CutOff(Fate::kTimeOut);
  std::vector<Captured<Guard>> tries(5000);
  for (std::size_t i = 0; i < tries.size(); ++i) {
    session.mutex("m" + std::to_string(i)).TryLock(tries[i].Callback());
  }
  world_.RunFor(absl::Seconds(20));
  std::size_t open = 0;
  for (auto& one : tries) open += one.ready() ? 0 : 1;
  EXPECT_EQ(open, 0u) << "tries without an answer after 20 s";
  for (auto& one : tries) {
    ASSERT_EQ(one->status().code(), absl::StatusCode::kUnavailable) << one->status();
  }
  Heal();
}

// The connection is down, so the release and the close are both resent. Observers must see a
// release, not a lost session.
TEST_F(ClientTest, ReleaseIsResentBeforeTheCloseThatFollowsIt) {
  Session session = Open();
  Guard held = Lock(session, "a");
  ASSERT_OK(held);
  Observer observer = rival_.mutex("a").Observe();
  const auto next = [&] {
    Captured<absl::StatusOr<News>> news;
    observer.Next(absl::Minutes(1), news.Callback());
    EXPECT_TRUE(world_.RunUntil([&] { return news.ready(); }, absl::Minutes(2)));
    EXPECT_OK(*news);
    return std::move(**news);
  };
  EXPECT_TRUE(next().initial);
  CutOff(Fate::kLoseRequest);
  held->Unlock(absl::Seconds(5), [](const absl::Status&) {});
  session.Close(absl::Seconds(5), [](const absl::Status&) {});
  world_.RunFor(absl::Milliseconds(100));
  Heal();
  EXPECT_EQ(next().change.kind, ChangeKind::kReleased);
}

}  // namespace
}  // namespace tenure::client_internal
