// Extreme values for the durations in TransportOptions (include/tenure/arguments.h).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <future>

#include "tests/support/patience.h"
#include "tests/support/reserved_ports.h"
#include "tests/support/status.h"
#include "tests/transport/streams/fixture.h"

namespace tenure::net {
namespace {

constexpr absl::Duration kTooShort[] = {-absl::InfiniteDuration(), absl::Milliseconds(-1),
                                        absl::ZeroDuration(), absl::Nanoseconds(1)};
// Very long durations. The first would become 1 ms if code truncated its milliseconds to 32 bits.
constexpr absl::Duration kHuge[] = {absl::Milliseconds((std::int64_t{1} << 32) + 1),
                                    absl::Hours(std::int64_t{300} * 365 * 24),
                                    absl::InfiniteDuration()};

TransportOptions WithTimeouts(absl::Duration time) {
  return {.hello_timeout = time,
          .silence_timeout = time,
          .stall_timeout = time,
          .connect_timeout = time};
}

class DurationsTest : public TransportPairTest {
 protected:
  // Checks that n1 reaches n2 before and after a restart of n2. n1 has to retry until n2 listens
  // again.
  void ExpectReachesALatePeer(const TransportOptions& options) {
    Member n1(member_kind_, kN1, options);
    ASSERT_OK(n1.Start());
    const for_testing::ReservedPorts port(1);
    const std::string& address = port.address(0);
    {
      Member earlier(other_kind_, kN2);
      ASSERT_OK(earlier.Start(address));
      n1.SetPeers({{"n2", address}});
      SendUntilReceived(n1, earlier, kN1, kN2, 1);
    }
    Member n2(other_kind_, kN2, options);
    ASSERT_OK(n2.Start(address));
    SendUntilReceived(n1, n2, kN1, kN2, 2);
  }
};
INSTANTIATE_TEST_SUITE_P(, DurationsTest, AllPairs(), PairName);
using MemberDurationsTest = TransportPairTest;
INSTANTIATE_TEST_SUITE_P(, MemberDurationsTest, EqualPairs(), PairName);

TEST_P(MemberDurationsTest, StartRefusesTimeoutsBelowOneMillisecond) {
  for (const auto field : {&TransportOptions::hello_timeout, &TransportOptions::silence_timeout,
                           &TransportOptions::stall_timeout, &TransportOptions::connect_timeout}) {
    for (const absl::Duration time : kTooShort) {
      TransportOptions options;
      options.*field = time;
      EXPECT_EQ(Member(member_kind_, kN1, options).Start().code(),
                absl::StatusCode::kInvalidArgument)
          << time;
    }
  }
}

TEST_P(DurationsTest, PeersWithHugeTimeoutsReachEachOther) {
  for (const absl::Duration time : kHuge) ExpectReachesALatePeer(WithTimeouts(time));
}

TEST_P(DurationsTest, MemberReconnectsToRestartedPeerWithNegativeTinyOrHugeRetryDelays) {
  for (const absl::Duration time : kTooShort) {
    ExpectReachesALatePeer({.first_retry = time, .last_retry = time});
  }
  for (const absl::Duration time : kHuge) {
    ExpectReachesALatePeer({.first_retry = time, .last_retry = absl::Milliseconds(10)});
    ExpectReachesALatePeer({.last_retry = time});
  }
}

TEST_P(MemberDurationsTest, IdleClientStaysConnectedToMemberWithInfiniteTimeouts) {
  Member n1(member_kind_, kN1, WithTimeouts(absl::InfiniteDuration()));
  ASSERT_OK(n1.Start());
  Client client(other_kind_, n1.address(), {.dead_after = absl::Seconds(4)});
  std::promise<void> later;
  const TimerHandle timer =
      client.loop().At(client.loop().Now() + absl::Seconds(6), [&] { later.set_value(); });
  later.get_future().wait();
  client.log.Change([&] { EXPECT_THAT(client.closed, ::testing::IsEmpty()); });
}

// Tests a member's loop only. Clients limit their `spin` (the busy-polling time) with the same
// function, Pacing::RulesFor.
TEST_P(MemberDurationsTest, LoopWithPlusOrMinusInfiniteBusyPollTimeRunsItsTimerAndStops) {
  for (const absl::Duration spin : {-absl::InfiniteDuration(), absl::InfiniteDuration()}) {
    const auto transport = NewStreamTransport(member_kind_, {.spin = spin});
    StreamLoop* const loop = &transport->loop();
    std::promise<void> fired;
    TimerHandle timer;
    int turns = 20;  // enough active turns for Pacing to begin busy-polling
    std::function<void()> turn = [&] {
      loop->pacing().MarkActive();
      if (--turns > 0) return loop->Defer(turn);
      timer = loop->At(loop->Now() + absl::Milliseconds(5), [&] { fired.set_value(); });
    };
    loop->Post(turn);
    EXPECT_EQ(fired.get_future().wait_for(kChronoPatience), std::future_status::ready);
    transport->Stop();
    loop->Stop();
  }
}

}  // namespace
}  // namespace tenure::net
