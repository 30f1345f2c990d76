#include "raft/peers.h"

#include <algorithm>
#include <utility>

namespace tenure::raft {

void Peers::Follow(std::shared_ptr<const Configuration> configuration, const Progress& fresh) {
  configuration_ = std::move(configuration);
  std::vector<Peer> previous = std::exchange(peers_, {});
  for (const Server& s : configuration_->voters) Add(s, previous, fresh).incoming = true;
  for (const Server& s : configuration_->voters_outgoing) Add(s, previous, fresh).outgoing = true;
  for (const Server& s : configuration_->learners) Add(s, previous, fresh);
  std::ranges::sort(peers_, {}, &Peer::id);
}

Peer& Peers::Add(const Server& server, std::vector<Peer>& previous, const Progress& fresh) {
  if (Peer* known = Find(server.id)) return *known;
  Peer& peer = peers_.emplace_back();
  peer.id = server.id;
  peer.self = server.id == self_;
  peer.lost = Lost(server.id);
  peer.has_disk = server.medium == Server::Medium::kDisk;
  peer.progress = fresh;
  for (Peer& old : previous) {
    if (old.id != server.id) continue;
    peer.lost_before_election = old.lost_before_election;
    peer.ballot = old.ballot;
    peer.pre_ballot = old.pre_ballot;
    peer.votes_after = old.votes_after;
    peer.round_trip_ns = old.round_trip_ns;
    peer.progress = std::move(old.progress);
  }
  return peer;
}

Peer* Peers::Find(const MemberId& id) {
  for (Peer& peer : peers_) {
    if (peer.id.incarnation == id.incarnation && peer.id.name == id.name) return &peer;
  }
  return nullptr;
}

const Peer* Peers::Find(const MemberId& id) const { return const_cast<Peers*>(this)->Find(id); }

bool Peers::SelfVotes() const {
  const Peer* peer = Find(self_);
  return peer != nullptr && peer->voter();
}

bool Peers::SelfAlone() const {
  return std::ranges::none_of(peers_,
                              [](const Peer& peer) { return peer.voter() && !peer.self; }) &&
         SelfVotes();
}

void Peers::BeginPreVote() {
  for (Peer& peer : peers_) {
    peer.pre_ballot = Ballot::kNone;
    peer.round_trip_ns = 0;
  }
}

void Peers::BeginElection() {
  for (Peer& peer : peers_) {
    peer.ballot = Ballot::kNone;
    peer.round_trip_ns = 0;
    peer.lost_before_election = peer.lost;
  }
}

bool Peers::Excused(const Peer& peer, bool Peer::* half) const {
  if (!peer.never_returns()) return false;
  const Peer* const self = Find(self_);
  return peer.lost_before_election || (self != nullptr && self->*half);
}

void Peers::AttestLost(const MemberId& id) {
  if (id == self_ || Lost(id)) return;
  lost_.push_back(id);
  if (Peer* peer = Find(id)) peer->lost = true;
}

bool Peers::WithdrawLoss(const MemberId& id) {
  Peer* const peer = Find(id);
  if (peer == nullptr || !peer->has_disk) return false;
  std::erase(lost_, id);
  peer->lost = peer->lost_before_election = false;
  return true;
}

bool Peers::Lost(const MemberId& id) const { return std::ranges::contains(lost_, id); }

bool Peers::ShortHanded() const {
  const auto half = [this](bool Peer::* in_half) {
    std::size_t all = 0;
    std::size_t left = 0;
    for (const Peer& peer : peers_) {
      if (!(peer.*in_half)) continue;
      ++all;
      if (!peer.lost) ++left;
    }
    return all > 0 && left < QuorumSize(all);
  };
  return half(&Peer::incoming) || half(&Peer::outgoing);
}

VoteResult Peers::HalfVotes(bool Peer::* half, Ballot Peer::* ballot) const {
  absl::InlinedVector<Ballot, 8> all;
  absl::InlinedVector<Ballot, 8> left;
  for (const Peer& peer : peers_) {
    if (!(peer.*half)) continue;
    all.push_back(peer.*ballot);
    // A pre-vote decides nothing, and the election after it begins with all reports.
    const bool excused = ballot == &Peer::pre_ballot ? peer.never_returns() : Excused(peer, half);
    if (!excused) left.push_back(peer.*ballot);
  }
  return CountVotes(all, left);
}

VoteResult Peers::Votes(Ballot Peer::* ballot) const {
  const VoteResult incoming = HalfVotes(&Peer::incoming, ballot);
  return configuration_->joint() ? Both(incoming, HalfVotes(&Peer::outgoing, ballot)) : incoming;
}

}  // namespace tenure::raft
