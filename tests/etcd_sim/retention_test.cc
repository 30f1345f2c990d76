// An outcome stays for its retention, and goes some time afterwards. The auditor checks the first.
#include "absl/strings/str_cat.h"
#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"
#include "tests/etcd_sim/fault_test.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

constexpr absl::Duration kRetained = absl::Seconds(60);

class Retention : public FaultTest {
 protected:
  // Nobody reads the clock for longer than a retention, so a new leader can take that time away.
  void LeaveTheClockAlone() {
    Finish(Connect("first"), "first");
    world.RunFor(2 * kRetained);
  }
  void ExpectOutcome(const Coordinator& client) {
    const absl::StatusOr<Begun> begun = client.idempotency("s").Begin("k", "f");
    ASSERT_OK(begun);
    EXPECT_EQ(begun->state, Begun::State::kDone);
  }
  bool IsStored() const { return !KeysWith("s!k!o").empty(); }

  // The client `a` reads the clock before a change of leader, and stores its reading long after.
  void StoreAReadingLate(absl::Duration after_election) {
    LeaveTheClockAlone();
    const Coordinator a = Connect("a"), b = Connect("b");
    Always("a", Putting("/clock"), {Fate::kDelayed});
    const Later<Begun> reads_the_clock = BeginAt(a, "other");
    etcd.ChangeLeader();
    world.RunFor(FakeEtcd::kElection + after_election);
    Finish(b, "k", kRetained);
    EndAlways();
    Land();
    world.RunFor(absl::Seconds(2));
    ExpectOutcome(a);
  }
};

TEST_F(Retention, LastsThroughLeaderChanges) {
  LeaveTheClockAlone();
  const Coordinator a = Connect("a");
  Finish(a, "k", kRetained);
  for (int i = 0; i < 8; ++i) {
    etcd.ChangeLeader();
    world.RunFor(absl::Seconds(7));
    ExpectOutcome(Connect(absl::StrCat("b", i)));
  }
  EXPECT_TRUE(world.RunUntil([&] { return !IsStored(); }, absl::Minutes(3)));
}

TEST_F(Retention, IgnoresWrongWallClocks) {
  const absl::Duration year = absl::Hours(24 * 365);
  const Coordinator slow = Connect("slow", {.wall_clock_error = -year});
  const Coordinator fast = Connect("fast", {.wall_clock_error = year});
  Finish(slow, "k", kRetained);
  world.RunFor(kRetained - absl::Seconds(1));
  ExpectOutcome(fast);
  Finish(fast, "k2", kRetained);
  EXPECT_TRUE(world.RunUntil([&] { return KeysWith("!o").empty(); }, absl::Minutes(3)));
  EXPECT_THAT(KeysWith("/expiry/"), IsEmpty());
}

TEST_F(Retention, EndsAmongShortLivedClients) {
  Finish(Connect("a"), "k", kRetained);
  for (int i = 0; i < 8; ++i) {
    world.RunFor(absl::Seconds(10));
    Finish(Connect(absl::StrCat("b", i)), absl::StrCat("other ", i));
  }
  EXPECT_FALSE(IsStored());
}

TEST_F(Retention, BeginsAfterTheAttemptOfADeadClient) {
  const Coordinator sweeps = Connect("b");
  Finish(sweeps, "other");
  for_testing::VirtualNode& node = world.AddNode("a");
  {
    Later<Begun> begun = BeginAt(Connect(node), "k", {.retention = kRetained});
    world.RunFor(3 * kRetained);
    ASSERT_TRUE(begun->attempt.Valid() && IsStored());
    node.Kill();
  }
  ASSERT_TRUE(world.RunUntil([&] { return Claims().empty(); }, absl::Minutes(1)));
  world.RunFor(kRetained);
  EXPECT_TRUE(IsStored());
  EXPECT_TRUE(world.RunUntil([&] { return !IsStored(); }, absl::Minutes(5)));
}

TEST_F(Retention, TwoSweepersSpareARecordThatWasBegunAgain) {
  Finish(Connect("first"), "k", absl::Seconds(1));
  world.RunFor(absl::Seconds(10));
  Always("", Deleting("s!k!o"), {Fate::kDelayed});
  const Coordinator one = Connect("one"), two = Connect("two"), a = Connect("a");
  Finish(one, "one");
  Finish(two, "two");
  Settle();
  Finish(a, "k", kRetained);
  EndAlways();
  Land();
  ExpectOutcome(one);
  EXPECT_THAT(KeysWith("/expiry/"), SizeIs(3));
}

TEST_F(Retention, IgnoresAReadingThatCouldNotBeStored) { StoreAReadingLate(absl::Seconds(3)); }

// The refilled lease shows what the clock's key has, so the next reading has nothing to add.
TEST_F(Retention, IgnoresAReadingOfAnEarlierTerm) { StoreAReadingLate(absl::Milliseconds(700)); }

TEST_F(Retention, IgnoresTheCountdownOfADeposedLeader) {
  LeaveTheClockAlone();
  etcd.CutOffLeader(absl::Seconds(30));
  world.RunFor(absl::Seconds(3));
  Finish(Connect("b", {.endpoints = {"1"}}), "k", kRetained);
  // The client turns to the deposed leader for this one request.
  Once("a", Calling(Method::kLeaseTimeToLive), {Fate::kLost});
  ExpectOutcome(Connect("a", {.endpoints = {"0", "1"}}));
}

TEST_F(Retention, IgnoresStepsOfTheWallClockOfEtcd) {
  Finish(Connect("a"), "k", kRetained);
  for (const int hours : {25, -50}) {
    etcd.StepWallClock(absl::Hours(hours));
    ExpectOutcome(Connect(absl::StrCat("after ", hours)));
  }
}

// 0.2.0 creates such a lease whenever it finds none.
TEST_F(Retention, ReplacesALeaseThatFollowsTheWallClock) {
  LeaveTheClockAlone();
  Finish(Connect("a"), "k", kRetained);
  auto clock = ValueOf<ClockState>(etcd.store().keys().at(keys.clock()));
  etcd.store().Revoke(clock.clock_lease);
  clock.remaining_s = 9'000'000'000;
  const LeaseId endless = clock.clock_lease = etcd.Grant(clock.remaining_s);
  ASSERT_OK(etcd.store().Run({.success = {Write(keys.clock(), Encode(clock))}}));
  etcd.StepWallClock(absl::Hours(25));
  const Coordinator b = Connect("b");
  ExpectOutcome(b);
  EXPECT_FALSE(etcd.store().leases().contains(endless));
  EXPECT_EQ(ValueOf<ClockState>(etcd.store().keys().at(keys.clock())).time_s, clock.time_s);
  EXPECT_TRUE(world.RunUntil([&] { return !IsStored(); }, absl::Minutes(3)));
}

}  // namespace
}  // namespace tenure::etcd
