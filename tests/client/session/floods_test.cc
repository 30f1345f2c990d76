// More reads and writes of values than a cluster can answer (src/client/session/README.md,
// Overload).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/session/session_group.h"
#include "tests/client/session/overload_scene.h"

namespace tenure::client_internal {
namespace {

using absl::Seconds;
using ::testing::AnyOf;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::Key;

struct ReadLoad {
  const char* name;
  Work work;
  double capacity;  // what the link carries in a second
};

using FloodOfReadsTest = ::testing::TestWithParam<ReadLoad>;

// The link carries 5 MB a second. Each large value, and each large lock's value, has 4,000 bytes.
TEST_P(FloodOfReadsTest, IsServedNearCapacityWhileLocksAreKeptAndGranted) {
  std::vector<std::string> events;
  const auto log = [&events](const LogRecord& record) {
    events.push_back(record.fields.at(0).value);
  };
  OverloadScene scene({.client = {.log_record = log, .slow_call = absl::InfiniteDuration()},
                       .reply_byte_time = absl::Nanoseconds(200)});
  const Coordinator& client = scene.clients[0];
  const std::string large(4000, 'x');
  std::vector<Guard> guards;
  for (int i = 0; i < 10; ++i) {
    const std::string name = absl::StrCat("large/", i);
    ASSERT_OK(client.shared_value(name).Set(large));
    guards.push_back(client.mutex(name).Lock({.value = large}));
  }
  const Calls calls = {.work = GetParam().work};
  const double capacity = GetParam().capacity;
  scene.Offer(calls, 3 * capacity, Seconds(6));
  Captured<Guard> other;
  client.mutex("other").Lock({.wait = Seconds(1)}, other.Callback());
  const Tally tally = scene.Offer(calls, 3 * capacity, Seconds(8));

  EXPECT_GE(tally.Per(Seconds(8)), 0.8 * capacity);
  EXPECT_THAT(tally.failed, ElementsAre(Key("overload")));
  EXPECT_LE(tally.slowest, calls.wait + absl::Milliseconds(50));
  EXPECT_TRUE(scene.HoldersKeptTheirLocks());
  ASSERT_TRUE(other.ready());
  EXPECT_OK(*other);
  EXPECT_THAT(events, ElementsAre("calls_refused"));
}

INSTANTIATE_TEST_SUITE_P(Reads, FloodOfReadsTest,
                         ::testing::Values(ReadLoad{"Get", Work::kGet, 1200},
                                           ReadLoad{"ListValues", Work::kListValues, 120},
                                           ReadLoad{"Inspect", Work::kInspect, 1200},
                                           ReadLoad{"ListLocks", Work::kListLocks, 120}),
                         [](const auto& each) { return each.param.name; });

TEST(FloodOfReads, BeyondTheLimitIsRefusedOnTheCallersThreadAndLeavesRoomForCommands) {
  OverloadScene scene({.latency = absl::Milliseconds(50)});
  const Mutex mutex = scene.clients[0].mutex("x");
  std::size_t refused = 0;
  for (std::size_t i = 0; i < SessionGroup::kReadsMax + 10; ++i) {
    mutex.Inspect(absl::Milliseconds(300), [&refused](const absl::StatusOr<LockDescription>& lock) {
      refused += absl::IsResourceExhausted(lock.status()) ? 1 : 0;
    });
  }
  EXPECT_EQ(refused, 10u);
  const Guard guard = mutex.TryLock();
  EXPECT_OK(guard);
  scene.world.RunFor(Seconds(1));
  EXPECT_OK(mutex.Inspect());
}

TEST(FloodOfReads, IsNoFloodForAFastLinkWithALongRoundTrip) {
  OverloadScene scene({.latency = absl::Milliseconds(50)});
  ASSERT_OK(scene.clients[0].shared_value("large/0").Set(std::string(4000, 'x')));
  EXPECT_THAT(scene.Offer({.work = Work::kGet}, 8000, Seconds(4)).failed, ::testing::IsEmpty());
}

TEST(FloodOfWrites, IsServedNearCapacityAndEndsWithItsTimeouts) {
  OverloadScene scene({.command_cost = kCommandCost});
  const Calls calls = {.work = Work::kSet, .names = 5000};
  const double capacity = 2 * kCapacity;  // a write is one command
  scene.Offer(calls, 3 * capacity, Seconds(6));
  const Tally tally = scene.Offer(calls, 3 * capacity, Seconds(8));
  EXPECT_GE(tally.Per(Seconds(8)), 0.6 * capacity);
  EXPECT_THAT(tally.failed, Each(Key(AnyOf("overload", "UNAVAILABLE", "DEADLINE_EXCEEDED"))));
  EXPECT_TRUE(scene.HoldersKeptTheirLocks());

  scene.world.RunFor(calls.wait + Seconds(1));
  const std::size_t before = scene.requests();
  scene.world.RunFor(Seconds(3));
  EXPECT_LE(scene.requests() - before, 2u) << "only renewals are left";
}

}  // namespace
}  // namespace tenure::client_internal
