// Coordinator::Shutdown, and guards that one thread releases while other threads read them.
#include <atomic>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/fixture.h"
#include "client/session/session_group.h"
#include "tenure/election.h"
#include "tenure/local.h"
#include "tenure/lock_set.h"
#include "tests/support/status.h"

namespace tenure::client_internal {
namespace {

class ShutdownTest : public ClientTest {
 protected:
  SessionGroup& group() { return *SessionsOf(client_); }
};

TEST_F(ShutdownTest, EndWaitsCancelsWaitsAndKeepsHeldLocks) {
  const Guard busy = Lock(rival_, "busy");
  const Guard held = Lock(client_, "held");
  Session session = Open();
  const Guard own = Lock(session, "own");
  Captured<Guard> implicit, explicit_one;
  client_.mutex("busy").Lock({}, implicit.Callback());
  session.mutex("busy").Lock({}, explicit_one.Callback());
  group().EndWaits();
  for (Captured<Guard>* wait : {&implicit, &explicit_one}) {
    ASSERT_TRUE(wait->ready());
    EXPECT_EQ((*wait)->status().code(), absl::StatusCode::kCancelled);
  }
  EXPECT_EQ(Lock(client_, "free").status().code(), absl::StatusCode::kCancelled);
  EXPECT_EQ(Lock(session, "free").status().code(), absl::StatusCode::kCancelled);
  EXPECT_TRUE(held->Valid());
  EXPECT_TRUE(own->Valid());
  EXPECT_FALSE(held->lost().stop_requested());
}

TEST_F(ShutdownTest, ClosingAllSessionsFreesLocksAndLeadershipsAndFiresLost) {
  const Guard held = Lock(client_, "held");
  auto session = std::make_unique<Session>(Open());
  const Guard own = Lock(*session, "own");
  session = nullptr;  // the guard `own` keeps the session open
  Captured<absl::StatusOr<Leadership>> lead, next;
  client_.election("e").Campaign({}, lead.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return lead.ready(); }, absl::Seconds(1)));
  rival_.election("e").Campaign({}, next.Callback());
  world_.RunFor(absl::Seconds(1));
  ASSERT_FALSE(next.ready());

  group().EndWaits();
  Captured<absl::Status> closed;
  group().Close(net_, absl::Seconds(5), closed.Callback());
  ASSERT_TRUE(closed.ready());
  EXPECT_OK(*closed);
  EXPECT_TRUE(IsFree(rival_, "held"));
  EXPECT_TRUE(IsFree(rival_, "own"));
  EXPECT_TRUE(next.ready()) << "the next candidate leads";
  // Another thread may still use these guards, so they must report the loss.
  EXPECT_FALSE(held->Valid() || own->Valid() || (**lead).Valid());
  EXPECT_TRUE(held->lost().stop_requested());
  EXPECT_TRUE((**lead).lost().stop_requested());
}

TEST_F(ShutdownTest, CloseTimesOutIfTheClusterIsUnreachable) {
  const Guard held = Lock(client_, "held");
  CutOff();
  const absl::Duration start = world_.now();
  group().EndWaits();
  Captured<absl::Status> closed;
  group().Close(net_, absl::Seconds(3), closed.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return closed.ready(); }, absl::Minutes(1)));
  EXPECT_FALSE(closed->ok());
  EXPECT_EQ(world_.now() - start, absl::Seconds(3));
  EXPECT_FALSE(held->Valid());
}

TEST_F(ShutdownTest, EndWaitsCancelsCallersThatWaitForASession) {
  CutOff();
  Captured<Guard> waiting;
  client_.mutex("a").Lock({}, waiting.Callback());
  Captured<absl::StatusOr<Session>> opening;
  client_.OpenSession({}, opening.Callback());
  world_.RunFor(absl::Seconds(1));
  ASSERT_FALSE(waiting.ready() || opening.ready());
  group().EndWaits();
  ASSERT_TRUE(waiting.ready());
  ASSERT_TRUE(opening.ready());
  EXPECT_EQ(waiting->status().code(), absl::StatusCode::kCancelled);
  EXPECT_EQ(opening->status().code(), absl::StatusCode::kCancelled);
}

TEST_F(ShutdownTest, FinishFunctionPassedToShutdownMayStillSendCommands) {
  const Guard held = Lock(client_, "held");
  const auto finish = [this] { EXPECT_EQ(client_.idempotency("s").Forget("k"), absl::OkStatus()); };
  EXPECT_EQ(client_.Shutdown(absl::Seconds(5), finish), absl::OkStatus());
}

TEST_F(ShutdownTest, CloseDoesNotWaitForASessionThatIsStillOpening) {
  CutOff(Fate::kHold);
  client_.OpenSession({}, [](const absl::StatusOr<Session>&) {});
  Captured<absl::Status> closed;
  group().Close(net_, absl::Seconds(5), closed.Callback());
  ASSERT_TRUE(closed.ready());
  EXPECT_EQ(*closed, absl::OkStatus());
}

// With real threads: Shutdown cancels a handler's wait, so `finish` can join the handler.
TEST(Shutdown, WaitsEndBeforeTheFinishFunctionRunsAndLocksAreReleasedAfterIt) {
  absl::StatusOr<Coordinator> coordinator = OpenLocal();
  ASSERT_OK(coordinator);
  absl::StatusOr<LockGuard> held = coordinator->mutex("a").Lock();
  ASSERT_OK(held);
  std::jthread handler([&] {
    EXPECT_EQ(coordinator->mutex("a").Lock().status().code(), absl::StatusCode::kCancelled);
  });
  bool valid = false;
  const absl::Status status = coordinator->Shutdown(absl::Seconds(5), [&] {
    handler.join();
    valid = held->Valid();
  });
  EXPECT_OK(status);
  EXPECT_TRUE(valid) << "locks stay valid until finish returns";
  EXPECT_FALSE(held->Valid());
}

// Gives the thread sanitizer concurrent reads and releases of the same guards to check.
TEST(GuardThreadSafetyTest, OneThreadMayReleaseWhileOthersRead) {
  absl::StatusOr<Coordinator> coordinator = OpenLocal();
  ASSERT_OK(coordinator);
  for (int round = 0; round < 50; ++round) {
    absl::StatusOr<LockGuard> guard = coordinator->mutex("a").Lock();
    absl::StatusOr<LockSetGuard> set = coordinator->AcquireAll({{"b"}, {"c"}});
    absl::StatusOr<Leadership> lead = coordinator->election("e").Campaign();
    ASSERT_OK(guard);
    ASSERT_OK(set);
    ASSERT_OK(lead);
    std::atomic<int> looking{0};
    std::vector<std::jthread> others;
    for (int i = 0; i < 3; ++i) {
      others.emplace_back([&] {
        ++looking;
        while (guard->Valid() || set->Valid() || lead->Valid()) {
          const std::string names = guard->name() + lead->name();
          EXPECT_TRUE(names.size() <= 2);
          EXPECT_TRUE(set->size() % 2 == 0);
          (void)(guard->token() + guard->fence() + set->token() + lead->term());
          (void)(guard->lost().stop_requested() || set->lost().stop_requested() ||
                 lead->lost().stop_requested());
          (void)(guard->status().ok() && set->status().ok() && lead->status().ok());
        }
      });
    }
    while (looking.load() < 3) std::this_thread::yield();
    EXPECT_OK(guard->Unlock());
    EXPECT_OK(set->Unlock());
    EXPECT_OK(lead->Resign());
    others.clear();
    EXPECT_EQ(guard->token() + set->token() + lead->term(), 0u);
    EXPECT_FALSE(guard->Unlock().ok()) << "a released handle is empty";
  }
}

TEST(GuardThreadSafetyTest, DowngradeOrProclaimRacingWithTheReleaseNeverGetsInvalidArgument) {
  Coordinator coordinator = *OpenLocal();
  SharedMutex mutex = coordinator.shared_mutex("a");
  for (int round = 0; round < 300; ++round) {
    LockGuard guard = *mutex.Lock();
    Leadership lead = *coordinator.election("e").Campaign();
    std::atomic<bool> calling = false;
    const std::jthread other([&] {
      for (absl::Status downgraded, proclaimed; downgraded.ok() || proclaimed.ok();) {
        downgraded = mutex.Downgrade(guard);
        proclaimed = lead.Proclaim("value");
        EXPECT_NE(downgraded.code(), absl::StatusCode::kInvalidArgument) << downgraded;
        EXPECT_NE(proclaimed.code(), absl::StatusCode::kInvalidArgument) << proclaimed;
        calling = true;
        calling.notify_one();
      }
    });
    calling.wait(false);
    EXPECT_OK(guard.Unlock());
    EXPECT_OK(lead.Resign());
  }
}

}  // namespace
}  // namespace tenure::client_internal
