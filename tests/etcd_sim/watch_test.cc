// Watches drop events, break, and fall behind a compaction.
#include "backends/etcd/schema/txn.h"
#include "tests/etcd_sim/fault_test.h"
#include "tests/etcd_sim/go_mutex.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

class Watch : public FaultTest {
 protected:
  // The client `a` misses the events of keys that contain `part`.
  void Drop(const std::string& part) {
    etcd.watches().drops = [part](const std::string& client, const Event& event) {
      return client == "a" && absl::StrContains(event.kv.key, part);
    };
  }
  void CompactBehindAnotherWrite() {
    etcd.store().Run({.success = {Write("other", "")}}).IgnoreError();
    etcd.store().Compact(etcd.store().revision());
  }
  Later<News> Next(Observer& observer) {
    Later<News> news;
    observer.Next(absl::InfiniteDuration(), news.Callback());
    Settle();
    return news;
  }
  Later<LockGuard> Acquire(const Coordinator& client, std::uint64_t permits) {
    Later<LockGuard> guard;
    client.semaphore("x", 3).Acquire({.permits = permits}, guard.Callback());
    Settle();
    return guard;
  }

  for_testing::VirtualNode& node_ = world.AddNode("a");
  Coordinator a_ = Connect(node_), b_ = Connect("b");
};

TEST_F(Watch, WaiterGetsOnWithoutTheEventOfARelease) {
  Later<LockGuard> first = Lock(b_, "x"), second = Lock(a_, "x");
  Drop("");
  ASSERT_OK(first->Unlock());
  world.RunFor(absl::Seconds(6));
  EXPECT_OK(second);
}

TEST_F(Watch, WaiterGetsOnWithoutTheEventOfAGoClient) {
  GoMutex go(*this, "x");
  const Later<LockGuard> chosen = Lock(a_, "x");
  Drop("");
  go.Unlock();
  world.RunFor(absl::Seconds(6));
  EXPECT_OK(chosen);
}

TEST_F(Watch, RenewalFindsABreakWhoseEventIsDropped) {
  Later<LockGuard> guard = Lock(a_, "x");
  Drop("");
  ASSERT_OK(b_.BreakLock("x", guard->token(), "test"));
  world.RunFor(absl::Seconds(15));
  EXPECT_TRUE(absl::IsAborted(guard->status())) << guard->status();
}

TEST_F(Watch, WaiterDoesNotPassAHolderWhoseEventIsDropped) {
  Later<LockGuard> first = Lock(b_, "x"), second = Lock(b_, "x"), third = Lock(a_, "x");
  Drop("!h/");
  ASSERT_OK(first->Unlock());
  world.RunFor(absl::Seconds(6));
  EXPECT_TRUE(second.ok() && third.pending());
}

// The waiter's copy of the queue shows no holder, but a chosen request that is newer than one.
TEST_F(Watch, WaiterDoesNotTakeTheSeatOfAHolderWhoseEventIsDropped) {
  const Coordinator c = Connect("c");
  Later<LockGuard> all = Acquire(b_, 3), holder = Acquire(b_, 1), chosen = Acquire(c, 1),
                   waiter = Acquire(a_, 1);
  etcd.watches().drops = [](const std::string& client, const Event& event) {
    return client == "a" && !event.deleted && absl::StrContains(event.kv.key, "!h/");
  };
  node_.Pause();
  Always("c", Granting(), {Fate::kDelayed});
  ASSERT_OK(all->Unlock());
  Settle();
  GoMutex go(*this, "x");
  Land();
  ASSERT_THAT(KeysWith("!c/"), SizeIs(1));
  go.Unlock();
  Settle();
  node_.Resume();
  Settle();
  EXPECT_NE(waiter->seats(), holder->seats());
}

TEST_F(Watch, WaiterGetsOnAfterACompaction) {
  Later<LockGuard> first = Lock(b_, "x"), second = Lock(a_, "x");
  etcd.watches().SetStalled(true);
  ASSERT_OK(first->Unlock());
  CompactBehindAnotherWrite();
  etcd.watches().SetStalled(false);
  Settle();
  EXPECT_OK(second);
}

TEST_F(Watch, ObserverMissesNothingWhileItsStreamIsBroken) {
  Observer observer = a_.mutex("x").Observe();
  ASSERT_TRUE(observer.Next()->initial);
  Later<News> granted = Next(observer);
  etcd.watches().SetStalled(true);
  ASSERT_OK(Lock(b_, "x")->Unlock());
  etcd.watches().Break();
  etcd.watches().SetStalled(false);
  Settle();
  EXPECT_TRUE(!granted->gap && granted->change.kind == ChangeKind::kGranted);
  Later<News> released = Next(observer);
  EXPECT_TRUE(!released->gap && released->change.kind == ChangeKind::kReleased);
}

TEST_F(Watch, ObserverGetsAGapAfterACompaction) {
  Observer observer = a_.mutex("x").Observe();
  ASSERT_TRUE(observer.Next()->initial);
  Later<News> news = Next(observer);
  etcd.watches().SetStalled(true);
  Later<LockGuard> guard = Lock(b_, "x");
  CompactBehindAnotherWrite();
  etcd.watches().SetStalled(false);
  Settle();
  EXPECT_TRUE(news->gap);
  EXPECT_EQ(news->holder.token, guard->token());
}

TEST_F(Watch, ObserverGetsAGapForADeletionAtTheCompactedRevision) {
  Later<LockGuard> guard = Lock(b_, "x");
  Observer observer = a_.mutex("x").Observe();
  ASSERT_TRUE(observer.Next()->initial);
  ASSERT_OK(guard->Unlock());
  etcd.store().Compact(etcd.store().revision());
  Later<News> news = Next(observer);
  ASSERT_OK(news);
  EXPECT_TRUE(news->gap);
  EXPECT_EQ(news->holder.session, 0u);
}

}  // namespace
}  // namespace tenure::etcd
