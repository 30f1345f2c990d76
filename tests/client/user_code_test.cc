// Users' code inside the client: callbacks that block or are slow, and functions that throw.
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <functional>
#include <latch>
#include <memory>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>

#include "client/fixture.h"
#include "gmock/gmock.h"
#include "tenure/local.h"
#include "tests/support/status.h"

namespace tenure::client_internal {
namespace {

using absl::StatusCode;
using ::testing::HasSubstr;
using Response = absl::StatusOr<std::string>;
using UserCodeTest = ClientTest;

// A callback that blocks until the test releases it. Code that waits for it hangs the test.
struct StuckCallback {
  void operator()() {
    entered.count_down();
    released.wait();
  }
  std::latch entered{1};
  std::latch released{1};
};

// Destroys `holder` while its lost() callback runs on the thread that calls `lose`.
template <typename Holder>
void DropWhileLostRuns(Holder holder, const std::function<void()>& lose) {
  StuckCallback stuck;
  const std::stop_token lost = holder.lost();
  const std::stop_callback on_lost(lost, std::ref(stuck));
  std::thread loser(lose);
  stuck.entered.wait();
  holder = Holder();
  stuck.released.count_down();
  loser.join();
  EXPECT_TRUE(lost.stop_requested());
}

class DestructorTest : public ::testing::Test {
 protected:
  Coordinator coordinator_ = *OpenLocal();
  const std::function<void()> shut_down_ = [this] { EXPECT_OK(coordinator_.Shutdown()); };
};

TEST_F(DestructorTest, DestroyingAGuardDoesNotWaitForItsRunningLostCallback) {
  DropWhileLostRuns(*coordinator_.mutex("a").Lock(), shut_down_);
}
TEST_F(DestructorTest, LeadershipDoesNotWaitForItsRunningLostCallback) {
  DropWhileLostRuns(*coordinator_.election("e").Campaign(), shut_down_);
}
TEST_F(DestructorTest, AttemptDoesNotWaitForItsRunningLostCallback) {
  DropWhileLostRuns(std::move(coordinator_.idempotency("s").Begin("k", "f")->attempt), shut_down_);
}
TEST_F(DestructorTest, LockSetDoesNotWaitForItsRunningLostCallback) {
  LockSetGuard set = *coordinator_.AcquireAll({{"a"}, {"b"}});
  const Revision token = set.token();
  DropWhileLostRuns(std::move(set),
                    [&] { EXPECT_OK(coordinator_.BreakLock("a", token, "stuck")); });
}

TEST_F(DestructorTest, LastHandleDoesNotWaitForeverForABlockedWatcher) {
  const auto stuck = std::make_shared<StuckCallback>();
  const std::weak_ptr<Backend> backend = coordinator_.backend();
  Session session = *coordinator_.OpenSession();
  session.Watch([stuck](SessionState) { (*stuck)(); });
  session = Session();
  stuck->entered.wait();
  coordinator_ = Coordinator();
  EXPECT_TRUE(backend.expired());
  stuck->released.count_down();
}

TEST_F(UserCodeTest, OperationThatThrowsAbandonsItsAttempt) {
  absl::StatusOr<Begun> first = rival_.idempotency("s").Begin("k", "f");
  Captured<Response> result;
  IdempotencyStore::ResultCallback kept;
  client_.idempotency("s").Execute(
      "k", "f",
      [&](Attempt&, IdempotencyStore::ResultCallback finish) {
        kept = std::move(finish);
        throw std::runtime_error("no database");
      },
      {}, result.Callback());
  EXPECT_EQ(first->attempt.Abandon(), absl::OkStatus());  // the operation runs inside this call
  ASSERT_TRUE(result.ready());
  EXPECT_EQ(result->status().code(), StatusCode::kUnknown);
  EXPECT_THAT(std::string(result->status().message()), HasSubstr("no database"));
  std::move(kept)("too late");
  EXPECT_EQ(rival_.idempotency("s").Begin("k", "f")->state, Begun::State::kStarted);
}

TEST_F(UserCodeTest, ResultIsStoredIfTheOperationThrowsAfterCallingFinish) {
  Captured<Response> result;
  client_.idempotency("s").Execute(
      "k", "f",
      [](Attempt&, IdempotencyStore::ResultCallback finish) {
        std::move(finish)("paid");
        throw std::runtime_error("no log");
      },
      {}, result.Callback());
  EXPECT_EQ(result->value_or("failed"), "paid");
  EXPECT_EQ(OutcomeOf(*rival_.idempotency("s").Get("k")).value_or("lost"), "paid");
}

TEST_F(UserCodeTest, ExceptionFromExecuteOptionsStoresPredicateAbandonsTheAttempt) {
  Captured<Response> result;
  IdempotencyStore::ResultCallback kept;
  client_.idempotency("s").Execute(
      "k", "f", [&](Attempt&, auto finish) { kept = std::move(finish); },
      {.stores = [](const absl::Status&) -> bool { throw 7; }}, result.Callback());
  std::move(kept)(absl::NotFoundError("no account"));
  EXPECT_EQ(result->status().code(), StatusCode::kUnknown);
  EXPECT_EQ(rival_.idempotency("s").Begin("k", "f")->state, Begun::State::kStarted);
}

TEST_F(UserCodeTest, LeaderFunctionThatThrowsResignsAndEndsRunWithUnknown) {
  Captured<absl::Status> ran;
  int terms = 0;
  client_.election("e").Run(
      {},
      [&](const Leadership&, const Election::Again&) {
        ++terms;
        throw std::runtime_error("no schedule");
      },
      ran.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return ran.ready(); }, absl::Seconds(1)));
  EXPECT_EQ(ran->code(), StatusCode::kUnknown);
  EXPECT_THAT(std::string(ran->message()), HasSubstr("no schedule"));
  EXPECT_EQ(terms, 1);
  EXPECT_OK(rival_.election("e").Campaign({.wait = absl::ZeroDuration()}));
}

TEST_F(UserCodeTest, BlockingFormsPropagateExceptionsAndLeakNoGrant) {
  const auto fail = [](auto&) -> Response { throw std::runtime_error("thrown"); };
  EXPECT_THROW((void)client_.idempotency("s").Execute("k", "f", fail), std::runtime_error);
  EXPECT_EQ(rival_.idempotency("s").Begin("k", "f")->state, Begun::State::kStarted);
  EXPECT_THROW((void)client_.election("e").Run({}, [&](Leadership& lead) { (void)fail(lead); }),
               std::runtime_error);
  EXPECT_OK(rival_.election("e").Campaign({.wait = absl::ZeroDuration()}));

  const Guard held = Lock(client_, "a");
  EXPECT_THROW((void)client_.Shutdown(absl::Seconds(5), [&] { (void)fail(held); }),
               std::runtime_error);
  EXPECT_TRUE(held->Valid());
  EXPECT_EQ(client_.Shutdown(), absl::OkStatus());
  EXPECT_TRUE(IsFree(rival_, "a"));
}

TEST_F(UserCodeTest, RetryingARefusalFromItsCallbackDoesNotRecurse) {
  Session closed = Open();
  EXPECT_EQ(closed.Close(), absl::OkStatus());
  EXPECT_EQ(rival_.Shutdown(), absl::OkStatus());
  const std::pair<Mutex, LockOptions> refused[] = {
      {closed.mutex("a"), {}},
      {rival_.mutex("a"), {}},
      {client_.mutex("a"), {.hold_limit = absl::Seconds(-1)}}};
  for (std::pair<Mutex, LockOptions> call : refused) {
    int left = 100;
    int depth = 0;
    int deepest = 0;
    std::function<void()> retry = [&] {
      deepest = std::max(deepest, ++depth);
      if (--left > 0) call.first.Lock(call.second, [&](const Guard&) { retry(); });
      --depth;
    };
    retry();
    EXPECT_TRUE(world_.RunUntil([&] { return left == 0; }, absl::Seconds(1)));
    EXPECT_LE(deepest, 2);
  }
}

// Each lock callback simulates 5 ms of work by advancing the client's clocks. Together the
// callbacks take longer than the lease, so renewals must get a turn between them.
class CallbackBurstTest : public ::testing::Test {
 protected:
  static constexpr int kWaiters = 600;

  CallbackBurstTest() {
    client_ = node_.Open("tenure://n1:1", {.session = {.ttl = absl::Seconds(2)}}).value();
    held_ = client_.mutex("important").Lock().value();
    busy_ = member_->coordinator().mutex("busy").Lock().value();
  }
  void Wait(const LockOptions& options) {
    for (int i = 0; i < kWaiters; ++i) {
      client_.shared_mutex("busy").LockShared(options, [this](const Guard&) {
        ++answered_;
        for (const auto clock : {Clock::kBoottime, Clock::kMonotonicRaw}) {
          node_.JumpClock(clock, absl::Milliseconds(5));
        }
      });
    }
    world_.RunFor(absl::Milliseconds(500));
  }
  void ExpectTheLeaseToLast() {
    EXPECT_TRUE(world_.RunUntil([this] { return answered_ == kWaiters; }, absl::Minutes(1)));
    EXPECT_EQ(held_.status(), absl::OkStatus());
  }

  using Clock = tenure::testing::Clock;
  tenure::testing::World world_{1};
  const std::unique_ptr<Member> member_ =
      world_.AddNode("n1")
          .StartMember({.id = "n1", .cluster = "n1=n1:1", .assert_new = true})
          .value();
  tenure::testing::VirtualNode& node_ = world_.AddNode("client");
  Coordinator client_;
  LockGuard held_;
  LockGuard busy_;
  int answered_ = 0;
};

TEST_F(CallbackBurstTest, LeaseSurvivesABurstOfSlowGrantCallbacks) {
  Wait({});
  busy_ = LockGuard();
  ExpectTheLeaseToLast();
}

TEST_F(CallbackBurstTest, LeaseSurvivesABurstOfSlowTimeoutCallbacks) {
  Wait({.wait = absl::Seconds(1)});
  ExpectTheLeaseToLast();
}

using UserCodeDeathTest = ClientTest;

TEST_F(UserCodeDeathTest, CallbackThatThrowsAbortsTheProcess) {
  const auto done = [](const auto&) { throw std::runtime_error("from done"); };
  const absl::Duration time = absl::Seconds(1);
  const std::function<void()> calls[] = {
      [&] { client_.mutex("a").TryLock(done); }, [&] { client_.mutex("a").Inspect(time, done); },
      [&] { client_.OpenSession({}, done); },    [&] { Open().Close(time, done); },
      [&] { LockGuard().Unlock(time, done); },
  };
  for (const std::function<void()>& call : calls) {
    EXPECT_EXIT(call(), ::testing::KilledBySignal(SIGABRT), "terminate");
  }
}

}  // namespace
}  // namespace tenure::client_internal
