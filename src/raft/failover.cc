// Elects without the timeout when the leader's connections are gone (docs/internals/raft.md, Fast
// failover).
#include <algorithm>
#include <cstdint>
#include <utility>

#include "raft/core_impl.h"

namespace tenure::raft {
namespace {

// A member acts on one report in this many election timeouts, so a flapping link causes no storm.
constexpr std::int64_t kTimeoutsBetweenReports = 30;
constexpr std::int64_t kTurnsInTimeout = 30;

}  // namespace

void Core::Impl::On(const WantLease&) {
  if (std::exchange(wants_lease_, true) || role_ != Role::kLeader) return;
  lease_after_round_ = rounds_.current();
  StartRound(/*with_learners=*/false);
}

// The pre-vote still fails unless a majority has lost the leader.
void Core::Impl::On(const PeerDown& down) {
  if (role_ != Role::kFollower || leader_.empty() || leader_.name != down.name) return;
  if (failover_ &&
      now_.LeaderElapsedNs(failover_->since) / kTimeoutsBetweenReports < timeout_min_ns_)
    return;
  failover_ = {now_, std::exchange(leader_, {})};
  promised_until_ = bound_until_;
  CampaignInTurn();
}

bool Core::Impl::FailsOver() const {
  return failover_ && leader_.empty() && !election_open_ &&
         now_.LeaderElapsedNs(failover_->since) / 2 < base_timeout_ns_;
}

// All voters get the report at once. They campaign in the order of their names, so that they do not
// split the vote. The first one leaves the others a moment to get their reports.
void Core::Impl::CampaignInTurn() {
  const std::int64_t turn_ns = base_timeout_ns_ / kTurnsInTimeout;
  election_since_ = now_;
  election_timeout_ns_ =
      std::max<std::int64_t>(-now_.LeaderElapsedNs(promised_until_), 0) + turn_ns / 4;
  for (const Peer& peer : peers_) {
    if (peer.voter() && peer.id != failover_->leader && peer.id.name < options_.self.name)
      election_timeout_ns_ += turn_ns;
  }
}

void Core::Impl::OnPreVoteInFailover(const MemberId& from, bool up_to_date) {
  // This member may have asked before the sender had its report.
  if (!up_to_date) {
    if (role_ == Role::kPreCandidate) CampaignInTurn();
    return;
  }
  // Makes way, because an election over a slow link or disk takes longer than a turn.
  if (role_ == Role::kPreCandidate && options_.self.name < from.name) return;
  BecomeFollower(term_, {});
  election_since_ = now_;
  election_timeout_ns_ = base_timeout_ns_ / 3 + RandomWaitNs(/*fraction=*/3);
}

}  // namespace tenure::raft
