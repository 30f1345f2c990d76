// Snapshots: writing one of this member's state, sending it to a member that lags behind the log,
// and installing it (Ongaro's dissertation, section 5).
#include <algorithm>
#include <utility>

#include "base/require.h"
#include "raft/core_impl.h"
#include "raft/validate.h"

namespace tenure::raft {

// ---- Writing

void Core::Impl::On(SnapshotPiece& piece) {
  if (piece.data == nullptr) {
    if (snapshot_write_ == 0) making_ = {};
    return;
  }
  if (piece.offset == 0) {
    // A snapshot covers only applied entries, so its configuration is committed
    // (canonical/raft#250).
    //
    // Drops a partly received snapshot if this member has meanwhile committed the entries that it
    // covers. Otherwise it would block this member's own snapshots.
    if (incoming_.index <= commit_) incoming_ = {};
    // A snapshot that cannot be read is replaced even by one with the same index. The next entry
    // may not commit until a follower has that snapshot.
    const Index least = snapshot_.index + (snapshot_readable_ ? 1 : 0);
    const bool useful = piece.through >= least && piece.through <= applied_ &&
                        piece.through >= log_.trimmed_through() && incoming_.empty();
    if (!useful || snapshot_write_ != 0) return;
    making_ = {};
    making_.index = piece.through;
    making_.term = log_.TermAt(piece.through).value_or(0);
    making_.stamp_ns = log_.StampAt(piece.through).value_or(0);
    making_.configuration = log_.ConfigurationAt(piece.through);
  } else if (piece.through != making_.index || piece.offset != making_.bytes ||
             snapshot_write_ != 0) {
    return;
  }
  making_.bytes += piece.data->size();
  Batch().chunk = SnapshotChunk{making_.index, piece.offset, std::move(piece.data)};
  if (!piece.last) return;
  Batch().snapshot = making_;
  snapshot_write_ = Batch().id;
}

void Core::Impl::MaybeAdoptSnapshot() {
  if (snapshot_write_ == 0 || durable_.write() < snapshot_write_) return;
  snapshot_write_ = 0;
  snapshot_ = std::exchange(making_, {});
  snapshot_readable_ = true;
  if (role_ != Role::kLeader) return TrimLog(snapshot_.index);
  for (Peer& peer : peers_) {
    if (peer.progress.state() == raft::Progress::State::kSnapshot) BeginSnapshot(peer);
  }
  MaybeTrim();
}

bool Core::Impl::snapshot_wanted() const {
  if (role_ != Role::kLeader || making_.index != 0) return false;
  return std::ranges::any_of(peers_, [](const Peer& peer) {
    return peer.progress.state() == raft::Progress::State::kSnapshot &&
           peer.progress.snapshot() == 0;
  });
}

bool Core::Impl::sending_snapshot() const {
  if (role_ != Role::kLeader) return false;
  return std::ranges::any_of(peers_, [this](const Peer& peer) {
    return peer.progress.state() == raft::Progress::State::kSnapshot &&
           peer.progress.snapshot() != 0 && peer.progress.answered_round() > 0 &&
           now_.HolderElapsedNs(peer.progress.contact()) < peer_timeout_ns_;
  });
}

// ---- Sending

void Core::Impl::BeginSnapshot(Peer& peer) {
  // The stored snapshot is useless if entries after it were trimmed, because the follower could not
  // continue from it with the log.
  const bool usable =
      !snapshot_.empty() && snapshot_readable_ && snapshot_.index >= log_.trimmed_through();
  peer.progress.BecomeSnapshot(usable ? snapshot_.index : 0);
  if (usable) SendChunk(peer);
}

void Core::Impl::SendChunk(Peer& peer) {
  SnapshotRequest request;
  request.term = term_;
  request.snapshot = snapshot_;
  request.offset = peer.progress.snapshot_offset();
  request.round = rounds_.current();
  peer.progress.SentChunk(request.round);
  Send(peer.id, std::move(request));
}

void Core::Impl::On(const MemberId& from, const SnapshotResponse& response) {
  Peer* peer = peers_.Find(from);
  if (peer == nullptr || peer->self) return;
  if (response.term > term_) {
    BecomeFollower(response.term, {});
    return;
  }
  if (role_ != Role::kLeader || response.term < term_ || response.round > rounds_.current()) return;
  raft::Progress& progress = peer->progress;
  Answered(*peer, response.round, /*promise_ns=*/0);
  ServeReads();
  if (progress.state() != raft::Progress::State::kSnapshot || response.index != snapshot_.index ||
      progress.snapshot() != response.index || response.offset >= snapshot_.bytes) {
    return;
  }
  // A follower that lost its chunks asks for an earlier offset, and the leader goes back to it. A
  // delayed answer also has an earlier offset, but an old round, so it is ignored. A repeated
  // request for the current offset is ignored too.
  const bool back = response.offset < progress.snapshot_offset();
  if (back && response.round <= progress.chunk_round()) return;
  if (response.offset == progress.snapshot_offset()) return;
  progress.WantsChunk(response.offset, rounds_.current());
  SendChunk(*peer);
}

// ---- Installing

void Core::Impl::On(const MemberId& from, SnapshotRequest& request) {
  const SnapshotInfo& snapshot = request.snapshot;
  if (request.term < term_) {
    AppendResponse refusal;
    refusal.term = term_;
    Send(from, std::move(refusal));
    return;
  }
  if (!WellFormed(request)) return;
  if (request.term == term_) {
    if (role_ == Role::kLeader || (!leader_.empty() && leader_ != from)) return;
  }
  if (ContradictsCommitted(snapshot.index, snapshot.term)) return;
  OnLeaderContact(request.term, from, base_timeout_ns_);
  if (snapshot.index <= commit_) {  // this member has committed all that the snapshot covers
    incoming_ = {};
    AppendResponse response = Answer(request.round);
    response.accepted = true;
    response.match_index = std::min(commit_, durable_.index());
    Send(from, std::move(response));
    return;
  }
  // Discards the chunks received so far, unless this chunk is of the same snapshot and the same
  // term. Two leaders may encode the same state differently, so their chunks must not be combined.
  const bool same = incoming_.index == snapshot.index && incoming_.bytes == snapshot.bytes &&
                    incoming_term_ == term_;
  if (!same) {
    incoming_ = snapshot;
    incoming_bytes_ = 0;
    incoming_term_ = term_;
    if (snapshot_write_ == 0) making_ = {};
  }
  if (request.offset == incoming_bytes_) {
    incoming_bytes_ += request.data->size();
    const bool last = incoming_bytes_ == snapshot.bytes;
    out_->install = InstallPiece{snapshot, request.offset, request.data, last};
    Batch().chunk = SnapshotChunk{snapshot.index, request.offset, request.data};
    if (last) return Install(from, request);
  }
  // Asks for the next chunk when this one is durable.
  Send(from, SnapshotResponse{term_, snapshot.index, incoming_bytes_, request.round},
       durable_.write() < last_write_ ? last_write_ : 0);
}

void Core::Impl::Install(const MemberId& from, const SnapshotRequest& request) {
  const SnapshotInfo snapshot = std::exchange(incoming_, {});
  Require(snapshot.index > commit_, "a snapshot takes no state back");
  incoming_bytes_ = 0;
  making_ = {};
  snapshot_write_ = 0;
  snapshot_ = snapshot;  // not durable yet, but it will be before any later write
  snapshot_readable_ = options_.keeps_received_snapshots;
  WriteBatch& batch = Batch();
  batch.snapshot = snapshot;
  if (log_.TermAt(snapshot.index) == snapshot.term) {
    // The log has the snapshot's last entry, so only the entries up to there are dropped. The later
    // ones stay.
    batch.trim_through = snapshot.index;
    log_.TrimThrough(snapshot.index);
    durable_.Written(batch.id, log_.last_index());
  } else {
    log_.Reset({snapshot.index, snapshot.term, snapshot.stamp_ns, snapshot.configuration});
    durable_.Replaced(batch.id, snapshot.index);
  }
  FollowConfiguration();
  commit_ = commit_known_ = snapshot.index;
  applied_ = snapshot.index;
  AppendResponse response = Answer(request.round);
  response.accepted = true;
  response.match_index = snapshot.index;
  response.applied = snapshot.index;
  response.candidacy = response.priority = 0;  // the state machine may still have to load it
  Send(from, std::move(response), batch.id);
}

}  // namespace tenure::raft
