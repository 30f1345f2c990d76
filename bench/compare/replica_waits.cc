#include "bench/compare/replica_waits.h"

#include <sys/wait.h>

#include <chrono>
#include <csignal>
#include <map>
#include <memory>
#include <thread>
#include <utility>

#include "bench/compare/driven_replica.h"
#include "bench/compare/loopback.h"
#include "bench/compare/process.h"

namespace tenure::bench {
namespace {

constexpr std::chrono::milliseconds kTimeToQueue(300);

double MsSince(std::chrono::steady_clock::time_point start) {
  return std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - start)
      .count();
}

}  // namespace

ReplicaWaits MeasureReplicaWaits(const std::string& bin, const std::string& transport,
                                 LeaderFault fault, double phase) {
  const std::string cluster = FreeCluster();
  std::map<std::string, std::unique_ptr<Process>> replicas;
  for (const std::string name : {"n1", "n2", "n3"}) {
    replicas[name] = StartDrivenReplica(bin, {"TENURE_CLUSTER=" + cluster, "TENURE_ID=" + name,
                                              "TENURE_NEW=true", "TENURE_TRANSPORT=" + transport});
  }
  std::unique_ptr<Process> leader =
      std::move(replicas.extract(Tell(*replicas["n1"], "leader")).mapped());
  Process& holder = *replicas.begin()->second;
  Process& waiter = *replicas.rbegin()->second;
  Tell(holder, "lock");
  waiter.WriteLine("lock");
  std::this_thread::sleep_for(kTimeToQueue);
  if (fault == LeaderFault::kHung) std::this_thread::sleep_for(phase * kRenewalInterval);

  const auto start = std::chrono::steady_clock::now();
  if (fault == LeaderFault::kHung) {
    kill(leader->pid(), SIGSTOP);
    waitpid(leader->pid(), nullptr, WUNTRACED);
  } else {
    leader.reset();
  }
  ReplicaWaits waits;
  Tell(holder, "unlock");
  waits.call_ms = MsSince(start);
  AwaitAnswer(waiter);
  waits.waiter_ms = MsSince(start);
  return waits;
}

}  // namespace tenure::bench
