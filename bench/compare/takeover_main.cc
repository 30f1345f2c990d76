// tenure_takeover: measures how long clients wait when the Raft leader is killed, hangs, or
// transfers its leadership. With --restart, it measures how long a service's own election has no
// leader.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/compare/files.h"
#include "bench/compare/loopback.h"
#include "bench/compare/process.h"
#include "bench/compare/replica_waits.h"
#include "bench/compare/restart_waits.h"
#include "bench/compare/servers.h"
#include "tenure/grpc/process.h"
#include "tenure/tenure.h"

namespace tenure::bench {
namespace {

using Clock = std::chrono::steady_clock;
using Json = nlohmann::ordered_json;

constexpr std::chrono::milliseconds kSettleTime(300);

void Require(const absl::Status& status) {
  if (!status.ok()) Abort(status.ToString());
}

// Locks and unlocks one mutex in a loop, on its own thread.
class Caller {
 public:
  explicit Caller(Mutex mutex)
      : thread_([this, mutex = std::move(mutex)](const std::stop_token& stop) mutable {
          while (!stop.stop_requested()) {
            absl::StatusOr<LockGuard> guard = mutex.Lock();
            Require(guard.status());
            Require(guard->Unlock(absl::Seconds(60)));
            Note(Clock::now());
          }
        }) {
    AwaitCycles(1);  // waits until the newly started cluster answers
  }

  // Runs `event`, and returns the longest lock cycle from then until three cycles after it.
  double LongestWaitMs(const std::function<void()>& event) {
    longest_ns_ = 0;
    event();
    AwaitCycles(cycles_ + 3);
    return static_cast<double>(longest_ns_) / 1e6;
  }

 private:
  void AwaitCycles(std::int64_t count) const {
    while (cycles_ < count) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  void Note(Clock::time_point now) {
    const std::int64_t waited =
        std::chrono::duration_cast<std::chrono::nanoseconds>(now - last_).count();
    last_ = now;
    if (waited > longest_ns_) longest_ns_ = waited;
    ++cycles_;
  }

  Clock::time_point last_ = Clock::now();
  std::atomic<std::int64_t> longest_ns_ = 0;
  std::atomic<std::int64_t> cycles_ = 0;
  std::jthread thread_;  // last, because it uses the other fields
};

// Returns the status once the cluster reports that any one member may be stopped.
ClusterStatus AwaitHealthy(Coordinator& coordinator) {
  while (true) {
    absl::StatusOr<ClusterStatus> status = coordinator.Status();
    if (status.ok() && status->may_stop_one) return *std::move(status);
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

// Each kill has a new cluster, because members hurry only once in some seconds.
double WaitForKilledLeaderMs(const TenureServers::Options& options) {
  TenureServers cluster(options);
  Coordinator coordinator = Open(cluster.address()).value();
  Caller caller(coordinator.mutex("bench/takeover"));
  const std::string leader = AwaitHealthy(coordinator).leader.name;
  std::this_thread::sleep_for(kSettleTime);
  return caller.LongestWaitMs([&] { cluster.Kill(leader); });
}

// One put at a follower, which the client repeats every 50 ms. That is less than a lock cycle
// (https://etcd.io/docs/v3.5/dev-guide/api_grpc_gateway/).
double WaitForKilledEtcdMs(const CommandLine& flags) {
  const auto put = [](const std::string& address) {
    const std::string request =
        "POST /v3/kv/put HTTP/1.0\r\nContent-Length: 14\r\n\r\n{\"key\":\"eA==\"}";
    for (const Clock::time_point began = Clock::now();
         !Ask(address, request, 50).starts_with("HTTP/1.0 200");) {
      if (Clock::now() > began + std::chrono::minutes(1)) Abort("etcd takes no put");
    }
  };
  EtcdServers cluster(kNewEtcdProgram, flags);
  std::this_thread::sleep_for(kSettleTime);
  put(cluster.address());
  const Clock::time_point began = Clock::now();
  put(cluster.KillLeader());
  return std::chrono::duration<double, std::milli>(Clock::now() - began).count();
}

std::vector<double> WaitsForHandOversMs(const TenureServers::Options& options, int times) {
  const TenureServers cluster(options);
  Coordinator coordinator = Open(cluster.address()).value();
  Caller caller(coordinator.mutex("bench/takeover"));
  std::vector<double> waits;
  for (int i = 0; i < times; ++i) {
    AwaitHealthy(coordinator);
    waits.push_back(
        caller.LongestWaitMs([&] { Require(coordinator.TransferLeadership().status()); }));
  }
  return waits;
}

void PrintHeading(const char* what) {
  std::printf("%-34s %8s %8s %8s %8s\n", what, "p50", "p90", "p99", "longest");
}

Json Report(const std::string& what, std::vector<double> waits) {
  std::sort(waits.begin(), waits.end());
  const auto at = [&waits](double fraction) {
    return waits[static_cast<std::size_t>(fraction * static_cast<double>(waits.size() - 1))];
  };
  std::printf("%-34s %8.0f %8.0f %8.0f %8.0f\n", what.c_str(), at(0.5), at(0.9), at(0.99), at(1));
  std::fflush(stdout);
  return {{"event", what}, {"waits_ms", waits}};
}

struct Build {
  std::string suffix;  // of its rows' titles
  std::string bin;
};

// The builds take turns, and get the same phases.
void ReportReplicas(const std::vector<Build>& builds, const std::string& transport,
                    LeaderFault fault, int times, Json& results) {
  std::vector<std::vector<double>> calls_ms(builds.size());
  std::vector<std::vector<double>> waiters_ms(builds.size());
  for (int i = 0; i < times; ++i) {
    for (std::size_t build = 0; build < builds.size(); ++build) {
      const ReplicaWaits waits =
          MeasureReplicaWaits(builds[build].bin, transport, fault, (i + 0.5) / times);
      calls_ms[build].push_back(waits.call_ms);
      waiters_ms[build].push_back(waits.waiter_ms);
    }
  }
  const std::string event = fault == LeaderFault::kHung ? "hung" : "killed";
  for (std::size_t build = 0; build < builds.size(); ++build) {
    const std::string& suffix = builds[build].suffix;
    results.push_back(Report(absl::StrCat(event, ", replica's call", suffix), calls_ms[build]));
    results.push_back(Report(absl::StrCat(event, ", replica's waiter", suffix), waiters_ms[build]));
  }
}

Json ReportRestarts(const std::string& bin, const std::string& transport, int times) {
  std::printf("Three replicas on %s. The copy that leads their Elector is killed and restarted\n",
              transport.c_str());
  PrintHeading("until another copy leads, in ms");
  Json results = Json::array();
  for (const bool session_file : {true, false}) {
    for (const bool disk : {true, false}) {
      const RestartWaits waits = MeasureRestartWaits({bin, transport, disk, session_file}, times);
      const std::string title =
          absl::StrCat(session_file ? "session file" : "default", disk ? ", disks" : ", in memory");
      Json result = Report(title, waits.all_ms);
      const std::vector<double>& some_ms = waits.with_raft_leader_ms;
      if (!some_ms.empty())
        Report(absl::StrCat("  ", some_ms.size(), " of ", times, " had the Raft leader"), some_ms);
      result["waits_with_raft_leader_ms"] = some_ms;
      result["transport"] = transport;
      results.push_back(result);
    }
  }
  return results;
}

int Main(int argc, char** argv) {
  CLI::App app("How long clients wait when leadership changes");
  std::string bin;
  std::string json;
  std::string transport = "grpc";
  std::string against, against_name = "base";
  bool with_etcd = false;
  bool restart = false;
  int times = 50;
  app.option_defaults()->take_last();
  app.add_option("--transport", transport, "The members' transport")
      ->check(CLI::IsMember({"grpc", "http2"}));
  app.add_option("--bin", bin, "Directory of the programs")->required();
  app.add_option("--json", json, "Where to write all figures")->required();
  app.add_option("--against", against, "Also kill leaders of the build in this directory");
  app.add_option("--against-name", against_name, "That build's name in the table");
  app.add_flag("--etcd", with_etcd, "Also kill leaders of etcd");
  app.add_flag("--restart", restart, "Kill and restart the copy that leads an Elector instead")
      ->excludes("--against", "--etcd");
  app.add_option("--times", times, "Number of events of each kind")->check(CLI::Range(1, 10'000));
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 64;
  }
  if (restart) {
    WriteFile(json, ReportRestarts(bin, transport, times).dump(2));
    return 0;
  }
  grpc::SilenceGrpc();
  if (with_etcd && !std::filesystem::exists(kNewEtcdProgram))
    Abort("--etcd needs `tests/setup.sh tools`");
  const std::string of_all = transport == "http2" ? transport : "";  // gRPC is only for the members
  struct Row {
    std::string title;
    std::function<double()> measure;
    std::vector<double> waits_ms = {};
  };
  std::vector<Row> rows = {
      {"the leader is killed", [&] { return WaitForKilledLeaderMs({bin, of_all}); }}};
  if (!against.empty())
    rows.push_back(
        {"killed: " + against_name, [&] { return WaitForKilledLeaderMs({against, of_all}); }});
  if (with_etcd) {
    rows.push_back({"killed: etcd", [] { return WaitForKilledEtcdMs({}); }});
    rows.push_back({"killed: etcd, timeout of 300 ms", [] {
                      return WaitForKilledEtcdMs(
                          {"--election-timeout=300", "--heartbeat-interval=30"});
                    }});
  }

  std::printf("Three members in memory, on %s\n", transport.c_str());
  PrintHeading("longest wait of a client, in ms");
  Json results = Json::array();
  results.push_back(Report("the leader hands over", WaitsForHandOversMs({bin, of_all}, times)));
  for (int i = 0; i < times; ++i) {
    for (Row& row : rows) row.waits_ms.push_back(row.measure());
  }
  for (const Row& row : rows) results.push_back(Report(row.title, row.waits_ms));
  std::vector<Build> builds = {{"", bin}};
  if (!against.empty() && std::filesystem::exists(against + "/tenure_driven_replica"))
    builds.push_back({": " + against_name, against});
  for (const LeaderFault fault : {LeaderFault::kKilled, LeaderFault::kHung})
    ReportReplicas(builds, transport, fault, times, results);
  for (Json& result : results) result["transport"] = transport;
  WriteFile(json, results.dump(2));
  return 0;
}

}  // namespace
}  // namespace tenure::bench

int main(int argc, char** argv) { return tenure::bench::Main(argc, argv); }
