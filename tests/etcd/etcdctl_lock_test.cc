// Tenure and `etcdctl lock` exclude each other.
#include <signal.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "tests/etcd/etcd_fixture.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

class EtcdctlLockTest : public EtcdTest {
 protected:
  // etcdctl prints its key when it has the lock, and holds it until SIGINT.
  Process Foreign(const std::string& name, int ttl_s = 60) {
    return StartCtl({"lock", absl::StrCat("--ttl=", ttl_s), "app/" + name});
  }
  static void Release(Process& foreign) {
    foreign.Signal(SIGINT);
    EXPECT_EQ(foreign.Wait().status, 0);
  }
  // The oldest key under the name. By etcd's recipe, its owner holds the lock.
  std::string Oldest(const std::string& name) {
    return Ctl({"get", "--prefix", "--keys-only", "--sort-by=CREATE", "--order=ASCEND", "--limit=1",
                absl::StrCat("app/", name, "/")});
  }
};

TEST_F(EtcdctlLockTest, EachSideWaitsForTheOtherWhateverTheName) {
  StartEtcd();
  const Coordinator client = Client();
  for (const std::string name : {"a", "jobs/eu/7", "b/0f", "with space!", "slash/"}) {
    SCOPED_TRACE(name);
    Mutex mutex = client.mutex(name);
    absl::StatusOr<LockGuard> guard = mutex.TryLock();
    ASSERT_OK(guard);
    Process foreign = Foreign(name);
    ASSERT_TRUE(AwaitWaiting(mutex, 1));
    EXPECT_THAT(Oldest(name), HasSubstr("/tenure.lock."));
    EXPECT_THAT(foreign.out(), IsEmpty());
    ASSERT_OK(guard->Unlock(kPatience));
    ASSERT_TRUE(foreign.AwaitOut("app/" + name));

    EXPECT_THAT(mutex.TryLock(), FailsWith(absl::StatusCode::kAborted, "etcd"));
    EXPECT_THAT(mutex.Lock({.wait = absl::Milliseconds(50)}),
                FailsWith(absl::StatusCode::kAborted, "etcd"));
    EXPECT_TRUE(AwaitKeys("app/" + name + "/", 1)) << "a refused request left its ticket";
    Awaited<absl::StatusOr<LockGuard>> next;
    mutex.Lock({}, next.Callback());
    ASSERT_TRUE(AwaitWaiting(mutex, 1));
    EXPECT_FALSE(next.IsReady());
    Release(foreign);
    EXPECT_OK(next.Get());
  }
}

TEST_F(EtcdctlLockTest, EachSideTakesOverAfterTheOtherIsKilled) {
  StartEtcd();
  Process first = Foreign("a", /*ttl_s=*/3);
  ASSERT_TRUE(first.AwaitOut("app/a/"));
  Process tenure = StartTenure({"lock", "a", "--ttl=3s", "--", "sh", "-c", "echo holds; exec cat"});
  ASSERT_TRUE(AwaitKeys("app/a/", 2));
  EXPECT_THAT(tenure.out(), IsEmpty());
  first.Kill();
  ASSERT_TRUE(tenure.AwaitOut("holds"));
  EXPECT_EQ(Keys("app/a/").size(), 1U);

  Process second = Foreign("a");
  ASSERT_TRUE(AwaitKeys("app/a/", 2));
  EXPECT_THAT(second.out(), IsEmpty());
  tenure.Kill();
  ASSERT_TRUE(second.AwaitOut("app/a/"));
  EXPECT_THAT(Keys("app/__tenure/lock/"), IsEmpty());
}

TEST_F(EtcdctlLockTest, EtcdctlWaitsForTheLastReaderAndLaterReadersWaitForIt) {
  StartEtcd();
  const Coordinator client = Client();
  SharedMutex mutex = client.shared_mutex("a");
  absl::StatusOr<LockGuard> first = mutex.TryLockShared();
  absl::StatusOr<LockGuard> second = Client().shared_mutex("a").TryLockShared();
  ASSERT_OK(first);
  ASSERT_OK(second);
  Process foreign = Foreign("a");
  ASSERT_TRUE(AwaitKeys("app/a/", 3));
  Awaited<absl::StatusOr<LockGuard>> third, fourth;
  mutex.LockShared({.owner = "third"}, third.Callback());
  mutex.LockShared({.owner = "fourth"}, fourth.Callback());
  ASSERT_TRUE(AwaitWaiting(client.mutex("a"), 3));

  ASSERT_OK(first->Unlock(kPatience));
  EXPECT_THAT(Oldest("a"), HasSubstr("/tenure.lock."));
  EXPECT_THAT(foreign.out(), IsEmpty());
  ASSERT_OK(second->Unlock(kPatience));
  ASSERT_TRUE(foreign.AwaitOut("app/a/"));
  EXPECT_FALSE(third.IsReady() || fourth.IsReady());
  Release(foreign);
  const absl::StatusOr<LockGuard> one = third.Get(), other = fourth.Get();
  ASSERT_OK(one);
  ASSERT_OK(other);
  EXPECT_EQ(one->fence(), other->fence());
}

TEST_F(EtcdctlLockTest, ASemaphoreIsExclusiveTowardsEtcdctl) {
  StartEtcd();
  Semaphore semaphore = Client().semaphore("a", 3);
  absl::StatusOr<LockGuard> first = semaphore.TryAcquire(), second = semaphore.TryAcquire();
  ASSERT_OK(first);
  ASSERT_OK(second);
  Process foreign = Foreign("a");
  ASSERT_TRUE(AwaitKeys("app/a/", 3));
  ASSERT_OK(first->Unlock(kPatience));
  EXPECT_THAT(Oldest("a"), HasSubstr("/tenure.lock."));
  EXPECT_THAT(foreign.out(), IsEmpty());
  ASSERT_OK(second->Unlock(kPatience));
  ASSERT_TRUE(foreign.AwaitOut("app/a/"));
  EXPECT_THAT(semaphore.TryAcquire(), FailsWith(absl::StatusCode::kAborted, ""));
  Release(foreign);
  EXPECT_OK(semaphore.TryAcquire(3));
}

TEST_F(EtcdctlLockTest, ASetWaitsForEtcdctlOnAnyOfItsNames) {
  StartEtcd();
  Coordinator client = Client();
  Process foreign = Foreign("b");
  ASSERT_TRUE(foreign.AwaitOut("app/b/"));
  EXPECT_THAT(client.AcquireAll({{"a"}, {"b"}}, {.wait = absl::ZeroDuration()}),
              FailsWith(absl::StatusCode::kAborted, ""));
  EXPECT_THAT(Keys("app/a/"), IsEmpty());
  Awaited<absl::StatusOr<LockSetGuard>> set;
  client.AcquireAll({{"a"}, {"b"}}, {}, set.Callback());
  ASSERT_TRUE(AwaitKeys("app/b/", 2));
  EXPECT_FALSE(set.IsReady());
  Release(foreign);
  EXPECT_OK(set.Get());
}

TEST_F(EtcdctlLockTest, ANameAndTheNamesBelowItAreApart) {
  StartEtcd();
  const Coordinator client = Client();
  Process foreign = Foreign("a/c");
  ASSERT_TRUE(foreign.AwaitOut("app/a/c/"));
  const absl::StatusOr<LockGuard> below = client.mutex("a/b").TryLock();
  const absl::StatusOr<LockGuard> above = client.mutex("a").TryLock();
  EXPECT_OK(below);
  EXPECT_OK(above);
  EXPECT_OK(Client("other").mutex("a").TryLock());
}

TEST_F(EtcdctlLockTest, InspectAndObserveShowEtcdctlButBreakRefusesIt) {
  StartEtcd();
  Coordinator client = Client();
  Mutex mutex = client.mutex("a");
  Observer observer = mutex.Observe();
  EXPECT_EQ(NextOf(observer).holder.session, 0U);
  Process foreign = Foreign("a");
  ASSERT_TRUE(foreign.AwaitOut("app/a/"));
  const std::string lease = Keys("app/a/").at(0).substr(sizeof("app/a/") - 1);

  const absl::StatusOr<LockDescription> lock = mutex.Inspect();
  ASSERT_OK(lock);
  EXPECT_NE(lock->holder.session, 0U);
  EXPECT_THAT(lock->holder.label, HasSubstr(lease));
  const News granted = NextOf(observer);
  EXPECT_EQ(granted.change.kind, ChangeKind::kGranted);
  EXPECT_EQ(granted.holder.token, lock->holder.token);

  EXPECT_THAT(client.BreakLock("a", lock->holder.token, "stuck"),
              FailsWith(absl::StatusCode::kUnimplemented, "etcdctl"));
  EXPECT_EQ(Keys("app/a/").size(), 1U);
  Release(foreign);
  const News released = NextOf(observer);
  EXPECT_EQ(released.change.kind, ChangeKind::kReleased);
  EXPECT_EQ(released.holder.session, 0U);
}

TEST_F(EtcdctlLockTest, TokensCanBeTheRevisionsThatEtcdctlSees) {
  StartEtcd();
  const Coordinator client = Client("app?tokens=etcd");
  absl::StatusOr<LockGuard> guard = client.mutex("a").TryLock();
  ASSERT_OK(guard);
  const Revision first = guard->token();
  EXPECT_EQ(Fields(Keys("app/a/").at(0))["create_revision"], first);
  ASSERT_OK(guard->Unlock(kPatience));
  const Revision foreign =
      std::stoull(Ctl({"lock", "app/a", "--", "sh", "-c", "echo $ETCD_LOCK_REV"}));
  EXPECT_GT(foreign, first);
  // The first session has decided for all.
  const Revision last = TokenFrom(Client(), "a");
  EXPECT_GT(last, foreign);
  EXPECT_LE(last, static_cast<Revision>(EtcdRevisionNow()));

  TokenFrom(Client("other"));
  EXPECT_THAT(Client("other?tokens=etcd").mutex("a").TryLock(),
              FailsWith(absl::StatusCode::kInvalidArgument, "leave out tokens=etcd"));
}

}  // namespace
}  // namespace tenure::etcd
