// Shared locks, semaphores, lock delays and breaks.
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "conformance/conformance.h"
#include "gmock/gmock.h"
#include "tenure/fencing.h"
#include "tenure/mutex.h"
#include "tenure/semaphore.h"
#include "tenure/session.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::conformance {
namespace {

using Guard = absl::StatusOr<LockGuard>;
using ::testing::HasSubstr;

// Waits until the lock "a" has `count` waiters.
TEST_P(Conformance, ReadersShareALockAndExcludeAWriter) {
  Guard first = one().shared_mutex("a").LockShared({.wait = kPatience});
  ASSERT_OK(first);
  Guard second = two().shared_mutex("a").LockShared({.wait = kPatience});
  ASSERT_OK(second);
  EXPECT_GT(second->token(), first->token());
  EXPECT_EQ(second->fence(), first->fence()) << "readers share a fence, so a gate admits both";
  FencingGate gate;
  EXPECT_OK(gate.Admit(second->fence()));
  EXPECT_OK(gate.Admit(first->fence()));
  EXPECT_FALSE(two().mutex("a").TryLock().status().ok())
      << "a Mutex of the same name is the same lock";
  const auto seen = one().shared_mutex("a").Inspect(kPatience);
  ASSERT_OK(seen);
  EXPECT_EQ(seen->shares, 2u);
  ASSERT_EQ(seen->sharers.size(), 2u);
  EXPECT_EQ(seen->sharers[0].token, first->token());
  EXPECT_OK(first->Unlock(kPatience));
  EXPECT_TRUE(second->Valid());
  EXPECT_OK(second->Unlock(kPatience));
  const Guard alone = two().shared_mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(alone);
  EXPECT_OK(gate.Admit(alone->fence()));
  EXPECT_FALSE(gate.Admit(second->fence()).ok());
}

TEST_P(Conformance, LaterReaderDoesNotOvertakeAWaitingWriter) {
  Guard reader = one().shared_mutex("a").LockShared({.wait = kPatience});
  ASSERT_OK(reader);
  Awaited<Guard> writer;
  two().shared_mutex("a").Lock({}, writer.Callback());
  AwaitWaiters(one(), "a", 1);
  Awaited<Guard> late;
  one().shared_mutex("a").LockShared({}, late.Callback());
  AwaitWaiters(one(), "a", 2);
  EXPECT_FALSE(late.IsReady()) << "a later reader must not overtake the writer";
  EXPECT_OK(reader->Unlock(kPatience));
  Guard wrote = writer.Get();
  ASSERT_OK(wrote);
  EXPECT_FALSE(late.IsReady());
  EXPECT_OK(wrote->Unlock(kPatience));
  EXPECT_OK(late.Get());
}

TEST_P(Conformance, L19_UpgradeFromSharedToExclusiveIsRefusedInsteadOfDeadlocking) {
  absl::StatusOr<Session> session = one().OpenSession();
  ASSERT_OK(session);
  SharedMutex mutex = session->shared_mutex("a");
  Guard shared = mutex.LockShared({.wait = kPatience});
  ASSERT_OK(shared);
  const Guard upgrade = mutex.Lock();
  EXPECT_EQ(upgrade.status().code(), absl::StatusCode::kFailedPrecondition) << upgrade.status();
  EXPECT_THAT(upgrade.status().message(), HasSubstr("release it first"));
  EXPECT_TRUE(shared->Valid());
  // A different owner in the same session is not upgrading, so it may wait.
  std::stop_source stop;
  Awaited<Guard> other;
  mutex.Lock({.cancel = stop.get_token(), .owner = "other"}, other.Callback());
  AwaitWaiters(two(), "a", 1);
  stop.request_stop();
  EXPECT_EQ(other.Get().status().code(), absl::StatusCode::kCancelled);
}

TEST_P(Conformance, DowngradeAdmitsReadersAndKeepsTheToken) {
  SharedMutex mutex = one().shared_mutex("a");
  Guard writer = mutex.Lock({.wait = kPatience});
  ASSERT_OK(writer);
  Awaited<Guard> reader;
  two().shared_mutex("a").LockShared({}, reader.Callback());
  AwaitWaiters(one(), "a", 1);
  const Revision token = writer->token();
  EXPECT_OK(mutex.Downgrade(*writer, kPatience));
  EXPECT_EQ(writer->token(), token);
  EXPECT_TRUE(writer->Valid());
  const Guard read = reader.Get();
  ASSERT_OK(read);
  EXPECT_OK(mutex.Downgrade(*writer, kPatience)) << "a downgrade is safe to repeat";
  LockGuard none;
  EXPECT_EQ(mutex.Downgrade(none, kPatience).code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(one().shared_mutex("b").Downgrade(*writer, kPatience).code(),
            absl::StatusCode::kInvalidArgument);
  EXPECT_OK(writer->Unlock(kPatience));
}

// The observer reports a holder for as long as any reader holds the lock.
TEST_P(Conformance, ObserverReportsTheOldestRemainingReader) {
  SharedMutex mutex = one().shared_mutex("a");
  Observer observer = two().shared_mutex("a").Observe(), later;
  const auto next_of = [](Observer& one) {
    const absl::StatusOr<News> news = one.Next(kPatience);
    EXPECT_OK(news);
    return news.ok() ? news->holder.token : 0;
  };
  const auto next = [&] { return next_of(observer); };
  EXPECT_EQ(next(), 0u);
  Guard first = mutex.LockShared({.wait = kPatience});
  ASSERT_OK(first);
  EXPECT_EQ(next(), first->token());
  Guard second = mutex.LockShared({.wait = kPatience, .owner = "another"});
  ASSERT_OK(second);
  EXPECT_EQ(next(), first->token());
  Guard third = mutex.LockShared({.wait = kPatience, .owner = "a third"});
  ASSERT_OK(third);
  EXPECT_EQ(next(), first->token());
  // This observer starts later, and has not seen the earlier grants.
  later = two().shared_mutex("a").Observe();
  EXPECT_EQ(next_of(later), first->token());
  EXPECT_OK(second->Unlock(kPatience));
  const Revision token = third->token();
  EXPECT_EQ(next(), first->token());
  EXPECT_EQ(next_of(later), first->token());
  EXPECT_OK(first->Unlock(kPatience));
  EXPECT_EQ(next(), token);
  EXPECT_EQ(next_of(later), token);
  EXPECT_OK(third->Unlock(kPatience));
  EXPECT_EQ(next(), 0u);
  EXPECT_EQ(next_of(later), 0u);
}

TEST_P(Conformance, PermitsGetDistinctSeatsAndAreGrantedInOrder) {
  Semaphore semaphore = one().semaphore("a", 3);
  Guard two_of_three = semaphore.Acquire({.permits = 2, .wait = kPatience, .value = "two"});
  ASSERT_OK(two_of_three);
  Guard third = two().semaphore("a", 3).Acquire({.wait = kPatience});
  ASSERT_OK(third);
  EXPECT_EQ(two_of_three->seats(), (std::vector<SeatRange>{{0, 2}}));
  EXPECT_EQ(third->seats(), (std::vector<SeatRange>{{2, 1}}));
  SeatGates gates(3);
  for (const Guard* guard : {&third, &two_of_three, &third})
    EXPECT_OK(gates.Admit((*guard)->seats(), (*guard)->fence()));
  EXPECT_EQ(semaphore.Acquire({.wait = absl::ZeroDuration()}).status().code(),
            absl::StatusCode::kAborted);
  const auto seen = semaphore.Inspect(kPatience);
  ASSERT_OK(seen);
  EXPECT_EQ(seen->permits, 3u);
  EXPECT_EQ(seen->total, 3u);
  EXPECT_EQ(seen->shares, 2u);
  // A request for few permits does not overtake an earlier request for many.
  Awaited<Guard> many;
  two().semaphore("a", 3).Acquire({.permits = 3}, many.Callback());
  AwaitWaiters(one(), "a", 1);
  Awaited<Guard> few;
  two().semaphore("a", 3).Acquire({.permits = 1}, few.Callback());
  AwaitWaiters(one(), "a", 2);
  EXPECT_OK(third->Unlock(kPatience));
  EXPECT_FALSE(few.IsReady());
  EXPECT_OK(two_of_three->Unlock(kPatience));
  Guard all = many.Get();
  ASSERT_OK(all);
  EXPECT_FALSE(few.IsReady());
  EXPECT_OK(all->Unlock(kPatience));
  EXPECT_OK(few.Get());
}

TEST_P(Conformance, SemaphoreInUseRefusesALockAndInvalidPermitCounts) {
  {
    const Guard held = one().semaphore("a", 3).Acquire({.wait = kPatience});
    ASSERT_OK(held);
    EXPECT_EQ(two().mutex("a").Lock({.wait = kPatience}).status().code(),
              absl::StatusCode::kFailedPrecondition);
    EXPECT_EQ(two().semaphore("a", 3).Acquire({.permits = 0, .wait = kPatience}).status().code(),
              absl::StatusCode::kInvalidArgument);
    EXPECT_EQ(two().semaphore("a", 3).Acquire({.permits = 4, .wait = kPatience}).status().code(),
              absl::StatusCode::kInvalidArgument);
  }
  EXPECT_EQ(one().semaphore("b", 0).Acquire({.wait = kPatience}).status().code(),
            absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(Semaphore().Acquire().status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(SharedMutex().LockShared().status().code(), absl::StatusCode::kFailedPrecondition);
}

TEST_P(Conformance, BreakLockInvalidatesTheHoldersGuardAndGrantsTheLockToTheNextWaiter) {
  Guard held = one().mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(held);
  Awaited<int> lost;
  const std::stop_callback on_lost(held->lost(), [&] { lost.Callback()(1); });
  Guard other = one().mutex("b").Lock({.wait = kPatience});
  ASSERT_OK(other);
  Observer observer = two().mutex("a").Observe();
  ASSERT_OK(observer.Next(kPatience));
  Awaited<Guard> waiting;
  two().mutex("a").Lock({}, waiting.Callback());
  AwaitWaiters(two(), "a", 1);
  EXPECT_EQ(two().BreakLock("a", held->token() + 1, "stuck", kPatience).code(),
            absl::StatusCode::kNotFound);
  EXPECT_EQ(two().BreakLock("a", held->token(), "stuck", kPatience).code(), absl::StatusCode::kOk);
  lost.Get();
  EXPECT_FALSE(held->Valid());
  EXPECT_TRUE(other->Valid()) << "other locks of the session stay valid";
  EXPECT_FALSE(other->lost().stop_requested());
  const Guard next = waiting.Get();
  ASSERT_OK(next);
  EXPECT_GT(next->token(), held->token());
  EXPECT_EQ(held->Unlock(kPatience).code(), absl::StatusCode::kNotFound);
  EXPECT_TRUE(next->Valid());
  // The observed change names the session that broke the lock, and the reason.
  const auto news = observer.Next(kPatience);
  ASSERT_OK(news);
  EXPECT_EQ(news->change.kind, ChangeKind::kBroken);
  EXPECT_THAT(news->change.value, HasSubstr("stuck"));
  EXPECT_THAT(news->change.value, HasSubstr("session"));
  EXPECT_EQ(two().BreakLock("none", 1, "", kPatience).code(), absl::StatusCode::kNotFound);
}

TEST_P(Conformance, LockDelayAppliesAfterBreakLockButNotAfterUnlock) {
  constexpr std::uint64_t kSeed = 11;
  {  // a release causes no delay
    Guard held = one().mutex("a").Lock({.wait = kPatience, .lock_delay = absl::Hours(1)});
    ASSERT_OK(held);
    EXPECT_OK(held->Unlock(kPatience));
    EXPECT_OK(two().mutex("a").Lock({.wait = kPatience}));
  }
  Coordinator third = fixture().Connect({.seed = kSeed});
  const Guard held = third.mutex("a").Lock({.wait = kPatience, .lock_delay = absl::Hours(1)});
  ASSERT_OK(held);
  ASSERT_OK(two().BreakLock("a", held->token(), "", kPatience));
  const Guard next = two().mutex("a").Lock({.wait = absl::ZeroDuration()});
  EXPECT_EQ(next.status().code(), absl::StatusCode::kAborted) << next.status();
  // An administrator can end the delay early, with BreakLock and the delay's own token. Repeating
  // that call returns kNotFound.
  const auto seen = two().mutex("a").Inspect(kPatience);
  ASSERT_OK(seen);
  EXPECT_GT(seen->delay, held->token());
  EXPECT_GT(seen->delay_left_ns, absl::ToInt64Nanoseconds(absl::Minutes(50)));
  Awaited<Guard> waiting;
  one().mutex("a").Lock({}, waiting.Callback());
  AwaitWaiters(two(), "a", 1);
  EXPECT_OK(two().BreakLock("a", seen->delay, "it is gone", kPatience));
  const Guard granted = waiting.Get();
  ASSERT_OK(granted);
  EXPECT_EQ(two().BreakLock("a", seen->delay, "", kPatience).code(), absl::StatusCode::kNotFound);
  EXPECT_TRUE(granted->Valid());
  const auto after = two().mutex("a").Inspect(kPatience);
  ASSERT_OK(after);
  EXPECT_EQ(after->delay, 0u);
  EXPECT_EQ(after->broken.token, seen->delay);
  EXPECT_EQ(after->broken.session, 0u);
  EXPECT_THAT(after->broken.by, HasSubstr("it is gone"));
  EXPECT_EQ(one().mutex("c").Lock({.wait = kPatience, .lock_delay = -kPatience}).status().code(),
            absl::StatusCode::kInvalidArgument);
}

TEST_P(ConformanceWithLeaderKill, ReadersAndPermitsSurviveTheLeadersDeath) {
  Guard first = one().shared_mutex("a").LockShared({.wait = kPatience});
  Guard second = two().shared_mutex("a").LockShared({.wait = kPatience});
  ASSERT_OK(first);
  ASSERT_OK(second);
  Awaited<Guard> writer;
  two().shared_mutex("a").Lock({.owner = "writer"}, writer.Callback());
  AwaitWaiters(one(), "a", 1);
  const Guard permit = one().semaphore("s", 2).Acquire({.permits = 2, .wait = kPatience});
  ASSERT_OK(permit);
  fixture().KillLeader();
  EXPECT_TRUE(first->Valid());
  EXPECT_TRUE(second->Valid());
  EXPECT_TRUE(permit->Valid());
  EXPECT_OK(first->Unlock(kPatience));
  EXPECT_FALSE(writer.IsReady());
  EXPECT_OK(second->Unlock(kPatience));
  EXPECT_OK(writer.Get());
  EXPECT_FALSE(two().semaphore("s", 2).Acquire({.wait = absl::ZeroDuration()}).status().ok());
}

}  // namespace
}  // namespace tenure::conformance
