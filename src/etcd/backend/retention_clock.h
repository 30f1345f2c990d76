// Reads and advances the clock by which records expire. rules/retention.h says how it works.
#ifndef TENURE_ETCD_BACKEND_RETENTION_CLOCK_H_
#define TENURE_ETCD_BACKEND_RETENTION_CLOCK_H_

#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "etcd/backend/context.h"
#include "etcd/rpc/lanes.h"
#include "etcd/rpc/task.h"
#include "etcd/rules/decision.h"

namespace tenure::etcd {

class RetentionClock {
 public:
  explicit RetentionClock(Context& context) : context_(context) {}

  // Reads the clock, unless the last reading is younger than `age_max`.
  Task<absl::Status> Read(absl::Duration age_max, Effort& effort);
  bool has_reading() const { return reading_.has_value(); }
  // Sets the clock's two bounds. They are 0 before the first reading.
  void Fill(Scales& scales) const;
  // True if only a new reading can show whether `queue`'s record has expired.
  bool MayHaveExpired(const Queue& queue) const;
  // Forgets the last reading, because etcd has other data now.
  void Forget() { reading_.reset(); }

 private:
  struct Reading {
    std::int64_t time_s = 0;
    Instant asked_at;
  };

  // False if the reading has to be repeated.
  Task<absl::StatusOr<bool>> TryToRead(Effort& effort);
  bool IsYoungerThan(absl::Duration age) const;

  Context& context_;
  Lanes readers_{context_.loop};
  std::optional<Reading> reading_;
};

}  // namespace tenure::etcd

#endif  // TENURE_ETCD_BACKEND_RETENTION_CLOCK_H_
