// The share of their peak that overloaded members still serve, in virtual time
// (src/client/session/README.md, Overload).
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/client/session/overload_scene.h"

namespace tenure::client_internal {
namespace {

// A call takes two commands, so the members serve 2,500 a second.
constexpr absl::Duration kFastCommandCost = absl::Microseconds(200);
constexpr double kFastCapacity = 2500;

struct Load {
  std::string name;
  int coordinators = 1;
  Calls calls = {};
  double per_second = 0;
  double share_min = 0;
  double peak = kFastCapacity;  // the most calls a second that succeed without overload
};

using GoodputTest = ::testing::TestWithParam<Load>;

TEST_P(GoodputTest, MembersServeTheirShareAndHoldersKeepTheirLocks) {
  const Load& load = GetParam();
  OverloadScene scene({.coordinators = load.coordinators, .command_cost = kFastCommandCost});
  scene.Offer(load.calls, load.per_second, absl::Seconds(4));
  const Tally tally = scene.Offer(load.calls, load.per_second, absl::Seconds(8));
  RecordProperty("share", absl::StrCat(tally.Per(absl::Seconds(8)) / load.peak));
  EXPECT_GE(tally.Per(absl::Seconds(8)), load.share_min * load.peak);
  EXPECT_TRUE(scene.HoldersKeptTheirLocks());
}

constexpr double kTwice = 2 * kFastCapacity;
constexpr double kTenfold = 10 * kFastCapacity;
constexpr absl::Duration kShortWait = absl::Milliseconds(100);
constexpr double kOneLockPeak = 230;

INSTANTIATE_TEST_SUITE_P(
    Loads, GoodputTest,
    ::testing::ValuesIn<std::vector<Load>>({
        {"OneClientTwice", 1, {}, kTwice, 0.79},
        {"OneClientTenfold", 1, {}, kTenfold, 0.78},
        {"ThirtyClientsTwice", 30, {}, kTwice, 0.88},
        {"ThirtyClientsTenfold", 30, {}, kTenfold, 0.88},
        {"ThreeHundredClientsTwice", 300, {}, kTwice, 0.65},
        {"ThreeHundredClientsTenfold", 300, {}, kTenfold, 0.72},
        {"KeysTwice", 1, {.work = Work::kExecute}, kTwice, 0.8},
        {"KeysTenfold", 50, {.work = Work::kExecute}, kTenfold, 0.87},
        {"StopTokensTwice", 1, {.by_stop_token = true}, kTwice, 0.79},
        {"StopTokensTenfold", 50, {.by_stop_token = true}, kTenfold, 0.87},
        {"ShortWaitTwice", 1, {.wait = kShortWait}, kTwice, 0.78},
        {"ShortWaitTenfold", 1, {.wait = kShortWait}, kTenfold, 0.77},
        {"HundredNamesTwice", 3, {.names = 100}, kTwice, 0.78, 2400},
        {"HundredNamesTenfold", 3, {.names = 100}, kTenfold, 0.77, 2400},
        {"TenNamesTwice", 3, {.names = 10}, kTwice, 0.63, 1750},
        {"TenNamesTenfold", 3, {.names = 10}, kTenfold, 0.63, 1750},
        {"OneLockTwice", 3, {.names = 1}, 2 * kOneLockPeak, 0.9, kOneLockPeak},
        {"OneLockElevenfold", 3, {.names = 1}, 11 * kOneLockPeak, 0.53, kOneLockPeak},
        {"OneLock110Fold", 3, {.names = 1}, 110 * kOneLockPeak, 0.28, kOneLockPeak},
    }),
    [](const auto& each) { return each.param.name; });

TEST(GoodputBesideAFlood, AnotherClientsLockServesAllItsCalls) {
  OverloadScene scene({.coordinators = 2, .command_cost = kFastCommandCost});
  const Coordinator quiet = scene.clients.back();
  scene.clients.pop_back();
  scene.Offer({}, kTenfold, absl::Seconds(2));
  constexpr int kCalls = 100;
  int served = 0;
  for (int i = 0; i < kCalls; ++i) {
    quiet.mutex("hot").Lock({.wait = absl::Seconds(1)},
                            [&served](const Guard& guard) { served += guard.ok(); });
    scene.Offer({}, kTenfold, absl::Milliseconds(50));
  }
  scene.Offer({}, kTenfold, absl::Seconds(1));
  EXPECT_GE(served, 0.9 * kCalls);
  scene.world.RunFor(absl::Seconds(3));
}

}  // namespace
}  // namespace tenure::client_internal
