// A job's idempotency keys, one for each tick. The keys' names, fingerprint and recovery points
// must stay compatible, because replicas of different releases share the keys.
#ifndef TENURE_CLIENT_JOBS_TICK_KEYS_H_
#define TENURE_CLIENT_JOBS_TICK_KEYS_H_

#include <cstdint>
#include <stop_token>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/coordinator.h"

namespace tenure::client_internal {

// Each method that returns a status blocks until the cluster has answered.
class TickKeys {
 public:
  static constexpr absl::Duration kTimeout = absl::Seconds(5);
  static constexpr std::uint32_t kListedMax = 100;  // how many ticks a job looks at in one go

  enum class State : std::uint8_t { kNotBegun, kBegun, kHeld, kDone, kFailed };

  TickKeys(const Coordinator& coordinator, absl::string_view job);

  std::string KeyOf(absl::Time due) const;
  // Convert between a tick's recovery point and the number of runs that count towards
  // JobOptions::runs_max. The recovery point is empty until the tick has begun.
  static std::string PointOf(std::uint32_t runs);
  static std::uint32_t RunsIn(const std::string& point);

  // Begins an attempt at the tick's key. The attempt also takes the job's lock.
  absl::StatusOr<Begun> Begin(absl::Time due, absl::Duration wait, absl::Duration retention,
                              std::stop_token cancel) const;
  absl::StatusOr<State> StateOf(absl::Time due) const;
  // The id of the cluster that keeps the keys now. It is empty if the backend has no status.
  absl::StatusOr<ClusterId> Cluster() const;
  // Returns the first `limit` ticks after `due` that have keys, in time order. `due` may be the
  // infinite past.
  absl::StatusOr<std::vector<absl::Time>> After(absl::Time due, std::uint32_t limit,
                                                absl::Duration timeout = kTimeout) const;

 private:
  const std::string prefix_;
  const IdempotencyStore store_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_JOBS_TICK_KEYS_H_
