#include "tenure/tracer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/fixture.h"
#include "tenure/local.h"

namespace tenure::client_internal {
namespace {

using ::testing::ElementsAre;

class Recorder final : public Tracer {
 public:
  struct Ended {
    std::string call;  // the kind and the name
    CallEnd end;
    std::string holder;
  };

  std::unique_ptr<Span> Begin(const CallBegin& begin) override {
    ++open;
    on_event();
    return std::make_unique<Recording>(*this, absl::StrCat(begin.kind, " ", begin.name));
  }
  std::vector<std::string> TakeCalls() {
    std::vector<std::string> calls;
    for (const Ended& each : std::exchange(ended, {})) calls.push_back(each.call);
    return calls;
  }

  std::function<void()> on_event = [] {};
  int open = 0;
  std::vector<Ended> ended;

 private:
  class Recording final : public Span {
   public:
    Recording(Recorder& of, std::string call) : of_(of), call_(std::move(call)) {}
    void End(const CallEnd& end) override {
      --of_.open;
      of_.on_event();
      of_.ended.push_back({call_, end, std::string(end.holder)});
    }

   private:
    Recorder& of_;
    const std::string call_;
  };
};

class TracerTest : public ClientTest {
 protected:
  TracerTest() {
    client_ = Coordinator(net_, {.tracer = tracer_});
    rival_ = Coordinator(machine_, {.session = {.label = "rival"}});
  }
  ~TracerTest() override { EXPECT_EQ(tracer_->open, 0); }

  const std::shared_ptr<Recorder> tracer_ = std::make_shared<Recorder>();
};

TEST_F(TracerTest, TimesInTheClientOnTheWayAndInTheQueueAreApart) {
  Guard other = Lock(rival_, "a");
  net_->latency = absl::Milliseconds(30);
  CutOff(Fate::kSlow);
  world_.After(absl::Milliseconds(560), [&] { *other = LockGuard(); });
  const Guard guard = Lock(client_, "a");
  ASSERT_EQ(tracer_->ended.size(), 1u);
  const auto& [call, end, holder] = tracer_->ended[0];
  EXPECT_EQ(call, "lock a");
  EXPECT_OK(end.status);
  EXPECT_EQ(end.token, guard->token());
  EXPECT_EQ(holder, "rival");
  EXPECT_EQ(end.in_client, absl::Milliseconds(30)) << "the opening of the session";
  EXPECT_EQ(end.on_the_way, absl::Milliseconds(30));
  EXPECT_EQ(end.in_queue, absl::Milliseconds(500));
}

TEST_F(TracerTest, EachKindOfCallHasOneSpan) {
  Guard guard = client_.shared_mutex("a").Lock();
  const Revision token = guard->token();
  ASSERT_OK(guard->Reserve(absl::ZeroDuration()));
  ASSERT_OK(client_.shared_mutex("a").Downgrade(*guard));
  ASSERT_OK(guard->Unlock());
  for (const Recorder::Ended& each : tracer_->ended) EXPECT_EQ(each.end.token, token) << each.call;
  ASSERT_OK(client_.shared_mutex("a").LockShared());
  ASSERT_OK(client_.semaphore("s", 2).Acquire());
  ASSERT_OK(client_.AcquireAll({{"x"}, {"y"}}));
  ASSERT_OK(client_.mutex("a").Inspect());
  EXPECT_THAT(tracer_->TakeCalls(),
              ElementsAre("lock a", "reserve a", "downgrade a", "unlock a", "lock_shared a",
                          "acquire_permits s", "acquire_all x + y", "inspect a"));

  ASSERT_OK(client_.election("e").Campaign("")->Resign());
  EXPECT_THAT(tracer_->TakeCalls(), ElementsAre("campaign e", "resign e"));

  const IdempotencyStore store = client_.idempotency("pay");
  ASSERT_OK(store.Execute("k", "f", [](Attempt& attempt) {
    EXPECT_OK(attempt.Checkpoint("half"));
    return std::string("paid");
  }));
  ASSERT_OK(store.Wait("k"));
  ASSERT_OK(store.Get("k"));
  ASSERT_OK(store.Forget("k"));
  EXPECT_THAT(tracer_->TakeCalls(), ElementsAre("begin pay/k", "checkpoint pay/k", "complete pay/k",
                                                "wait pay/k", "get_key pay/k", "forget pay/k"));

  ASSERT_OK(client_.shared_value("v").Set("1"));
  ASSERT_OK(client_.shared_value("v").Get());
  ASSERT_OK(client_.ListValues({.prefix = "v"}));
  ASSERT_OK(client_.shared_value("v").Erase());
  ASSERT_OK(client_.mutex("a").Observe().Next());
  EXPECT_THAT(tracer_->TakeCalls(),
              ElementsAre("set_value v", "get_value v", "list_values v", "erase_value v"));
}

TEST_F(TracerTest, SpanHasTheCallersErrorAndEndsBeforeItsCallback) {
  const Guard other = Lock(rival_, "a");
  std::stop_source stopped;
  stopped.request_stop();
  for (const LockOptions& options : {LockOptions{.wait = absl::ZeroDuration()},
                                     {.wait = absl::Seconds(1)},
                                     {.cancel = stopped.get_token()}}) {
    bool is_answered = false;
    client_.mutex("a").Lock(options, [&](const Guard& guard) {
      is_answered = true;
      ASSERT_EQ(tracer_->ended.size(), 1u);
      EXPECT_FALSE(guard.ok());
      EXPECT_EQ(tracer_->ended[0].end.status, guard.status());
      EXPECT_EQ(tracer_->ended[0].end.token, 0u);
    });
    ASSERT_TRUE(world_.RunUntil([&] { return is_answered; }, absl::Minutes(1)));
    tracer_->ended.clear();
  }
}

TEST_F(TracerTest, KeyInProgressIsAbortedAndTheWaitForItsOutcomeIsOneSpan) {
  absl::StatusOr<Begun> first = rival_.idempotency("pay").Begin("k", "f");
  const IdempotencyStore store = client_.idempotency("pay");
  ASSERT_OK(store.Begin("k", "f", {.wait = absl::ZeroDuration()}));
  world_.After(absl::Seconds(2), [&] {
    first->attempt.Complete("paid", absl::Seconds(1), [](const absl::Status&) {});
  });
  ASSERT_EQ(store.Begin("k", "f", {.wait = absl::Minutes(1)})->state, Begun::State::kDone);
  ASSERT_EQ(tracer_->ended.size(), 2u);
  EXPECT_TRUE(absl::IsAborted(tracer_->ended[0].end.status));
  EXPECT_OK(tracer_->ended[1].end.status);
  EXPECT_EQ(tracer_->ended[1].end.in_queue, absl::Seconds(2));
}

TEST_F(TracerTest, CallThatNeedsSeveralCommandsIsOneSpan) {
  Captured<Guard> share;
  client_.shared_mutex("a").LockShared({}, share.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return share.ready(); }, absl::Minutes(1)));
  world_.After(absl::Seconds(1), [&] { **share = LockGuard(); });
  const absl::StatusOr<Begun> begun =
      client_.idempotency("pay").Begin("k", "f", {.wait = absl::Minutes(1), .lock = "a"});
  ASSERT_OK(begun);
  EXPECT_EQ(tracer_->ended.back().end.token, begun->attempt.token());
  EXPECT_THAT(tracer_->TakeCalls(), ElementsAre("lock_shared a", "begin pay/k"));

  SetFateOfFirst<WriteValue>(1, Fate::kSlow);
  net_->latency = absl::Seconds(1);
  client_.shared_value("v").Set("1", {}, [](const absl::StatusOr<Revision>&) {});
  ASSERT_OK(client_.shared_value("v").Get());
  EXPECT_THAT(tracer_->TakeCalls(), ElementsAre("set_value v", "get_value v"));
}

TEST_F(TracerTest, WaitThatGoesOnInTheNextSessionIsOneSpan) {
  Guard other = Lock(rival_, "a");
  world_.After(absl::Seconds(1), [&] { EndSessionAtCluster(); });
  world_.After(absl::Seconds(2), [&] { *other = LockGuard(); });
  ASSERT_OK(Lock(client_, "a"));
  EXPECT_EQ(net_->Count<OpenSession>(), 2u);
  ASSERT_EQ(tracer_->ended.size(), 1u);
  EXPECT_EQ(tracer_->ended[0].end.in_queue, absl::Seconds(2));
}

TEST_F(TracerTest, WaitWhoseCoordinatorIsDestroyedEndsItsSpan) {
  const Guard other = Lock(rival_, "a");
  Captured<Guard> got;
  client_.mutex("a").Lock({}, got.Callback());
  world_.RunFor(absl::Seconds(1));
  client_ = Coordinator();
  ASSERT_TRUE(world_.RunUntil([&] { return got.ready(); }, absl::Minutes(1)));
  ASSERT_EQ(tracer_->ended.size(), 1u);
  EXPECT_EQ(tracer_->ended[0].end.status, got->status());
}

// Session::Valid and a new session take the mutexes of the session and of the coordinator.
TEST(TracerOnThreadsTest, TracerRunsOnTheCallersThreadAndOutsideTheMutexes) {
  const auto tracer = std::make_shared<Recorder>();
  const Coordinator coordinator = *OpenLocal({.tracer = tracer});
  const Session session = *coordinator.OpenSession();
  tracer->on_event = [&, caller = std::this_thread::get_id()] {
    EXPECT_EQ(std::this_thread::get_id(), caller);
    EXPECT_TRUE(session.Valid());
    coordinator.OpenSession({}, [](const absl::StatusOr<Session>&) {});
  };
  ASSERT_OK(session.mutex("a").Lock()->Unlock());
  ASSERT_OK(coordinator.mutex("b").Lock()->Unlock());
  EXPECT_THAT(tracer->TakeCalls(), ElementsAre("lock a", "unlock a", "lock b", "unlock b"));
}

}  // namespace
}  // namespace tenure::client_internal
