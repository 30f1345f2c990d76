// How Election::Run pauses between campaigns, and how it ends.
#include <gmock/gmock.h>

#include <memory>
#include <optional>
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
    EXPECT_GE(pauses[8], absl::Milliseconds(500));
    EXPECT_LE(pauses[8], absl::Seconds(1));
    EXPECT_EQ(pauses[9], CampaignOptions().restart_delay);
    EXPECT_LT(pauses[10], pauses[1]);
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
  client_.election("e").Run({}, [](const Leadership&, const Election::Again&) {}, ran.Callback());
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(client_.Shutdown(), absl::OkStatus());
  ASSERT_TRUE(ran.ready());
  EXPECT_EQ(ran->code(), absl::StatusCode::kCancelled);
}

// The function follows only Valid(), as one that knows no stop() does.
TEST_F(CampaigningTest, ALeadThatIgnoresStopLosesItsValidityButResignsOnlyWhenItReturns) {
  std::stop_source stop;
  std::vector<absl::Status> errors;
  const CampaignOptions options{
      .cancel = stop.get_token(),
      .drain_timeout = absl::Seconds(3),
      .on_error = [&](const absl::Status& why) { errors.push_back(why); }};
  EXPECT_OK(client_.election("e").Run(options, [&](Leadership& leadership) {
    const absl::Duration began = world_.now();
    stop.request_stop();
    EXPECT_TRUE(leadership.stop().stop_requested());
    EXPECT_GT(leadership.remaining(), absl::ZeroDuration());
    world_.RunUntil([&] { return !leadership.Valid(); }, absl::Minutes(1));
    EXPECT_EQ(world_.now() - began, absl::Seconds(3));
    EXPECT_TRUE(leadership.lost().stop_requested());
    EXPECT_EQ(leadership.remaining(), absl::ZeroDuration());
    world_.RunFor(absl::Minutes(1));
    EXPECT_EQ(rival_.election("e").Leader()->value().term, leadership.term());
  }));
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(*rival_.election("e").Leader(), std::nullopt);
  ASSERT_EQ(errors.size(), 1U);
  EXPECT_THAT(errors[0].ToString(), ::testing::ContainsRegex("ABORTED.*went on for 3s"));
}

TEST_F(CampaigningTest, AShutdownStopsTheCallbackFormAndAnEndlessDrainKeepsItValid) {
  Leadership kept;
  Election::Again next;
  Captured<absl::Status> ran;
  client_.election("e").Run(
      {.drain_timeout = absl::InfiniteDuration()},
      [&](Leadership leadership, Election::Again again) {
        kept = std::move(leadership);
        next = std::move(again);
      },
      ran.Callback());
  world_.RunFor(absl::Seconds(1));
  EXPECT_OK(client_.Shutdown(absl::Seconds(5), [&] {
    EXPECT_TRUE(kept.stop().stop_requested());
    world_.RunFor(absl::Minutes(5));
    EXPECT_TRUE(kept.Valid());
    kept = Leadership();
    next = nullptr;
    EXPECT_TRUE(world_.RunUntil([&] { return ran.ready(); }, absl::Seconds(1)));
  }));
}

TEST_F(CampaigningTest, StopFiresAtEachEndOfALeadership) {
  for (int end = 0; end < 4; ++end) {
    Session session = Open();
    Leadership leadership = *session.election("e").Campaign();
    const std::stop_token stop = leadership.stop();
    EXPECT_FALSE(leadership.AwaitStop(absl::Seconds(-1)) || leadership.AwaitStop(absl::Minutes(1)));
    if (end == 0) {
      EXPECT_OK(leadership.Resign());
    }
    if (end == 1) {
      EXPECT_OK(session.Close());
    }
    if (end == 2) {
      EXPECT_OK(rival_.BreakLeadership("e", leadership.term(), "stuck"));
    }
    if (end == 3) leadership = Leadership();
    EXPECT_TRUE(leadership.AwaitStop()) << end;
    EXPECT_TRUE(stop.stop_requested()) << end;
  }
}

TEST_F(CampaigningTest, NegativeTimesAreRefused) {
  const absl::Duration negative = absl::Nanoseconds(-1);
  for (const CampaignOptions& options :
       {CampaignOptions{.drain_timeout = negative}, CampaignOptions{.restart_delay = negative}}) {
    EXPECT_TRUE(absl::IsInvalidArgument(client_.election("e").Run(options, [](Leadership&) {})));
  }
}

}  // namespace
}  // namespace tenure::client_internal
