// What keeps a call, a session, a backend and a Loop alive (src/client/README.md, Lifetimes).
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/fixture.h"
#include "tenure/local.h"
#include "tenure/member.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::client_internal {
namespace {

using absl::StatusCode;
using LifetimeTest = ClientTest;

// A Loop that counts the timers cancelled after `backend` was destroyed. With a real backend, which
// owns its Loop, such a cancel would be a use after free.
class WatchedLoop final : public Loop {
 public:
  explicit WatchedLoop(Loop& below) : below_(below) {}
  Instant Now() override { return below_.Now(); }
  TimerHandle At(Instant when, absl::AnyInvocable<void() &&> wake) override {
    return TimerHandle([this, timer = below_.At(when, std::move(wake))]() mutable {
      late_cancels += backend.expired() ? 1 : 0;
      timer.Cancel();
    });
  }
  void Post(absl::AnyInvocable<void() &&> work) override { below_.Post(std::move(work)); }
  void Defer(absl::AnyInvocable<void() &&> work) override { below_.Defer(std::move(work)); }
  bool OnLoop() const override { return below_.OnLoop(); }

  std::weak_ptr<Backend> backend;
  int late_cancels = 0;

 private:
  Loop& below_;
};

TEST_F(LifetimeTest, NoTimerOutlivesTheBackendWhenACancelDropsTheLastHandle) {
  const Guard held = Lock(rival_, "a");
  WatchedLoop loop(node_.loop());
  std::stop_source stop;
  absl::Status ended;
  {
    const auto backend = std::make_shared<FaultyBackend>(&loop, machine_);
    loop.backend = backend;
    Mutex mutex = Coordinator(backend).mutex("a");
    mutex.Lock({.wait = absl::Minutes(1), .cancel = stop.get_token()},
               [mutex, &ended](const Guard& guard) { ended = guard.status(); });
  }
  stop.request_stop();
  EXPECT_EQ(ended.code(), StatusCode::kCancelled);
  EXPECT_TRUE(loop.backend.expired());
  EXPECT_EQ(loop.late_cancels, 0);
}

TEST_F(LifetimeTest, TimedOutCompletionIsStoredAfterAllHandlesAreGone) {
  {
    absl::StatusOr<Begun> begun = Open().idempotency("s").Begin("k", "f");
    ASSERT_OK(begun);
    CutOff();
    EXPECT_EQ(begun->attempt.Complete("paid", absl::Seconds(1)).code(),
              StatusCode::kDeadlineExceeded);
  }
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(net_->Count<CloseSession>(), 0U);
  Heal();
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(OutcomeOf(*rival_.idempotency("s").Get("k")).value_or("lost"), "paid");
  EXPECT_EQ(rival_.Status()->sessions, 0U) << "the session closes after its outcome";
}

TEST_F(LifetimeTest, OperationRunsOnceEvenIfExecuteTimesOutWhileStoringItsResult) {
  int runs = 0;
  const auto charge = [&](Attempt&) -> absl::StatusOr<std::string> {
    if (++runs == 1) CutOff();
    return "paid";
  };
  EXPECT_EQ(
      Open({.ttl = absl::Seconds(30)}).idempotency("s").Execute("k", "f", charge).status().code(),
      StatusCode::kDeadlineExceeded);
  Heal();
  EXPECT_EQ(rival_.idempotency("s").Execute("k", "f", charge).value_or("failed"), "paid");
  EXPECT_EQ(runs, 1);
}

TEST_F(LifetimeTest, TimedOutBreakLockTakesEffectAfterAllHandlesAreGone) {
  const Guard held = Lock(rival_, "a");
  SetFate<BreakLock>(Fate::kLoseRequest);
  EXPECT_EQ(client_.BreakLock("a", held->token(), "stuck", absl::Seconds(1)).code(),
            StatusCode::kDeadlineExceeded);
  client_ = Coordinator();
  Heal();
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(held->status().code(), StatusCode::kAborted);
}

TEST_F(LifetimeTest, UnansweredCompletionKeepsItsSessionAliveOnlyUntilTheLeaseEnds) {
  std::stop_token lost;
  {
    const Session session = Open();
    lost = session.lost();
    absl::StatusOr<Begun> begun = session.idempotency("s").Begin("k", "f");
    CutOff();
    EXPECT_FALSE(begun->attempt.Complete("paid", absl::Seconds(1)).ok());
  }
  client_ = Coordinator();
  world_.RunFor(absl::Seconds(30));
  EXPECT_TRUE(lost.stop_requested());
  EXPECT_EQ(net_.use_count(), 1);
}

TEST_F(LifetimeTest, DroppingTheLastGuardSendsCloseWithoutWaitingForTheRelease) {
  Guard held = Open().mutex("a").Lock();
  CutOff();
  *held = LockGuard();
  EXPECT_EQ(net_->Count<CloseSession>(), 1U);
  world_.RunFor(absl::Seconds(20));
}

TEST_F(LifetimeTest, WatcherThatOwnsItsSessionIsDestroyedOnceTheSessionIsClosed) {
  const auto owned = std::make_shared<int>();
  Session session = Open();
  session.Watch([session, owned](SessionState) {});
  EXPECT_EQ(session.Close(), absl::OkStatus());
  session.Watch([session, owned](SessionState) {});
  world_.RunFor(absl::Milliseconds(1));
  EXPECT_EQ(owned.use_count(), 1);
}

TEST_F(LifetimeTest, RepeatedCloseFailsUntilTheClusterConfirms) {
  Session session = Open();
  CutOff();
  EXPECT_FALSE(session.Close(absl::Seconds(1)).ok());
  EXPECT_FALSE(session.Close(absl::Seconds(1)).ok());
  Heal();
  EXPECT_EQ(session.Close(), absl::OkStatus());
  world_.RunFor(absl::Seconds(1));
}

TEST_F(LifetimeTest, ShutdownWaitsForASessionDroppedInItsFinishFunction) {
  Guard held = Open().mutex("a").Lock();
  CutOff();
  world_.After(absl::Seconds(1), [this] { Heal(); });
  EXPECT_EQ(client_.Shutdown(absl::Seconds(5), [&] { *held = LockGuard(); }), absl::OkStatus());
  EXPECT_TRUE(IsFree(rival_, "a"));
  world_.RunFor(absl::Seconds(1));
}

TEST_F(LifetimeTest, ShutdownFailsWhileADroppedOrLostSessionMayHoldLocks) {
  Guard dropped = Open().mutex("a").Lock();
  const Guard lost = Open({.ttl = absl::Seconds(1)}).mutex("b").Lock();
  CutOff();
  *dropped = LockGuard();
  EXPECT_FALSE(client_.Shutdown(absl::Seconds(2)).ok());
  world_.RunFor(absl::Minutes(1));  // long enough for the background closes to give up
  EXPECT_FALSE(client_.Shutdown(absl::Seconds(2)).ok());
  Heal();
  EXPECT_EQ(client_.Shutdown(absl::Seconds(2)), absl::OkStatus());
}

TEST_F(LifetimeTest, ShutdownStillReportsAnUnclosedSessionAfterManyFailedSessionOpenings) {
  const Guard lost = client_.mutex("a").Lock();
  CutOff();
  for (int i = 0; i < 200; ++i) {
    ASSERT_FALSE(client_.mutex("b").Lock({.wait = absl::Seconds(1)}).status().ok());
  }
  EXPECT_FALSE(client_.Shutdown().ok());
  Heal();
  world_.RunFor(absl::Seconds(1));
}

TEST_F(LifetimeTest, StoppedLoopDropsTheBackendReferenceOfAnUnansweredCompletion) {
  {
    absl::StatusOr<Begun> begun = Open().idempotency("s").Begin("k", "f");
    CutOff(Fate::kHold);
    EXPECT_FALSE(begun->attempt.Complete("paid", absl::Seconds(1)).ok());
  }
  client_ = Coordinator();
  node_.Kill();
  EXPECT_EQ(net_.use_count(), 1);
}

TEST_F(LifetimeTest, CloseAfterTheLoopStoppedDoesNotDeadlockOnAWatcherThatOwnsAGuard) {
  Session session = Open();
  session.Watch([guard = Lock(session, "a")](SessionState) {});
  node_.Kill();
  session.Close(absl::Seconds(1), [](const absl::Status&) {});
  EXPECT_EQ(session.state(), SessionState::kClosed);
}

TEST_F(LifetimeTest, ShutdownFailsUntilTheClusterExpiresALostSessionWithALockDelay) {
  const Guard held = client_.mutex("a").Lock({.lock_delay = absl::Minutes(1)});
  CutOff();
  ASSERT_TRUE(world_.RunUntil([&] { return !held->Valid(); }, absl::Minutes(1)));
  Heal();
  EXPECT_EQ(client_.Shutdown(absl::Milliseconds(10)).code(), StatusCode::kUnavailable);
  EXPECT_EQ(client_.Shutdown(), absl::OkStatus());
  EXPECT_FALSE(IsFree(rival_, "a")) << "the delay applies";
}

TEST_F(LifetimeTest, CloseInShutdownsFinishFunctionDoesNotFireLost) {
  Session session = Open();
  const Guard held = Lock(session, "a");
  const std::stop_token lost = held->lost();
  const auto finish = [&] { EXPECT_EQ(session.Close(), absl::OkStatus()); };
  EXPECT_EQ(client_.Shutdown(absl::Seconds(5), finish), absl::OkStatus());
  EXPECT_FALSE(lost.stop_requested());
  EXPECT_FALSE(session.lost().stop_requested());
}

TEST_F(LifetimeTest, ShutdownEndsThePauseBetweenCampaignsAtOnce) {
  net_->script = Reply{.code = ReplyCode::kLimit};
  SetFate<Campaign>(Fate::kScript);
  Captured<absl::Status> ran;
  client_.election("e").Run({}, [](const Leadership&, const Election::Again&) {}, ran.Callback());
  world_.RunFor(absl::Seconds(3));
  EXPECT_EQ(client_.Shutdown(), absl::OkStatus());
  ASSERT_TRUE(world_.RunUntil([&] { return ran.ready(); }, absl::Milliseconds(1)));
  EXPECT_EQ(ran->code(), StatusCode::kCancelled);
}

TEST_F(LifetimeTest, BackendShutdownCancelsQueuedWaits) {
  const Guard held = Lock(rival_, "a");
  Captured<Guard> waiting;
  rival_.mutex("a").Lock({}, waiting.Callback());
  machine_->Shutdown();
  ASSERT_TRUE(waiting.ready());
  EXPECT_EQ(waiting->status().code(), StatusCode::kCancelled);
}

TEST_F(LifetimeTest, BackendShutdownCancelsAnOpeningThatAwaitsItsFirstRenewal) {
  CutOff(Fate::kHold);
  Captured<Guard> waiting;
  client_.mutex("a").Lock({}, waiting.Callback());
  world_.RunFor(absl::Seconds(5));
  net_->Release();  // answers OpenSession so late that the first renewal is due
  ASSERT_EQ(net_->Count<RenewSession>(), 1U);
  Heal();
  machine_->Shutdown();
  ASSERT_TRUE(world_.RunUntil([&] { return waiting.ready(); }, absl::Minutes(1)));
  EXPECT_EQ(waiting->status().code(), StatusCode::kCancelled);
}

TEST_F(LifetimeTest, ObserverDoesNotRetryAFailedPreconditionFromOpenSession) {
  net_->script = absl::FailedPreconditionError("another cluster");
  SetFateOfFirst<OpenSession>(100, Fate::kScript);
  EXPECT_EQ(client_.mutex("a").Observe().Next().status(), net_->script.status());
  EXPECT_EQ(net_->Count<OpenSession>(), 1U);
}

// A cluster of three, whose first member is the service under test.
class MemberLifetimeTest : public ::testing::Test {
 protected:
  MemberLifetimeTest() {
    for (const char* name : {"n1", "n2", "n3"}) {
      members_.push_back(
          world_.AddNode(name)
              .StartMember({.id = name, .cluster = "n1=n1:1,n2=n2:1,n3=n3:1", .assert_new = true})
              .value());
    }
    rival_ = members_[1]->coordinator();
    EXPECT_OK(rival_.mutex("ready").Lock());
    EXPECT_OK(rival_.TransferLeadership("n2"));
  }
  Member& member() { return *members_[0]; }

  tenure::testing::World world_{1};
  std::vector<std::unique_ptr<Member>> members_;
  Coordinator rival_;
};

TEST_F(MemberLifetimeTest, MemberStopCancelsAQueuedLockRequestAtOnce) {
  const Guard held = rival_.mutex("a").Lock();
  Mutex mutex = member().coordinator().mutex("a");
  Captured<Guard> waiting;
  mutex.Lock({}, waiting.Callback());
  world_.RunFor(absl::Seconds(1));
  member().Stop();
  ASSERT_TRUE(world_.RunUntil([&] { return waiting.ready(); }, absl::Milliseconds(1)));
  EXPECT_EQ(waiting->status().code(), StatusCode::kCancelled);
}

TEST_F(MemberLifetimeTest, LockRequestOfACoordinatorCreatedDuringMemberShutdownIsCancelled) {
  Guard late;
  const auto finish = [&] { late = member().coordinator().mutex("a").Lock(); };
  EXPECT_EQ(member().Shutdown(absl::Seconds(10), finish), absl::OkStatus());
  EXPECT_EQ(late.status().code(), StatusCode::kCancelled);
  EXPECT_OK(rival_.mutex("a").TryLock());
}

TEST_F(MemberLifetimeTest, ShutdownFreesLocksThatADroppedCoordinatorFailedToRelease) {
  {
    const Coordinator coordinator = member().coordinator();
    const Guard held = coordinator.mutex("a").Lock();
    coordinator.backend()->Shutdown();  // so the release and the close below fail
  }
  world_.RunFor(absl::Seconds(1));
  ASSERT_FALSE(rival_.mutex("a").TryLock().status().ok());
  EXPECT_EQ(member().Shutdown(absl::Seconds(20)), absl::OkStatus());
  EXPECT_OK(rival_.mutex("a").TryLock());
}

TEST_F(MemberLifetimeTest, CoordinatorOfAnInheritedMemberRefusesCallsInAForkedChild) {
  const auto child = [this] {
    alarm(kPatienceSeconds);
    Coordinator coordinator = member().coordinator();
    const bool refused =
        absl::IsFailedPrecondition(coordinator.mutex("a").Observe().Next().status()) &&
        absl::IsFailedPrecondition(coordinator.election("e").Run({}, [](Leadership&) {}));
    _exit(refused ? 0 : 1);
  };
  EXPECT_EXIT(child(), ::testing::ExitedWithCode(0), "");
}

// Waits for a held lock on a second thread, so that one thread sleeps and the other must wake it.
void HandOverBetweenThreads(Coordinator& coordinator) {
  Mutex mutex = coordinator.mutex("a");
  Guard held = mutex.Lock();
  std::thread waiter([&] { (void)mutex.Lock(); });
  while (mutex.Inspect()->waiting == 0) std::this_thread::yield();
  (void)held->Unlock();
  waiter.join();
}

TEST(ExitDeathTest, BlockingCallsWorkInTheDestructorsOfStatics) {
  struct Service {
    ~Service() {
      for (int i = 0; i < 100; ++i) HandOverBetweenThreads(coordinator);
    }
    Coordinator coordinator = *OpenLocal();
  };
  const auto process = [] {
    alarm(kPatienceSeconds);
    static Service service;
    for (int i = 0; i < 100; ++i) HandOverBetweenThreads(service.coordinator);
    std::exit(0);  // NOLINT(concurrency-mt-unsafe): the test needs exit() to destroy the statics
  };
  EXPECT_EXIT(process(), ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace tenure::client_internal
