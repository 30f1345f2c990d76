// Tests that well-behaved clients keep working while others exceed the members' connection limit
// and their quotas.
#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "tests/process/cluster.h"
#include "tests/process/tls_fixture.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

// The number of connections that never send a byte. Most of them exceed the members' connection
// limit.
constexpr int kSilentConnections = 10'000;
// The number of connections that send requests. Each costs the members a handshake, and then sends
// requests as fast as it can. Set TENURE_FLOOD=10000 for a longer test.
int AskingConnections() {
  const char* const count = std::getenv("TENURE_FLOOD");
  return count == nullptr ? 500 : std::atoi(count);
}

// A well-behaved client that repeatedly acquires and releases a lock, within its quota.
class Probe {
 public:
  explicit Probe(Mutex mutex) : mutex_(std::move(mutex)) {}

  int cycles() const { return cycles_; }
  // Stops the client, and returns a summary of the cycles' latencies.
  std::string Finish() {
    thread_ = {};
    std::sort(times_ns_.begin(), times_ns_.end());
    const auto ms = [this](std::size_t percent) {
      return static_cast<double>(times_ns_[(times_ns_.size() - 1) * percent / 100]) / 1e6;
    };
    return absl::StrFormat("%d lock cycles: p50 %.1f ms, p99 %.1f ms, longest %.1f ms", cycles(),
                           ms(50), ms(99), ms(100));
  }

 private:
  void Run(const std::stop_token& stop) {
    for (; !stop.stop_requested(); ++cycles_) {
      const Instant start = ReadMonotonicClocks();
      absl::StatusOr<LockGuard> guard = mutex_.Lock({.wait = kPatience});
      ASSERT_EQ(guard.ok() ? guard->Unlock(kPatience) : guard.status(), absl::OkStatus());
      times_ns_.push_back(ReadMonotonicClocks().HolderElapsedNs(start));
      std::this_thread::sleep_for(std::chrono::milliseconds(10));  // sleep: stays within the quota
    }
  }

  Mutex mutex_;
  std::vector<std::int64_t> times_ns_;
  std::atomic<int> cycles_ = 0;
  std::jthread thread_{[this](const std::stop_token& stop) { Run(stop); }};
};

class FloodTest : public TlsTest {
 protected:
  // Starts members with rules and quotas like those in docs/operate/security.md.
  Cluster StartClusterWithQuotas() const {
    std::ofstream(Path("rules")) << "certificate client.tenure.internal use flood/\n"
                                    "certificate ops.tenure.internal use *\n"
                                    "certificate ops.tenure.internal operate *\n";
    ClusterOptions options = Options();
    options.flags.push_back("--permissions=" + Path("rules"));
    Cluster cluster(options);
    const Result quota = RunAs(
        "certificates/ops",
        {"quota", "client", "*", "--sessions=100", "--locks=10000", "--commands-per-second=1000"},
        cluster);
    EXPECT_EQ(quota.status, 0) << quota.err;
    return cluster;
  }
  Process Hold(const std::string& lock, const Cluster& cluster) const {
    return StartAs("certificates/ops",
                   {"lock", lock, "--ttl=5s", "--", "sh", "-c", "echo held; cat"}, cluster);
  }
  // Starts the program of flood.cc against all members. Opens fewer than `connections` if the limit
  // of open files is too low.
  static Process Flood(const std::string& kind, int connections, const Cluster& cluster) {
    rlimit files = {};
    getrlimit(RLIMIT_NOFILE, &files);
    const int most = static_cast<int>(std::min<rlim_t>(connections, files.rlim_max - 100));
    if (most < connections) std::cout << "only " << most << " connections: see ulimit -Hn\n";
    const std::string program = TENURE_BIN_DIR "/flood";
    // The lowest priority leaves the CPU to the members, as if the flood came from other machines.
    std::vector<std::string> command = {"/usr/bin/nice", "-n", "19",
                                        program,         kind, absl::StrCat(most)};
    for (int i = 0; i < cluster.size(); ++i) command.push_back(cluster.address(i));
    return Process(command);
  }
  // Waits until every connection of the flood was answered or closed.
  static bool AwaitSettled(const Process& flood) {
    const absl::Duration handshakes = absl::Seconds(30 + AskingConnections() / 50);
    return HappensWithin(handshakes + kPatience, [&] { return !flood.out().empty(); });
  }
};

TEST_F(FloodTest, X4_HoldersKeepLocksAndNewClientsAcquireDuringConnectionAndRequestFlood) {
  Cluster cluster = StartClusterWithQuotas();
  std::vector<Process> holders;
  for (int i = 0; i < 8; ++i) {
    holders.push_back(Hold(absl::StrCat("orders/", i), cluster));
    ASSERT_TRUE(holders.back().AwaitOut("held")) << holders.back().err();
  }
  absl::StatusOr<Coordinator> coordinator = OpenAs("certificates/ops", cluster);
  ASSERT_OK(coordinator);
  Probe probe(coordinator->mutex("orders/probe"));
  ASSERT_TRUE(Eventually([&] { return probe.cycles() > 0; }));
  const Term term = cluster.Status()["term"];
  const Process silent = Flood("silent", kSilentConnections, cluster);
  const Process asking = Flood("asking", AskingConnections(), cluster);
  // Members close a silent connection only after about 5 s, which is also the holders' TTL. So
  // these waits last long enough that the holders must renew their leases during the flood.
  EXPECT_TRUE(AwaitSettled(silent)) << silent.err();
  EXPECT_TRUE(AwaitSettled(asking)) << asking.err();

  const int before = probe.cycles();
  EXPECT_TRUE(EventuallyReaches(before + 201, [&] { return probe.cycles(); }));
  const Result late = RunAs("certificates/ops", {"lock", "orders/late", "--", "true"}, cluster);
  EXPECT_EQ(late.status, 0) << late.err;
  const absl::StatusOr<ClusterStatus> status = coordinator->Status(kPatience);
  ASSERT_OK(status);
  std::cout << probe.Finish() << "; elections: " << status->term - term << "\n";
  for (Process& holder : holders) {
    holder.CloseInput();
    EXPECT_EQ(holder.Wait().status, 0) << holder.err();
  }
  for (int i = 0; i < cluster.size(); ++i) EXPECT_TRUE(cluster.member(i).running());
}

}  // namespace
}  // namespace tenure::process
