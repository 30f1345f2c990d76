// Slow disks, slow links, bursts and stalls. None of them is overload, so no call may fail for it
// (src/client/session/README.md, Overload).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <stop_token>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/session/session_core.h"
#include "tests/client/session/overload_scene.h"

namespace tenure::client_internal {
namespace {

using absl::Milliseconds;
using absl::Seconds;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Key;

TEST(NoOverload, Election) {
  for (const bool hangs : {false, true}) {
    OverloadScene scene({.coordinators = 5, .command_cost = kCommandCost / 10});
    auto& leader = scene.Leader();
    scene.Offer({}, kCapacity, Seconds(1));
    hangs ? leader.Pause() : leader.Kill();
    EXPECT_FALSE(scene.Offer({}, kCapacity, Seconds(6)).failed.contains("overload")) << hangs;
    EXPECT_THAT(scene.Offer({}, kCapacity, Seconds(1)).failed, IsEmpty());
    if (hangs) leader.Resume();
  }
}

TEST(NoOverload, BurstOfADistantClient) {
  OverloadScene scene({.latency = Milliseconds(50)});  // a call takes two round trips of 0.1 s
  const Calls calls = {.wait = Milliseconds(400)};
  EXPECT_THAT(scene.Offer(calls, 50, Seconds(5)).failed, IsEmpty());
  const Tally burst = scene.Burst(calls, 3000);
  EXPECT_THAT(burst.failed, IsEmpty());
  EXPECT_LT(burst.slowest, calls.wait);
}

TEST(NoOverload, BurstThatIsServedInTime) {
  for (const int coordinators : {1, 50}) {
    OverloadScene scene({.coordinators = coordinators, .command_cost = kCommandCost});
    EXPECT_THAT(scene.Burst({}, 350).failed, IsEmpty()) << coordinators;
    scene.world.RunFor(Seconds(3));
    EXPECT_THAT(scene.Offer({}, 2 * kCapacity, Milliseconds(400)).failed, IsEmpty());
    EXPECT_THAT(scene.Burst({}, 0).failed, IsEmpty()) << coordinators;
  }
}

TEST(NoOverload, CallsBehindABurst) {
  OverloadScene scene({.command_cost = kCommandCost});
  scene.Offer({}, 100, Seconds(1));
  scene.Offer({}, 300'000, Milliseconds(1));
  EXPECT_THAT(scene.Offer({}, 100, Seconds(3)).failed, IsEmpty());
}

TEST(NoOverload, JitterOfADistantClient) {
  OverloadScene scene({});
  scene.SetLink(Milliseconds(20), Milliseconds(200));
  const Tally tally = scene.Offer({.wait = Milliseconds(500)}, 200, Seconds(20));
  EXPECT_THAT(tally.failed, IsEmpty());
  EXPECT_GT(tally.slowest, Milliseconds(350));
}

TEST(NoOverload, ShortStall) {
  OverloadScene scene({});
  auto& leader = scene.Leader();
  const Calls calls = {.wait = Milliseconds(100)};
  scene.Offer(calls, 1000, Seconds(1));
  leader.Pause();
  scene.world.After(Milliseconds(250), [&leader] { leader.Resume(); });
  EXPECT_FALSE(scene.Offer(calls, 1000, Seconds(2)).failed.contains("overload"));
}

TEST(NoOverload, SlowDisks) {
  OverloadScene scene({});
  scene.SetDisks(Milliseconds(10), Milliseconds(200));
  EXPECT_THAT(scene.Offer({}, 200, Seconds(10)).failed, IsEmpty());
  scene.SetDisks(Milliseconds(800), Seconds(1));
  EXPECT_THAT(scene.Offer({.wait = Seconds(5)}, 200, Seconds(10)).failed, IsEmpty());
}

TEST(NoOverload, QuotaOfOtherNames) {
  OverloadScene scene({});
  Coordinator& client = scene.clients[0];
  ASSERT_OK(client.SetQuota({.of_names = true, .whose = "batch/", .commands_per_second = 50}));
  const Calls batch = {.wait = Seconds(3), .prefix = "batch/"};
  scene.Offer(batch, 100, Seconds(4));
  const Tally tally = scene.Offer(batch, 100, Seconds(2));
  EXPECT_THAT(tally.failed, ElementsAre(Key("RESOURCE_EXHAUSTED")));
  const absl::Duration start = scene.world.now();
  EXPECT_OK(client.mutex("other").Lock());
  EXPECT_LT(scene.world.now() - start, Milliseconds(10));
}

TEST(NoOverload, SyncsThatAreSlowNowAndThen) {
  OverloadScene scene({});
  for (int phase = 0; phase < 2; ++phase) {
    scene.SetDisks(Milliseconds(1), Milliseconds(2));
    EXPECT_THAT(scene.Offer({.wait = Seconds(5)}, 200, Seconds(7)).failed, IsEmpty());
    scene.SetDisks(Milliseconds(600), Milliseconds(700));
    const Tally slow = scene.Offer({.wait = Seconds(5)}, 200, Seconds(8));
    EXPECT_THAT(slow.failed, IsEmpty());
    EXPECT_LT(slow.slowest, Seconds(2));
  }
}

TEST(NoOverload, LinkWhoseRoundTripVariesFromAMillisecondToOverHalfASecond) {
  OverloadScene scene({});
  scene.Offer({.wait = Seconds(5)}, 200, Seconds(2));
  for (int phase = 0; phase < 4; ++phase) {
    scene.SetLink(absl::Microseconds(500), phase % 2 == 0 ? Milliseconds(600) : Milliseconds(1));
    EXPECT_THAT(scene.Offer({.wait = Seconds(5)}, 200, Seconds(6)).failed, IsEmpty());
  }
}

TEST(NoOverload, RoundTripThatRisesToMostOfTheWait) {
  OverloadScene scene({});
  const Calls calls = {.wait = Milliseconds(200)};
  scene.Offer(calls, 200, Seconds(5));
  scene.SetLink(Milliseconds(77), Milliseconds(78));
  const Tally tally = scene.Offer(calls, 200, Seconds(20));
  EXPECT_THAT(tally.failed, IsEmpty());
  EXPECT_GT(tally.slowest, Milliseconds(155));
}

// The hasty calls time out, because a sync takes longer than their wait.
TEST(NoOverload, PatientBatchBesideHastyCalls) {
  OverloadScene scene({});
  const Calls hasty = {.wait = Milliseconds(100)};
  scene.Offer(hasty, 200, Seconds(2));
  scene.SetDisks(Milliseconds(60), Milliseconds(200));
  EXPECT_FALSE(scene.Offer(hasty, 200, Seconds(3)).failed.contains("overload"));
  constexpr int kBatch = 2000;
  int served = 0;
  for (int i = 0; i < kBatch; ++i) {
    scene.clients[0]
        .mutex(absl::StrCat("batch/", i))
        .Lock({.wait = Seconds(5)}, [&served](const Guard& guard) { served += guard.ok(); });
  }
  EXPECT_FALSE(scene.Offer(hasty, 200, Seconds(8)).failed.contains("overload"));
  EXPECT_EQ(served, kBatch);
}

// The waiters beyond half the window are in the backlog, where the hasty call times out.
TEST(NoOverload, WaitersKeepTheirOrderAlthoughAHastyCallTimesOutBehindThem) {
  constexpr int kWaiters = SessionCore::kWindow / 2 + 100;
  OverloadScene scene({});
  const Coordinator& client = scene.clients[0];
  Guard held = client.mutex("busy").Lock();
  scene.SetDisks(Milliseconds(600), Milliseconds(600));
  const std::stop_source never;
  std::vector<int> order;
  for (int i = 0; i < kWaiters; ++i) {
    client.mutex("busy").Lock(
        {.wait = i % 2 == 0 ? absl::InfiniteDuration() : Seconds(100), .cancel = never.get_token()},
        [&order, i](const Guard& guard) { order.push_back(guard.ok() ? i : -1); });
  }
  EXPECT_FALSE(client.mutex("hasty").Lock({.wait = Milliseconds(500)}).status().ok());
  scene.world.RunFor(Seconds(3));
  scene.SetDisks(absl::ZeroDuration(), absl::ZeroDuration());
  held = LockGuard();
  ASSERT_TRUE(scene.world.RunUntil([&] { return order.size() == kWaiters; }, Seconds(60)));
  EXPECT_TRUE(std::ranges::is_sorted(order));
}

TEST(NoOverload, CloseBehindAnOutcomeTakesNoTickOnAFastCluster) {
  OverloadScene scene({});
  const Session session = scene.clients[0].OpenSession().value();
  Attempt attempt = session.idempotency("s").Begin("k", "").value().attempt;
  attempt.Complete("paid", Seconds(5), [](const absl::Status&) {});
  EXPECT_OK(session.Close(absl::ZeroDuration()));
}

TEST(NoOverload, CloseBehindAnOutcomeLeavesBeforeItsProcessExitsAlthoughSyncsAreSlow) {
  OverloadScene scene({});
  auto& node = scene.world.AddNode("exits");
  Coordinator exits = *node.Open("tenure://n0:1,n1:1,n2:1");
  const Guard held = exits.mutex("a").Lock();
  Attempt attempt = exits.idempotency("s").Begin("k", "").value().attempt;
  scene.SetDisks(Milliseconds(1200), Milliseconds(1200));
  attempt.Complete("paid", Seconds(5), [](const absl::Status&) {});
  exits.Shutdown(Seconds(1)).IgnoreError();
  node.Kill();
  scene.SetDisks(absl::ZeroDuration(), absl::ZeroDuration());
  EXPECT_OK(scene.clients[0].mutex("a").Lock({.wait = Seconds(3)}));
  EXPECT_EQ(scene.clients[0].idempotency("s").Get("k")->response, "paid");
}

// The lock serves about 330 of the 800 calls a second. A replay does not need it.
TEST(NoOverload, ReplaysBesideABusyLockAfterOneSlowSync) {
  OverloadScene scene({});
  const Calls busy = {.work = Work::kExecute, .contended = true, .wait = Milliseconds(200)};
  const IdempotencyStore store = scene.clients[0].idempotency("orders");
  ASSERT_OK(store.Execute("done", "", [](Attempt&) { return "paid"; }, {.lock = "busy"}));
  scene.Offer(busy, 800, Seconds(1));
  scene.SetDisks(Milliseconds(300), Milliseconds(300));
  scene.Offer(busy, 800, Milliseconds(300));
  scene.SetDisks(absl::ZeroDuration(), absl::ZeroDuration());
  scene.Offer(busy, 800, Seconds(1));
  for (int i = 0; i < 50; ++i) {
    Captured<absl::StatusOr<Begun>> replay;
    store.Begin("done", "", {.wait = busy.wait, .lock = "busy"}, replay.Callback());
    EXPECT_THAT(scene.Offer(busy, 800, Milliseconds(100)).failed, ElementsAre(Key("ABORTED")));
    ASSERT_TRUE(replay.ready());
    ASSERT_OK(*replay);
  }
}

}  // namespace
}  // namespace tenure::client_internal
