// SPDX-License-Identifier: Apache-2.0
// The small value types that every other part uses.
//
// They read no clock and touch no socket. They are as thread-safe as an int.
#ifndef TENURE_TYPES_H_
#define TENURE_TYPES_H_

#include "tenure/internal/toolchain.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "tenure/version.h"

namespace tenure {

// Position of an entry in the replicated log. The first entry has index 1; 0 means "before the
// log".
using Index = std::uint64_t;

// A Raft term (Ongaro's dissertation, section 3.3). 0 means "no term yet".
using Term = std::uint64_t;

// The number of a change in the state machine. The revision of a grant is its fencing token.
// Revisions strictly increase across all locks of a cluster, but are not consecutive. They are
// below 2^53, so JSON carries them exactly.
using Revision = std::uint64_t;

// The `count` consecutive seats of a semaphore that begin at `first`. A seat is the number of one
// permit.
struct SeatRange {
  std::uint64_t first = 0;
  std::uint64_t count = 1;

  friend bool operator==(const SeatRange&, const SeatRange&) = default;
};

// Identifies a session within a cluster: the revision that opened it. 0 means "none".
using SessionId = std::uint64_t;

// The names of all locks of work groups begin with this (work_group.h). The history records every
// grant and release of such a lock.
inline constexpr char kGroupPrefix[] = "groups/";

// One owner in a cycle of owners that wait for each other, and the lock that it waits for.
struct WaitingOwner {
  SessionId session = 0;
  std::string owner;
  std::string lock;

  friend bool operator==(const WaitingOwner&, const WaitingOwner&) = default;
};

// The number of a command within its session. The client counts from 1. A retry reuses the number.
using Sequence = std::uint64_t;

// A cluster's identity: random, and new at each attempt to form a cluster.
struct ClusterId {
  std::uint64_t high = 0;
  std::uint64_t low = 0;

  bool empty() const { return high == 0 && low == 0; }
  // Formats the id as 32 hexadecimal digits.
  std::string ToString() const { return absl::StrFormat("%016x%016x", high, low); }

  friend auto operator<=>(const ClusterId&, const ClusterId&) = default;
  template <typename H>
  friend H AbslHashValue(H h, const ClusterId& id) {
    return H::combine(std::move(h), id.high, id.low);
  }
};

// Identifies a member by its name *and* its incarnation. The incarnation is a random number that
// changes whenever the member starts without its data. Two incarnations of one name are two
// members. So an acknowledgement by the earlier incarnation never counts for the later one.
// Incarnation 0 means "not known yet", and never votes.
struct MemberId {
  std::string name;
  std::uint64_t incarnation = 0;

  bool empty() const { return name.empty(); }
  // Formats the id as name/incarnation, such as "n1/00c0ffee00c0ffee".
  std::string ToString() const { return absl::StrFormat("%s/%016x", name, incarnation); }

  friend auto operator<=>(const MemberId&, const MemberId&) = default;
  friend bool operator==(const MemberId&, const MemberId&) = default;
  template <typename H>
  friend H AbslHashValue(H h, const MemberId& id) {
    return H::combine(std::move(h), id.name, id.incarnation);
  }
};

// A random secret that a client chooses when it opens sessions. Every command for such a session
// must carry it. A forked child must choose a new key.
struct InstanceKey {
  std::uint64_t high = 0;
  std::uint64_t low = 0;

  friend auto operator<=>(const InstanceKey&, const InstanceKey&) = default;
  template <typename H>
  friend H AbslHashValue(H h, const InstanceKey& key) {
    return H::combine(std::move(h), key.high, key.low);
  }
};

// A moment on this machine's monotonic time line, as two clocks show it. It is a separate type, so
// that it cannot be mixed up with wall-clock time.
// - CLOCK_BOOTTIME counts while the machine is suspended, but time daemons change its speed.
// - CLOCK_MONOTONIC_RAW has a constant speed, but stops while the machine is suspended.
//
// The holder of a lease must use the larger of the two elapsed times. The leader that ends leases
// must use the smaller (docs/internals/architecture.md, Time).
class Instant {
 public:
  constexpr Instant() = default;
  static constexpr Instant FromReadings(std::int64_t boottime_ns, std::int64_t monotonic_raw_ns) {
    return Instant(boottime_ns, monotonic_raw_ns);
  }
  // A moment that never comes.
  static constexpr Instant InfiniteFuture() {
    return Instant(std::numeric_limits<std::int64_t>::max(),
                   std::numeric_limits<std::int64_t>::max());
  }

  constexpr std::int64_t boottime_ns() const { return boottime_ns_; }
  constexpr std::int64_t monotonic_raw_ns() const { return monotonic_raw_ns_; }

  // Nanoseconds from `since` to this moment, by the clock that advanced more. For lease holders.
  constexpr std::int64_t HolderElapsedNs(Instant since) const {
    return std::max(boottime_ns_ - since.boottime_ns_, monotonic_raw_ns_ - since.monotonic_raw_ns_);
  }
  // Nanoseconds from `since` to this moment, by the clock that advanced less. For leaders, and for
  // members that promised not to vote for a time.
  constexpr std::int64_t LeaderElapsedNs(Instant since) const {
    return std::min(boottime_ns_ - since.boottime_ns_, monotonic_raw_ns_ - since.monotonic_raw_ns_);
  }
  // The same two, as durations.
  constexpr absl::Duration HolderElapsed(Instant since) const {
    return absl::Nanoseconds(HolderElapsedNs(since));
  }
  constexpr absl::Duration LeaderElapsed(Instant since) const {
    return absl::Nanoseconds(LeaderElapsedNs(since));
  }

  // True once either clock has reached `deadline`. So timers fire early rather than late.
  constexpr bool Reached(Instant deadline) const {
    return boottime_ns_ >= deadline.boottime_ns_ || monotonic_raw_ns_ >= deadline.monotonic_raw_ns_;
  }

  // The moment `ns` nanoseconds later, or InfiniteFuture() if that is beyond 292 years. A negative
  // `ns` counts as zero.
  constexpr Instant PlusNs(std::int64_t ns) const {
    return Instant(SaturatingAdd(boottime_ns_, ns), SaturatingAdd(monotonic_raw_ns_, ns));
  }
  Instant operator+(absl::Duration d) const { return PlusNs(absl::ToInt64Nanoseconds(d)); }

  // Takes the earlier reading of `a` and `b` for each of the two clocks separately.
  static constexpr Instant Earlier(Instant a, Instant b) {
    return Instant(std::min(a.boottime_ns_, b.boottime_ns_),
                   std::min(a.monotonic_raw_ns_, b.monotonic_raw_ns_));
  }

  friend constexpr bool operator==(const Instant&, const Instant&) = default;

 private:
  constexpr Instant(std::int64_t boottime_ns, std::int64_t monotonic_raw_ns)
      : boottime_ns_(boottime_ns), monotonic_raw_ns_(monotonic_raw_ns) {}
  static constexpr std::int64_t SaturatingAdd(std::int64_t a, std::int64_t b) {
    const std::int64_t max = std::numeric_limits<std::int64_t>::max();
    if (b <= 0) return a;
    return a > max - b ? max : a + b;
  }

  std::int64_t boottime_ns_ = 0;
  std::int64_t monotonic_raw_ns_ = 0;
};

}  // namespace tenure

#endif  // TENURE_TYPES_H_
