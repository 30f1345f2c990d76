// Estimates how long a successor needs to copy the state. A voter must outlast that copy when it
// stops. Pure.
#ifndef TENURE_MEMBER_VOLUNTEERS_COPY_TIME_H_
#define TENURE_MEMBER_VOLUNTEERS_COPY_TIME_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "absl/time/time.h"
#include "tenure/raft_types.h"
#include "tenure/types.h"

namespace tenure::member {

class CopyTime {
 public:
  // Call it at each heartbeat, also on a follower, which may lead next. `bytes`: the keys' memory.
  void Observe(Instant now, const raft::Configuration& configuration, std::uint64_t bytes) {
    std::erase_if(learning_since_, [&](const auto& each) {
      const auto& [id, since] = each;
      if (std::ranges::contains(configuration.learners, id, &raft::Server::id)) return false;
      if (configuration.Find(id) != nullptr && bytes >= kTellingBytes)
        per_mebibyte_ = now.LeaderElapsed(since) / Mebibytes(bytes);
      return true;
    });
    for (const raft::Server& learner : configuration.learners)
      learning_since_.try_emplace(learner.id, now);
  }

  absl::Duration For(std::uint64_t bytes) const { return per_mebibyte_ * Mebibytes(bytes); }

 private:
  // Round trips and heartbeats make up most of a smaller copy.
  static constexpr std::uint64_t kTellingBytes = 16 << 20;
  static double Mebibytes(std::uint64_t bytes) { return static_cast<double>(bytes) / (1 << 20); }

  std::map<MemberId, Instant> learning_since_;
  absl::Duration per_mebibyte_ =
      absl::Seconds(1) / 16;  // until a copy was seen: that of a busy host
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_VOLUNTEERS_COPY_TIME_H_
