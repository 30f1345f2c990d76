// What the client and the member of one replica tell each other under dns://
// (src/member/volunteers/README.md). Each has its own Loop.
#ifndef TENURE_PROTOCOL_REPLICA_BOARD_H_
#define TENURE_PROTOCOL_REPLICA_BOARD_H_

#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "base/threads/steady_condition.h"
#include "tenure/condition.h"
#include "tenure/types.h"

namespace tenure::client_internal {

// A replica sends its notice this often. A notice, and the leader's answer, count for three such
// intervals.
inline constexpr absl::Duration kNoticeInterval = absl::Seconds(1);
inline constexpr absl::Duration kNoticeLasts = absl::Seconds(3);

// Thread-safe. It outlasts the restarts of the replica's member.
class ReplicaBoard {
 public:
  enum class Member : std::uint8_t { kAbsent, kFree, kInCluster };

  struct Facts {
    // ---- The client writes these
    ClusterId cluster = {};                 // the client's; empty: it has chosen none yet
    std::vector<ClusterId> ancestors = {};  // of that cluster
    std::optional<Condition> why_unchosen = {};
    ClusterId cluster_seen = {};  // the last that answered before the choice
    std::string leader_address = {};
    Instant leader_heard_at = {};
    bool leader_chooses_voters = true;  // false for a leader that has a list
    // When the last answer came, if it showed a cluster without this replica's member.
    std::optional<Instant> left_out_at = {};
    std::string why_unfit = {};  // the leader's reason why this replica cannot become a voter
    bool is_leaving = false;

    // ---- The member writes these
    Member member = Member::kAbsent;
    ClusterId last_cluster_of_member = {};
    bool was_reached = false;  // by a message of the cluster

    bool HearsLeader(Instant now) const {
      return !leader_address.empty() && !now.Reached(leader_heard_at + kNoticeLasts);
    }
    // Empty only if this process has never known a cluster.
    const ClusterId& known_cluster() const {
      if (!cluster.empty()) return cluster;
      return last_cluster_of_member.empty() ? cluster_seen : last_cluster_of_member;
    }
  };

  // `voters`: how many the member keeps while it leads.
  explicit ReplicaBoard(int voters) : voters_(voters) {}

  int voters() const { return voters_; }

  Facts Read() const {
    const std::lock_guard lock(mutex_);
    return facts_;
  }
  void Update(absl::FunctionRef<void(Facts&)> change) {
    const std::lock_guard lock(mutex_);
    change(facts_);
    changed_.notify_all();
  }
  // Blocks. False if `limit` passes first.
  bool Await(absl::Duration limit, absl::FunctionRef<bool(const Facts&)> holds) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, limit, [&] { return holds(facts_); });
  }

 private:
  const int voters_;
  mutable std::mutex mutex_;
  SteadyCondition changed_;
  Facts facts_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_PROTOCOL_REPLICA_BOARD_H_
