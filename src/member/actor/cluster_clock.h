// Cluster time, as its leader counts it (docs/internals/architecture.md, Time).
#ifndef TENURE_MEMBER_ACTOR_CLUSTER_CLOCK_H_
#define TENURE_MEMBER_ACTOR_CLUSTER_CLOCK_H_

#include <cstdint>

#include "tenure/types.h"

namespace tenure::member {

// Counts the time that passes for the leader, erring on the low side. So the cluster never ends a
// lease that its holder may still consider valid. Time that the clock skips, as in a long pause, is
// never added later. The caller passes in the time: this class reads no clock.
class ClusterClock {
 public:
  // `limit_ns`: the minimum election timeout. One call of Advance() adds at most that much. While
  // entries wait to be committed, the time also stays within that much of the last committed time.
  explicit ClusterClock(std::int64_t limit_ns) : limit_ns_(limit_ns) {}
  // Changes the limit. The caller raises it on slow links, so that the clock does not stall during
  // an ordinary commit.
  void SetLimit(std::int64_t limit_ns) { limit_ns_ = limit_ns; }

  // Call when this member becomes the leader. Time continues from the stamp of the last entry in
  // its own log.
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
  // The last committed stamp, or the later time at which no entry was waiting to be committed.
  // `time_ns_` advances to at most `limit_ns_` beyond it.
  std::int64_t committed_ns_ = 0;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACTOR_CLUSTER_CLOCK_H_
