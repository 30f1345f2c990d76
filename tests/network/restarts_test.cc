// Members are stopped gracefully under load and started again, and must reconnect. The environment
// variable TENURE_RESTARTS sets the number of restarts:
//
//   TENURE_RESTARTS=500 build/release/bin/network_test --gtest_filter='RestartsTest.*'
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <signal.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tenure/tenure.h"
#include "tests/process/cluster.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

// Takes and releases locks on four threads.
class Load {
 public:
  explicit Load(const std::string& endpoints)
      : coordinator_(Open("tenure://" + endpoints).value()) {
    for (int i = 0; i < 4; ++i) {
      threads_.emplace_back([this, i] {
        while (!over_) (void)coordinator_.mutex(absl::StrCat("load/", i)).TryLock();
      });
    }
  }
  ~Load() {
    over_ = true;
    for (std::thread& thread : threads_) thread.join();
  }

 private:
  Coordinator coordinator_;
  std::atomic<bool> over_{false};
  std::vector<std::thread> threads_;
};

class RestartsTest : public ProcessTest {
 protected:
  // Waits until every member has applied the current commit index and reports no missing peer.
  // False on a timeout. `may_stop_one` proves a follower's connection: a follower reports it only
  // after the leader has answered on the stream that the follower opened.
  static bool AllAreConnected(const Cluster& cluster) {
    const std::uint64_t goal = cluster.Status().value("commit", std::uint64_t{0});
    const std::vector<int> all = cluster.AllBut(-1);
    return std::all_of(all.begin(), all.end(), [&](int member) {
      return Eventually([&] {
        const nlohmann::json status = cluster.Status(member);
        return status.value("may_stop_one", false) && status.value("message", "?").empty() &&
               status.value("applied", std::uint64_t{0}) >= goal;
      });
    });
  }
};

TEST_F(RestartsTest, AllMembersReconnectAfterEachGracefulRestartUnderLoad) {
  const char* const wanted = std::getenv("TENURE_RESTARTS");
  const int restarts = wanted == nullptr ? 4 : std::stoi(wanted);
  Cluster cluster({.data = Path(".")});
  const Load load(cluster.endpoints());
  for (int restart = 0; restart < restarts; ++restart) {
    const int leader = cluster.AwaitLeader();
    ASSERT_GE(leader, 0);
    const int next = restart % 4 == 3 ? leader : cluster.AllBut(leader)[restart % 2];
    // While a follower stops, the test pauses the leader's process repeatedly. So the leader
    // receives the follower's last answers and the end of its stream together.
    cluster.member(next).Signal(SIGTERM);
    if (next != leader) {
      for (int pause = 0; pause < 20 && cluster.member(next).running(); ++pause) {
        cluster.member(leader).Pause();
        poll(nullptr, 0, 20);  // sleep: the pause is the fault under test
        cluster.member(leader).Resume();
        poll(nullptr, 0, 1 + restart % 5);  // sleep: varies the gap between pauses
      }
    }
    const Result stopped = cluster.member(next).Wait();
    ASSERT_EQ(stopped.status, 0) << stopped.err;
    cluster.Restart(next);
    ASSERT_TRUE(AllAreConnected(cluster))
        << "restart " << restart << ", of " << Cluster::Name(next) << "\n"
        << cluster.Status(0) << "\n"
        << cluster.Status(1) << "\n"
        << cluster.Status(2);
  }
}

}  // namespace
}  // namespace tenure::process
