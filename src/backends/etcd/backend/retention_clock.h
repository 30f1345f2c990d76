// Reads and advances the clock by which records expire. rules/retention.h says how it works.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_RETENTION_CLOCK_H_
#define TENURE_BACKENDS_ETCD_BACKEND_RETENTION_CLOCK_H_

#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "backends/etcd/backend/context.h"
#include "backends/etcd/rpc/keyed_mutex.h"
#include "backends/etcd/rpc/task.h"
#include "backends/etcd/rules/decision.h"

namespace tenure::etcd {

class RetentionClock {
 public:
  explicit RetentionClock(Context& context) : context_(context) {}

  // Reads the clock, unless the last reading is younger than `age_max`.
  Task<absl::Status> Read(absl::Duration age_max, RetryState& retry);
  bool has_reading() const { return reading_.has_value(); }
  // Sets the clock's two bounds. They are 0 before the first reading.
  void Fill(Scales& scales) const;
  // True if only a new reading can show whether `queue`'s record has expired.
  bool MayHaveExpired(const Queue& queue) const;
  // Forgets the last reading, because etcd has other data now.
  void Forget() { reading_.reset(); }

 private:
  struct Reading {
    std::int64_t stored_s = 0;   // what the clock's key has shown
    std::int64_t counted_s = 0;  // with the time since, which a new leader may take away
    Instant asked_at;
  };

  // False if the reading has to be repeated.
  Task<absl::StatusOr<bool>> TryToRead(RetryState& retry);
  // Gives the clock a new lease. `state` is that of its key.
  Task<absl::Status> Start(ClockState state, RetryState& retry);
  // Replaces the state that was read at `state.modified`. If that fails, it reads the key.
  Txn Storing(const ClockState& state) const;
  bool IsYoungerThan(absl::Duration age) const;

  Context& context_;
  KeyedMutex readers_{context_.loop};
  std::optional<Reading> reading_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_RETENTION_CLOCK_H_
