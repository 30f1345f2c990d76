// The phases of the benchmark. Each prints its figures when it ends. bench/README.md describes
// them.
#ifndef TENURE_BENCH_SCALE_PHASES_H_
#define TENURE_BENCH_SCALE_PHASES_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "bench/scale/cluster.h"
#include "bench/scale/keys.h"
#include "bench/scale/load.h"
#include "bench/scale/prober.h"

namespace tenure::bench {

struct Workload {
  Keys keys;
  std::uint64_t count = 0;  // the keys that fill the cluster
  std::uint64_t in_flight = 0;

  // The further keys of the phase Expiry.
  std::uint64_t expiring() const { return std::min<std::uint64_t>(1'000'000, count / 10); }
};

class Phases {
 public:
  Phases(Cluster& cluster, const Workload& workload);

  void Fill();  // comes first
  void Steady();
  void Snapshot();
  void Restart();
  void CatchUp();
  void CatchUpEmpty();
  void RestartAll();
  void Expiry();
  void Backup();  // replaces the cluster by a restored one
  void Replay();

  // Prints a table of all phases. False if there was an unexpected election or a lost lease.
  bool Summarize() const;

 private:
  // `body` returns a remark for the report. If `calm`, elections and lost leases are failures.
  void Measure(const std::string& name, absl::FunctionRef<std::string()> body, bool calm = true);
  // Runs `count` operations of `load`. Calls `meanwhile` with the number that are done, and starts
  // no more when it returns false.
  Load::Counts Run(Load& load, std::uint64_t count,
                   absl::FunctionRef<bool(std::uint64_t)> meanwhile);
  // Makes the log grow until each of `members` begins a snapshot, and waits for these snapshots.
  std::string DriveToSnapshots(const std::vector<std::string>& members);
  // Returns the follower's name.
  std::string KillFollower();
  // Starts the follower, and waits until it has caught up.
  void StartFollower(const std::string& member);

  Cluster& cluster_;
  const Workload workload_;
  Coordinator coordinator_;
  Prober prober_;
  Term term_;                 // at the end of the last phase
  std::uint64_t stored_ = 0;  // the keys that the members hold at their peak in this phase
  double keys_a_second_ = 0;  // in the last tenth of the fill
  std::uint64_t drives_ = 0;  // calls of DriveToSnapshots
  std::string table_;
  bool passed_ = true;
};

}  // namespace tenure::bench

#endif  // TENURE_BENCH_SCALE_PHASES_H_
