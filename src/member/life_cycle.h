// The phases of one run of a member. src/member/README.md has the diagram.
#ifndef TENURE_MEMBER_LIFE_CYCLE_H_
#define TENURE_MEMBER_LIFE_CYCLE_H_

#include <cstdint>
#include <utility>

#include "absl/status/status.h"
#include "base/require.h"
#include "tenure/raft_types.h"
#include "tenure/types.h"

namespace tenure::member {

enum class Phase : std::uint8_t {
  kStarting,  // the storage is open, and the first turn has not run
  kFree,      // in no cluster
  kEntering,  // has chosen a cluster, and waits until that choice is durable
  kJoined,    // in a cluster. Its log says whether it votes, learns or was removed
  kFailed,    // has stopped by itself, and answers only requests for its status
  kClosed,    // its owner has stopped it
};

// Each transition asserts the phase from which it starts. But a member can stop in the middle of
// any step, whose rest then leaves the phase as it is. Not thread-safe.
class LifeCycle {
 public:
  Phase phase() const { return phase_; }
  bool stopped() const { return phase_ == Phase::kFailed || phase_ == Phase::kClosed; }
  // Empty before kJoined. It stays when the member stops.
  const ClusterId& cluster() const { return cluster_; }
  bool has_cluster() const { return !cluster_.empty(); }
  // Whether this run began with the data of a cluster.
  bool resumed() const { return resumed_; }
  // Why the member has stopped by itself, or OK.
  const absl::Status& failure() const { return failure_; }

  void StartFree() { Move(Phase::kStarting, Phase::kFree); }
  void Resume(const ClusterId& cluster) {
    Join(Phase::kStarting, cluster);
    resumed_ = true;
  }
  void BeginEntering() { Move(Phase::kFree, Phase::kEntering); }
  void Enter(const ClusterId& cluster) { Join(Phase::kEntering, cluster); }
  // For a recovery from this member's data, or from another's.
  void ChangeCluster(const ClusterId& cluster) { Join(Phase::kJoined, cluster); }

  // A later call replaces the reason.
  void Fail(absl::Status why) {
    Require(!why.ok(), "a member fails for a reason");
    failure_ = std::move(why);
    if (!stopped()) phase_ = Phase::kFailed;
  }
  void Close() { phase_ = Phase::kClosed; }

 private:
  void Move(Phase from, Phase to) {
    if (stopped()) return;
    Require(phase_ == from, "a member passes through its phases in order");
    phase_ = to;
  }
  void Join(Phase from, const ClusterId& cluster) {
    Require(!cluster.empty(), "a member joins a cluster that has an id");
    Move(from, Phase::kJoined);
    cluster_ = cluster;
  }

  Phase phase_ = Phase::kStarting;
  ClusterId cluster_;
  bool resumed_ = false;
  absl::Status failure_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_LIFE_CYCLE_H_
