// Cluster time, as its leader counts it (docs/architecture.md, Time).
#ifndef TENURE_MEMBER_ACTOR_CLUSTER_CLOCK_H_
#define TENURE_MEMBER_ACTOR_CLUSTER_CLOCK_H_

#include <cstdint>

#include "tenure/types.h"

namespace tenure::member {

// Counts the time that passes for the leader, erring on the low side. So it never ends a lease that
// the holder may still consider valid. Missed time is never added later. Does no I/O and reads no
// clock.
class ClusterClock {
 public:
  // `limit_ns`: the minimum election timeout. The clock advances by at most that much in one turn
  // of the actor, and while an entry waits to be committed.
  explicit ClusterClock(std::int64_t limit_ns) : limit_ns_(limit_ns) {}
  // The limit grows with the members' round trips, because a commit takes a round trip.
  void SetLimit(std::int64_t limit_ns) { limit_ns_ = limit_ns; }

  // This member becomes the leader. Time continues from the stamp of the last entry in its own log.
  void Lead(Instant now, std::int64_t last_stamp_ns) {
    leading_ = true;
    last_turn_ = now;
    time_ns_ = last_stamp_ns;
    committed_ns_ = 0;
  }
  void Resign() { leading_ = false; }
  bool leading() const { return leading_; }
  std::int64_t time_ns() const { return time_ns_; }

  // The leader calls this in each turn, after it has admitted the turn's last command. Returns the
  // stamp for the turn's entries. `settled`: no entry waits to be committed.
  std::int64_t Advance(Instant now, std::int64_t committed_stamp_ns, bool settled);

 private:
  std::int64_t limit_ns_;
  bool leading_ = false;
  Instant last_turn_;
  std::int64_t time_ns_ = 0;
  std::int64_t committed_ns_ = 0;  // the latest cluster time at which commits were up to date
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACTOR_CLUSTER_CLOCK_H_
