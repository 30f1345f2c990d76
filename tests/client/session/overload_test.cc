// More calls than a cluster or one lock can serve (src/client/session/README.md, Overload).
// goodput_test.cc has larger loads, and no_overload_test.cc those that only look like overload.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/session/call.h"
#include "tenure/lockable.h"
#include "tests/client/session/overload_scene.h"

namespace tenure::client_internal {
namespace {

using absl::Milliseconds;
using absl::Seconds;
using ::testing::AnyOf;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Key;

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

TEST_P(OverloadTest, MembersServeAtCapacityWithAShortcutThatComesAndGoes) {
  OverloadScene scene({.coordinators = std::max(3, coordinators()),
                       .command_cost = kCommandCost,
                       .latency = Milliseconds(5),
                       .with_shortcuts = true});
  const Calls calls = {.work = work()};
  auto& leader = scene.Leader();
  auto& follower = *scene.hosts[scene.hosts[0] == &leader ? 1 : 0];
  scene.Offer(calls, 2 * kCapacity, Seconds(4));
  int served = 0;
  for (int second = 0; second < 4; ++second) {
    second % 2 == 0 ? follower.Pause() : follower.Resume();
    const Tally tally = scene.Offer(calls, 2 * kCapacity, Seconds(1));
    EXPECT_THAT(tally.failed, Each(Key("overload")));
    served += tally.served;
  }
  EXPECT_GE(served, 0.8 * 4 * kCapacity);
  std::uint64_t early = 0;
  for (const auto& shortcut : scene.shortcuts) early += shortcut->PopEarlyCount();
  EXPECT_GT(early, kCapacity);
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
  // Each wait must reach the lock's queue to keep its place, so the members stay busy and slow.
  EXPECT_GE(tally.Per(Seconds(2)), 0.2 * capacity);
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
  scene.SetDisks(Milliseconds(50), Milliseconds(50));
  scene.Offer({}, kPeak / 10, Seconds(7));
  scene.Offer({}, 2 * kPeak, Seconds(2));
  EXPECT_GE(scene.Offer({}, 2 * kPeak, Seconds(6)).Per(Seconds(6)), 0.8 * kPeak);
  EXPECT_TRUE(scene.HoldersKeptTheirLocks());
}

TEST(Overload, NoCallFailsEarlyAndPatientCallsGetTheirTurn) {
  OverloadScene scene({.command_cost = kCommandCost});
  scene.Offer({}, 10 * kCapacity, Seconds(5));
  Captured<Guard> hasty;
  Captured<Guard> patient;
  scene.clients[0].mutex("hasty").Lock({.wait = Milliseconds(500)}, hasty.Callback());
  scene.clients[0].mutex("patient").Lock({.wait = Seconds(5)}, patient.Callback());
  scene.Offer({}, 10 * kCapacity, Milliseconds(490));
  EXPECT_TRUE(!hasty.ready() || hasty->ok());
  scene.Offer({}, 10 * kCapacity, Seconds(3));
  ASSERT_TRUE(patient.ready());
  EXPECT_OK(*patient);
}

TEST(Overload, TimedTryOfAStdLockableDoesNotFailEarly) {
  OverloadScene scene({.command_cost = kCommandCost});
  scene.Offer({}, 10 * kCapacity, Seconds(4));
  StdLockable lockable(scene.clients[0].mutex("free"));
  int failures = 0;
  scene.hosts[0]->Run([&] {
    for (int i = 0; i < 20; ++i) {
      const absl::Duration start = scene.world.now();
      if (lockable.try_lock_for(std::chrono::milliseconds(10))) {
        lockable.unlock();
      } else {
        ++failures;
        EXPECT_GE(scene.world.now() - start, Milliseconds(9.9));
      }
    }
  });
  scene.Offer({}, 10 * kCapacity, Seconds(4));
  scene.world.RunFor(Seconds(5));
  EXPECT_GT(failures, 0);
}

// The waiters come one after another, from all sessions, while those flood the members.
TEST(Overload, WaitersOfOneLockAreServedInTheirOrder) {
  OverloadScene scene({.coordinators = 3, .command_cost = kCommandCost});
  Guard held = scene.clients[0].mutex("queue").Lock();
  ASSERT_THAT(scene.Offer({}, 4 * kCapacity, Seconds(3)).failed, ElementsAre(Key("overload")));
  std::vector<int> asked, served;
  for (int i = 0; i < 12; ++i) {
    asked.push_back(i);
    scene.clients[i % 3].mutex("queue").Lock({.wait = Seconds(60)}, [&, i](const Guard& guard) {
      if (guard.ok()) served.push_back(i);
    });
    // A waiter has its place once its request has reached the lock. Hasty ones come in between.
    scene.Offer({.contended = true, .wait = Milliseconds(100)}, kCapacity, Milliseconds(100));
    scene.Offer({}, 4 * kCapacity, Seconds(2.5));
  }
  held = LockGuard();
  EXPECT_THAT(scene.Offer({}, 4 * kCapacity, Seconds(3)).failed, ElementsAre(Key("overload")));
  EXPECT_EQ(served, asked);
}

TEST(Overload, PushBackFailsNoReadBeforeItsTimeout) {
  OverloadScene scene({.command_cost = kCommandCost});
  const Mutex mutex = scene.clients[0].mutex("x");
  // The reads are more than the leader's queue holds.
  constexpr int kReads = 2000;
  int answered = 0;
  for (int i = 0; i < kReads; ++i) {
    mutex.Inspect(Seconds(30), [&answered](const absl::StatusOr<LockDescription>& lock) {
      EXPECT_OK(lock);
      ++answered;
    });
  }
  const std::size_t before = scene.requests();
  ASSERT_TRUE(scene.world.RunUntil([&] { return answered == kReads; }, Seconds(31)));
  EXPECT_GT(scene.requests() - before, kReads + kReads / 2) << "most were pushed back";
}

TEST(Overload, ReadThatWasPushedBackNamesOverloadAtItsTimeout) {
  OverloadScene scene({.latency = Milliseconds(50), .commands_pending_max = 320});
  const Mutex mutex = scene.clients[0].mutex("x");
  const absl::Duration start = scene.world.now();
  Tally tally;
  for (int i = 0; i < 2000; ++i) {
    mutex.Inspect(Seconds(1), [&](const absl::StatusOr<LockDescription>& lock) {
      if (lock.ok()) return;
      ++tally.failed[CauseOf(lock.status())];
      EXPECT_GE(scene.world.now() - start, Milliseconds(990));
    });
  }
  scene.world.RunFor(Seconds(2));
  EXPECT_THAT(tally.failed, ElementsAre(Key("overload")));
}

TEST(Overload, WaitBehindAnotherSessionsPushedBackCallsNamesOverload) {
  OverloadScene scene({.latency = Milliseconds(50), .commands_pending_max = 320});
  const Coordinator& client = scene.clients[0];
  const Session quiet = client.OpenSession().value();
  const Guard held = client.mutex("y").Lock();  // so that no late grant saves the wait
  for (int i = 0; i < 2000; ++i) client.mutex("x").Inspect(Seconds(3), [](const auto&) {});
  scene.world.RunFor(Milliseconds(150));
  EXPECT_EQ(CauseOf(quiet.mutex("y").Lock({.wait = Milliseconds(20)}).status()), "overload");
  scene.world.RunFor(Seconds(4));
}

TEST(Overload, EveryKindOfCallNamesOverloadAtItsTimeout) {
  OverloadScene scene({.latency = Milliseconds(50), .commands_pending_max = 320});
  const Coordinator fresh = *scene.world.AddNode("fresh").Open("tenure://n0:1,n1:1,n2:1");
  ASSERT_OK(fresh.Status());
  for (int i = 0; i < 2000; ++i) fresh.mutex("x").Inspect(Seconds(3), [](const auto&) {});
  scene.world.RunFor(Milliseconds(300));
  // Each of these is in flight at its timeout.
  Captured<absl::StatusOr<LockDescription>> read;
  Captured<absl::StatusOr<Session>> session;
  Captured<Guard> first_lock;
  fresh.mutex("x").Inspect(Milliseconds(20), read.Callback());
  fresh.OpenSession({.open_timeout = Milliseconds(20)}, session.Callback());
  fresh.mutex("y").Lock({.wait = Milliseconds(20)}, first_lock.Callback());
  scene.world.RunFor(Seconds(4));
  EXPECT_EQ(CauseOf(read->status()), "overload") << read->status();
  EXPECT_EQ(CauseOf(session->status()), "overload") << session->status();
  EXPECT_EQ(CauseOf(first_lock->status()), "overload") << first_lock->status();
}

// Checkpoints are reserved commands, and each one that is answered brings the next.
TEST(Overload, EndlessCheckpointsLeaveRoomForNewWork) {
  OverloadScene scene({.coordinators = 2, .command_cost = kCommandCost / 5});
  std::vector<Attempt> attempts;
  for (int i = 0; i < 100; ++i)
    attempts.push_back(
        scene.clients[0].idempotency("s").Begin(absl::StrCat(i), "").value().attempt);
  bool goes_on = true;
  const std::function<void(Attempt&)> checkpoint = [&](Attempt& attempt) {
    if (goes_on)
      attempt.Checkpoint("", Seconds(5), [&](const absl::Status&) { checkpoint(attempt); });
  };
  std::ranges::for_each(attempts, checkpoint);
  for (int i = 0; i < 10; ++i) EXPECT_OK(scene.clients[1].mutex("free").Lock({.wait = Seconds(1)}));
  goes_on = false;
  scene.world.RunFor(Seconds(1));
}

TEST(Overload, PatientWaitersOfOneLockKeepTheirOrderInAFlood) {
  OverloadScene scene({.command_cost = kCommandCost});
  const Mutex mutex = scene.clients[0].mutex("x");
  Guard held = mutex.Lock();
  scene.Offer({}, 3 * kCapacity, Seconds(3));
  std::vector<int> order;
  for (int i = 0; i < 20; ++i) {
    mutex.Lock({}, [&order, i](const Guard& guard) { order.push_back(guard.ok() ? i : -1); });
    scene.Offer({}, 3 * kCapacity, Milliseconds(100));
  }
  scene.world.RunFor(Seconds(4));
  held = LockGuard();
  ASSERT_TRUE(scene.world.RunUntil([&] { return order.size() == 20; }, Seconds(10)));
  EXPECT_TRUE(std::ranges::is_sorted(order)) << ::testing::PrintToString(order);
}

TEST(Overload, ClientLogsOnceAMinute) {
  std::vector<std::string> events;
  const auto log = [&events](const LogRecord& record) {
    if (record.level == LogRecord::Level::kWarning) events.push_back(record.fields.at(0).value);
  };
  OverloadScene scene({.command_cost = 10 * kCommandCost, .client = {.log_record = log}});
  events.clear();
  scene.Offer({}, kCapacity / 5, Seconds(70));
  EXPECT_EQ(std::ranges::count(events, std::string("calls_refused")), 2);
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
