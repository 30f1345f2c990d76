// What follows from the versions of a Lease that this backend has seen: who may still rely on it.
#ifndef TENURE_BACKENDS_K8S_SIGHTINGS_H_
#define TENURE_BACKENDS_K8S_SIGHTINGS_H_

#include <optional>

#include "backends/k8s/change_log.h"
#include "backends/k8s/context.h"
#include "backends/k8s/lease.h"

namespace tenure::k8s {

// Sends nothing, and has no timer.
class Sightings {
 public:
  explicit Sightings(Context& context) : context_(context), changes_(context) {}

  // `in_turn`: no version can lie between the last one and `next`.
  void Adopt(Lease next, bool in_turn);
  // A read that was sent at `sent` has found no newer version.
  void Confirm(Instant sent);
  void MarkGap() { changes_.MarkGap(); }

  bool is_empty() const { return !seen_.has_value(); }
  const Lease& lease() const { return lease_; }
  // The tenant, unless its time has run out.
  const Tenancy* tenant() const { return lease_.tenant && !expired_ ? &*lease_.tenant : nullptr; }
  Revision highest_token() const { return highest_token_; }
  // The changes of holder after the revision `after`.
  Observed ChangesAfter(Revision after) const { return changes_.After(after, holder()); }

  // Why the Lease must not be taken now.
  std::optional<LockHeld> Obstacle() const;
  // How long that lasts without a renewal. Infinite if there is none.
  absl::Duration TimeLeft() const;

 private:
  // A tenant whose record has vanished without a release (rule 11).
  struct Displaced {
    Tenancy tenancy;
    Instant since;
  };

  LockHolder holder() const;
  absl::Duration DisplacedTimeLeft() const;
  void RecordChange(const std::optional<Tenancy>& before, const Lease& last, bool in_turn);

  Context& context_;
  ChangeLog changes_;
  Lease lease_;
  std::optional<Instant> seen_;  // when this record arrived
  bool expired_ = false;         // rule 3 lets others take it
  std::optional<Displaced> displaced_;
  Revision highest_token_ = 0;
};

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_SIGHTINGS_H_
