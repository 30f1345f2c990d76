// Decides which leader an Elector reports. It combines the results of the Elector's campaign and of
// its observer, which can learn of a term in either order.
#ifndef TENURE_CLIENT_ELECTIONS_LEADER_VIEW_H_
#define TENURE_CLIENT_ELECTIONS_LEADER_VIEW_H_

#include <optional>
#include <utility>

#include "tenure/election.h"

namespace tenure::client_internal {

// Not thread-safe.
class LeaderView {
 public:
  void OnWon(ElectedLeader own) {
    own_ = std::move(own);
    gap_since_own_ = false;
    if (heard_term() == 0) heard_.reset();
  }
  // Records the leader from the observer's latest change. `may_be_own` is true if that leader has
  // this Elector's ElectorOptions::value, and a session of this Elector's coordinator.
  void OnHeard(std::optional<ElectedLeader> leader, bool may_be_own, bool gap) {
    heard_ = std::move(leader);
    may_be_own_ = may_be_own;
    gap_since_own_ |= gap;
  }
  void OnWonByAnotherHandle(Revision term) { may_be_own_ &= term != heard_term(); }

  // This Elector's latest term, or 0.
  Revision own_term() const { return own_.term; }
  // True if the observed leader may be this Elector, but its campaign has not returned that term
  // yet.
  bool is_in_doubt() const { return may_be_own_ && heard_term() != own_.term; }

  // The leader to report, if any. That is this Elector if and only if `leads` is true.
  std::optional<ElectedLeader> Leader(bool leads) const {
    if (leads) return heard_term() == own_.term ? heard_ : own_;
    if (heard_term() == 0) return heard_;  // no leader, or a non-Tenure holder of a k8s Lease
    // An observed term below the Elector's own is outdated, except after a gap in the observed
    // changes: the store may then have lost its data, and counts from a lower term.
    const bool ended = heard_term() == own_.term || (heard_term() < own_.term && !gap_since_own_);
    return may_be_own_ || ended ? std::nullopt : heard_;
  }

 private:
  Revision heard_term() const { return heard_.has_value() ? heard_->term : 0; }

  ElectedLeader own_;
  bool gap_since_own_ = false;
  std::optional<ElectedLeader> heard_;
  bool may_be_own_ = false;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_ELECTIONS_LEADER_VIEW_H_
