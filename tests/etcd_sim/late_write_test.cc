// A write that its client has given up arrives after all, and must then do nothing.
#include <stop_token>

#include "tests/etcd_sim/fault_test.h"
#include "tests/etcd_sim/go_mutex.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

class LateWrite : public FaultTest {
 protected:
  void ExpectNoGhost() {
    EXPECT_THAT(Claims(), IsEmpty());
    Land();
    EXPECT_THAT(Claims(), IsEmpty());
  }

  Coordinator a_ = Connect("a"), b_ = Connect("b");
};

TEST_F(LateWrite, AcquireAfterItsRelease) {
  Once("a", Granting(), {Fate::kLate});
  ASSERT_OK(Lock(a_, "x")->Unlock());
  ExpectNoGhost();
}

TEST_F(LateWrite, AcquireAfterItsReceiptIsDeleted) {
  Once("a", Granting(), {Fate::kLate});
  ASSERT_OK(Lock(a_, "x")->Unlock());
  ASSERT_TRUE(world.RunUntil([&] { return KeysWith("/receipt/").empty(); }, absl::Minutes(1)));
  ExpectNoGhost();
}

TEST_F(LateWrite, AcquireAfterAMove) {
  Once("a", Granting(), {Fate::kLate});
  ASSERT_OK(Lock(a_, "x")->Unlock());
  etcd.ChangeLeader();
  world.RunFor(absl::Seconds(15));
  ExpectNoGhost();
}

TEST_F(LateWrite, AcquireAfterItsRefusal) {
  Once("a", Granting(), {.kind = Fate::kLate, .silent = true});
  const Later<LockGuard> tried = Lock(a_, "x", {.wait = absl::ZeroDuration()});
  Later<LockGuard> other = Lock(b_, "x");
  world.RunFor(absl::Seconds(2));
  ASSERT_TRUE(absl::IsAborted(tried.status())) << tried.status();
  ASSERT_OK(other->Unlock());
  ExpectNoGhost();
}

TEST_F(LateWrite, AcquireAfterItsCancel) {
  ASSERT_OK(Lock(a_, "opens the session"));
  Settle();
  // The full database fails the call while its first write is unresolved, so the client cancels.
  etcd.SetFull(true);
  Once("a", Granting(), {Fate::kLate});
  const Later<LockGuard> failed = Lock(a_, "x");
  ASSERT_FALSE(failed.ok() || failed.pending());
  etcd.SetFull(false);
  world.RunFor(absl::Seconds(1));
  ExpectNoGhost();
}

TEST_F(LateWrite, WaitersGrantAfterItsRelease) {
  Later<LockGuard> first = Lock(b_, "x"), second = Lock(a_, "x");
  Once("a", Granting(), {Fate::kLate});
  ASSERT_OK(first->Unlock());
  Settle();
  ASSERT_OK(second->Unlock());
  ExpectNoGhost();
}

TEST_F(LateWrite, ConfirmationAfterItsRelease) {
  GoMutex go(*this, "x");
  Later<LockGuard> chosen = Lock(a_, "x");
  ASSERT_THAT(KeysWith("!c/"), SizeIs(1));
  Once("a", Granting(), {Fate::kLate});
  go.Unlock();
  Settle();
  ASSERT_OK(chosen->Unlock());
  ExpectNoGhost();
}

TEST_F(LateWrite, WaitersGrantJustBeforeItsCancel) {
  std::stop_source cancel;
  Later<LockGuard> first = Lock(b_, "x");
  const Later<LockGuard> second = Lock(a_, "x", {.cancel = cancel.get_token()});
  etcd.SetFull(true);
  Once("a", Granting(), {Fate::kLate});
  ASSERT_OK(first->Unlock());
  Settle();
  etcd.SetFull(false);
  etcd.watches().SetStalled(true);
  etcd.Release();
  ASSERT_THAT(KeysWith("!h/"), SizeIs(1));
  cancel.request_stop();
  Settle();
  EXPECT_TRUE(absl::IsCancelled(second.status()));
  ExpectNoGhost();
}

TEST_F(LateWrite, ReleaseOfAReentrantHoldCountsOnce) {
  const LockOptions options{.owner = "o", .reentrant = true};
  const Later<LockGuard> outer = Lock(a_, "x", options);
  Once("a", Granting(), {Fate::kRepeated});
  Later<LockGuard> inner = Lock(a_, "x", options);
  Once("a", Granting(), {Fate::kRepeated});
  ASSERT_OK(inner->Unlock());
  Land();
  EXPECT_EQ(b_.mutex("x").Inspect()->holds, 1u);
}

TEST_F(LateWrite, BeginAfterTheOutcomeThatAnsweredItIsForgotten) {
  Once("a", Granting(), {.kind = Fate::kLate, .silent = true});
  Later<Begun> begun = BeginAt(a_, "k");
  Finish(b_, "k");
  world.RunFor(absl::Seconds(2));
  ASSERT_EQ(begun->state, Begun::State::kDone);
  ASSERT_OK(b_.idempotency("s").Forget("k"));
  ExpectNoGhost();
}

TEST_F(LateWrite, OverdueMarkAfterAnExtend) {
  Later<Begun> begun = BeginAt(a_, "k", {.deadline = absl::Seconds(1)});
  Once("a", Granting(), {Fate::kLate});
  world.RunFor(absl::Seconds(2));
  ASSERT_OK(begun->attempt.Extend(absl::Seconds(5)));
  Land();
  Later<Begun> next = BeginAt(b_, "k", {.wait = absl::InfiniteDuration()});
  EXPECT_TRUE(next.pending());
  world.RunFor(absl::Seconds(5));
  EXPECT_EQ(next->attempt.number(), 2u);
  EXPECT_FALSE(begun->attempt.Valid());
}

TEST_F(LateWrite, FloorDoesNotFall) {
  ASSERT_OK(Lock(a_, "x")->Unlock());
  Once("a", Deleting("/receipt/"), {Fate::kLate});
  world.RunFor(absl::Seconds(15));
  Once("a", Granting(), {Fate::kLate});
  ASSERT_OK(Lock(a_, "x")->Unlock());
  ASSERT_TRUE(world.RunUntil([&] { return KeysWith("/receipt/").empty(); }, absl::Minutes(1)));
  ExpectNoGhost();
}

}  // namespace
}  // namespace tenure::etcd
