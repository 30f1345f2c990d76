// Three members with disks, as the benchmark sees them: their status, log, memory and files.
#ifndef TENURE_BENCH_SCALE_CLUSTER_H_
#define TENURE_BENCH_SCALE_CLUSTER_H_

#include <array>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "bench/compare/servers.h"
#include "tenure/coordinator.h"

namespace tenure::bench {

using Clock = std::chrono::steady_clock;

inline double SecondsSince(Clock::time_point then) {
  return std::chrono::duration<double>(Clock::now() - then).count();
}

template <typename T>
T ValueOf(absl::StatusOr<T> result) {
  if (!result.ok()) Abort(result.status().ToString());
  return *std::move(result);
}

// The number after the word `label` in a file such as /proc/meminfo, converted from KiB to bytes.
std::uint64_t ReadKibibytes(const std::string& file, const std::string& label);

// The limit of this name. Aborts if the status has none.
LimitUse LimitOf(const ClusterStatus& status, const std::string& name);

// All methods call Abort on an error. Use them on the main thread only.
class Cluster {
 public:
  static constexpr std::array<const char*, 3> kMembers = {"n1", "n2", "n3"};

  // Returns when any one member may be stopped. `transport` is also that of the clients.
  Cluster(const std::string& bin, const std::string& transport);

  // Opens a new connection.
  Coordinator Connect() const;
  TenureServers& servers() { return servers_; }

  // Calls `over` every 20 ms until it is true. Aborts after 20 minutes, or if a member has ended.
  void Await(const std::string& what, absl::FunctionRef<bool()> over) const;
  // Returns the first status that comes from the leader and satisfies `wanted`.
  ClusterStatus AwaitStatus(const std::string& what,
                            absl::FunctionRef<bool(const ClusterStatus&)> wanted);
  ClusterStatus Status();
  ClusterStatus AwaitHealthy();

  // Raises the budget of memory for keys to at least `bytes`.
  void RaiseKeyMemory(std::uint64_t bytes);

  // The member's largest resident set since the last reset, or since its start. 0 while it is down.
  std::uint64_t PeakBytes(const std::string& member) const;
  void ResetPeaks() const;
  std::uint64_t DiskBytes(const std::string& member) const;
  void EmptyDirectory(const std::string& member) const;
  // Runs `tenure restore` for n1, with the members that `status` lists.
  void Restore(const std::string& file, const ClusterStatus& status) const;

 private:
  const std::string program_;
  TenureServers servers_;
  const std::string uri_;
  Coordinator coordinator_;
};

}  // namespace tenure::bench

#endif  // TENURE_BENCH_SCALE_CLUSTER_H_
