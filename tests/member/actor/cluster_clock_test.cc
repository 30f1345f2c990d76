#include "member/actor/cluster_clock.h"

#include <gtest/gtest.h>

#include "tenure/types.h"
#include "tests/support/instants.h"

namespace tenure::member {
namespace {

constexpr std::int64_t kLimit = 300 * kMs;

// The instant at `ms` milliseconds. Its two clock readings get different offsets, so that mixing
// them up fails a test.
Instant Apart(std::int64_t ms) { return Instant::FromReadings(ms * kMs + 7, ms * kMs + 1'000'003); }

TEST(ClusterClock, AdvancesByTheTimeElapsedOnTheLeadersClock) {
  ClusterClock clock(kLimit);
  clock.Lead(Apart(1000), 50 * kMs);
  EXPECT_EQ(clock.Advance(Apart(1010), 50 * kMs, false), 60 * kMs);
  EXPECT_EQ(clock.Advance(Apart(1010), 50 * kMs, false), 60 * kMs);
  EXPECT_EQ(clock.Advance(Apart(1050), 60 * kMs, false), 100 * kMs);
}

TEST(ClusterClock, CountsTheSmallerElapsedTimeOfTheTwoClocks) {
  ClusterClock clock(kLimit);
  clock.Lead(Instant::FromReadings(0, 0), 0);
  EXPECT_EQ(clock.Advance(Instant::FromReadings(20 * kMs, 10 * kMs), 0, false), 10 * kMs);
  EXPECT_EQ(clock.Advance(Instant::FromReadings(25 * kMs, 40 * kMs), 0, false), 15 * kMs);
}

TEST(ClusterClock, DoesNotGoBackWhenTheLocalClockDoes) {
  ClusterClock clock(kLimit);
  clock.Lead(Apart(1000), 0);
  EXPECT_EQ(clock.Advance(Apart(1100), 0, false), 100 * kMs);
  EXPECT_EQ(clock.Advance(Apart(900), 0, false), 100 * kMs);
  // After the step back, time continues from the value that it had reached.
  EXPECT_EQ(clock.Advance(Apart(910), 0, false), 110 * kMs);
}

// A leader that was paused for an hour must not add that hour at once.
TEST(ClusterClock, L1_PauseCountsAsOneElectionTimeoutAtMost) {
  ClusterClock clock(kLimit);
  clock.Lead(Apart(0), 0);
  EXPECT_EQ(clock.Advance(Apart(3'600'000), 0, false), kLimit);
  EXPECT_EQ(clock.Advance(Apart(3'600'010), kLimit, false),
            kLimit + 10 * kMs);  // the rest of the pause is dropped
}

// A new leader starts from the stamp of the last entry in its own log.
TEST(ClusterClock, T1_NewLeaderContinuesFromTheLastLogStampNotFromItsEarlierRaftTerm) {
  ClusterClock clock(kLimit);
  clock.Lead(Apart(0), 0);
  EXPECT_EQ(clock.Advance(Apart(200), 0, false), 200 * kMs);
  clock.Resign();
  clock.Lead(Apart(3'600'000), 40 * kMs);
  EXPECT_EQ(clock.Advance(Apart(3'600'005), 40 * kMs, false), 45 * kMs);
}

// Time must not run ahead while the followers' disks stall and nothing is committed.
TEST(ClusterClock, T7_TimeStaysWithinOneElectionTimeoutOfTheLastCommittedStamp) {
  ClusterClock clock(kLimit);
  clock.Lead(Apart(0), 0);
  for (int turn = 1; turn <= 100; ++turn)
    EXPECT_LE(clock.Advance(Apart(turn * 100), 0, false), kLimit);
  EXPECT_EQ(clock.Advance(Apart(10'050), 0, false), kLimit);
  EXPECT_EQ(clock.Advance(Apart(10'060), 200 * kMs, false),
            kLimit + 10 * kMs);  // the stalled time is never added
}

// Cluster time is not capped while all entries are committed. Once an entry is pending, it runs for
// one more election timeout and then stops.
TEST(ClusterClock, TimePassesTheCommittedStampFreelyWhileNoEntryAwaitsCommit) {
  ClusterClock clock(kLimit);
  clock.Lead(Apart(0), 0);
  for (int turn = 1; turn <= 20; ++turn)
    EXPECT_EQ(clock.Advance(Apart(turn * 100), 0, true), turn * 100 * kMs);
  EXPECT_EQ(clock.Advance(Apart(2200), 0, false), 2200 * kMs);
  EXPECT_EQ(clock.Advance(Apart(2300), 0, false), 2200 * kMs);
}

TEST(ClusterClock, TimeNeverFallsBelowTheLastStampInTheLog) {
  ClusterClock clock(kLimit);
  clock.Lead(Apart(0), 900 * kMs);  // its last entries are not committed yet
  EXPECT_EQ(clock.Advance(Apart(100), 100 * kMs, false), 900 * kMs);
}

}  // namespace
}  // namespace tenure::member
