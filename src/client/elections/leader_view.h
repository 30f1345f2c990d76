// Whom an Elector names as the leader. Its campaign and its observer learn of a term in any order.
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
  // `may_be_own`: the leader has this Elector's value, and a session of its coordinator.
  void OnHeard(std::optional<ElectedLeader> leader, bool may_be_own, bool gap) {
    heard_ = std::move(leader);
    may_be_own_ = may_be_own;
    gap_since_own_ |= gap;
  }
  void OnWonByAnotherHandle(Revision term) { may_be_own_ &= term != heard_term(); }

  // This Elector's latest term, or 0.
  Revision own_term() const { return own_.term; }
  // Whether it is still unknown which handle has the term that was heard.
  bool is_in_doubt() const { return may_be_own_ && heard_term() != own_.term; }

  // Names this Elector exactly if it `leads`.
  std::optional<ElectedLeader> Leader(bool leads) const {
    if (leads) return heard_term() == own_.term ? heard_ : own_;
    if (heard_term() == 0) return heard_;  // nobody, or a holder of a Lease that is not Tenure
    // After a gap, the store may have lost its data, and can have lower terms.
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
