// Hands leadership over (Ongaro's dissertation, section 3.10): on request, when the leader's disk
// stalls, or to a voter of greater priority. Also has the target's handling of TimeoutNow.
#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "raft/core_impl.h"

namespace tenure::raft {
namespace {

// How long a leader waits before it offers leadership again to a voter of greater priority that did
// not take it, as a multiple of election_timeout_max. The wait doubles with each failure,
// kDoublingsMax times at most. Without this wait, a voter that reaches no other member would
// interrupt the leader again and again.
constexpr std::int64_t kPreferredRetryTimeouts = 10;
constexpr int kDoublingsMax = 10;
// For how many of its timeouts a leader waits until a TimeoutNow is obeyed or known to be void.
constexpr std::int64_t kTimeoutNowTimeouts = 3;

}  // namespace

void Core::Impl::On(const Transfer& transfer) {
  if (role_ != Role::kLeader) {
    out_->refused = absl::UnavailableError("this member does not lead");
    return;
  }
  if (transfer_.has_value() && (transfer.target.empty() || transfer_->target == transfer.target)) {
    return;  // this hand-over is already under way
  }
  if (transfer_.has_value()) {
    out_->refused = absl::FailedPreconditionError(
        absl::StrCat("leadership is being handed over to ", transfer_->target.name));
    return;
  }
  const Peer* target = transfer.target.empty() ? BestSuccessor() : peers_.Find(transfer.target);
  if (target == nullptr && transfer.target.empty()) {
    out_->refused = absl::FailedPreconditionError("no other voter answers");
  } else if (target == nullptr || !target->incoming || target->lost) {
    out_->refused = absl::InvalidArgumentError(
        absl::StrCat(transfer.target.ToString(), " is not a voter of this cluster"));
  } else if (!target->self) {
    BeginTransfer(target->id, /*named=*/!transfer.target.empty());
  }
}

const Peer* Core::Impl::BestSuccessor() const {
  const Peer* best = nullptr;
  for (const Peer& peer : peers_) {
    if (peer.self || !peer.incoming || peer.lost || peer.progress.answered_round() == 0) continue;
    if (now_.HolderElapsedNs(peer.progress.contact()) >= peer_timeout_ns_) continue;
    const auto merit = [](const Peer& p) {
      return std::pair(p.progress.candidacy() != 0, p.progress.match());
    };
    if (best == nullptr || merit(peer) > merit(*best)) best = &peer;
  }
  return best;
}

bool Core::Impl::AnotherCanBeElected() const {
  return peers_.QuorumOf([this](const Peer& peer) {
    const bool may = peer.progress.may_vote() &&
                     now_.HolderElapsedNs(peer.progress.contact()) < peer_timeout_ns_;
    return peer.self || may ? 1 : 0;
  }) != 0;
}

void Core::Impl::BeginTransfer(const MemberId& target, bool named) {
  transfer_ = Handover{target, transfer_.has_value() ? transfer_->since : now_, false, named};
  ++transfer_number_;
  // Sends the new hand-over number with a heartbeat. The target obeys only a TimeoutNow with the
  // newest number that it knows, so it then ignores those of cancelled hand-overs.
  if (Peer* peer = peers_.Find(target)) SendHeartbeat(*peer);
  SendAtOnce();
}

void Core::Impl::AdvanceTransfer() {
  Peer* target = peers_.Find(transfer_->target);
  if (target == nullptr) return AbortTransfer();
  if (transfer_->sent || target->progress.match() < log_.last_index() ||
      target->progress.transfer() < transfer_number_) {
    return;
  }
  if (target->progress.candidacy() == 0) {  // the target has just restarted and may not campaign
    const Peer* other = transfer_->named ? nullptr : BestSuccessor();
    if (other != nullptr && other->progress.candidacy() != 0) BeginTransfer(other->id);
    return;
  }
  transfer_->sent = true;
  // The leader gives up its lease here, because voters grant the target's election at once, despite
  // their promises (etcd#12704).
  open_timeout_nows_.push_back({target->id, transfer_number_, now_});
  Send(target->id, TimeoutNow{term_, transfer_number_, target->progress.candidacy()});
  // A leader that was removed from the voters steps down at once.
  if (!peers_.SelfVotes()) BecomeFollower(term_, {});
}

void Core::Impl::AbortTransfer() {
  transfer_.reset();
  ++transfer_number_;  // followers that see the new number ignore the TimeoutNow already sent
  out_->transfer_failed = true;
  // A leader that is no longer a voter, or whose disk stalls, steps down.
  if (!peers_.SelfVotes() || DiskStalls()) return BecomeFollower(term_, {});
  StartRound(/*with_learners=*/true);
  SendAtOnce();
}

bool Core::Impl::NeedsNewTerm() const {
  if (open_timeout_nows_.empty() || transfer_.has_value() || !peers_.SelfVotes()) return false;
  const Instant sent = open_timeout_nows_.front().at;
  return now_.Reached(sent.PlusNs(kTimeoutNowTimeouts * peer_timeout_ns_)) && AnotherCanBeElected();
}

bool Core::Impl::DiskStalls() const {
  if (!durable_.waiting() || now_.LeaderElapsedNs(disk_progress_at_) < DiskTimeoutNs())
    return false;
  return std::ranges::any_of(peers_, [this](const Peer& peer) {
    return !peer.self && peer.voter() && peer.progress.match() > durable_.index();
  });
}

void Core::Impl::MaybeTransfer() {
  if (transfer_.has_value() || commit_ < term_start_) return;
  // Hands over, because this leader's heartbeats would keep the others from electing a working one
  // (hashicorp/raft#503).
  if (DiskStalls()) {
    if (const Peer* successor = BestSuccessor()) BeginTransfer(successor->id);
    out_->disk_stalls = transfer_.has_value();
    return;
  }
  if (log_.configuration()->joint() || !AnotherCanBeElected()) return;
  const std::int64_t wait_ns =
      (kPreferredRetryTimeouts << std::min(preferred_failures_, kDoublingsMax)) *
      absl::ToInt64Nanoseconds(options_.election_timeout_max);
  if (preferred_at_.has_value() && now_.HolderElapsedNs(*preferred_at_) < wait_ns) return;
  const Peer* preferred = nullptr;
  for (const Peer& peer : peers_) {
    if (peer.self || !peer.incoming || peer.lost || peer.progress.match() < commit_) continue;
    if (now_.HolderElapsedNs(peer.progress.contact()) >= peer_timeout_ns_) continue;
    const std::uint32_t least = preferred ? preferred->progress.priority() : options_.priority;
    if (peer.progress.priority() > least) preferred = &peer;
  }
  if (preferred == nullptr) return;
  // OnLeaderContact clears preferred_ when that voter leads. So only consecutive failures double
  // the wait.
  preferred_failures_ = preferred_ == preferred->id ? preferred_failures_ + 1 : 0;
  preferred_ = preferred->id;
  preferred_at_ = now_;
  BeginTransfer(preferred->id);
}

void Core::Impl::On(const MemberId& from, const TimeoutNow& now) {
  if (now.term != term_ || role_ != Role::kFollower || leader_ != from) return;
  // Obeys only the newest hand-over, because earlier ones were cancelled. Also ignores a TimeoutNow
  // that was meant for an earlier process of this member.
  if (now.transfer == 0 || now.transfer != leader_transfer_number_) return;
  if (now.candidacy == 0 || now.candidacy != Candidacy() || !MayCampaign()) return;
  StartElection(/*transfer=*/true);
}

}  // namespace tenure::raft
