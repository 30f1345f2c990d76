// Tests liveness and readiness with a member whose Loop the test turns, and the messages to
// systemd.
#include "monitoring/health/health.h"

#include <stdlib.h>

#include <atomic>
#include <future>
#include <mutex>
#include <utility>
#include <vector>

#include "cli/serve/service_manager.h"
#include "gtest/gtest.h"
#include "tests/cli/serve/health/notify_socket.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::cli {
namespace {

using monitoring::Health;
using monitoring::Phase;
using monitoring::ProbeAnswer;

using process::Eventually;

class TurnedMember final : public Member {
 public:
  // Runs the waiting tasks, and returns how many of them were GetStatus.
  int Turn(const ClusterStatus& status) {
    std::unique_lock lock(mutex_);
    auto statuses = std::exchange(statuses_, {});
    auto reads = std::exchange(reads_, {});
    lock.unlock();
    for (auto& done : statuses) std::move(done)(status);
    for (auto& done : reads) std::move(done)(Reply{.result = status});
    return static_cast<int>(statuses.size());
  }

  void GetStatus(absl::AnyInvocable<void(ClusterStatus) &&> done) override {
    const std::lock_guard lock(mutex_);
    statuses_.push_back(std::move(done));
  }
  void ReadLocally(Operation /*read*/, std::optional<ClientIdentity> /*who*/,
                   absl::AnyInvocable<void(absl::StatusOr<Reply>) &&> done) override {
    const std::lock_guard lock(mutex_);
    EXPECT_TRUE(reads_.empty()) << "tasks pile up on a stuck Loop";
    reads_.push_back(std::move(done));
  }
  Coordinator coordinator(CoordinatorOptions /*options*/) override { return {}; }
  GroupLeadership leadership() override { return {}; }
  MemberId id() const override { return {}; }
  std::string address() const override { return ""; }
  absl::Status HandOver() override { return absl::OkStatus(); }
  void Stop() override {}

 private:
  std::mutex mutex_;
  std::vector<absl::AnyInvocable<void(ClusterStatus) &&>> statuses_;
  std::vector<absl::AnyInvocable<void(absl::StatusOr<Reply>) &&>> reads_;
};

std::future<ProbeAnswer> AskOf(Health& health, bool for_platform) {
  std::promise<ProbeAnswer> answer;
  std::future<ProbeAnswer> future = answer.get_future();
  health.AskReadiness(for_platform, [answer = std::move(answer)](ProbeAnswer given) mutable {
    answer.set_value(std::move(given));
  });
  return future;
}

TEST(HealthTest, MemberIsLiveWhileItLoadsAndNotWhileItsLoopIsStuck) {
  TurnedMember member;
  std::atomic<int> reports = 0;
  std::atomic<bool> reported_live = true;
  Health health({.interval = absl::Milliseconds(5), .on_report = [&](const HealthReport& report) {
                   reported_live = report.live;
                   ++reports;
                 }});
  ASSERT_OK(health.Start());
  ASSERT_TRUE(Eventually([&] { return reports > 20; }));
  EXPECT_TRUE(health.Liveness().passes);
  EXPECT_EQ(AskOf(health, true).get().reason, "the member is starting");

  health.SetMember(&member);
  health.SetPhase(Phase::kRunning);
  ASSERT_TRUE(Eventually([&] { return !reported_live; }));
  EXPECT_EQ(health.Liveness().reason, "the member's event loop is stuck");
  EXPECT_FALSE(AskOf(health, true).get().passes);
  EXPECT_TRUE(Eventually([&] {
    member.Turn({});  // it knows no leader
    return health.Liveness().passes;
  }));

  health.SetPhase(Phase::kFailed);
  EXPECT_EQ(health.Liveness().reason, "the member has failed");
}

TEST(HealthTest, ConcurrentProbesShareOneQuestionAndStoppingAnswersThemAtOnce) {
  TurnedMember member;
  Health health({.interval = absl::Hours(1), .is_outside = [](const auto&) { return true; }});
  ASSERT_OK(health.Start());
  health.SetMember(&member);
  health.SetPhase(Phase::kRunning);
  std::future<ProbeAnswer> strict = AskOf(health, false);
  std::future<ProbeAnswer> lenient = AskOf(health, true);
  EXPECT_EQ(member.Turn({}), 1);
  EXPECT_FALSE(strict.get().passes);
  EXPECT_TRUE(lenient.get().passes);

  std::future<ProbeAnswer> waiting = AskOf(health, true);
  health.SetPhase(Phase::kStopping);
  EXPECT_EQ(waiting.get().reason, "the member is stopping");
  EXPECT_TRUE(health.Liveness().passes);
}

#ifdef TENURE_WITH_SYSTEMD
TEST(ServiceManagerTest, EachPhaseIsAnnouncedOnceAndWatchdogFollowsLiveness) {
  ASSERT_OK(ServiceManager::CheckBuilt());
  for_testing::NotifySocket systemd;
  setenv("NOTIFY_SOCKET", systemd.path().c_str(), 1);
  setenv("WATCHDOG_USEC", "2000000", 1);
  unsetenv("WATCHDOG_PID");
  ServiceManager manager(absl::Seconds(20));
  EXPECT_EQ(manager.interval_max(), absl::Milliseconds(500));
  const auto sent_for = [&](const HealthReport& report) {
    ServiceManager::Send(manager.MessageFor(report));
    return systemd.Take();
  };
  EXPECT_EQ(sent_for({Phase::kStarting, true, "a"}),
            "EXTEND_TIMEOUT_USEC=10000000\nWATCHDOG=1\nSTATUS=a\n");
  EXPECT_EQ(sent_for({Phase::kRunning, true, "a"}), "READY=1\nWATCHDOG=1\n");
  EXPECT_EQ(sent_for({Phase::kRunning, false, "b\nWATCHDOG=1"}), "STATUS=b WATCHDOG=1\n");
  EXPECT_EQ(sent_for({Phase::kStarting, true, "c"}), "WATCHDOG=1\nSTATUS=c\n");
  EXPECT_EQ(sent_for({Phase::kStopping, true, "c"}),
            "STOPPING=1\nEXTEND_TIMEOUT_USEC=30000000\nWATCHDOG=1\n");
  EXPECT_EQ(sent_for({Phase::kStopping, true, "c"}), "WATCHDOG=1\n");
  unsetenv("NOTIFY_SOCKET");
  unsetenv("WATCHDOG_USEC");
}
#else
TEST(ServiceManagerTest, BuildWithoutLibsystemdSaysSo) {
  EXPECT_EQ(ServiceManager::CheckBuilt().code(), absl::StatusCode::kUnimplemented);
}
#endif

}  // namespace
}  // namespace tenure::cli
