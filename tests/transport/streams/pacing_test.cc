// Each pacing rule works as pacing.h states. Also tests how SlowClients throttles clients whose
// requests are refused again and again.
#include "transport/streams/pacing.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "base/pacing_switches.h"
#include "tenure/network_options.h"
#include "tests/support/status.h"
#include "transport/streams/slow_clients.h"

namespace tenure::net {
namespace {

const std::vector<ClientReply> kRefused = {{.refusal = Refusal::kOverloaded}};
const std::vector<ClientReply> kServed = {{.refusal = Refusal::kOverloaded}, {}};

// Runs a Pacing as a loop does, but on a made-up clock.
class PacedLoop {
 public:
  explicit PacedLoop(const Pacing::Rules& rules = {.poll = absl::Microseconds(300)})
      : pacing_(rules) {}

  // Waits `gap` for an event, and runs its turn. Returns how long the wait has busy-polled.
  absl::Duration TurnAfter(absl::Duration gap, bool active = true) {
    absl::Duration polled;
    while (polled < gap && pacing_.InBurst() && pacing_.ShouldBusyPoll(now_ + polled)) {
      polled += absl::Microseconds(1);
    }
    now_ = now_ + gap;
    if (active) pacing_.MarkActive();
    pacing_.EndTurn([this] { return now_; });
    return polled;
  }
  // Runs `count` such turns. Returns how many of them have busy-polled.
  int PollingTurns(int count, absl::Duration gap, bool active = true) {
    int polling = 0;
    for (int i = 0; i < count; ++i)
      polling += TurnAfter(gap, active) > absl::ZeroDuration() ? 1 : 0;
    return polling;
  }

 private:
  Pacing pacing_;
  Instant now_ = Instant() + absl::Hours(1);
};

constexpr absl::Duration kQuickGap = absl::Microseconds(50);

TEST(PacingTest, BusyPollsOnlyAfterSeveralActiveTurnsInQuickSuccession) {
  PacedLoop loop;
  EXPECT_EQ(loop.PollingTurns(100, kQuickGap, /*active=*/false), 0) << "heartbeats";
  EXPECT_EQ(loop.PollingTurns(8, kQuickGap), 0);
  loop.TurnAfter(kQuickGap);
  EXPECT_EQ(loop.PollingTurns(100, kQuickGap), 100);
}

TEST(PacingTest, SlowAnswersStopThePollingAndQuickOnesResumeIt) {
  PacedLoop loop;
  ASSERT_GT(loop.PollingTurns(20, kQuickGap), 0);
  EXPECT_EQ(loop.TurnAfter(absl::Milliseconds(5)), absl::Microseconds(301));
  for (int i = 0; i < 100; ++i) {
    ASSERT_EQ(loop.TurnAfter(kQuickGap), absl::ZeroDuration()) << "request " << i;
    ASSERT_EQ(loop.TurnAfter(absl::Milliseconds(5)), absl::ZeroDuration()) << "answer " << i;
  }
  EXPECT_GT(loop.PollingTurns(20, kQuickGap), 0);
}

// Such a gap may be short enough once the loop polls, because it includes two wake-ups.
TEST(PacingTest, GapsOfUpToTwiceThePollingTimeCauseOnlyOccasionalPolling) {
  const int polling = PacedLoop().PollingTurns(800, absl::Microseconds(600));
  EXPECT_GT(polling, 0);
  EXPECT_LE(polling, 100);
  EXPECT_EQ(PacedLoop().PollingTurns(800, absl::Microseconds(601)), 0);
}

TEST(PacingTest, TurnsWithoutOperationsDoNotProlongThePolling) {
  PacedLoop loop;
  ASSERT_GT(loop.PollingTurns(20, kQuickGap), 0);
  loop.PollingTurns(7, kQuickGap, /*active=*/false);
  EXPECT_EQ(loop.PollingTurns(100, kQuickGap, /*active=*/false), 0);
}

TEST(PacingTest, SpinIsCappedAtTenMillisecondsAndZeroOrLessNeverPolls) {
  PacedLoop longest(Pacing::RulesFor(absl::InfiniteDuration()));
  ASSERT_GT(longest.PollingTurns(20, kQuickGap), 0);
  EXPECT_EQ(longest.TurnAfter(absl::Seconds(1)), absl::Microseconds(10'001));
  for (const absl::Duration spin : {absl::ZeroDuration(), -absl::InfiniteDuration()}) {
    EXPECT_EQ(PacedLoop(Pacing::RulesFor(spin)).PollingTurns(100, absl::Nanoseconds(1)), 0) << spin;
  }
}

TEST(PacingTest, ReadsTheClocksOnlyAfterAnActiveTurn) {
  Pacing pacing({.poll = absl::Microseconds(300)});
  int readings = 0;
  const auto clocks = [&] { return Instant().PlusNs(++readings); };
  pacing.EndTurn(clocks);
  EXPECT_EQ(readings, 0);
  pacing.MarkActive();
  pacing.EndTurn(clocks);
  pacing.EndTurn(clocks);
  EXPECT_EQ(readings, 1);
}

TEST(PacingTest, NeitherMemberNorClientPollsByDefault) {
  for (const absl::Duration spin : {TransportOptions().spin, ConnectOptions().spin}) {
    EXPECT_EQ(PacedLoop(Pacing::RulesFor(spin)).PollingTurns(100, kQuickGap), 0);
  }
}

TEST(PacingTest, SwitchRefusesAnUnknownRuleAndListsTheKnownOnes) {
  EXPECT_OK(CheckPacingRules("lend,park_releases,park_waking,"));
  const absl::Status refused = CheckPacingRules("lend,parking");
  EXPECT_TRUE(absl::IsInvalidArgument(refused)) << refused;
  EXPECT_THAT(std::string(refused.message()),
              ::testing::ContainsRegex("'parking' .* park_releases"));
}

TEST(PacingTest, WritesManyMessagesAtOnceAndATurnsFirstMessageIfOnlyOneRequestIsInFlight) {
  Pacing pacing(Pacing::Rules{});
  pacing.AddInFlight(1);
  EXPECT_TRUE(pacing.ShouldWriteNow(1, /*first_in_turn=*/true));
  EXPECT_FALSE(pacing.ShouldWriteNow(1, /*first_in_turn=*/false));
  pacing.AddInFlight(1);
  EXPECT_FALSE(pacing.ShouldWriteNow(255, true));
  EXPECT_TRUE(pacing.ShouldWriteNow(256, false));
  EXPECT_FALSE(Pacing({.write_early = false}).ShouldWriteNow(1'000'000, true));
}

TEST(SlowClients, RepeatedlyRefusedClientsAreReadRoundRobinUntilARequestSucceeds) {
  SlowClients slow;
  for (const ConnectionId client : {1, 2}) {
    for (int i = 0; i < 10; ++i) EXPECT_FALSE(slow.MustWait(client, kRefused));
    for (int i = 0; i < 3; ++i) EXPECT_TRUE(slow.MustWait(client, kRefused));
  }
  EXPECT_EQ(slow.NextTurn(), std::vector<ConnectionId>{1});
  EXPECT_TRUE(slow.MustWait(1, kRefused));
  EXPECT_EQ(slow.NextTurn(), std::vector<ConnectionId>{2});
  EXPECT_FALSE(slow.MustWait(2, kServed));
  EXPECT_FALSE(slow.MustWait(2, kRefused));
  EXPECT_EQ(slow.NextTurn(), std::vector<ConnectionId>{1});
  EXPECT_FALSE(slow.HasWaiting());
}

// A client reconnects after a second of silence, so each client must be read sooner than that.
TEST(SlowClients, ThousandsOfThrottledClientsAreAllReadInSmallGroupsWithinHalfASecond) {
  SlowClients slow;
  for (ConnectionId client = 1; client <= 4096; ++client) {
    for (int i = 0; i < 11; ++i) slow.MustWait(client, kRefused);
  }
  std::size_t read = 0;
  for (int i = 0; i < absl::Milliseconds(500) / SlowClients::kBetweenTurns; ++i) {
    const std::size_t in_turn = slow.NextTurn().size();
    ASSERT_LT(in_turn, 10u);
    read += in_turn;
  }
  EXPECT_EQ(read, 4096u);
}

}  // namespace
}  // namespace tenure::net
