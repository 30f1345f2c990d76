// How Election::Run pauses between campaigns, and how it ends.
#include <gmock/gmock.h>

#include <memory>
#include <stop_token>
#include <vector>

#include "client/fixture.h"

namespace tenure::client_internal {
namespace {

class CampaigningTest : public ClientTest {
 protected:
  static absl::Status Overloaded(absl::Duration retry_after) {
    return WithRetryAfter(absl::ResourceExhaustedError("overloaded"), retry_after);
  }
  // Runs Election::Run for `count` campaigns, and returns the times between them. Campaign number
  // `won` (counted from 1) succeeds. The others get net_->script as their answer.
  std::vector<absl::Duration> Pauses(bool blocking, std::size_t count, std::size_t won = 0) {
    std::stop_source stop;
    std::vector<absl::Duration> times;
    net_->fate = [&](const Command& command) {
      if (!Is<Campaign>(command)) return Fate::kPass;
      times.push_back(world_.now());
      if (times.size() == count) stop.request_stop();
      return times.size() == won ? Fate::kPass : Fate::kScript;
    };
    const CampaignOptions options{.cancel = stop.get_token()};
    if (blocking) {
      EXPECT_EQ(client_.election("e").Run(options, [](Leadership&) {}), absl::OkStatus());
    } else {
      Captured<absl::Status> ran;
      client_.election("e").Run(
          options, [](const Leadership&, const Election::Again&) {}, ran.Callback());
      EXPECT_TRUE(world_.RunUntil([&] { return ran.ready(); }, absl::Minutes(1)));
    }
    Heal();
    std::vector<absl::Duration> pauses;
    for (std::size_t i = 1; i < times.size(); ++i) pauses.push_back(times[i] - times[i - 1]);
    return pauses;
  }
};

TEST_F(CampaigningTest, BackoffGrowsToOneSecondAndResetsAfterAWonCampaign) {
  net_->script = Reply{.code = ReplyCode::kLimit};
  for (const bool blocking : {true, false}) {
    SCOPED_TRACE(blocking);
    const std::vector<absl::Duration> pauses = Pauses(blocking, 12, /*won=*/10);
    ASSERT_EQ(pauses.size(), 11u);
    EXPECT_GT(pauses[0], absl::ZeroDuration());
    EXPECT_GT(pauses[1], pauses[0]);
    EXPECT_EQ(pauses[8], absl::Seconds(1));
    EXPECT_EQ(pauses[9], absl::ZeroDuration());
    EXPECT_EQ(pauses[10], pauses[0]);
  }
}

TEST_F(CampaigningTest, BackoffFollowsTheClustersRetryAfter) {
  net_->script = Overloaded(absl::Seconds(3));
  for (const bool blocking : {true, false}) {
    EXPECT_THAT(Pauses(blocking, 2), ::testing::ElementsAre(absl::Seconds(3))) << blocking;
  }
}

TEST_F(CampaigningTest, StopRequestDuringTheBackoffEndsRunAtOnceAndLeavesNoSession) {
  net_->script = Overloaded(absl::Hours(1));
  SetFate<Campaign>(Fate::kScript);
  std::stop_source stop;
  Captured<absl::Status> ran;
  Open().election("e").Run(
      {.cancel = stop.get_token()}, [](const Leadership&, const Election::Again&) {},
      ran.Callback());
  world_.RunFor(absl::Seconds(1));
  stop.request_stop();
  world_.RunFor(absl::Milliseconds(1));
  ASSERT_TRUE(ran.ready());
  EXPECT_EQ(*ran, absl::OkStatus());
  EXPECT_TRUE(rival_.ListSessions()->sessions.empty());
}

// A real timer requests the stop 20 ms into the one-hour backoff. The test does not depend on how
// punctually that timer fires.
TEST_F(CampaigningTest, BlockingRunOnARealThreadEndsItsBackoffWhenStopped) {
  const std::shared_ptr<Backend> machine = backends::LocalBackend::New();
  Loop& loop = machine->loop();
  const auto net = std::make_shared<FaultyBackend>(&loop, machine);
  std::stop_source stop;
  TimerHandle timer;
  net->script = Overloaded(absl::Hours(1));
  net->fate = [&](const Command& command) {
    if (!Is<Campaign>(command)) return Fate::kPass;
    if (net->Count<Campaign>() > 1) stop.request_stop();
    timer = loop.At(loop.Now() + absl::Milliseconds(20), [stop]() mutable { stop.request_stop(); });
    return Fate::kScript;
  };
  const Coordinator coordinator(net, {.session = {.ttl = absl::Minutes(1)}});
  EXPECT_EQ(coordinator.election("e").Run({.cancel = stop.get_token()}, [](Leadership&) {}),
            absl::OkStatus());
  EXPECT_EQ(net->Count<Campaign>(), 1u);
}

TEST_F(CampaigningTest, ShutdownEndsRunWithCancelled) {
  const Leadership rival = rival_.election("e").Campaign().value();
  Captured<absl::Status> ran;
  client_.election("e").Run(
      {}, [](const Leadership&, const Election::Again&) {}, ran.Callback());
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(client_.Shutdown(), absl::OkStatus());
  ASSERT_TRUE(ran.ready());
  EXPECT_EQ(ran->code(), absl::StatusCode::kCancelled);
}

}  // namespace
}  // namespace tenure::client_internal
