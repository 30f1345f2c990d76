// Lock sets, reentrant locks and deadlock detection.
#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "conformance/conformance.h"
#include "gmock/gmock.h"
#include "tenure/errors.h"
#include "tenure/fencing.h"
#include "tenure/lock_set.h"
#include "tenure/mutex.h"
#include "tenure/session.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::conformance {
namespace {

using Guard = absl::StatusOr<LockGuard>;
using Set = absl::StatusOr<LockSetGuard>;
using ::testing::HasSubstr;

// Waits until the lock has `count` waiters.
TEST_P(Conformance, AcquireAllTakesAllLocksOrNone) {
  Guard b = two().mutex("b").Lock({.wait = kPatience});
  ASSERT_OK(b);
  const Set none = one().AcquireAll({{"a"}, {"b"}}, {.wait = absl::ZeroDuration()});
  EXPECT_EQ(none.status().code(), absl::StatusCode::kAborted) << none.status();
  EXPECT_THAT(none.status().message(), HasSubstr("b is held by"));
  EXPECT_OK(two().mutex("a").Lock({.wait = kPatience})) << "the refused set holds no lock";
  Awaited<Set> waiting;
  one().AcquireAll({{"a"}, {"b", LockMode::kShared}}, {}, waiting.Callback());
  AwaitWaiters(two(), "b", 1);
  EXPECT_FALSE(two().mutex("a").TryLock().status().ok())
      << "a later request must not overtake the set";
  EXPECT_OK(b->Unlock(kPatience));
  Set both = waiting.Get();
  ASSERT_OK(both);
  ASSERT_EQ(both->size(), 2u);
  EXPECT_TRUE(both->Valid());
  EXPECT_GT(both->token(), b->token());
  EXPECT_EQ((*both)[0].token(), both->token());
  EXPECT_EQ((*both)[1].name(), "b");
  const Guard reader = two().shared_mutex("b").LockShared({.wait = kPatience});
  ASSERT_OK(reader);
  FencingGate gate;
  EXPECT_OK(gate.Admit(reader->fence()));
  EXPECT_OK(gate.Admit((*both)[1].fence()));
  EXPECT_OK(both->Unlock(kPatience));
  EXPECT_EQ(both->size(), 0u);
  EXPECT_EQ(both->Unlock(kPatience).code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_OK(two().mutex("a").Lock({.wait = kPatience}));
}

TEST_P(Conformance, LockSetsInOppositeOrdersDoNotDeadlock) {
  constexpr std::size_t kRounds = 5;
  std::vector<Awaited<Revision>> all(2 * kRounds);
  // Each set is released as soon as it is granted. A deadlock would make Get() time out.
  const auto ask = [](Coordinator& on, std::vector<LockInSet> locks, Awaited<Revision>& got) {
    on.AcquireAll(std::move(locks), {}, [callback = got.Callback()](const Set& set) mutable {
      EXPECT_OK(set);
      callback(set.ok() ? set->token() : 0);
    });
  };
  for (std::size_t i = 0; i < kRounds; ++i) {
    ask(one(), {{"a"}, {"b"}, {"c"}}, all[2 * i]);
    ask(two(), {{"c"}, {"b"}, {"a"}}, all[2 * i + 1]);
  }
  std::set<Revision> tokens;
  for (Awaited<Revision>& each : all) tokens.insert(each.Get());
  EXPECT_EQ(tokens.size(), all.size());
}

TEST_P(Conformance, L14_CancelledLockSetLeavesAllItsLocksFree) {
  Guard b = two().mutex("b").Lock({.wait = kPatience});
  ASSERT_OK(b);
  std::stop_source stop;
  Awaited<Set> waiting;
  one().AcquireAll({{"a"}, {"b"}}, {.cancel = stop.get_token()}, waiting.Callback());
  AwaitWaiters(two(), "b", 1);
  stop.request_stop();
  EXPECT_EQ(waiting.Get().status().code(), absl::StatusCode::kCancelled);
  EXPECT_OK(b->Unlock(kPatience));
  EXPECT_OK(two().mutex("a").Lock({.wait = kPatience}));
  EXPECT_OK(two().mutex("b").Lock({.wait = kPatience}));
}

TEST_P(Conformance, LosingOneLockOfASetKeepsTheOthers) {
  Set set = one().AcquireAll({{"a"}, {"b"}}, {.wait = kPatience});
  ASSERT_OK(set);
  Awaited<int> lost;
  const std::stop_callback on_lost(set->lost(), [&] { lost.Callback()(1); });
  Awaited<absl::Status> broken;
  two().BreakLock("b", set->token(), "", kPatience, broken.Callback());
  EXPECT_OK(broken.Get());
  lost.Get();
  EXPECT_FALSE(set->Valid());
  EXPECT_FALSE((*set)[1].Valid());
  EXPECT_TRUE((*set)[0].Valid());
  EXPECT_FALSE(two().mutex("a").TryLock().status().ok());
  EXPECT_OK(two().mutex("b").Lock({.wait = kPatience}));
  EXPECT_EQ(set->Unlock(kPatience).code(), absl::StatusCode::kNotFound);
  EXPECT_OK(two().mutex("a").Lock({.wait = kPatience}));
}

TEST_P(Conformance, LockDelayOfASetAppliesOnlyToLostExclusiveLocks) {
  Set set = one().AcquireAll({{"a"}, {"b"}, {"c", LockMode::kShared}},
                             {.wait = kPatience, .lock_delay = absl::Hours(1)});
  ASSERT_OK(set);
  ASSERT_OK(two().BreakLock("a", set->token(), "", kPatience));
  ASSERT_OK(two().BreakLock("c", set->token(), "", kPatience));
  EXPECT_OK((*set)[1].Unlock(kPatience));
  EXPECT_OK(two().mutex("b").Lock({.wait = kPatience})) << "a released lock has no delay";
  EXPECT_OK(two().mutex("c").Lock({.wait = kPatience})) << "a shared lock has no delay";
  EXPECT_EQ(two().mutex("a").Lock({.wait = absl::ZeroDuration()}).status().code(),
            absl::StatusCode::kAborted);
  const auto code = [this](std::vector<LockInSet> locks, absl::Duration delay) {
    return one()
        .AcquireAll(std::move(locks), {.wait = kPatience, .lock_delay = delay})
        .status()
        .code();
  };
  EXPECT_EQ(code({{"d"}}, -kPatience), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code({{"d", LockMode::kShared}}, kPatience), absl::StatusCode::kInvalidArgument);
}

TEST_P(Conformance, InvalidLockSetsAreRefused) {
  const auto code = [this](std::vector<LockInSet> locks) {
    return one().AcquireAll(std::move(locks), {.wait = kPatience}).status().code();
  };
  EXPECT_EQ(code({}), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code({{"a"}, {"a"}}), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code({{"a", LockMode::kPermits}}), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(Coordinator().AcquireAll({{"a"}}).status().code(),
            absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(Session().AcquireAll({{"a"}}, {}).status().code(),
            absl::StatusCode::kFailedPrecondition);
}

TEST_P(ConformanceWithLeaderKill, HeldAndWaitingLockSetsSurviveTheRaftLeadersDeath) {
  absl::StatusOr<Session> session = one().OpenSession();
  ASSERT_OK(session);
  Set held = session->AcquireAll({{"a"}, {"b"}}, {.wait = kPatience});
  ASSERT_OK(held);
  Awaited<Set> waiting;
  two().AcquireAll({{"b"}, {"c"}}, {}, waiting.Callback());
  AwaitWaiters(one(), "c", 1);
  fixture().KillLeader();
  EXPECT_TRUE(held->Valid());
  EXPECT_FALSE(two().mutex("c").TryLock().status().ok());
  EXPECT_FALSE(waiting.IsReady());
  EXPECT_OK(held->Unlock(kPatience));
  const Set next = waiting.Get();
  ASSERT_OK(next);
  EXPECT_TRUE(next->Valid());
}

TEST_P(Conformance, ReentrantOwnerMayHoldALockMoreThanOnce) {
  absl::StatusOr<Session> session = one().OpenSession();
  ASSERT_OK(session);
  Mutex mutex = session->mutex("a");
  const LockOptions again = {.wait = kPatience, .owner = "me", .reentrant = true};
  Guard outer = mutex.Lock(again);
  ASSERT_OK(outer);
  {
    const Guard inner = mutex.Lock(again);
    ASSERT_OK(inner);
    EXPECT_EQ(inner->token(), outer->token());
    EXPECT_EQ(session->shared_mutex("a").Downgrade(*outer, kPatience).code(),
              absl::StatusCode::kFailedPrecondition);
  }
  EXPECT_TRUE(outer->Valid());
  EXPECT_FALSE(two().mutex("a").TryLock().status().ok());
  EXPECT_EQ(mutex.Lock({.wait = absl::ZeroDuration(), .owner = "another", .reentrant = true})
                .status()
                .code(),
            absl::StatusCode::kAborted);
  EXPECT_EQ(mutex.Lock({.wait = kPatience, .reentrant = true}).status().code(),
            absl::StatusCode::kInvalidArgument)
      << "this option requires an owner";
  // A break revokes all holds of the owner.
  const Guard inner = mutex.Lock(again);
  ASSERT_OK(inner);
  Awaited<int> lost;
  const std::stop_callback on_lost(inner->lost(), [&] { lost.Callback()(1); });
  EXPECT_OK(two().BreakLock("a", outer->token(), "", kPatience));
  lost.Get();
  EXPECT_FALSE(outer->Valid() || inner->Valid());
  EXPECT_OK(two().mutex("a").Lock({.wait = kPatience}));
}

TEST_P(ConformanceWithDeadlocks, DeadlockDetectionRefusesTheRequestThatWouldCloseACycle) {
  absl::StatusOr<Session> first = one().OpenSession(), second = two().OpenSession();
  ASSERT_OK(first);
  ASSERT_OK(second);
  const LockOptions as_a = {.wait = kPatience, .owner = "a", .detect_deadlock = true};
  const LockOptions as_b = {.wait = kPatience, .owner = "b", .detect_deadlock = true};
  const Guard x = first->mutex("x").Lock(as_a);
  Guard y = second->mutex("y").Lock(as_b);
  ASSERT_OK(x);
  ASSERT_OK(y);
  Awaited<Guard> waiting;
  first->mutex("y").Lock(as_a, waiting.Callback());
  AwaitWaiters(one(), "y", 1);

  const std::vector<WaitingOwner> cycle = {{second->id(), "b", "x"}, {first->id(), "a", "y"}};
  const absl::Status refused = second->mutex("x").Lock(as_b).status();
  EXPECT_EQ(refused.code(), absl::StatusCode::kAborted) << refused;
  EXPECT_EQ(KindOf(refused), ErrorKind::kRefused);
  EXPECT_EQ(DeadlockOf(refused), cycle);
  EXPECT_THAT(refused.message(), HasSubstr("owner 'b' of session"));
  EXPECT_EQ(DeadlockOf(second->shared_mutex("x").LockShared(as_b).status()), cycle);
  EXPECT_EQ(DeadlockOf(second
                           ->AcquireAll({{"z"}, {"x"}},
                                        {.wait = kPatience, .owner = "b", .detect_deadlock = true})
                           .status()),
            cycle);
  EXPECT_OK(second->mutex("z").TryLock()) << "the refused set holds no lock";
  EXPECT_EQ(DeadlockOf(second->mutex("x").TryLock().status()).size(), 0u);
  EXPECT_EQ(second->mutex("x").Lock({.wait = kPatience, .detect_deadlock = true}).status().code(),
            absl::StatusCode::kInvalidArgument)
      << "this option requires an owner";

  EXPECT_OK(y->Unlock(kPatience));
  EXPECT_OK(waiting.Get()) << "the first waiter gets the released lock";

  // A wait for permits is a deadlock only if the other holders cannot release enough.
  const Guard permit = second->semaphore("s", 2).Acquire({.wait = kPatience});
  const Guard own =
      first->semaphore("s", 2).Acquire({.wait = kPatience, .owner = "a", .detect_deadlock = true});
  ASSERT_OK(permit);
  ASSERT_OK(own);
  EXPECT_EQ(
      DeadlockOf(
          first->semaphore("s", 2)
              .Acquire({.permits = 2, .wait = kPatience, .owner = "a", .detect_deadlock = true})
              .status()),
      (std::vector<WaitingOwner>{{first->id(), "a", "s"}}));
  EXPECT_EQ(DeadlockOf(
                first->semaphore("s", 2)
                    .Acquire({.wait = absl::Milliseconds(1), .owner = "a", .detect_deadlock = true})
                    .status())
                .size(),
            0u)
      << "this wait is not a deadlock";
}

TEST_P(Conformance, SharedMutexAndSemaphoreSupportTryAndCallbackForms) {
  SharedMutex mutex = one().shared_mutex("a");
  Awaited<Guard> writer;
  mutex.TryLock(writer.Callback());
  Guard wrote = writer.Get();
  ASSERT_OK(wrote);
  EXPECT_EQ(two().shared_mutex("a").TryLockShared().status().code(), absl::StatusCode::kAborted);
  Awaited<absl::Status> downgraded;
  mutex.Downgrade(*wrote, kPatience, downgraded.Callback());
  EXPECT_OK(downgraded.Get());
  Awaited<Guard> reader;
  two().shared_mutex("a").LockShared({.wait = kPatience}, reader.Callback());
  EXPECT_OK(reader.Get());
  EXPECT_EQ(two().shared_mutex("a").TryLock().status().code(), absl::StatusCode::kAborted);
  Awaited<absl::StatusOr<LockDescription>> seen;
  mutex.Inspect(kPatience, seen.Callback());
  EXPECT_EQ(seen.Get()->holder.token, wrote->token());
  EXPECT_OK(mutex.Observe().Next(kPatience));
  Semaphore semaphore = one().semaphore("s", 2);
  const Guard permit = semaphore.TryAcquire();
  ASSERT_OK(permit);
  Awaited<Guard> many;
  semaphore.TryAcquire(2, many.Callback());
  EXPECT_EQ(many.Get().status().code(), absl::StatusCode::kAborted);
  Awaited<absl::StatusOr<LockDescription>> taken;
  semaphore.Inspect(kPatience, taken.Callback());
  EXPECT_EQ(taken.Get()->permits, 1u);
  EXPECT_OK(semaphore.Observe().Next(kPatience));
}

}  // namespace
}  // namespace tenure::conformance
