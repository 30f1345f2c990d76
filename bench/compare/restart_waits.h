// How long nobody leads a service's election when the leading copy is killed and restarts at once.
#ifndef TENURE_BENCH_COMPARE_RESTART_WAITS_H_
#define TENURE_BENCH_COMPARE_RESTART_WAITS_H_

#include <string>
#include <vector>

namespace tenure::bench {

struct RestartOptions {
  std::string bin;  // the directory of tenure_driven_replica
  std::string transport;
  bool disk = false;
  bool session_file = false;
};

// Each wait lasts from the SIGKILL until the `lead` of another copy begins.
struct RestartWaits {
  std::vector<double> all_ms;
  std::vector<double> with_raft_leader_ms;  // those whose victim also had the Raft leader
};

// Each kill has three new replicas, because members hurry only once in some seconds. The kills are
// spread evenly over the time between two renewals. Every third one aims at the Raft leader.
RestartWaits MeasureRestartWaits(const RestartOptions& options, int times);

}  // namespace tenure::bench

#endif  // TENURE_BENCH_COMPARE_RESTART_WAITS_H_
