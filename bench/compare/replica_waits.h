// How long the replicas of a service wait when the one with the Raft leader fails.
#ifndef TENURE_BENCH_COMPARE_REPLICA_WAITS_H_
#define TENURE_BENCH_COMPARE_REPLICA_WAITS_H_

#include <cstdint>
#include <string>

namespace tenure::bench {

enum class LeaderFault : std::uint8_t { kKilled, kHung };

// Both count from the fault.
struct ReplicaWaits {
  double call_ms = 0;    // until a holder's Unlock() returns, which it calls at once
  double waiter_ms = 0;  // until another replica has that lock, for which it was queued
};

// Starts three tenure_driven_replica of the directory `bin`, in memory. A hang begins at `phase`
// (0 to 1) of the time between two renewals of the waiter.
ReplicaWaits MeasureReplicaWaits(const std::string& bin, const std::string& transport,
                                 LeaderFault fault, double phase);

}  // namespace tenure::bench

#endif  // TENURE_BENCH_COMPARE_REPLICA_WAITS_H_
