// What a C++ programmer writes first: functions under a lock, threads that share a StdLockable,
// waits through an outage, and errors that a key must not store.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "client/fixture.h"
#include "tenure/errors.h"
#include "tenure/http/types.h"
#include "tenure/idempotency.h"
#include "tenure/kept_locks.h"
#include "tenure/lock_set.h"
#include "tenure/lockable.h"
#include "tenure/semaphore.h"

namespace tenure::client_internal {
namespace {

using namespace std::chrono_literals;
using absl::Seconds;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Text = absl::StatusOr<std::string>;

class HabitsTest : public ClientTest {
 protected:
  HabitsTest() {
    client_ = Coordinator(net_, {.log_record = [this](const LogRecord& record) { Note(record); }});
  }
  void Note(const LogRecord& record) {
    const std::string& event = record.fields.at(0).value;
    if (event != "calls_wait" && event != "calls_served") events_.push_back(event);
  }
  void Break(const std::string& name) {
    ASSERT_OK(rival_.BreakLock(name, rival_.mutex(name).Inspect()->holder.token, "stuck"));
  }
  void Outage() {
    CutOff();
    world_.RunFor(Seconds(15));
    Heal();
    world_.RunFor(Seconds(5));
  }

  std::vector<std::string> events_;
};

// ---- Temporary guards

template <typename Result>
concept NeedsAVariable =
    requires(Result kept) { kept.ok(); } && !requires(Result made) { std::move(made).ok(); };
template <typename... Results>
constexpr bool AllNeedAVariable(const Results&... /*results*/) {
  return (NeedsAVariable<Results> && ...);
}

TEST_F(HabitsTest, OkOfATemporaryGuardDoesNotCompile) {
  const Mutex m;
  const SharedMutex s;
  const Semaphore p;
  EXPECT_TRUE(AllNeedAVariable(
      m.Lock(), m.TryLock(), m.TryLockFor(1s), s.Lock(), s.TryLock(), s.TryLockFor(1s),
      s.LockShared(), s.TryLockShared(), s.TryLockSharedFor(1s), p.Acquire(), p.TryAcquire(),
      p.TryAcquireFor(1s), Coordinator().AcquireAll({}), Session().AcquireAll({}, {}),
      KeptLocks().Lock("a"), Election().Campaign(), Election().Campaign("value"),
      IdempotencyStore().Begin("k", "")));
}

TEST_F(HabitsTest, GuardMovesBetweenItsResultAndAStatusOr) {
  absl::StatusOr<LockGuard> typed = client_.mutex("a").Lock();
  auto deduced = client_.mutex("b").Lock();
  deduced = std::move(typed);
  EXPECT_EQ(deduced->name(), "a");
  typed = client_.mutex("b").Lock();
  deduced = absl::UnavailableError("");
  EXPECT_TRUE(IsFree(rival_, "a"));
  EXPECT_FALSE(IsFree(rival_, "b"));
}

TEST_F(HabitsTest, WithLockPassesOnTheResultOfAnInnerLock) {
  const auto next = [&] {
    return client_.mutex("a").WithLock([&] { return client_.mutex("b").TryLock(); });
  };
  const absl::StatusOr<LockGuard> first = next();
  EXPECT_EQ(first->name(), "b");
  EXPECT_TRUE(absl::IsAborted(next().status()));
}

// ---- WithLock

TEST_F(HabitsTest, WithLockRunsItsFunctionOnlyUnderTheLock) {
  const Mutex mutex = client_.mutex("a");
  EXPECT_EQ(mutex.WithLock([&] { return IsFree(rival_, "a"); }), absl::StatusOr<bool>(false));
  EXPECT_OK(mutex.WithLock([](const LockGuard& guard) { EXPECT_TRUE(guard.Valid()); }));
  EXPECT_EQ(mutex.WithLock([] { return absl::NotFoundError("own"); }), absl::NotFoundError("own"));
  EXPECT_THROW(mutex.WithLock([] { throw std::runtime_error(""); }).IgnoreError(),
               std::runtime_error);
  const Guard held = Lock(rival_, "a");
  const absl::Status busy = mutex.WithLock([] { ADD_FAILURE(); }, {.wait = Seconds(1)});
  EXPECT_EQ(busy.code(), absl::StatusCode::kAborted);
  EXPECT_EQ(mutex.TryLockFor(1s).status().code(), absl::StatusCode::kAborted);
}

TEST_F(HabitsTest, WithLockMarksAFailureAfterALoss) {
  const absl::Status failure = client_.mutex("a").WithLock([&] {
    Break("a");
    return absl::NotFoundError("own");
  });
  EXPECT_TRUE(absl::IsNotFound(failure));
  EXPECT_TRUE(IsOwnershipLost(failure));
}

TEST_F(HabitsTest, WithLockReportsALossAlsoIfItsEventIsLate) {
  for (const bool is_late : {false, true}) {
    net_->hold_events = is_late;
    const Text result = client_.mutex("a").WithLock([&]() -> Text {
      Break("a");
      return "done";
    });
    EXPECT_EQ(result.status().code(), absl::StatusCode::kUnknown);
    EXPECT_TRUE(IsOwnershipLost(result.status()));
  }
}

// The session's table of grants grows and shrinks meanwhile.
TEST_F(HabitsTest, BreakFindsItsGrantAmongThousands) {
  std::vector<Guard> guards;
  for (int i = 0; i < 3000; ++i) guards.push_back(Lock(client_, std::to_string(i)));
  const auto count_valid = [&] {
    return std::ranges::count_if(guards, [](const Guard& guard) { return guard->Valid(); });
  };
  Break("2999");
  EXPECT_FALSE(guards.back()->Valid());
  EXPECT_EQ(count_valid(), 2999);
  guards.resize(3);
  Break("1");
  EXPECT_FALSE(guards[1]->Valid());
  EXPECT_EQ(count_valid(), 2);
}

// ---- Shares

TEST_F(HabitsTest, CallbackThatUpgradesItsOwnShareWaitsAndIsWarnedOfOnce) {
  const SharedMutex mutex = client_.shared_mutex("a");
  Captured<Guard> share, first, second;
  mutex.LockShared({}, share.Callback());
  mutex.Lock({}, first.Callback());
  mutex.Lock({}, second.Callback());
  world_.RunFor(Seconds(4));
  EXPECT_THAT(events_, IsEmpty());
  world_.RunFor(Seconds(20));
  EXPECT_THAT(events_, ElementsAre("upgrade_waits"));
  EXPECT_FALSE(first.ready());
  *share = LockGuard();
  ASSERT_TRUE(first.ready());
  EXPECT_OK(*first);
}

TEST_F(HabitsTest, WriterBehindAnotherSessionsShareGetsNoWarning) {
  const Guard other = rival_.shared_mutex("a").LockShared();
  Captured<Guard> share, writer;
  client_.shared_mutex("a").LockShared({}, share.Callback());
  client_.mutex("a").Lock({}, writer.Callback());
  world_.RunFor(Seconds(1));
  *share = LockGuard();
  world_.RunFor(Seconds(20));
  EXPECT_FALSE(writer.ready());
  EXPECT_THAT(events_, IsEmpty());
}

TEST_F(HabitsTest, ThreadThatHasDowngradedAKeptLockIsRefusedTheExclusiveLock) {
  const KeptLocks kept(client_, {.keep = absl::Hours(1)});
  kept.Keep(*kept.Lock("a"));
  Guard reused = kept.Lock("a");
  ASSERT_OK(client_.shared_mutex("a").Downgrade(*reused));
  EXPECT_TRUE(IsTransientConflict(client_.mutex("a").TryLockFor(1s).status()));
}

// The lock is granted under an owner of its own, so the cluster sees no conflict.
TEST_F(HabitsTest, ThreadThatHasDowngradedALockForWhichItWaitedIsRefusedWithoutARequest) {
  const SharedMutex mutex = client_.shared_mutex("a");
  Captured<Guard> share;
  mutex.LockShared({}, share.Callback());
  world_.After(Seconds(1), [&] { *share = LockGuard(); });
  Guard guard = mutex.Lock();
  ASSERT_OK(mutex.Downgrade(*guard));
  const std::size_t requests = net_->Count<AcquireLock>();
  EXPECT_TRUE(IsTransientConflict(mutex.TryLockFor(1s).status()));
  EXPECT_TRUE(IsTransientConflict(client_.AcquireAll({{"b"}, {"a"}}, {.wait = 1s}).status()));
  EXPECT_TRUE(IsTransientConflict(
      client_.idempotency("s").Begin("k", "", {.wait = 1s, .lock = "a"}).status()));
  EXPECT_EQ(net_->Count<AcquireLock>(), requests);
  EXPECT_EQ(net_->Count<AcquireAll>() + net_->Count<Begin>(), 0u);
  *guard = LockGuard();
  EXPECT_OK(mutex.TryLockFor(1s));
}

TEST_F(HabitsTest, ThreadThatHasDowngradedACallbacksLockIsRefusedTheExclusiveLock) {
  Guard guard = Lock(client_, "a");
  ASSERT_OK(client_.shared_mutex("a").Downgrade(*guard));
  EXPECT_TRUE(IsTransientConflict(client_.mutex("a").TryLockFor(1s).status()));
}

TEST_F(HabitsTest, ThreadWithAShareUnderAnOwnerIsRefusedOnlyARequestWithoutOne) {
  const SharedMutex mutex = client_.shared_mutex("a");
  const Guard share = mutex.LockShared({.owner = "reader"});
  EXPECT_TRUE(IsTransientConflict(mutex.TryLockFor(1s).status()));
  EXPECT_TRUE(absl::IsAborted(mutex.Lock({.wait = 1s, .owner = "writer"}).status()));
  EXPECT_OK(mutex.TryLockSharedFor(1s));
  EXPECT_OK(client_.mutex("b").TryLockFor(1s));
}

TEST_F(HabitsTest, ThreadWhoseShareWasBrokenGetsTheExclusiveLock) {
  const Guard share = client_.shared_mutex("a").LockShared();
  ASSERT_OK(rival_.BreakLock("a", share->token(), "stuck"));
  EXPECT_OK(client_.mutex("a").TryLockFor(1min));
}

TEST_F(HabitsTest, ThreadWithAShareStillGetsAStoredOutcome) {
  const IdempotencyStore store = client_.idempotency("s");
  const auto pay = [](Attempt&) { return "paid"; };
  ASSERT_OK(store.Execute("k", "", pay, {.lock = "a"}));
  const Guard share = client_.shared_mutex("a").LockShared();
  EXPECT_EQ(store.Execute("k", "", pay, {.lock = "a"}), Text("paid"));
  EXPECT_TRUE(absl::IsAlreadyExists(store.Execute("k", "other", pay, {.lock = "a"}).status()));
}

TEST_F(HabitsTest, EndlessWaitQueuesAnewWhetherItsTimerOrAnotherCallNoticesTheLapse) {
  for (const bool is_timer_first : {true, false}) {
    Guard held = Lock(rival_, "a");
    Captured<Guard> wait;
    client_.mutex("a").Lock({}, wait.Callback());
    world_.RunFor(Seconds(1));
    net_->hold_events = true;
    node_.Pause();
    world_.RunFor(Seconds(15));
    node_.Resume();
    net_->hold_events = false;
    if (is_timer_first) world_.RunFor(absl::Milliseconds(1));
    client_.mutex("a").TryLock([](const Guard&) {});
    world_.RunFor(Seconds(3));
    EXPECT_FALSE(wait.ready()) << is_timer_first;
    held = LockGuard();
    ASSERT_TRUE(world_.RunUntil([&] { return wait.ready(); }, Seconds(3)));
    EXPECT_OK(*wait);
  }
}

TEST_F(HabitsTest, EndlessWaitQueuesAnewIfItsGrantCameDuringAPauseThatOutlastedTheLease) {
  Guard held = Lock(rival_, "a");
  Captured<Guard> wait;
  client_.mutex("a").Lock({}, wait.Callback());
  world_.RunFor(Seconds(1));
  net_->hold_events = true;
  node_.Pause();
  held = LockGuard();
  world_.RunFor(Seconds(15));
  held = Lock(rival_, "a");
  node_.Resume();
  net_->ReleaseEvents();
  world_.RunFor(Seconds(3));
  EXPECT_FALSE(wait.ready());
  held = LockGuard();
  ASSERT_TRUE(world_.RunUntil([&] { return wait.ready(); }, Seconds(3)));
  EXPECT_TRUE((*wait).value().Valid());
}

TEST_F(HabitsTest, UncontendedMutexSendsNoOwner) {
  ASSERT_OK(client_.mutex("a").Lock());
  for (const Command& command : net_->sent) {
    const auto* const lock = std::get_if<AcquireLock>(&command.operation);
    EXPECT_TRUE(lock == nullptr || lock->owner.empty());
  }
}

// ---- StdLockable

TEST_F(HabitsTest, NextThreadWaitsForTheUnlockOfAHolderThatHasLostTheLock) {
  StdLockable lockable(client_.mutex("a"));
  lockable.lock();
  const Revision first = lockable.token();
  Revision second = 0;
  bool has_tried = false;
  node_.Run([&] {
    has_tried = !lockable.try_lock_for(2s);
    lockable.lock();
    second = lockable.token();
  });
  world_.RunFor(Seconds(1));
  Break("a");
  world_.RunFor(Seconds(10));
  EXPECT_TRUE(has_tried);
  EXPECT_EQ(second, 0u);
  EXPECT_EQ(lockable.token(), first);
  EXPECT_FALSE(lockable.Valid());
  EXPECT_TRUE(IsFree(rival_, "a"));
  lockable.unlock();
  world_.RunFor(Seconds(1));
  EXPECT_GT(second, first);
  EXPECT_TRUE(lockable.Valid());
}

TEST_F(HabitsTest, StopRequestEndsTheWaitForAnOldHolder) {
  std::stop_source stop;
  StdLockable lockable(client_.mutex("a"), {.cancel = stop.get_token()});
  lockable.lock();
  Break("a");
  absl::Status error;
  node_.Run([&] {
    try {
      lockable.lock();
    } catch (const LockError& thrown) {
      error = thrown.status();
    }
  });
  world_.RunFor(Seconds(1));
  stop.request_stop();
  world_.RunFor(Seconds(1));
  EXPECT_EQ(error.code(), absl::StatusCode::kCancelled);
}

TEST_F(HabitsTest, HolderLocksAgainAfterALossAlsoBehindAReader) {
  StdLockable lockable(client_.mutex("a"));
  lockable.lock();
  Break("a");
  Captured<Guard> share;
  client_.shared_mutex("a").LockShared({}, share.Callback());
  world_.After(Seconds(1), [&] { *share = LockGuard(); });
  lockable.lock();
  EXPECT_TRUE(lockable.Valid());
  lockable.unlock();
  EXPECT_TRUE(IsFree(rival_, "a"));
}

TEST_F(HabitsTest, InnerUnlockAfterALossLetsNoOtherThreadIn) {
  StdLockable lockable(client_.mutex("a"), {.owner = "job", .reentrant = true});
  lockable.lock();
  const Revision outer = lockable.token();
  Break("a");
  lockable.lock();
  EXPECT_TRUE(lockable.Valid());
  lockable.unlock();
  EXPECT_EQ(lockable.token(), outer);
  EXPECT_FALSE(lockable.Valid());
  lockable.unlock();
  EXPECT_EQ(lockable.token(), 0u);
}

TEST_F(HabitsTest, TimedTryAfterItsDeadlineDoesNotThrowInAnOutage) {
  StdLockable lockable(client_.mutex("a"));
  CutOff();
  EXPECT_FALSE(lockable.try_lock_for(-1ms));
  EXPECT_THROW(lockable.try_lock(), LockError);
}

TEST_F(HabitsTest, TimedTryFollowsAClockThatIsSetBack) {
  struct SlowClock : std::chrono::system_clock {
    using time_point = std::chrono::time_point<SlowClock, duration>;
    static time_point now() {
      return time_point(
          absl::ToChronoNanoseconds(std::min(world()->now() / 2, Seconds(5)) +
                                    std::max(world()->now() - Seconds(10), absl::ZeroDuration())) +
          1h);
    }
    static testing::World*& world() {
      static testing::World* world = nullptr;
      return world;
    }
  };
  SlowClock::world() = &world_;
  const Guard held = Lock(rival_, "a");
  const SlowClock::time_point deadline = SlowClock::now() + 10s;
  EXPECT_FALSE(StdLockable(client_.mutex("a")).try_lock_until(deadline));
  EXPECT_GE(SlowClock::now(), deadline);
}

// ---- An outage

TEST_F(HabitsTest, WaitsGoOnInTheNextImplicitSessionWithTheirRemainingTime) {
  Guard held = Lock(rival_, "a");
  Guard permit = rival_.semaphore("s", 1).Acquire();
  absl::StatusOr<Begun> attempt = rival_.idempotency("s").Begin("k", "");
  const KeptLocks kept(client_, {.keep = absl::Hours(1)});
  kept.Keep(*kept.Lock("idle"));
  ASSERT_EQ(kept.counts().idle, 1u);
  Captured<Guard> lock, acquired, timed;
  Captured<absl::StatusOr<LockSetGuard>> set;
  Captured<absl::StatusOr<Begun>> begun;
  client_.mutex("a").Lock({}, lock.Callback());
  client_.mutex("a").Lock({.wait = Seconds(25)}, timed.Callback());
  client_.semaphore("s", 1).Acquire({}, acquired.Callback());
  client_.AcquireAll({{"a"}, {"b"}}, {}, set.Callback());
  client_.idempotency("s").Begin("k", "", {.wait = absl::Hours(1)}, begun.Callback());
  Outage();
  EXPECT_FALSE(timed.ready());
  world_.RunFor(Seconds(6));
  ASSERT_TRUE(timed.ready());
  EXPECT_EQ(timed->status().code(), absl::StatusCode::kAborted);

  held = absl::CancelledError();
  permit = absl::CancelledError();
  attempt = absl::CancelledError();
  world_.RunFor(Seconds(1));
  ASSERT_TRUE(lock.ready() && acquired.ready() && begun.ready());
  EXPECT_OK(*lock);
  EXPECT_OK(*acquired);
  EXPECT_OK(*begun);
  *lock = LockGuard();
  world_.RunFor(Seconds(1));
  ASSERT_TRUE(set.ready());
  EXPECT_OK(*set);
}

TEST_F(HabitsTest, WaitFailsIfAnySessionOfItsCoordinatorHeldSomething) {
  const Guard held = Lock(rival_, "a");
  for (const int ttl_s :
       {0, 2, 60}) {  // the implicit session, one that ends sooner, one that lasts
    Session other = Open({.ttl = Seconds(ttl_s == 0 ? 1 : ttl_s)});
    Guard relied_on = ttl_s == 0 ? Lock(client_, "b") : Lock(other, "b");
    Captured<Guard> lock;
    client_.mutex("a").Lock({}, lock.Callback());
    world_.After(Seconds(5), [&] {
      if (!relied_on->Valid()) relied_on = LockGuard();
    });
    Outage();
    ASSERT_TRUE(lock.ready()) << ttl_s;
    EXPECT_TRUE(IsOwnershipLost(lock->status())) << ttl_s;
  }
}

TEST_F(HabitsTest, ExplicitSessionStillEndsItsWaits) {
  const Guard held = Lock(rival_, "a");
  Session session = Open();
  Captured<Guard> lock;
  session.mutex("a").Lock({}, lock.Callback());
  Outage();
  ASSERT_TRUE(lock.ready());
  EXPECT_TRUE(IsOwnershipLost(lock->status()));
}

// ---- Keys

TEST_F(HabitsTest, ConflictsThatPassAreNotStored) {
  const auto execute = [&](const char* key, auto acquire) {
    return client_.idempotency("s").Execute(key, "", [&](Attempt&) -> Text {
      const Guard guard = acquire();
      return guard.ok() ? Text("done") : guard.status();
    });
  };
  const auto as_lock = [&] { return client_.mutex("s").Lock(); };
  const auto upgrade = [&] { return client_.mutex("a").Lock(); };
  {
    const Guard permit = rival_.semaphore("s", 2).Acquire();
    const Guard share = client_.shared_mutex("a").LockShared();
    for (const Text& refused : {execute("kind", as_lock), execute("share", upgrade)}) {
      EXPECT_EQ(refused.status().code(), absl::StatusCode::kFailedPrecondition);
      EXPECT_TRUE(IsTransientConflict(refused.status()));
      EXPECT_FALSE(MayRetry(refused.status()));
    }
  }
  EXPECT_OK(execute("kind", as_lock));
  EXPECT_OK(execute("share", upgrade));
}

class BeginBehindShareTest : public HabitsTest {
 protected:
  BeginBehindShareTest() {
    client_.shared_mutex("a").LockShared({}, share_.Callback());
    world_.RunFor(Seconds(1));
  }
  void BeginWithLock(absl::Duration wait) {
    client_.idempotency("s").Begin("k", "", {.wait = wait, .lock = "a"}, begun_.Callback());
  }
  void ReleaseShare() {
    *share_ = LockGuard();
    world_.RunFor(Seconds(1));
  }

  Captured<Guard> share_;
  Captured<absl::StatusOr<Begun>> begun_;
};

TEST_F(BeginBehindShareTest, ShareEndsWhileTheRefusalIsUnderWay) {
  SetFateOfFirst<Begin>(1, Fate::kHoldReply);
  BeginWithLock(Seconds(30));
  ReleaseShare();
  net_->Release();
  world_.RunFor(Seconds(1));
  ASSERT_TRUE(begun_.ready());
  EXPECT_OK(begun_->status());
}

TEST_F(BeginBehindShareTest, WaitGoesOnAfterAnOutage) {
  Guard other = rival_.shared_mutex("a").LockShared();
  BeginWithLock(absl::Hours(1));
  world_.RunFor(Seconds(1));
  ReleaseShare();
  Outage();
  EXPECT_FALSE(begun_.ready());
  other = LockGuard();
  world_.RunFor(Seconds(1));
  ASSERT_TRUE(begun_.ready());
  EXPECT_OK(begun_->status());
}

TEST_F(BeginBehindShareTest, WaitThatEndsLooksForTheOutcome) {
  BeginWithLock(Seconds(5));
  world_.RunFor(Seconds(1));
  ASSERT_OK(rival_.idempotency("s").Begin("k", "")->attempt.Complete("booked"));
  world_.RunFor(Seconds(5));
  ASSERT_TRUE(begun_.ready());
  EXPECT_EQ(begun_->value().state, Begun::State::kDone);
}

TEST_F(BeginBehindShareTest, WaitThatOutlastsItsSessionLooksForTheOutcome) {
  const Guard other = rival_.shared_mutex("a").LockShared();
  BeginWithLock(Seconds(40));
  world_.RunFor(Seconds(1));
  ReleaseShare();
  Outage();
  ASSERT_OK(rival_.idempotency("s").Begin("k", "")->attempt.Complete("booked"));
  world_.RunFor(Seconds(25));
  ASSERT_TRUE(begun_.ready());
  EXPECT_EQ(begun_->value().state, Begun::State::kDone);
}

TEST_F(HabitsTest, RefusalToForgetARunningKeyIsTransient) {
  const absl::StatusOr<Begun> running = rival_.idempotency("s").Begin("k", "");
  EXPECT_TRUE(IsTransientConflict(client_.idempotency("s").Forget("k")));
}

TEST_F(HabitsTest, KeyThatIsAttemptedWithoutTheLockIsRefusedAtOnce) {
  const absl::StatusOr<Begun> plain = client_.idempotency("s").Begin("k", "");
  Captured<Guard> held;
  client_.mutex("a").Lock({}, held.Callback());
  world_.RunFor(Seconds(1));
  EXPECT_TRUE(absl::IsFailedPrecondition(
      client_.idempotency("s").Begin("k", "", {.wait = Seconds(30), .lock = "a"}).status()));
}

TEST_F(HabitsTest, DuplicateBehindAnotherOrderLooksForItsOutcomeOnceMore) {
  const IdempotencyStore store = client_.idempotency("s");
  Guard gate = Lock(rival_, "user");
  Captured<absl::StatusOr<Begun>> first, other, duplicate, reused;
  const BeginOptions options = {.wait = Seconds(5), .lock = "user"};
  store.Begin("1", "f", options, first.Callback());
  store.Begin("2", "f", options, other.Callback());
  store.Begin("1", "f", options, duplicate.Callback());
  store.Begin("1", "another", options, reused.Callback());
  world_.RunFor(Seconds(1));
  gate = LockGuard();
  ASSERT_OK((*first)->attempt.Complete("booked"));
  world_.RunFor(Seconds(5));
  ASSERT_OK(*duplicate);
  EXPECT_EQ((*duplicate)->outcome.result, Text("booked"));
  EXPECT_EQ(reused->status().code(), absl::StatusCode::kAlreadyExists);
}

// ---- Others

TEST_F(HabitsTest, MemoryWarnsOnceOfABlockingCallInACallback) {
  const Coordinator memory(machine_, {.log_record = [this](const LogRecord& each) { Note(each); }});
  ASSERT_OK(memory.mutex("a").Lock());
  EXPECT_THAT(events_, IsEmpty());
  for (int i = 0; i < 2; ++i)
    memory.mutex("a").Lock({}, [&](const Guard&) { EXPECT_OK(memory.mutex("b").Lock()); });
  EXPECT_THAT(events_, ElementsAre("misplaced_call"));
}

template <typename Body>
constexpr bool kIsBody =
    requires(http::Request request) { request.set_body(std::declval<Body>()); };
static_assert(kIsBody<std::string_view> && kIsBody<absl::string_view> && kIsBody<std::string&> &&
              kIsBody<const std::string&> && kIsBody<const char*> && kIsBody<std::string>);

TEST(HttpRequest, OwnsItsBody) {
  std::string read = "cents=100";
  const http::Request request = {.body = read};
  read = "cents=999";
  EXPECT_EQ(request.body, "cents=100");
}

}  // namespace
}  // namespace tenure::client_internal
