// What Tenure keeps in etcd's database, and how it copes when that is compacted or full.
#include <signal.h>

#include <map>
#include <stop_token>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/etcd/etcd_fixture.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class EtcdSpaceTest : public EtcdTest {
 protected:
  static EtcdOptions Small() { return OneMember({"--quota-backend-bytes=1500000"}); }
  // Overwrites one key until etcd raises its alarm.
  void Fill() {
    const std::string ballast(100'000, 'x');
    ASSERT_TRUE(Eventually([&] { return etcd().Ctl({"put", "ballast", ballast}).status != 0; }));
    ASSERT_TRUE(Eventually([&] { return absl::StrContains(Ctl({"alarm", "list"}), "NOSPACE"); }));
  }
  void MakeRoom() {
    Ctl({"del", "ballast"});
    Compact();
    Ctl({"defrag"});
    Ctl({"alarm", "disarm"});
  }
  static auto IsFullError() {
    return FailsWith(absl::StatusCode::kResourceExhausted, "etcdctl alarm disarm");
  }
};

TEST_F(EtcdSpaceTest, AWaiterAndAnObserverGoOnThroughCompactions) {
  StartEtcd();
  Mutex mutex = Client().mutex("a");
  absl::StatusOr<LockGuard> guard = mutex.TryLock();
  ASSERT_OK(guard);
  Observer observer = Client().mutex("a").Observe();
  EXPECT_EQ(NextOf(observer).holder.token, guard->token());
  for (const bool restart : {false, true}) {
    Awaited<absl::StatusOr<LockGuard>> next;
    Mutex waiter = Client().mutex("a");
    waiter.Lock({}, next.Callback());
    ASSERT_TRUE(AwaitWaiting(mutex, 1));
    Awaited<absl::StatusOr<News>> news;
    observer.Next(kPatience, news.Callback());
    Ctl({"put", "other", "key"});
    Compact();
    if (restart) {  // the watches must then start again, at a revision that is gone
      etcd().Kill(0);
      etcd().Start(0);
    }
    ASSERT_OK(guard->Unlock(kPatience));
    guard = next.Get();
    ASSERT_OK(guard);
    absl::StatusOr<News> seen = news.Get();
    while (seen.ok() && seen->holder.token != guard->token()) seen = observer.Next(kPatience);
    ASSERT_OK(seen);
  }
}

TEST_F(EtcdSpaceTest, AnObserverBehindACompactionGetsAGapAndTheCurrentHolder) {
  StartEtcd();
  const Coordinator client = Client();
  const Revision old = TokenFrom(client, "a");
  absl::StatusOr<LockGuard> guard = client.mutex("a").TryLock();
  ASSERT_OK(guard);
  Ctl({"put", "other", "key"});
  Compact();
  Observer observer = Client().mutex("a").Observe(old);
  const News first = NextOf(observer);
  EXPECT_TRUE(first.gap);
  EXPECT_EQ(first.holder.token, guard->token());
  Observer of_prefix = Client().ObservePrefix("a", old);
  EXPECT_TRUE(NextOf(of_prefix).gap);

  ASSERT_OK(guard->Unlock(kPatience));
  for (const News& next : {NextOf(observer), NextOf(of_prefix)}) {
    EXPECT_FALSE(next.gap);
    EXPECT_EQ(next.change.kind, ChangeKind::kReleased);
  }
}

TEST_F(EtcdSpaceTest, AFullDatabaseRefusesGrantsButRenewsAndReleases) {
  StartEtcd(Small());
  Coordinator client = Client();
  absl::StatusOr<Session> session = client.OpenSession({.ttl = absl::Seconds(3)});
  ASSERT_OK(session);
  absl::StatusOr<LockGuard> kept = session->mutex("kept").TryLock();
  absl::StatusOr<LockGuard> released = session->mutex("released").TryLock();
  absl::StatusOr<Leadership> leadership = session->election("e").Campaign("v");
  ASSERT_OK(kept);
  ASSERT_OK(released);
  ASSERT_OK(leadership);
  Fill();
  const Instant one_ttl_later = ReadMonotonicClocks() + session->ttl();

  EXPECT_THAT(session->mutex("new").TryLock(), IsFullError());
  EXPECT_THAT(Client().OpenSession(), IsFullError());
  EXPECT_OK(released->Unlock(kPatience));
  EXPECT_OK(leadership->Resign(kPatience));
  EXPECT_THAT(client.CheckReady(), FailsWith(absl::StatusCode::kUnavailable, "NOSPACE"));
  ASSERT_TRUE(Eventually([&] { return ReadMonotonicClocks().Reached(one_ttl_later); }));
  EXPECT_OK(kept->status());
  for (const char* const gone : {"app/new/", "app/released/", "app/e/"})
    EXPECT_THAT(Keys(gone), IsEmpty());

  MakeRoom();
  EXPECT_OK(client.CheckReady(kPatience));
  EXPECT_OK(session->mutex("new").TryLock());
  EXPECT_OK(Client().mutex("released").TryLock());
  EXPECT_OK(kept->Unlock(kPatience));
}

TEST_F(EtcdSpaceTest, AWaiterWhoseTurnComesInAFullDatabaseBlocksNobodyAfterwards) {
  StartEtcd(Small());
  Mutex mutex = Client().mutex("a"), other = Client().mutex("a");
  absl::StatusOr<LockGuard> guard = mutex.TryLock();
  ASSERT_OK(guard);
  Awaited<absl::StatusOr<LockGuard>> patient, hasty;
  other.Lock({}, patient.Callback());
  std::stop_source cancel;
  other.Lock({.cancel = cancel.get_token()}, hasty.Callback());
  ASSERT_TRUE(AwaitWaiting(mutex, 2));
  Fill();
  ASSERT_OK(guard->Unlock(kPatience));
  cancel.request_stop();
  EXPECT_THAT(hasty.Get(), FailsWith(absl::StatusCode::kCancelled, ""));

  MakeRoom();
  guard = patient.Get();
  ASSERT_OK(guard);
  ASSERT_OK(guard->Unlock(kPatience));
  EXPECT_NE(TokenFrom(Client(), "a"), 0U);
}

TEST_F(EtcdSpaceTest, AFullDatabaseEndsWaitsRefusesOutcomesAndClosesSessions) {
  StartEtcd(Small());
  Coordinator client = Client();
  IdempotencyStore store = client.idempotency("s");
  const auto result = [](Attempt&) { return "result"; };
  ASSERT_OK(store.Execute("done", "f", result));
  absl::StatusOr<Begun> begun = store.Begin("open", "f");
  ASSERT_OK(begun);
  const absl::StatusOr<LockGuard> guard = client.mutex("a").Lock({.lock_delay = absl::Hours(1)});
  ASSERT_OK(guard);
  Fill();

  EXPECT_THAT(client.mutex("a").TryLock(), FailsWith(absl::StatusCode::kAborted, ""));
  EXPECT_THAT(client.mutex("a").Lock({.wait = absl::Milliseconds(300)}), IsFullError());
  EXPECT_THAT(client.mutex("b").Lock({.wait = absl::Milliseconds(300)}), IsFullError());
  EXPECT_EQ(store.Execute("done", "f", result).value_or("failed"), "result");
  EXPECT_THAT(store.Execute("new", "f", result, {.wait = absl::ZeroDuration()}), IsFullError());
  EXPECT_THAT(begun->attempt.Complete("result", absl::Seconds(1)), IsFullError());
  EXPECT_EQ(store.Get("open")->state, OperationState::kInProgress);
  EXPECT_OK(store.Forget("done"));
  const process::Result refused = StartTenure({"lock", "b", "--try", "--", "true"}).Wait();
  EXPECT_EQ(refused.status, 75);
  EXPECT_THAT(refused.err, ::testing::HasSubstr("etcdctl alarm disarm"));
  EXPECT_OK(client.Shutdown(kPatience));
  EXPECT_THAT(Keys("app/__tenure/lock/"), IsEmpty());
  EXPECT_THAT(Keys("app/__tenure/session/"), IsEmpty());
}

TEST_F(EtcdSpaceTest, AnOutcomeThatAFullDatabaseRefusedIsStoredOnceThereIsRoom) {
  StartEtcd(Small());
  IdempotencyStore store = Client().idempotency("s");
  absl::StatusOr<Begun> begun = store.Begin("k", "f");
  ASSERT_OK(begun);
  Fill();
  EXPECT_THAT(begun->attempt.Complete("result", absl::Seconds(1)), IsFullError());
  MakeRoom();
  EXPECT_OK(begun->attempt.Complete("result"));
  EXPECT_EQ(store.Get("k")->response, "result");
}

// After a change of leader a session needs a new lease, which a full database does not grant.
TEST_F(EtcdSpaceTest, ANewLeaderOfAFullDatabaseEndsTheSessions) {
  StartEtcd(Small());
  const Coordinator client = Client("app", {.ttl = absl::Seconds(3)});
  const absl::StatusOr<LockGuard> guard = client.mutex("a").TryLock();
  ASSERT_OK(guard);
  Fill();
  etcd().Kill(0);
  etcd().Start(0);
  ASSERT_TRUE(Eventually([&] { return !guard->Valid(); }));
  EXPECT_TRUE(AwaitKeys("app/a/", 0));
  EXPECT_THAT(client.mutex("a").TryLock(), IsFullError());
  MakeRoom();
  EXPECT_NE(TokenFrom(client, "a"), 0U);
}

// etcd applies some of the writes that it refuses as its quota fills.
TEST_F(EtcdSpaceTest, WhileTheDatabaseFillsEachAnswerAgreesWithWhatEtcdHolds) {
  StartEtcd(Small());
  const Coordinator client = Client();
  IdempotencyStore store = client.idempotency("s");
  const std::string value(4096, 'v');
  std::map<std::string, LockGuard> held;
  std::vector<std::string> stored;
  bool full = false;
  for (int round = 0; !full; ++round) {
    const std::string key = absl::StrCat(round);
    if (store.Execute(key, "f", [](Attempt& attempt) { return attempt.key(); }).ok())
      stored.push_back(key);
    std::vector<Awaited<absl::StatusOr<LockGuard>>> tries(32);
    for (std::size_t i = 0; i < tries.size(); ++i) {
      client.mutex(absl::StrCat("n", round, ".", i))
          .Lock({.wait = absl::ZeroDuration(), .value = value}, tries[i].Callback());
    }
    for (Awaited<absl::StatusOr<LockGuard>>& one : tries) {
      absl::StatusOr<LockGuard> guard = one.Get();
      if (guard.ok()) {
        const std::string name = guard->name();
        held.emplace(name, *std::move(guard));
      } else {
        full = true;
        EXPECT_THAT(guard, IsFullError());
      }
    }
  }
  EXPECT_TRUE(AwaitKeys("app/n", held.size())) << "etcd has holders that nobody knows of";
  for (auto& [name, guard] : held) EXPECT_OK(guard.Unlock(kPatience)) << name;
  EXPECT_THAT(Keys("app/__tenure/lock/"), IsEmpty());

  MakeRoom();
  ASSERT_FALSE(stored.empty());
  for (const std::string& key : stored) EXPECT_EQ(store.Get(key)->response, key);
  EXPECT_NE(TokenFrom(client), 0U);
}

TEST_F(EtcdSpaceTest, TheLargestSetFitsTheDefaultLimitsOfEtcd) {
  StartEtcd();
  const std::string prefix(256, 'p'), label(256, 'l');
  Coordinator client = Client(prefix, {.label = label}), other = Client(prefix, {.label = label});
  for (const LockMode mode : {LockMode::kShared, LockMode::kExclusive}) {
    std::vector<LockInSet> locks;
    // A space takes three bytes in a key.
    for (int i = 10; i < 40; ++i) locks.push_back({absl::StrCat(std::string(510, ' '), i), mode});
    const AcquireAllOptions options{
        .wait = kPatience,
        .value = std::string(4096, 'v'),
        .owner = label,
        .lock_delay = mode == LockMode::kShared ? absl::ZeroDuration() : absl::Hours(1)};
    absl::StatusOr<LockSetGuard> first = client.AcquireAll(locks, options);
    ASSERT_OK(first);
    Awaited<absl::StatusOr<LockSetGuard>> next;
    other.AcquireAll(locks, options, next.Callback());
    if (mode == LockMode::kShared) {
      ASSERT_TRUE(AwaitKeys(prefix + "/ ", 60));
    } else {
      ASSERT_TRUE(AwaitWaiting(client.mutex(locks[0].name), 1));
    }
    ASSERT_OK(first->Unlock(kPatience));
    absl::StatusOr<LockSetGuard> second = next.Get();
    ASSERT_OK(second);
    EXPECT_EQ(Keys(prefix + "/ ").size(), 30U);
    ASSERT_OK(second->Unlock(kPatience));

    // Behind another etcd client, the request takes one more step.
    Process foreign = StartCtl({"lock", absl::StrCat(prefix, "/", locks[0].name)});
    ASSERT_TRUE(foreign.AwaitOut(prefix));
    Awaited<absl::StatusOr<LockSetGuard>> behind;
    client.AcquireAll(locks, options, behind.Callback());
    ASSERT_TRUE(AwaitKeys(prefix + "/ ", 31));
    foreign.Signal(SIGINT);
    absl::StatusOr<LockSetGuard> third = behind.Get();
    ASSERT_OK(third);
    ASSERT_OK(third->Unlock(kPatience));

    locks.push_back({"one more", mode});
    EXPECT_THAT(client.AcquireAll(locks, options),
                FailsWith(absl::StatusCode::kInvalidArgument, "from 1 to 30"));
  }
  EXPECT_THAT(Keys(prefix + "/__tenure/lock/"), IsEmpty());
}

TEST_F(EtcdSpaceTest, ClosedSessionsLeaveOnlyRecordsBreaksDelaysTheMetaKeyAndTheClock) {
  StartEtcd();
  Coordinator client = Client(), other = Client();
  const LockOptions delayed{.lock_delay = absl::Hours(1)};
  const auto held = client.mutex("held").Lock(delayed);
  const auto broken = client.mutex("broken").Lock(delayed);
  const auto shared = client.shared_mutex("shared").TryLockShared();
  const auto permits = client.semaphore("permits", 3).TryAcquire(2);
  const auto set = client.AcquireAll({{"x"}, {"y"}});
  const auto leadership = client.election("e").Campaign("v");
  const auto begun = client.idempotency("s").Begin("open", "f", {.lock = "with"});
  ASSERT_OK(held);
  ASSERT_OK(broken);
  ASSERT_OK(shared);
  ASSERT_OK(permits);
  ASSERT_OK(set);
  ASSERT_OK(leadership);
  ASSERT_OK(begun);
  ASSERT_OK(client.idempotency("s").Execute("done", "f", [](Attempt&) { return "result"; }));
  ASSERT_OK(other.BreakLock("broken", broken->token(), "stuck"));
  EXPECT_FALSE(other.mutex("held").TryLock().status().ok());
  Awaited<absl::StatusOr<LockGuard>> waiter;
  other.mutex("held").Lock({}, waiter.Callback());
  ASSERT_TRUE(AwaitWaiting(client.mutex("held"), 1));
  ASSERT_OK(other.Shutdown(kPatience));
  ASSERT_OK(client.Shutdown(kPatience));

  const auto own = [](const std::string& rest) { return "app/__tenure/" + rest; };
  const auto expiry = ::testing::StartsWith(own("expiry/"));
  EXPECT_THAT(Keys(""),
              ElementsAre(own("clock"), expiry, expiry, own("lock/broken!b"), own("lock/broken!d"),
                          own("meta"), own("operation/s!done!o"), own("operation/s!open!o")));
}

}  // namespace
}  // namespace tenure::etcd
