// The callback forms of the calls, empty handles, limits on arguments, and handles in a forked
// child.
#include <sys/wait.h>
#include <unistd.h>

#include <memory>
#include <string>
#include <utility>

#include "conformance/conformance.h"
#include "gmock/gmock.h"
#include "tenure/awaitable.h"
#include "tenure/errors.h"
#include "tenure/mutex.h"
#include "tenure/session.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::conformance {
namespace {

using Guard = absl::StatusOr<LockGuard>;

// Covers the callback forms. Other tests cover the blocking forms of these calls.
TEST_P(Conformance, EachCallHasACallbackForm) {
  Awaited<absl::StatusOr<Session>> opened;
  one().OpenSession({.label = "forms"}, opened.Callback());
  absl::StatusOr<Session> session = opened.Get();
  ASSERT_OK(session);

  Mutex mutex = session->mutex("a");
  Awaited<Guard> locked;
  mutex.Lock({.wait = kPatience, .value = "v"}, locked.Callback());
  Guard guard = locked.Get();
  ASSERT_OK(guard);
  Awaited<Guard> tried;
  two().mutex("a").TryLock(tried.Callback());
  EXPECT_EQ(tried.Get().status().code(), absl::StatusCode::kAborted);

  Awaited<absl::StatusOr<LockDescription>> inspected;
  mutex.Inspect(kPatience, inspected.Callback());
  const absl::StatusOr<LockDescription> seen = inspected.Get();
  ASSERT_OK(seen);
  EXPECT_EQ(seen->holder.token, guard->token());

  Awaited<absl::StatusOr<LockList>> locks;
  two().ListLocks("", 10, kPatience, locks.Callback());
  const absl::StatusOr<LockList> listed = locks.Get();
  ASSERT_OK(listed);
  ASSERT_EQ(listed->locks.size(), 1u);
  EXPECT_EQ(listed->locks[0].name, "a");
  Awaited<absl::StatusOr<SessionList>> sessions;
  two().ListSessions(0, 10, kPatience, sessions.Callback());
  const absl::StatusOr<SessionList> all = sessions.Get();
  ASSERT_OK(all);
  EXPECT_EQ(all->sessions.size(), 2u);
  Awaited<absl::StatusOr<ClusterStatus>> status;
  one().Status(kPatience, status.Callback());
  EXPECT_OK(status.Get());

  Awaited<absl::Status> unlocked;
  guard->Unlock(kPatience, unlocked.Callback());
  EXPECT_OK(unlocked.Get());
  Awaited<absl::Status> closed;
  session->Close(kPatience, closed.Callback());
  EXPECT_OK(closed.Get());
  EXPECT_EQ(session->state(), SessionState::kClosed);
}

// The strings are on the heap, so the address sanitizer finds a temporary that is destroyed twice.
TEST_P(Conformance, CoroutinesTakeTemporaryOptionsAndFunctionsThatOwnMemory) {
  using Description = absl::StatusOr<LockDescription>;
  const auto lock_and_inspect = [](Mutex mutex, auto done) -> Detached {
    const Guard guard =
        co_await co::Lock(mutex, {.wait = kPatience, .value = std::string(100, 'v')});
    EXPECT_OK(guard);
    done(co_await co::Await<Description>(
        [mutex](auto inspected) { mutex.Inspect(kPatience, std::move(inspected)); }));
  };
  Guard held = two().mutex("a").Lock();
  ASSERT_OK(held);
  Awaited<Description> inspected;
  lock_and_inspect(one().mutex("a"), inspected.Callback());
  ASSERT_OK(held->Unlock(kPatience));
  const Description seen = inspected.Get();
  ASSERT_OK(seen);
  EXPECT_EQ(seen->holder.value, std::string(100, 'v'));
}

// A blocking call inside a callback would deadlock, so it returns kFailedPrecondition.
TEST_P(Conformance, CallbacksMayStartCallsButNotBlock) {
  Guard held = one().mutex("a").Lock();
  ASSERT_OK(held);
  Awaited<absl::Status> blocked;
  Awaited<absl::Status> done;
  two().mutex("a").Lock(
      {}, [this, notify = blocked.Callback(), then = done.Callback()](Guard guard) mutable {
        notify(two().mutex("b").Lock().status());
        ASSERT_OK(guard);
        guard->Unlock(kPatience, std::move(then));
      });
  ASSERT_OK(held->Unlock(kPatience));
  EXPECT_EQ(blocked.Get().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_OK(done.Get());
}

TEST_P(Conformance, EmptyHandlesRefuseAllCalls) {
  const auto refused = absl::StatusCode::kFailedPrecondition;
  EXPECT_EQ(Coordinator().mutex("a").Lock().status().code(), refused);
  EXPECT_EQ(Coordinator().OpenSession().status().code(), refused);
  EXPECT_EQ(Coordinator().Status().status().code(), refused);
  EXPECT_EQ(Session().mutex("a").TryLock().status().code(), refused);
  EXPECT_EQ(Session().Close().code(), refused);
  EXPECT_EQ(LockGuard().Unlock().code(), refused);
  Awaited<absl::StatusOr<LockList>> listed;
  Coordinator().ListLocks("", 1, kPatience, listed.Callback());
  EXPECT_EQ(listed.Get().status().code(), refused);
  EXPECT_FALSE(Session().Valid());
  EXPECT_FALSE(LockGuard().Valid());
}

// ---- Limits

TEST_P(Conformance, OversizedNamesValuesAndLabelsAreRefused) {
  const auto with_name = [this](std::size_t bytes) {
    return one().mutex(std::string(bytes, 'n')).Lock({.wait = kPatience}).status().code();
  };
  const auto with_value = [this](std::size_t bytes) {
    const Guard guard =
        one().mutex("value").Lock({.wait = kPatience, .value = std::string(bytes, 'v')});
    return guard.status().code();
  };
  const auto with_label = [this](std::size_t bytes) {
    return one().OpenSession({.label = std::string(bytes, 'l')}).status().code();
  };
  EXPECT_EQ(with_name(0), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(with_name(512), absl::StatusCode::kOk);
  EXPECT_EQ(with_name(513), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(with_name(100'000), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(with_value(4096), absl::StatusCode::kOk);
  EXPECT_EQ(with_value(4097), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(with_value(100'000), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(with_label(256), absl::StatusCode::kOk);
  EXPECT_EQ(with_label(257), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(one().mutex(std::string(513, 'n')).Inspect().status().code(),
            absl::StatusCode::kInvalidArgument);
  // A name may contain any bytes.
  EXPECT_OK(one().mutex(std::string("\0\xff/ \n", 5)).Lock({.wait = kPatience}));
  // The refused requests have created no lock.
  const absl::StatusOr<LockList> locks = two().ListLocks();
  ASSERT_OK(locks);
  for (const LockDescription& lock : locks->locks) EXPECT_LE(lock.name.size(), 512u);
}

TEST_P(Conformance, InvalidTtlsAreRefused) {
  const auto code = [this](absl::Duration ttl) {
    return one().OpenSession({.ttl = ttl}).status().code();
  };
  EXPECT_EQ(code(absl::ZeroDuration()), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code(-absl::Seconds(1)), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code(absl::InfiniteDuration()), absl::StatusCode::kInvalidArgument);
}

TEST_P(Conformance, GrantedTtlIsClampedToTheClustersMinimumAndMaximum) {
  RawClient client(one(), {3, 4});
  EXPECT_EQ(client.Get<SessionOpened>(OpenSession{1'000'000, "short"}).ttl_ns, 1'000'000'000);
  const Instant asked = ReadMonotonicClocks();
  const absl::StatusOr<Session> longest = one().OpenSession({.ttl = absl::Hours(10)});
  ASSERT_OK(longest);
  EXPECT_GT(LeaseCountedFrom(asked, *longest), absl::Seconds(10));
  EXPECT_LT(longest->remaining(), absl::Seconds(60));
}

// ---- Forked children

// A child has neither the parent's threads nor its sessions. Its calls fail, and its destructors
// leave the parent's lock held.
TEST_P(Conformance, ForkedChildCannotUseOrReleaseTheParentsLock) {
  Coordinator third = fixture().Connect();
  absl::StatusOr<Session> session = third.OpenSession();
  ASSERT_OK(session);
  Mutex mutex = session->mutex("a");
  Guard guard = mutex.Lock({.wait = kPatience});
  ASSERT_OK(guard);
  const pid_t child = fork();
  if (child == 0) {
    alarm(kPatienceSeconds);
    const auto refused = absl::StatusCode::kFailedPrecondition;
    const bool answers =
        !guard->Valid() && !session->Valid() && mutex.Lock().status().code() == refused &&
        third.mutex("b").TryLock().status().code() == refused &&
        third.OpenSession().status().code() == refused &&
        third.Status().status().code() == refused && mutex.Inspect().status().code() == refused &&
        guard->Unlock().code() == refused && session->Close().code() == refused;
    *guard = LockGuard();
    mutex = Mutex();
    *session = Session();
    third = Coordinator();
    _exit(answers ? 0 : 1);
  }
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  ASSERT_TRUE(WIFEXITED(status)) << "status " << status;
  EXPECT_TRUE(WEXITSTATUS(status) == 0) << "status " << status;
  EXPECT_TRUE(guard->Valid());
  EXPECT_EQ(two().mutex("a").TryLock().status().code(), absl::StatusCode::kAborted);
  EXPECT_OK(guard->Unlock(kPatience));
}

}  // namespace
}  // namespace tenure::conformance
