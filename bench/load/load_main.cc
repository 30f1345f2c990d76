// tenure_load: one client process of a measurement. tenure_compare starts it, and they talk in
// lines:
//
//   1. It connects, completes one cycle for each thread, and prints "ready".
//   2. It reads "BEGIN END", two times of the monotonic clock in nanoseconds.
//   3. It works until END, and prints the latencies of the cycles that ended from BEGIN on. At a
//      fixed rate, it prints those that were due from BEGIN to END, when the last one has ended.
//   4. It ends when its input ends. Until then, its member serves the other processes.
#include <unistd.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <limits>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/flags/flag.h"
#include "absl/flags/parse.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "bench/load/client.h"
#include "bench/load/routing.h"
#include "src/cli/bench/histogram.h"
#include "src/cli/bench/schedule.h"

ABSL_FLAG(std::string, system, "tenure",
          "tenure, on-etcd, redis, redlock, wait, etcd or zookeeper");
ABSL_FLAG(std::string, address, "",
          "Tenure's URI, or a peer's host:port. Redlock has three, with commas");
ABSL_FLAG(std::string, work, "own_lock",
          "own_lock, dropped_lock, shared_lock, routed, execute or callbacks");
ABSL_FLAG(int, names, 10'000, "For --work=routed: the number of locks");
ABSL_FLAG(int, affinity, 100,
          "For --work=routed: the percentage of cycles on this process's own names");
ABSL_FLAG(int, process, 0, "For --work=routed: this process's number, from 0");
ABSL_FLAG(int, processes, 1, "For --work=routed: the number of processes");
ABSL_FLAG(int, keep_ms, 0, "For --work=routed: how long Tenure keeps a lock");
ABSL_FLAG(int, workers, 1, "Threads, or with --work=callbacks the cycles in flight");
ABSL_FLAG(double, per_second, 0,
          "The cycles that each thread begins in a second, at random times. 0: as many as it can");
ABSL_FLAG(std::string, member, "", "Embed the member of this name, instead of using --address");
ABSL_FLAG(std::string, cluster, "", "The member's cluster");
ABSL_FLAG(std::string, listen, "", "Where the member listens, if not at its address in --cluster");
ABSL_FLAG(std::string, secret_file, "", "The file with the cluster's secret");
ABSL_FLAG(std::string, data, "", "The member's directory");
ABSL_FLAG(std::string, certificates, "", "The directory of the member's TLS files");
ABSL_FLAG(std::string, transport, "", "grpc or http2, for the member and its client");
ABSL_FLAG(bool, leads, false, "The member must be the leader");
ABSL_FLAG(bool, replica, false,
          "Start the member as a replica, and leave Abseil as a user's program has it");

namespace tenure::bench {
namespace {

using Clock = std::chrono::steady_clock;

struct Window {
  Clock::time_point begin;
  Clock::time_point end;
};

std::unique_ptr<Client> Connect() {
  const std::string system = absl::GetFlag(FLAGS_system);
  const std::string address = absl::GetFlag(FLAGS_address);
#ifdef TENURE_BENCH_REDIS
  if (system == "redis" || system == "redlock" || system == "wait")
    return NewRedisClient(address, /*awaits_replica=*/system == "wait");
#endif
#ifdef TENURE_BENCH_ETCD
  if (system == "etcd") return NewEtcdClient(address);
#endif
#ifdef TENURE_BENCH_ZOOKEEPER
  if (system == "zookeeper") return NewZooKeeperClient(address);
#endif
  if (system == "on-etcd") return NewTenureClient("etcd://" + address + "/bench");
  if (system != "tenure") Fail("this build has no client for '" + system + "'");
  if (absl::GetFlag(FLAGS_member).empty()) return NewTenureClient(address);
  return NewTenureClient({.id = absl::GetFlag(FLAGS_member),
                          .cluster = absl::GetFlag(FLAGS_cluster),
                          .listen = absl::GetFlag(FLAGS_listen),
                          .secret_file = absl::GetFlag(FLAGS_secret_file),
                          .data = absl::GetFlag(FLAGS_data),
                          .certificates = absl::GetFlag(FLAGS_certificates),
                          .transport = absl::GetFlag(FLAGS_transport),
                          .leads = absl::GetFlag(FLAGS_leads),
                          .replica = absl::GetFlag(FLAGS_replica)});
}

// A name that no other worker of any process has.
std::string OwnName(int worker) { return absl::StrCat("bench-", getpid(), "-", worker); }

// Takes each of this process's own names once, so that the run begins warm.
Client::Cycle RoutedCycle(Client& client) {
  Routing routing(absl::GetFlag(FLAGS_names), absl::GetFlag(FLAGS_affinity),
                  absl::GetFlag(FLAGS_process), absl::GetFlag(FLAGS_processes));
  Client::NamedCycle cycle =
      client.AnyLock(std::chrono::milliseconds(absl::GetFlag(FLAGS_keep_ms)));
  routing.ForEachOwnName(cycle);
  return
      [routing = std::move(routing), cycle = std::move(cycle)]() mutable { cycle(routing.Next()); };
}

Client::Cycle CycleOf(Client& client, const std::string& work, int worker) {
  if (work == "own_lock") return client.OwnLock(OwnName(worker));
  if (work == "dropped_lock") return client.DroppedLock(OwnName(worker));
  if (work == "routed") return RoutedCycle(client);
  if (work == "shared_lock") return client.SharedLock("bench-shared");
  if (work != "execute") Fail("'" + work + "' is not a kind of work; see --helpfull");
  return [&client, name = OwnName(worker), count = std::uint64_t{0}]() mutable {
    client.Execute(absl::StrCat(name, "-", ++count));
  };
}

Window AwaitWindow() {
  std::cout << "ready" << std::endl;
  std::int64_t begin_ns = 0;
  std::int64_t end_ns = 0;
  if (!(std::cin >> begin_ns >> end_ns)) Fail("the input lacks the times BEGIN and END");
  return {Clock::time_point(std::chrono::nanoseconds(begin_ns)),
          Clock::time_point(std::chrono::nanoseconds(end_ns))};
}

// Records the cycle that began at `start`, and begins the next. False if the window has ended.
bool EndCycle(const Window& window, Clock::time_point& start, Histogram& latencies) {
  const Clock::time_point now = Clock::now();
  if (now >= window.end) return false;
  if (now >= window.begin) latencies.Add(now - start);
  start = now;
  return true;
}

void RunAtFullSpeed(const Client::Cycle& cycle, const Window& window, Histogram& latencies) {
  Clock::time_point start = Clock::now();
  do {
    cycle();
  } while (EndCycle(window, start, latencies));
}

// Records each cycle that is due within the window, however late it ends. Its latency counts from
// when it was due, as in `tenure bench`.
void RunAtFixedRate(const Client::Cycle& cycle, double per_second, const Window& window,
                    Histogram& latencies) {
  for (Schedule schedule(per_second, Clock::now(), std::random_device()());
       schedule.due() < window.end; schedule.Advance()) {
    std::this_thread::sleep_until(schedule.due());
    cycle();
    if (schedule.due() >= window.begin) latencies.Add(Clock::now() - schedule.due());
  }
}

Histogram RunThreads(Client& client, const std::string& work, int count) {
  std::vector<Client::Cycle> cycles;
  for (int i = 0; i < count; ++i) cycles.emplace_back(CycleOf(client, work, i))();
  const Window window = AwaitWindow();
  const double per_second = absl::GetFlag(FLAGS_per_second);
  std::vector<Histogram> latencies(count);
  std::vector<std::thread> threads;
  for (int i = 0; i < count; ++i) {
    threads.emplace_back([&, i] {
      if (per_second == 0) return RunAtFullSpeed(cycles[i], window, latencies[i]);
      RunAtFixedRate(cycles[i], per_second, window, latencies[i]);
    });
  }
  for (std::thread& thread : threads) thread.join();
  Histogram all;
  for (const Histogram& one : latencies) all.Add(one);
  return all;
}

Histogram RunChains(Client& client, int count) {
  client.OwnLock(OwnName(0))();
  const Window window = AwaitWindow();
  std::vector<std::string> names;
  for (int i = 0; i < count; ++i) names.push_back(OwnName(i));
  std::vector<Clock::time_point> starts(names.size(), Clock::now());
  Histogram latencies;
  client.RunChains(names,
                   [&](std::size_t chain) { return EndCycle(window, starts[chain], latencies); });
  return latencies;
}

}  // namespace
}  // namespace tenure::bench

int main(int argc, char** argv) {
  namespace bench = tenure::bench;
  absl::ParseCommandLine(argc, argv);
  // Debian's Abseil checks each mutex for deadlocks, which slows gRPC's clients of Tenure and etcd.
  if (!absl::GetFlag(FLAGS_replica))
    absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  const std::string work = absl::GetFlag(FLAGS_work);
  const int workers = absl::GetFlag(FLAGS_workers);
  if (workers < 0) bench::Fail("--workers must not be negative");
  if (absl::GetFlag(FLAGS_per_second) < 0) bench::Fail("--per_second must not be negative");
  const std::unique_ptr<bench::Client> client = bench::Connect();
  const bench::Histogram latencies = work == "callbacks"
                                         ? bench::RunChains(*client, workers)
                                         : bench::RunThreads(*client, work, workers);
  client->CheckUnchanged();
  std::cout << latencies.Encode() << std::endl;
  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
  std::_Exit(0);  // the servers may be gone, so closing the session could take long
}
