// Votes and pre-votes (Ongaro's dissertation, sections 3.4, 3.6.1, 4.2.3 and 9.6).
#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/require.h"
#include "raft/core_impl.h"

namespace tenure::raft {

std::int64_t Core::Impl::RandomWaitNs(int fraction) {
  const absl::Duration spread_by_options =
      options_.election_timeout_max - options_.election_timeout_min;
  const std::int64_t spread =
      absl::ToInt64Nanoseconds(spread_by_options * base_timeout_ns_ / timeout_min_ns_ / fraction) -
      1;
  return static_cast<std::int64_t>(
      prng_.Below(static_cast<std::uint64_t>(std::max<std::int64_t>(spread, 1))));
}

void Core::Impl::ResetElectionTimer() {
  election_since_ = now_;
  // The timeout is strictly above the minimum. Check-quorum and the followers' promise to elect no
  // other leader last exactly the minimum, and an equal timeout would race with them (etcd#10483).
  election_timeout_ns_ = base_timeout_ns_ + 1 + RandomWaitNs();
}

void Core::Impl::ShortenElectionTimeout() {
  if (role_ != Role::kFollower) return;
  election_timeout_ns_ = std::min(
      election_timeout_ns_, now_.LeaderElapsedNs(election_since_) + RandomWaitNs(/*fraction=*/8));
}

std::optional<std::int64_t> Core::Impl::UntilElection() const {
  // A member that cannot campaign has no deadline, unless it must notice that its leader is silent.
  if (!MayCampaign() && leader_.empty()) return std::nullopt;
  // While term and vote are being written, this member's messages are held back. So its election
  // timeout starts only after that write.
  if (SavingHardState() && leader_.empty()) return std::nullopt;
  // These waits use whichever of the two clocks advanced less, so that a promise to elect no other
  // leader never ends early.
  const std::int64_t timeout = election_timeout_ns_ - now_.LeaderElapsedNs(election_since_);
  // A member that may not vote yet must still notice that its leader is silent.
  const std::int64_t start = leader_.empty() ? VoteWaitNs(now_) : 0;
  const std::int64_t promise = -now_.LeaderElapsedNs(promised_until_);
  return std::max<std::int64_t>({timeout, start, promise, 0});
}

// A member that the newest configuration removes may campaign until that configuration is
// committed. It may be the only member whose log is new enough to win the election (section 4.2.2).
bool Core::Impl::MayCampaign() const {
  return !votes_withheld_ && !abstains_ && diverged_at_ == 0 && !catching_up() &&
         !pending_follow_.has_value() &&
         (peers_.SelfVotes() || log_.NamesVoterSince(commit_, options_.self));
}

void Core::Impl::On(const AllowVotes&) {
  if (std::exchange(votes_withheld_, false)) ResetElectionTimer();
}

void Core::Impl::On(const Diverged& diverged) {
  diverged_at_ = diverged.at;
  SaveHardState();
  if (diverged_at_ != 0 && role_ != Role::kFollower) BecomeFollower(term_, {});
}

void Core::Impl::On(const Abstain& abstain) {
  if (role_ == Role::kLeader || std::exchange(abstains_, abstain.abstains) == abstain.abstains)
    return;
  SaveHardState();
  if (role_ != Role::kFollower) BecomeFollower(term_, {});
}

bool Core::Impl::HeardFromLeader() const {
  // A leader counts as hearing itself, until it loses its quorum and steps down.
  if (role_ == Role::kLeader) return true;
  return now_.LeaderElapsedNs(promised_until_) < 0;
}

bool Core::Impl::UpToDate(Index last_index, Term last_term) const {
  if (last_term != log_.last_term()) return last_term > log_.last_term();
  return last_index >= log_.last_index();
}

// A member also votes for a candidate that is not in its configuration. A member that missed a
// change of voters must be able to elect a voter that it does not know yet (section 4.1).
void Core::Impl::On(const MemberId& from, const VoteRequest& request) {
  // A follower that hears from its leader refuses to vote and keeps its term (section 4.2.3). A
  // member also refuses soon after a restart, because it may have forgotten such a promise. An
  // election that the leader asked for is exempt from the promise, because the leader has given up
  // its lease already (section 3.10).
  const bool ignores_request = (HeardFromLeader() && !request.transfer) || !MayVote();
  // Every refusal contains the responder's term. Otherwise a candidate with a lower term would ask
  // for ever (etcd#8243).
  if (ignores_request || request.term < term_) {
    Send(from, VoteResponse{term_, request.term, request.pre_vote, false, request.sent_ns});
    return;
  }
  const bool up_to_date = UpToDate(request.last_index, request.last_term);
  if (request.pre_vote) {  // a pre-vote changes neither term nor vote
    const bool free = request.term > term_ || vote_.empty() || vote_ == from;
    Send(from, VoteResponse{term_, request.term, true, free && up_to_date, request.sent_ns});
    if (FailsOver()) return OnPreVoteInFailover(from, up_to_date);
    if (!up_to_date) ShortenElectionTimeout();
    return;
  }
  if (request.term > term_) BecomeFollower(request.term, {});
  const bool granted = (vote_.empty() || vote_ == from) && up_to_date;
  if (granted) {
    if (vote_ != from) {
      vote_ = from;
      SaveHardState();
    }
    ResetElectionTimer();
  }
  // Send() holds the response back until term and vote are durable.
  Send(from,
       VoteResponse{term_, request.term, false, granted, request.sent_ns, time_term_, time_ns_});
}

void Core::Impl::On(const MemberId& from, const VoteResponse& response) {
  Peer* peer = peers_.Find(from);
  if (peer == nullptr || peer->self) return;
  const bool current = response.pre_vote
                           ? role_ == Role::kPreCandidate && response.request_term == term_ + 1
                           : election_open_ && response.request_term == term_;
  // A granted pre-vote counts even if the voter has already reached the requested term.
  const bool granted = response.granted && response.term <= response.request_term;
  if (response.term > term_ && !(granted && current)) {
    BecomeFollower(response.term, {});
    return;
  }
  if (!current || (!response.pre_vote && term_ <= peer->votes_after)) return;
  if (response.sent_ns > 0 && response.sent_ns < now_.boottime_ns()) {
    Measure(*peer, now_.boottime_ns() - response.sent_ns);
  }
  // Adopts the previous leader's cluster time from the vote, so that this member continues from
  // there if it wins. If that time reached a quorum, at least one voter that elects this member
  // knows it.
  OnLeaderTime(response.time_term, response.time_ns);
  (response.pre_vote ? peer->pre_ballot : peer->ballot) = granted ? Ballot::kYes : Ballot::kNo;
  CountVotes();
}

void Core::Impl::StartPreVote() {
  role_ = Role::kPreCandidate;
  leader_ = {};
  ResetElectionTimer();
  peers_.BeginPreVote();
  if (Peer* self = peers_.self()) self->pre_ballot = Ballot::kYes;
  AskForVotes(term_ + 1, true);
  CountVotes();
}

void Core::Impl::StartElection(bool transfer) {
  Require(role_ != Role::kLeader, "a leader gives up its lease before it campaigns");
  role_ = Role::kCandidate;
  election_open_ = true;
  asked_to_lead_ = transfer;
  term_ = std::max(term_ + 1, campaign_term_min_);
  vote_ = options_.self;
  leader_ = {};
  leader_transfer_number_ = 0;
  SaveHardState();
  ResetElectionTimer();
  peers_.BeginElection();
  // The member's own vote counts when it is durable. The requests wait for that too, because the
  // log that they describe must not shrink in a crash.
  AskForVotes(term_, false, transfer);
}

void Core::Impl::AskForVotes(Term term, bool pre_vote, bool transfer) {
  for (const Peer& peer : peers_) {
    if (peer.self || !peer.voter()) continue;
    Send(peer.id, VoteRequest{term, pre_vote, log_.last_index(), log_.last_term(), transfer,
                              now_.boottime_ns()});
  }
}

// The votes of an election that has timed out still count during the next pre-vote. A voter whose
// disk is slower than this member's may need many timeouts to store its vote.
void Core::Impl::CountVotes() {
  const VoteResult votes = election_open_ ? peers_.Votes(&Peer::ballot) : VoteResult::kLost;
  if (votes == VoteResult::kWon) return BecomeLeader();
  const bool pre_vote = role_ == Role::kPreCandidate;
  const VoteResult result = pre_vote ? peers_.Votes(&Peer::pre_ballot) : votes;
  if (result == VoteResult::kLost) BecomeFollower(term_, {});
  if (result == VoteResult::kWon) StartElection();
}

// The leader gives up its lease by stepping down. So the voters need not keep their promise to it.
void Core::Impl::On(const RaiseTerm& raise) {
  campaign_term_min_ = raise.term;
  if (role_ != Role::kLeader || !peers_.SelfVotes() || term_ >= raise.term) return;
  BecomeFollower(raise.term - 1, {});
  StartElection(/*transfer=*/true);
}

}  // namespace tenure::raft
