// More calls than a cluster or one lock can serve, and loads that only look so
// (src/client/session/README.md, Overload).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/overload_scene.h"
#include "client/session/call.h"
#include "tenure/lockable.h"

namespace tenure::client_internal {
namespace {

using absl::Milliseconds;
using absl::Seconds;
using ::testing::AnyOf;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Key;

// A call takes two commands, so the members serve 500 a second.
constexpr absl::Duration kCommandCost = Milliseconds(1);
constexpr double kCapacity = 500;

class OverloadTest : public ::testing::TestWithParam<std::tuple<Work, int>> {
 protected:
  Work work() const { return std::get<0>(GetParam()); }
  int coordinators() const { return std::get<1>(GetParam()); }

  // Ends the excess, and expects that calls succeed again after their wait and a second.
  static void ExpectRecovery(OverloadScene& scene, const Calls& calls, double capacity) {
    scene.Offer(calls, capacity / 4, calls.wait + Seconds(1));
    const Tally after = scene.Offer(calls, capacity / 4, Seconds(1));
    EXPECT_THAT(after.failed, IsEmpty());
    EXPECT_LT(after.slowest, Milliseconds(100));
    EXPECT_TRUE(scene.HoldersKeptTheirLocks());
  }
};

TEST_P(OverloadTest, MembersServeAtCapacityAtTwiceTheLoadAlsoUnderANewLeader) {
  OverloadScene scene({.coordinators = coordinators(), .command_cost = kCommandCost});
  const Calls calls = {.work = work()};
  auto& first_leader = scene.Leader();
  scene.Offer(calls, 2 * kCapacity, Seconds(4));
  const Tally before = scene.Offer(calls, 2 * kCapacity, Seconds(4));
  EXPECT_GE(before.Per(Seconds(4)), 0.8 * kCapacity);
  EXPECT_LE(before.Per(Seconds(4)), 1.1 * kCapacity);
  EXPECT_THAT(before.failed, ElementsAre(Key("overload")));
  EXPECT_LE(before.slowest, calls.wait + kCancelTimeout);

  first_leader.Kill();
  scene.Offer(calls, 2 * kCapacity, Seconds(3));
  const Tally after = scene.Offer(calls, 2 * kCapacity, Seconds(4));
  EXPECT_GE(after.Per(Seconds(4)), 0.8 * kCapacity);
  EXPECT_THAT(after.failed, ElementsAre(Key("overload")));
  ExpectRecovery(scene, calls, kCapacity);
}

TEST_P(OverloadTest, MembersServeAtCapacityAtTenTimesTheLoad) {
  OverloadScene scene({.coordinators = coordinators(), .command_cost = kCommandCost});
  const Calls calls = {.work = work()};
  const Tally tally = scene.Offer(calls, 10 * kCapacity, Seconds(8));
  EXPECT_GE(tally.Per(Seconds(8)), 0.7 * kCapacity);
  EXPECT_THAT(tally.failed, ElementsAre(Key("overload")));
  ExpectRecovery(scene, calls, kCapacity);
}

TEST_P(OverloadTest, BusyLockServesAtCapacity) {
  OverloadScene scene({.coordinators = coordinators()});
  const absl::Duration start = scene.world.now();
  const Tally patient = scene.Burst({.work = work(), .contended = true, .wait = Seconds(60)}, 200);
  const double capacity = patient.Per(scene.world.now() - start);
  const Calls calls = {.work = work(), .contended = true, .wait = Milliseconds(100)};
  for (const int times : {2, 10}) {
    scene.Offer(calls, times * capacity, Milliseconds(200));
    const Tally tally = scene.Offer(calls, times * capacity, Milliseconds(500));
    EXPECT_GE(tally.Per(Milliseconds(500)), 0.8 * capacity) << times;
    EXPECT_THAT(tally.failed, ElementsAre(Key("ABORTED")));
  }
  ExpectRecovery(scene, calls, capacity);
}

TEST_P(OverloadTest, BusyLockServesAlthoughItsWaitsWouldOverloadTheMembers) {
  OverloadScene scene({.coordinators = coordinators(), .command_cost = kCommandCost / 5});
  const absl::Duration start = scene.world.now();
  const Tally patient = scene.Burst({.work = work(), .contended = true, .wait = Seconds(60)}, 200);
  const double capacity = patient.Per(scene.world.now() - start);
  const Calls calls = {.work = work(), .contended = true};
  scene.Offer(calls, 5000, Seconds(8));
  const Tally tally = scene.Offer(calls, 5000, Seconds(2));
  EXPECT_GE(tally.Per(Seconds(2)), 0.8 * capacity);
  EXPECT_THAT(tally.failed, Each(Key(AnyOf("ABORTED", "overload"))));
  ExpectRecovery(scene, calls, capacity);
}

std::string NameOfCase(const ::testing::TestParamInfo<OverloadTest::ParamType>& info) {
  constexpr const char* kNames[] = {"Mutex", "Semaphore", "Execute"};
  const auto [work, coordinators] = info.param;
  return absl::StrCat(kNames[static_cast<int>(work)], "From", coordinators);
}

INSTANTIATE_TEST_SUITE_P(All, OverloadTest,
                         ::testing::Combine(::testing::Values(Work::kMutex, Work::kSemaphore,
                                                              Work::kExecute),
                                            ::testing::Values(1, 50)),
                         NameOfCase);

// One client has waited in vain for a rival's lock, while it overloaded the cluster.
class BusyLockTest : public ::testing::Test {
 protected:
  BusyLockTest() {
    rival_ = scene_.clients.back();
    scene_.clients.pop_back();
    held_ = rival_.mutex("busy").Lock().value();
    for (int i = 0; i < 40; ++i) {
      Wait(Seconds(1));
      scene_.Offer({}, 700, Milliseconds(100));
    }
  }

  std::shared_ptr<std::string> Wait(absl::Duration wait) {
    auto outcome = std::make_shared<std::string>();
    scene_.clients[0].mutex("busy").Lock(
        {.wait = wait}, [outcome](const Guard& guard) { *outcome = CauseOf(guard.status()); });
    return outcome;
  }

  OverloadScene scene_{{.coordinators = 2, .command_cost = Milliseconds(2), .seed = 2}};
  Coordinator rival_;
  LockGuard held_;
};

TEST_F(BusyLockTest, WaitBehindARefusedOneGetsTheLock) {
  scene_.Offer({}, 700, Milliseconds(1100));
  Wait(Seconds(1));
  const std::shared_ptr<std::string> patient = Wait(Seconds(30));
  held_ = LockGuard();
  scene_.Offer({}, 700, Seconds(1.5));
  scene_.world.RunFor(Seconds(5));
  EXPECT_EQ(*patient, "OK");
}

TEST_F(BusyLockTest, OrderOfWaitersReturnsAlthoughSomeWaitsStillTimeOut) {
  for (int i = 0; i < 50; ++i) {
    Wait(Seconds(1));
    scene_.world.RunFor(Milliseconds(100));
  }
  const std::shared_ptr<std::string> early = Wait(Seconds(60));
  scene_.world.RunFor(Milliseconds(500));
  held_ = LockGuard();
  EXPECT_OK(rival_.mutex("busy").Lock());
  EXPECT_EQ(*early, "OK");
}

TEST_F(BusyLockTest, ShutdownSendsNoParkedWait) {
  for (int i = 0; i < 500; ++i) Wait(Seconds(30));
  const auto before = scene_.requests();
  EXPECT_OK(scene_.clients[0].Shutdown(Seconds(10)));
  EXPECT_LT(scene_.requests() - before, 500);
}

TEST(Overload, TimedTryOfAStdLockableDoesNotFailEarly) {
  OverloadScene scene({.command_cost = kCommandCost});
  scene.Offer({}, 4 * kCapacity, Seconds(4));
  StdLockable lockable(scene.clients[0].mutex("free"));
  std::optional<absl::Duration> failed_after;
  scene.hosts[0]->Run([&] {
    const absl::Duration start = scene.world.now();
    if (!lockable.try_lock_for(std::chrono::milliseconds(200)))
      failed_after = scene.world.now() - start;
  });
  scene.Offer({}, 4 * kCapacity, Seconds(2));
  EXPECT_GE(failed_after, Milliseconds(199));
}

TEST(StdLockableOnACluster, ScopedLocksInOppositeOrdersMakeProgress) {
  OverloadScene scene({});
  const Coordinator& client = scene.clients[0];
  StdLockable accounts[] = {StdLockable(client.mutex("a")), StdLockable(client.mutex("b")),
                            StdLockable(client.mutex("c"))};
  int transfers = 0;
  for (int thread = 0; thread < 6; ++thread) {
    scene.hosts[0]->Run([&, from = thread % 3, to = (thread + 1 + thread / 3) % 3] {
      for (int i = 0; i < 10; ++i) {
        const std::scoped_lock both(accounts[from], accounts[to]);
        ++transfers;
      }
    });
  }
  scene.world.RunFor(Seconds(3));
  EXPECT_EQ(transfers, 60);
  scene.world.RunUntil([&] { return transfers == 60; }, absl::Minutes(10));
}

TEST(Overload, TriesAreServedAtCapacity) {
  OverloadScene scene({.coordinators = 5, .command_cost = kCommandCost});
  scene.Offer({.wait = absl::ZeroDuration()}, 4 * kCapacity, Seconds(8));
  const Tally tally = scene.Offer({.wait = absl::ZeroDuration()}, 4 * kCapacity, Seconds(4));
  EXPECT_GE(tally.Per(Seconds(4)), 0.8 * kCapacity);
  EXPECT_THAT(tally.failed, ElementsAre(Key("overload")));
  EXPECT_LE(tally.slowest, kTryTimeout + Seconds(2));  // and twice a renewal's duration
}

TEST(Overload, CallsWithoutADeadlineWaitAndCostNoHolderItsLock) {
  OverloadScene scene({.coordinators = 10,
                       .command_cost = kCommandCost,
                       .client = {.session = {.ttl = Seconds(3)}}});
  const Calls calls = {.wait = absl::InfiniteDuration()};
  EXPECT_THAT(scene.Offer(calls, 2 * kCapacity, Seconds(20)).failed, IsEmpty());
  EXPECT_THAT(scene.Burst(calls, 0).failed, IsEmpty());
  EXPECT_TRUE(scene.HoldersKeptTheirLocks());
}

TEST(Overload, SmallLastingExcessKeepsTheQueueShortToo) {
  OverloadScene scene({.coordinators = 3, .command_cost = 10 * kCommandCost});
  scene.Offer({.wait = absl::InfiniteDuration()}, 1.03 * kCapacity / 10, Seconds(400));
  EXPECT_TRUE(scene.HoldersKeptTheirLocks());
}

TEST(Overload, MembersThatRefuseForAFullQueueServeAtCapacity) {
  constexpr double kPeak = 430;  // 45 new commands fit, and each takes 52 ms
  OverloadScene scene({.coordinators = 3, .commands_pending_max = 50});
  for (auto* host : scene.hosts) host->disk().SetLatency(Milliseconds(50), Milliseconds(50));
  scene.Offer({}, kPeak / 10, Seconds(7));
  scene.Offer({}, 2 * kPeak, Seconds(2));
  EXPECT_GE(scene.Offer({}, 2 * kPeak, Seconds(6)).Per(Seconds(6)), 0.8 * kPeak);
  EXPECT_TRUE(scene.HoldersKeptTheirLocks());
}

TEST(Overload, SurplusIsRefusedAtItsStartAndPatientCallsStillWait) {
  OverloadScene scene({.command_cost = kCommandCost});
  scene.Offer({}, 10 * kCapacity, Seconds(5));
  Captured<Guard> hasty;
  Captured<Guard> patient;
  scene.clients[0].mutex("hasty").Lock({.wait = Milliseconds(500)}, hasty.Callback());
  scene.clients[0].mutex("patient").Lock({.wait = Seconds(5)}, patient.Callback());
  ASSERT_TRUE(hasty.ready());
  EXPECT_EQ(CauseOf(hasty->status()), "overload");
  scene.Offer({}, 10 * kCapacity, Seconds(2));
  ASSERT_TRUE(patient.ready());
  EXPECT_OK(*patient);
}

TEST(Overload, ClientLogsOnceAMinute) {
  std::vector<std::string> events;
  const auto log = [&events](const LogRecord& record) {
    if (record.level == LogRecord::Level::kWarning) events.push_back(record.fields.at(0).value);
  };
  OverloadScene scene({.command_cost = 10 * kCommandCost, .client = {.log_record = log}});
  events.clear();
  scene.Offer({}, kCapacity / 5, Seconds(70));
  EXPECT_THAT(events, ElementsAre("calls_refused", "calls_refused"));
}

TEST(Overload, AwaitedOutcomeIsFetchedBeforeNewCalls) {
  OverloadScene scene({.coordinators = 1, .command_cost = kCommandCost});
  IdempotencyStore store = scene.clients[0].idempotency("s");
  absl::StatusOr<Begun> first = store.Begin("k", "");
  Captured<absl::StatusOr<StoredOutcome>> outcome;
  store.Wait("k", {.wait = Seconds(10)}, outcome.Callback());
  const Calls flood = {.wait = absl::InfiniteDuration()};
  scene.Offer(flood, 10 * kCapacity, Seconds(2));  // the backlog lasts for 18 s
  EXPECT_OK(first->attempt.Complete("paid"));
  ASSERT_TRUE(scene.world.RunUntil([&] { return outcome.ready(); }, Seconds(2)));
  EXPECT_OK(*outcome);
}

TEST(Overload, SilentClusterIsNotCalledOverloaded) {
  OverloadScene scene({.command_cost = kCommandCost});
  scene.Offer({}, 2 * kCapacity, Seconds(3));
  for (auto* host : scene.hosts) host->Pause();
  const Tally paused = scene.Offer({}, 2 * kCapacity, Seconds(4));
  EXPECT_LE(paused.slowest, Seconds(1) + kCancelTimeout + Seconds(2));
  EXPECT_THAT(scene.Offer({}, 2 * kCapacity, Seconds(1)).failed, ElementsAre(Key("UNAVAILABLE")));
  for (auto* host : scene.hosts) host->Resume();
}

// ---- No overload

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
    EXPECT_THAT(scene.Burst({}, 900).failed, IsEmpty()) << coordinators;
    scene.world.RunFor(Seconds(3));
    EXPECT_THAT(scene.Offer({}, 2 * kCapacity, Milliseconds(700)).failed, IsEmpty());
    EXPECT_THAT(scene.Burst({}, 0).failed, IsEmpty()) << coordinators;
  }
}

TEST(NoOverload, CallsBehindABurst) {
  OverloadScene scene({.command_cost = kCommandCost});
  scene.Offer({}, 100, Seconds(1));
  scene.Offer({}, 600'000, Milliseconds(1));
  EXPECT_THAT(scene.Offer({}, 100, Seconds(3)).failed, IsEmpty());
}

TEST(NoOverload, JitterOfADistantClient) {
  OverloadScene scene({});
  for (const char* member : {"n0:1", "n1:1", "n2:1"}) {
    scene.world.network().SetLinkOptions("c0", member, {Milliseconds(20), Milliseconds(200)});
    scene.world.network().SetLinkOptions(member, "c0", {Milliseconds(20), Milliseconds(200)});
  }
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
  for (auto* host : scene.hosts) host->disk().SetLatency(Milliseconds(10), Milliseconds(200));
  EXPECT_THAT(scene.Offer({}, 200, Seconds(10)).failed, IsEmpty());
  // A step beyond the allowance passes for overload until the base has risen.
  for (auto* host : scene.hosts) host->disk().SetLatency(Milliseconds(800), Seconds(1));
  scene.Offer({.wait = Seconds(5)}, 200, Seconds(30));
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

// ---- Long replies

TEST(LongReplays, AreResentAFewAtATimeAndLetOtherLocksPass) {
  constexpr int kReplays = 8000;
  OverloadScene scene({.latency = Milliseconds(5)});
  IdempotencyStore store = scene.clients[0].idempotency("s");
  ASSERT_OK(store.Begin("k", "")->attempt.Complete(std::string(60'000, 'x')));
  int replayed = 0;
  const std::size_t requests_before = scene.requests();
  for (int i = 0; i < kReplays; ++i) {
    store.Begin("k", "", {.wait = Seconds(30)},
                [&replayed](const absl::StatusOr<Begun>& begun) { replayed += begun.ok(); });
  }
  int locks = 0;
  for (; replayed < kReplays && locks < 1000; ++locks)
    ASSERT_OK(scene.clients[0].mutex(absl::StrCat(locks)).Lock({.wait = Milliseconds(100)}));
  EXPECT_EQ(replayed, kReplays);
  EXPECT_LT(scene.requests() - requests_before, 4u * kReplays);
}

}  // namespace
}  // namespace tenure::client_internal
