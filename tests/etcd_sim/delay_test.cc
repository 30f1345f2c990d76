// A lock_delay under faults. The auditor checks that no grant comes before its end.
#include "tests/etcd_sim/fault_test.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

constexpr absl::Duration kLockDelay = absl::Seconds(10);

class LockDelay : public FaultTest {
 protected:
  void ExpectGrantAfterTheDelay(const Later<LockGuard>& waiter) {
    ASSERT_TRUE(world.RunUntil([&] { return KeysWith("!h/").empty(); }, absl::Minutes(1)));
    world.RunFor(kLockDelay - absl::Seconds(1));
    EXPECT_TRUE(waiter.pending());
    EXPECT_TRUE(world.RunUntil([&] { return waiter.ok(); }, 3 * kLockDelay));
  }

  for_testing::VirtualNode& node_ = world.AddNode("a");
  Coordinator a_ = Connect(node_), b_ = Connect("b");
  Later<LockGuard> held_ = Lock(a_, "x", {.lock_delay = kLockDelay});
};

TEST_F(LockDelay, FollowsAKilledHolder) {
  const Later<LockGuard> waiter = Lock(b_, "x");
  node_.Kill();
  ExpectGrantAfterTheDelay(waiter);
}

TEST_F(LockDelay, FollowsABreakThatTakesLong) {
  const Later<LockGuard> waiter = Lock(b_, "x");
  Always("b", Deleting("!h/"), {Fate::kDelayed, kLockDelay / 2});
  b_.BreakLock("x", held_->token(), "test", absl::Minutes(1), [](const absl::Status&) {});
  ExpectGrantAfterTheDelay(waiter);
}

TEST_F(LockDelay, OutlastsAPausedLeader) {
  ASSERT_OK(b_.BreakLock("x", held_->token(), "test"));
  const Later<LockGuard> waiter = Lock(b_, "x");
  etcd.PauseLeader(kLockDelay / 2);
  ExpectGrantAfterTheDelay(waiter);
}

TEST_F(LockDelay, IsNotStartedByALateWriteForAnEarlierHolder) {
  Once("b", Putting("x!d"), {Fate::kLate});
  ASSERT_OK(b_.BreakLock("x", held_->token(), "test"));
  ASSERT_OK(b_.BreakLock("x", b_.mutex("x").Inspect()->delay, "test"));
  const Later<LockGuard> again = Lock(a_, "x", {.lock_delay = kLockDelay}), waiter = Lock(b_, "x");
  Land();
  node_.Kill();
  ExpectGrantAfterTheDelay(waiter);
}

}  // namespace
}  // namespace tenure::etcd
