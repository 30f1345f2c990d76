// Changes of members: joint configurations (Ongaro's dissertation, section 4.3), voters that are
// lost or have restarted, and disaster recovery into a new cluster.
#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/require.h"
#include "raft/core_impl.h"
#include "raft/validate.h"

namespace tenure::raft {
namespace {

void Sort(std::vector<Server>& servers) { std::ranges::sort(servers, {}, &Server::id); }

}  // namespace

absl::Status Core::Impl::MayConfigure() const {
  if (role_ != Role::kLeader) return absl::UnavailableError("this member does not lead");
  if (transfer_.has_value())
    return absl::FailedPreconditionError("leadership is being handed over");
  // A leader may not change the members until an entry of its own term is committed. Before that,
  // an earlier leader's uncommitted change may still win with a majority that has no member in
  // common with this leader's (Ongaro 2015).
  if (commit_ < term_start_) {
    return absl::FailedPreconditionError("no entry of the leader's term is committed yet");
  }
  if (log_.configuration()->joint() || log_.configuration_index() > commit_) {
    return absl::FailedPreconditionError("another change of members is under way");
  }
  return absl::OkStatus();
}

void Core::Impl::On(Configure& configure) {
  out_->refused = MayConfigure();
  if (!out_->refused.ok()) return;
  Configuration next;
  next.voters = std::move(configure.voters);
  next.learners = std::move(configure.learners);
  next.line = log_.configuration()->line;
  Sort(next.voters);
  Sort(next.learners);
  out_->refused = CheckConfiguration(next);
  if (!out_->refused.ok() || next == *log_.configuration()) return;
  if (next.voters != log_.configuration()->voters) {
    next.voters_outgoing = log_.configuration()->voters;
  }
  AppendConfiguration(std::move(next));
  out_->proposed = Output::Proposed{log_.last_index(), term_};
}

void Core::Impl::On(Recover& recover) {
  if (role_ == Role::kLeader) {
    out_->refused = absl::FailedPreconditionError("this member leads");
    return;
  }
  // The lost members may have committed any entry of this log, so all entries are kept.
  BecomeFollower(std::max(term_ + 1, recover.term), {});
  votes_withheld_ = false;  // the only voter must vote for itself, even if its storage lost writes
  On(Abstain{false});
  pending_follow_.reset();
  incoming_ = {};
  time_ns_ = 0;
  Configuration alone;
  alone.line = std::move(recover.line);
  alone.voters.push_back({options_.self, std::move(recover.address)});
  // The other members become learners. If a name has both a voter and a learner, the learner is the
  // newer incarnation and is kept.
  const Configuration& earlier = *log_.configuration();
  for (const auto* servers : {&earlier.learners, &earlier.voters, &earlier.voters_outgoing}) {
    for (const Server& server : *servers) {
      const auto same = [&server](const Server& s) { return s.id.name == server.id.name; };
      if (!same(alone.voters.front()) && std::ranges::none_of(alone.learners, same))
        alone.learners.push_back(server);
    }
  }
  Sort(alone.learners);
  Batch().entered = recover.cluster;
  AppendConfiguration(std::move(alone), std::move(recover.payload));
  ResetElectionTimer();
}

void Core::Impl::On(Follow& follow) {
  if (role_ == Role::kLeader) {
    out_->refused = absl::FailedPreconditionError("this member leads");
    return;
  }
  BecomeFollower(term_, {});
  incoming_ = {};
  commit_known_ = commit_;  // the new cluster may lack the entries after it
  // Forgets the old cluster's time, because the new cluster may reuse that term's number.
  time_ns_ = 0;
  pending_follow_ = std::move(follow);
}

void Core::Impl::MaybeEnterCluster() {
  if (!pending_follow_.has_value() || !out_->write.has_value()) return;
  const std::vector<Entry>& entries = out_->write->entries;
  const bool begins =
      out_->write->snapshot.has_value() ||
      std::ranges::any_of(entries, [](const Entry& entry) { return entry.BeginsCluster(); });
  if (!begins || log_.configuration()->line != pending_follow_->line) return;
  out_->write->entered = pending_follow_->cluster;
  pending_follow_.reset();
  On(Abstain{false});
}

void Core::Impl::AppendConfiguration(Configuration configuration, Payload payload) {
  Require(payload != nullptr || log_.configuration_index() <= commit_,
          "a change of members waits until the previous one is committed");
  Entry entry;
  entry.index = log_.last_index() + 1;
  entry.term = term_;
  entry.kind = EntryKind::kConfiguration;
  entry.stamp_ns = log_.last_stamp_ns();
  entry.payload = std::move(payload);
  entry.configuration = std::make_shared<const Configuration>(std::move(configuration));
  AppendToLog(std::move(entry));
  if (role_ == Role::kLeader) SendAtOnce();  // during a Recover event this member does not lead yet
}

void Core::Impl::OnCommitted() {
  // Continues a change of members only once its entry and an entry of this leader's term are
  // committed. The change may be an earlier leader's.
  if (commit_ < term_start_ || log_.configuration_index() > commit_) return;
  if (log_.configuration()->joint()) {
    Configuration next = *log_.configuration();
    next.voters_outgoing.clear();
    AppendConfiguration(std::move(next));
    return;
  }
  if (!peers_.ShortHanded()) short_handed_ = false;
  if (peers_.SelfVotes() || transfer_.has_value()) return;
  // The committed configuration has removed this leader from the voters. It had to lead until that
  // commit (section 4.2.2). Now it announces the commit, and hands over or steps down.
  StartRound(/*with_learners=*/true);
  if (const Peer* successor = BestSuccessor()) {
    BeginTransfer(successor->id);
  } else {
    BecomeFollower(term_, {});
  }
}

void Core::Impl::On(const PeerRestarted& restarted) {
  if (offer_ticket_ != 0) RenewOfferTicket();
  Peer* const peer = peers_.Find(restarted.who);
  if (peer == nullptr || peer->self) return;
  peer->votes_after = term_;
  peer->progress.Restarted(rounds_.current());
}

void Core::Impl::On(const AttestLost& attest) {
  peers_.AttestLost(attest.who);
  if (role_ == Role::kLeader) {
    if (peers_.ShortHanded()) short_handed_ = true;
    MaybeCommit();
    if (role_ == Role::kLeader) ServeReads();
  } else if (role_ == Role::kPreCandidate || role_ == Role::kCandidate) {
    CountVotes();
  }
}

void Core::Impl::On(const HeardLost& heard) {
  if (peers_.WithdrawLoss(heard.who) && role_ == Role::kLeader) OnCommitted();
}

}  // namespace tenure::raft
