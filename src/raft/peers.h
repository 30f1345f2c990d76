// The members of the configuration in force, and what the core knows of each.
#ifndef TENURE_RAFT_PEERS_H_
#define TENURE_RAFT_PEERS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/types/span.h"
#include "raft/progress.h"
#include "raft/quorum.h"
#include "tenure/raft_types.h"
#include "tenure/types.h"

namespace tenure::raft {

struct Peer {
  MemberId id;
  bool self = false;
  bool incoming = false;              // a voter; in a joint configuration, a voter of C_new
  bool outgoing = false;              // a voter of C_old in a joint configuration
  bool lost = false;                  // a newer incarnation reported it as lost
  bool lost_before_election = false;  // it was `lost` when this member's last election began
  bool has_disk = false;              // as far as the configuration records
  Ballot ballot = Ballot::kNone;      // in this member's last election
  Ballot pre_ballot = Ballot::kNone;  // in its last pre-vote
  // The term in which the peer last restarted (PeerRestarted). Only its later votes count.
  Term votes_after = 0;
  // The smoothed round trip to the peer; 0: not measured yet.
  std::int64_t round_trip_ns = 0;
  bool spare = false;  // not needed for a majority, so its appends are delayed
  Progress progress;   // the state of replication to the peer; used only while this member leads

  bool voter() const { return incoming || outgoing; }
  // A disk that was missing at one start can be there at the next.
  bool never_returns() const { return lost && !has_disk; }
};

// All members of the configuration, including this one. Sorted by id, so that every member
// processes them in the same order. Not thread-safe.
class Peers {
 public:
  explicit Peers(MemberId self) : self_(std::move(self)) {}

  // Switches to a new configuration. Members that stay keep their progress, and new ones start with
  // `fresh`.
  void Follow(std::shared_ptr<const Configuration> configuration, const Progress& fresh);
  bool Follows(const std::shared_ptr<const Configuration>& c) const { return configuration_ == c; }

  // Null unless the configuration names this incarnation.
  Peer* Find(const MemberId& id);
  const Peer* Find(const MemberId& id) const;
  Peer* self() { return Find(self_); }
  // SelfVotes: this member is a voter. SelfAlone: it is the only voter.
  bool SelfVotes() const;
  bool SelfAlone() const;

  // Records that an incarnation was reported lost. It still counts in the size of the quorum,
  // because its last vote or acknowledgement is unknown and may have been counted. If too few
  // others are left for a majority, RestIsQuorum (quorum.h) says whether they may still decide.
  void AttestLost(const MemberId& id);
  // Takes that back if the configuration records a disk for `id`, and returns whether it does.
  bool WithdrawLoss(const MemberId& id);
  bool Lost(const MemberId& id) const;
  // True if fewer than a majority of the voters are left after losses. In a joint configuration,
  // true if that holds for C_old or for C_new.
  bool ShortHanded() const;

  std::vector<Peer>::iterator begin() { return peers_.begin(); }
  std::vector<Peer>::iterator end() { return peers_.end(); }
  std::vector<Peer>::const_iterator begin() const { return peers_.begin(); }
  std::vector<Peer>::const_iterator end() const { return peers_.end(); }

  // Both clear their ballots, and the measured round trips, which may be out of date.
  void BeginPreVote();
  void BeginElection();
  VoteResult Votes(Ballot Peer::* ballot) const;

  // The greatest x for which a quorum of the voters has `value(peer)` >= x. A joint configuration
  // needs a quorum of both its old and its new voters.
  template <typename F>
  auto QuorumOf(F value) const {
    const auto reached = HalfOf(&Peer::incoming, value);
    if (!configuration_->joint()) return reached;
    return std::min(reached, HalfOf(&Peer::outgoing, value));
  }

 private:
  // Whether the other voters of `half` may decide without `peer` (RestIsQuorum). That needs one of
  // them to have outlived it. This member has. But if this member is none of them, it knows that
  // only of those that answered after the report, as all do in an election that began later
  // (docs/internals/raft.md, Half of the voters).
  bool Excused(const Peer& peer, bool Peer::* half) const;

  template <typename F>
  auto HalfOf(bool Peer::* half, F& value) const {
    using T = decltype(value(peers_.front()));
    absl::InlinedVector<T, 8> all;
    absl::InlinedVector<T, 8> left;
    for (const Peer& peer : peers_) {
      if (!(peer.*half)) continue;
      const T v = value(peer);
      all.push_back(v);
      if (!lost_.empty() && !Excused(peer, half)) left.push_back(v);
    }
    if (lost_.empty()) return QuorumValue(absl::MakeSpan(all));
    return HalfValue(absl::MakeSpan(all), absl::MakeSpan(left));
  }
  VoteResult HalfVotes(bool Peer::* half, Ballot Peer::* ballot) const;
  Peer& Add(const Server& server, std::vector<Peer>& previous, const Progress& fresh);

  MemberId self_;
  std::shared_ptr<const Configuration> configuration_;
  std::vector<Peer> peers_;
  // The incarnations reported as lost; few, so they are searched linearly.
  std::vector<MemberId> lost_;
};

}  // namespace tenure::raft

#endif  // TENURE_RAFT_PEERS_H_
