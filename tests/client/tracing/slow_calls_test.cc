// The log of slow calls.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "client/fixture.h"
#include "client/jobs/tick_keys.h"
#include "tenure/work_group.h"

namespace tenure::client_internal {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::IsSupersetOf;
using ::testing::Key;
using ::testing::Not;
using ::testing::Pair;

class SlowCallsTest : public ClientTest {
 protected:
  using Line = std::map<std::string, std::string>;  // the fields, and the message

  SlowCallsTest() {
    Connect(net_);
    rival_ = Coordinator(machine_, {.session = {.label = "rival"}});
  }
  void Connect(std::shared_ptr<Backend> backend, CoordinatorOptions options = {}) {
    options.log_record = [lines = lines_](const LogRecord& record) {
      Line line = {{"message", record.message}};
      for (const LogRecord::Field& field : record.fields) line[field.key] = field.value;
      if (!line["event"].starts_with("slow_call")) return;
      EXPECT_EQ(record.level, LogRecord::Level::kWarning);
      lines->push_back(line);
    };
    client_ = Coordinator(std::move(backend), std::move(options));
  }
  std::vector<Line> TakeLines() { return std::exchange(*lines_, {}); }

  // The client asks for a lock that the rival releases after `held`.
  void WaitForLock(absl::Duration held, LockOptions options = {}) {
    Guard other = Lock(rival_, "a", {.value = "secret"});
    Captured<Guard> got;
    client_.mutex("a").Lock(std::move(options), got.Callback());
    world_.RunFor(held);
    ASSERT_OK(other->Unlock());
    ASSERT_TRUE(world_.RunUntil([&] { return got.ready(); }, absl::Minutes(1)));
  }
  static auto Has(const std::string& call, const std::string& name, const std::string& seconds,
                  const std::string& code = "OK") {
    return IsSupersetOf(Line{{"call", call}, {"name", name}, {"seconds", seconds}, {"code", code}});
  }

  const std::shared_ptr<std::vector<Line>> lines_ = std::make_shared<std::vector<Line>>();
};

TEST_F(SlowCallsTest, WaitInAQueueIsLoggedWithTheHolderButWithoutItsValue) {
  for (const std::shared_ptr<Backend>& backend : {std::shared_ptr<Backend>(net_), {machine_}}) {
    Connect(backend);
    WaitForLock(absl::Milliseconds(3400));
    const std::vector<Line> lines = TakeLines();
    ASSERT_THAT(lines,
                ElementsAre(AllOf(Has("lock", "a", "3.400"), Contains(Pair("holder", "rival")))));
    EXPECT_THAT(lines[0].at("message"),
                HasSubstr("3.400 s in the queue. It first waited for rival"));
    EXPECT_THAT(lines[0], Not(Contains(Pair(::testing::_, HasSubstr("secret")))));
  }
}

TEST_F(SlowCallsTest, ThresholdDecides) {
  WaitForLock(absl::Milliseconds(990));
  EXPECT_THAT(TakeLines(), IsEmpty());
  Connect(net_, {.slow_call = absl::Milliseconds(100)});
  WaitForLock(absl::Milliseconds(110));
  EXPECT_THAT(TakeLines(), ElementsAre(Has("lock", "a", "0.110")));
  for (const absl::Duration low : {-absl::InfiniteDuration(), absl::ZeroDuration()}) {
    Connect(net_, {.slow_call = low});
    WaitForLock(absl::Milliseconds(1));
    EXPECT_THAT(TakeLines(), ElementsAre(Has("lock", "a", "0.001")));
  }
  for (const absl::Duration high : {absl::Hours(1'000'000'000), absl::InfiniteDuration()}) {
    Connect(net_, {.slow_call = high});
    WaitForLock(absl::Minutes(5));
    EXPECT_THAT(TakeLines(), IsEmpty());
  }
}

TEST_F(SlowCallsTest, FailedWaitHasItsCode) {
  WaitForLock(absl::Seconds(3), {.wait = absl::Seconds(2)});
  EXPECT_THAT(TakeLines(), ElementsAre(Has("lock", "a", "2.000", "ABORTED")));
}

TEST_F(SlowCallsTest, LineNamesTheFirstHolderAndNotTheLast) {
  const Coordinator next(machine_, {.session = {.label = "next"}});
  Guard first = rival_.semaphore("s", 1).Acquire();
  Captured<Guard> second, own;
  next.semaphore("s", 1).Acquire({}, second.Callback());
  world_.RunFor(absl::Seconds(1));
  client_.semaphore("s", 1).Acquire({}, own.Callback());
  world_.RunFor(absl::Seconds(1));
  ASSERT_OK(first->Unlock());
  world_.RunFor(absl::Seconds(1));
  ASSERT_OK((*second)->Unlock());
  world_.RunFor(absl::Seconds(1));
  EXPECT_THAT(TakeLines(), ElementsAre(AllOf(Has("acquire_permits", "s", "2.000"),
                                             Contains(Pair("holder", "rival")))));
}

TEST_F(SlowCallsTest, WaitBehindAReservationNamesItsOwnerButNotItsId) {
  ASSERT_OK(Lock(rival_, "a", {.reservation = "secret"})->Reserve(absl::Seconds(2)));
  ASSERT_OK(Lock(client_, "a"));
  const std::vector<Line> lines = TakeLines();
  ASSERT_THAT(lines, ElementsAre(Contains(Pair("holder", "rival"))));
  EXPECT_THAT(lines[0].at("message"),
              AllOf(HasSubstr("a is reserved by rival"), Not(HasSubstr("secret"))));
}

// The timer that notices such a call is set by an earlier call, at any moment before it.
TEST_F(SlowCallsTest, CallThatIsSlowOnTheWayIsLoggedWheneverItBegins) {
  Session session = Open({.ttl = absl::Minutes(1)});
  for (int tenths = 0; tenths < 12; ++tenths) {
    Heal();
    ASSERT_TRUE(IsFree(session, "quick"));
    world_.RunFor(tenths * absl::Milliseconds(100));
    net_->latency = absl::Milliseconds(1010);
    SetFate<AcquireLock>(Fate::kSlow);
    ASSERT_OK(Lock(session, "a"));
    const std::vector<Line> lines = TakeLines();
    ASSERT_THAT(lines, ElementsAre(AllOf(Has("lock", "a", "1.010"), Not(Contains(Key("holder"))))));
    EXPECT_THAT(lines[0].at("message"), HasSubstr("1.010 s on the way"));
  }
}

TEST_F(SlowCallsTest, ChangesAndReadsAreLoggedToo) {
  Guard guard = Lock(client_, "a");
  net_->latency = absl::Seconds(2);
  CutOff(Fate::kSlow);
  ASSERT_OK(guard->Unlock());
  ASSERT_OK(client_.shared_value("v").Set("secret"));
  ASSERT_OK(client_.shared_value("v").Get());
  EXPECT_THAT(TakeLines(), ElementsAre(Has("unlock", "a", "2.000"), Has("set_value", "v", "2.000"),
                                       Has("get_value", "v", "2.000")));
}

TEST_F(SlowCallsTest, CallThatGetsNoSessionIsLogged) {
  CutOff();
  ASSERT_FALSE(Lock(client_, "a", {.wait = absl::Seconds(2)}).ok());
  const std::vector<Line> lines = TakeLines();
  ASSERT_THAT(lines, ElementsAre(Has("lock", "a", "2.000", "UNAVAILABLE")));
  EXPECT_THAT(lines[0].at("message"), HasSubstr("2.000 s in the client"));
}

TEST_F(SlowCallsTest, DuplicateThatWaitsForAnOutcomeGetsOneLineAndTheRunItselfNone) {
  const IdempotencyStore store = client_.idempotency("pay");
  Captured<absl::StatusOr<Begun>> duplicate;
  ASSERT_OK(store.Execute("k", "f", [&](Attempt&) {
    store.Begin("k", "f", {.wait = absl::Minutes(1)}, duplicate.Callback());
    world_.RunFor(absl::Seconds(3));
    return std::string("paid");
  }));
  ASSERT_TRUE(world_.RunUntil([&] { return duplicate.ready(); }, absl::Minutes(1)));
  EXPECT_THAT(TakeLines(),
              ElementsAre(Has("begin", "pay/" + UniqueKey("pay", "k").substr(0, 8), "3.000")));
}

TEST_F(SlowCallsTest, NoLineHasAnIdempotencyKey) {
  const std::string key = "anna@example.com";
  const IdempotencyStore store = client_.idempotency("pay");
  absl::StatusOr<Begun> begun = store.Begin(key, "f");
  ASSERT_OK(begun);
  net_->latency = absl::Seconds(2);
  CutOff(Fate::kSlow);
  EXPECT_FALSE(store.Wait(key, {.wait = absl::Seconds(3)}).ok());
  EXPECT_OK(begun->attempt.Checkpoint("half"));
  EXPECT_OK(begun->attempt.Complete("paid"));
  EXPECT_OK(store.Get(key));
  EXPECT_OK(store.Forget(key));
  const std::vector<Line> lines = TakeLines();
  EXPECT_EQ(lines.size(), 5u);
  for (const Line& line : lines) {
    EXPECT_EQ(line.at("name"), "pay/" + UniqueKey("pay", key).substr(0, 8));
    EXPECT_THAT(line, Not(Contains(Pair(::testing::_, HasSubstr(key)))));
  }
}

TEST_F(SlowCallsTest, BurstGetsTenLinesAndACountOfTheRest) {
  for (int burst = 0; burst < 2; ++burst) {
    const Guard other = Lock(rival_, "a");
    for (int i = 0; i < 25; ++i)
      client_.mutex("a").Lock({.wait = absl::Seconds(2)}, [](const Guard&) {});
    world_.RunFor(absl::Seconds(4));
    const std::vector<Line> lines = TakeLines();
    ASSERT_EQ(lines.size(), 11u);
    EXPECT_THAT(lines.back(), IsSupersetOf(Line{{"event", "slow_calls_omitted"}, {"count", "15"}}));
  }
}

TEST_F(SlowCallsTest, ShutdownLogsTheCountAtOnce) {
  const Guard other = Lock(rival_, "a");
  for (int i = 0; i < 25; ++i) client_.mutex("a").Lock({}, [](const Guard&) {});
  world_.RunFor(absl::Seconds(2));
  ASSERT_OK(client_.Shutdown());
  EXPECT_THAT(TakeLines(), Contains(Contains(Pair("count", "15"))));
}

TEST_F(SlowCallsTest, ReadBehindAWriteWaitsInTheClient) {
  ASSERT_OK(client_.shared_value("v").Set("1"));
  net_->latency = absl::Seconds(2);
  CutOff(Fate::kSlow);
  client_.shared_value("v").Set("2", {}, [](const absl::StatusOr<Revision>&) {});
  ASSERT_OK(client_.shared_value("v").Get());
  EXPECT_THAT(TakeLines().back().at("message"),
              HasSubstr("2.000 s in the client, 2.000 s on the way"));
}

TEST_F(SlowCallsTest, FurtherSessionHasTheLabelOfItsCoordinator) {
  Session own = OpenAt(rival_);
  const Guard other = Lock(own, "a");
  ASSERT_FALSE(Lock(client_, "a", {.wait = absl::Seconds(2)}).ok());
  EXPECT_THAT(TakeLines(), ElementsAre(Contains(Pair("holder", "rival"))));
}

TEST_F(SlowCallsTest, CampaignsAndObserversAreLeftOut) {
  absl::StatusOr<Leadership> leads = rival_.election("e").Campaign("");
  Captured<absl::StatusOr<Leadership>> elected;
  client_.election("e").Campaign({}, elected.Callback());
  Observer observer = client_.mutex("a").Observe();
  ASSERT_OK(observer.Next());
  observer.Next(absl::Seconds(3)).IgnoreError();
  ASSERT_OK(leads->Resign());
  ASSERT_TRUE(world_.RunUntil([&] { return elected.ready(); }, absl::Minutes(1)));
  EXPECT_THAT(TakeLines(), IsEmpty());
}

TEST_F(SlowCallsTest, TickThatWaitsForAnotherRunIsLeftOut) {
  Guard running = Lock(rival_, "report:ticks");
  const TickKeys keys(client_, "report");
  world_.After(absl::Seconds(3), [&] { *running = LockGuard(); });
  const absl::StatusOr<Begun> begun =
      keys.Begin(absl::UnixEpoch(), absl::Minutes(1), absl::Hours(1), {});
  ASSERT_OK(begun);
  EXPECT_EQ(begun->state, Begun::State::kStarted);
  EXPECT_GE(world_.now(), absl::Seconds(3));
  EXPECT_THAT(TakeLines(), IsEmpty());
}

TEST_F(SlowCallsTest, WaitsOfAWorkGroupAreLeftOutButNotOtherLocksUnderItsPrefix) {
  net_->latency = absl::Seconds(2);
  SetFate<AcquireLock>(Fate::kSlow);
  std::vector<Partition> owned;
  std::stop_source leave;
  Captured<absl::Status> left;
  WorkGroup(client_, "mail")
      .Run(
          {.partitions = 1, .cancel = leave.get_token()},
          [&](Partition one) { owned.push_back(std::move(one)); }, left.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return !owned.empty(); }, absl::Minutes(1)));
  ASSERT_OK(Lock(client_, "groups/42"));
  EXPECT_THAT(TakeLines(), ElementsAre(Has("lock", "groups/42", "2.000")));
  leave.request_stop();
  owned.clear();
  ASSERT_TRUE(world_.RunUntil([&] { return left.ready(); }, absl::Minutes(1)));
}

}  // namespace
}  // namespace tenure::client_internal
