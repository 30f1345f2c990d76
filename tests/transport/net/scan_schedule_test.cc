// How often, and how soon, the acceptor scans. The time is simulated.
#include "transport/net/scan_schedule.h"

#include <gtest/gtest.h>

#include <functional>

namespace tenure::net {
namespace {

constexpr int kScanIntervalMs = 20;

// Counts the scans of one minute, and checks that one follows each activity within an interval.
int ScansInAMinute(const std::function<bool(int ms)>& is_active,
                   absl::Duration pause = absl::InfiniteDuration()) {
  ScanSchedule schedule;
  int scans = 0;
  int unseen_ms = 0;
  for (int ms = 0; ms < 60'000; ++ms) {
    const Instant now = Instant() + absl::Hours(1) + absl::Milliseconds(ms);
    const bool active = unseen_ms > 0 || is_active(ms);
    if (active) ++unseen_ms;
    const bool woken = active && schedule.awaits_activity();
    if (!woken && !now.Reached(schedule.due())) continue;
    EXPECT_LE(unseen_ms, kScanIntervalMs);
    schedule.NoteScan(
        now, {.active = active, .interval = absl::Milliseconds(kScanIntervalMs), .pause = pause});
    unseen_ms = 0;
    ++scans;
  }
  EXPECT_LE(unseen_ms, kScanIntervalMs);
  return scans;
}

TEST(ScanScheduleTest, SilentConnectionsAreScannedOnlyAtDeadlines) {
  const auto never = [](int) { return false; };
  EXPECT_EQ(ScansInAMinute(never), 1);
  EXPECT_EQ(ScansInAMinute(never, absl::Seconds(5)), 12);
  EXPECT_EQ(ScansInAMinute(never, absl::ZeroDuration()), 3000);
}

TEST(ScanScheduleTest, HeartbeatsAndKeepAlivesCostOneScanEach) {
  EXPECT_EQ(ScansInAMinute([](int ms) { return ms % 100 == 0 || ms % 1000 == 1; }), 660);
}

TEST(ScanScheduleTest, BusyConnectionsAreScannedOncePerInterval) {
  EXPECT_LE(ScansInAMinute([](int) { return true; }), 3004);
  for (const int period : {7, 19, 21, 30, 45, 100, 500})
    EXPECT_LE(ScansInAMinute([period](int ms) { return ms % period < 5; }), 3120) << period;
}

TEST(ScanScheduleTest, ScansEndAfterTheTraffic) {
  EXPECT_LE(ScansInAMinute([](int ms) { return ms < 10'000; }), 510);
}

}  // namespace
}  // namespace tenure::net
