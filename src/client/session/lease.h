// Computes the deadline and renewal times of a lease, on the holder's side. Reads no clock. Not
// thread-safe.
#ifndef TENURE_CLIENT_SESSION_LEASE_H_
#define TENURE_CLIENT_SESSION_LEASE_H_

#include <algorithm>
#include <cstdint>
#include <deque>

#include "absl/time/time.h"
#include "tenure/types.h"

namespace tenure::client_internal {

// The lease counts from when the acknowledged renewal was *sent*, not from its answer. It lasts
// TTL*(1-r)/(1+r), where r is `drift_max`. So it ends before the cluster's deadline, even if this
// clock is slow and the leader's is fast. An Instant holds two clocks of the host, and the clock
// that has advanced more counts.
// The first renewal is sent after TTL/3, and another every TTL/8 until a renewal is answered. Each
// is a separate attempt, and an answer counts only for its own attempt.
class Lease {
 public:
  explicit Lease(double drift_max, absl::Duration grace = absl::ZeroDuration())
      : drift_max_(drift_max), grace_max_ns_(absl::ToInt64Nanoseconds(grace)) {}

  // Raises `drift_max` to the clock drift that a leader allows for, from the next Begin() or
  // Renewed() on.
  void AllowFor(std::uint32_t drift_ppm) { drift_max_ = std::max(drift_max_, drift_ppm / 1e6); }

  // Starts the lease of a newly opened session. `sent` is when OpenSession was first sent.
  void Begin(Instant sent, std::int64_t ttl_ns);

  // Records that a renewal is about to be sent, and returns its number. Read `now` before sending.
  std::uint64_t NewAttempt(Instant now);
  // Extends the lease, because the cluster acknowledged renewal `attempt`. An expired lease must
  // stay expired: do not call this if Over(now), unless the session is still being opened.
  void Renewed(std::uint64_t attempt, std::int64_t ttl_ns, Instant now);
  // Records that renewal `attempt` failed, which puts the lease in jeopardy. Has no effect if a
  // later renewal was already answered.
  void Failed(std::uint64_t attempt, Instant now);
  // Like Failed(), for a renewal that was lost with its connection or its leader. The next renewal
  // takes another connection, so it is due at once, though not within TTL/64 of the last.
  void Lost(std::uint64_t attempt, Instant now);

  bool Over(Instant now) const { return now.HolderElapsedNs(basis_) >= length_ns_; }
  std::int64_t RemainingNs(Instant now) const;
  // The lease is over when either of the two clocks in an Instant reaches this deadline.
  Instant deadline() const { return basis_.PlusNs(length_ns_); }
  // When only the grace is left: SessionOptions::grace, but at most a quarter of the TTL. A large
  // drift shortens the lease, and then the grace too, so that a renewal keeps a third of the TTL
  // for its answer.
  Instant grace_start() const {
    const std::int64_t spare_ns = std::max<std::int64_t>(0, length_ns_ - ttl_ns_ / 3 * 2);
    return basis_.PlusNs(length_ns_ - std::min({grace_max_ns_, ttl_ns_ / 4, spare_ns}));
  }
  Instant next_attempt() const { return next_attempt_; }
  // Set when a renewal fails or is still unanswered when the next is due. Renewed() clears it.
  bool in_jeopardy() const { return in_jeopardy_; }
  // The start of the lease: when the last acknowledged renewal, or the opening, was sent.
  Instant basis() const { return basis_; }
  std::int64_t ttl_ns() const { return ttl_ns_; }

 private:
  struct Attempt {
    std::uint64_t number = 0;
    Instant sent;
  };

  std::int64_t LengthNs(std::int64_t ttl_ns) const;

  double drift_max_;
  std::int64_t grace_max_ns_;
  Instant basis_;
  std::int64_t ttl_ns_ = 0;
  std::int64_t length_ns_ = 0;  // 0 before Begin(), so Over() is true
  std::uint64_t last_attempt_ = 0;
  std::deque<Attempt> unanswered_;  // renewals that await their answer, oldest first
  Instant next_attempt_;
  bool in_jeopardy_ = false;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_LEASE_H_
