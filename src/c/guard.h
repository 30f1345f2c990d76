// One guard for C, over the four kinds of grant.
#ifndef TENURE_C_GUARD_H_
#define TENURE_C_GUARD_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "c/signal.h"
#include "client/session/running_work.h"
#include "tenure/c.h"
#include "tenure/election.h"
#include "tenure/idempotency.h"
#include "tenure/mutex.h"
#include "tenure/work_group.h"

namespace tenure::c {

// A partition that belongs to its guard.
struct OwnedPartition {
  Partition partition;
  std::function<void(const absl::Status&)> report;  // gets the failure of its work; may be null
};

}  // namespace tenure::c

struct tenure_guard {
 public:
  explicit tenure_guard(tenure::LockGuard owned)
      : lock(std::move(owned)), token(lock.token()), grant_(&lock) {}
  explicit tenure_guard(std::unique_ptr<tenure::c::OwnedPartition> given)
      : owned_partition(std::move(given)),
        token(owned_partition->partition.token()),
        grant_(&owned_partition->partition) {}
  // These borrow their grants.
  explicit tenure_guard(const tenure::Leadership& term) : token(term.term()), grant_(&term) {}
  explicit tenure_guard(const tenure::Partition& partition)
      : token(partition.token()), grant_(&partition) {}
  explicit tenure_guard(const tenure::Attempt& attempt)
      : token(attempt.token()), grant_(&attempt) {}

  // First ends both callbacks, because each may use the whole guard.
  ~tenure_guard() {
    if (lost_.has_value()) lost_->EndCallback();
    if (stop_.has_value()) stop_->EndCallback();
  }

  absl::Status status() const;
  absl::Duration remaining() const;
  std::optional<tenure::Hold> hold() const;  // an attempt has none
  absl::Status Extend(absl::Duration at_least) const;
  // An error if this is a lock that its holder has released.
  absl::Status CheckNotReleased() const;
  const tenure_signal& lost() const;
  const tenure_signal& stop() const;

  // Only for a `scoped` lock. It is declared before `lock`, so that it ends after the release.
  std::shared_ptr<tenure::client_internal::RunningWork> work;
  tenure::LockGuard lock;                                            // empty for the other kinds
  const std::unique_ptr<tenure::c::OwnedPartition> owned_partition;  // only from `on_start`
  const std::uint64_t token;
  const std::uint64_t fence = lock.token() != 0 ? lock.fence() : token;

 private:
  const std::variant<const tenure::LockGuard*, const tenure::Leadership*, const tenure::Partition*,
                     const tenure::Attempt*>
      grant_;
  // Most guards never need their signals.
  mutable std::once_flag has_lost_, has_stop_;
  mutable std::optional<tenure_signal> lost_, stop_;
};

#endif  // TENURE_C_GUARD_H_
