// What a leader knows of one other member, and how it sends entries to it.
#ifndef TENURE_RAFT_PROGRESS_H_
#define TENURE_RAFT_PROGRESS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "tenure/types.h"

namespace tenure::raft {

// A member is in one of three states. kProbe: the leader sends one append at a time, until it finds
// where the logs agree. kReplicate: the leader pipelines appends, up to limits (Ongaro's
// dissertation, section 10.2.1). kSnapshot: the member needs trimmed entries, and gets the snapshot
// one chunk at a time (section 5). Not thread-safe.
class Progress {
 public:
  enum class State : std::uint8_t { kProbe, kReplicate, kSnapshot };

  Progress() = default;
  // The state at the start of a term, which began at `now`: nothing is known of the member's log.
  Progress(Index next, Instant now) : next_(next), contact_(now) {}

  State state() const { return state_; }
  Index match() const { return match_; }
  Index next() const { return next_; }
  Index applied() const { return applied_; }
  std::uint64_t answered_round() const { return answered_round_; }
  // The start of the newest round that the member answered. At first, the start of the leader's
  // term.
  Instant contact() const { return contact_; }
  std::int64_t promise_ns() const { return promise_ns_; }
  bool probe_sent() const { return probe_sent_; }
  // The newest hand-over number that the member received, and its last reported priority.
  std::uint64_t transfer() const { return transfer_; }
  std::uint32_t priority() const { return priority_; }
  // The member's process number (Options::process). 0: it may neither vote nor campaign.
  std::uint64_t candidacy() const { return candidacy_; }
  bool HasRoom(std::size_t max_appends, std::size_t max_bytes) const {
    return under_way_.size() < std::min(max_appends, window_) && bytes_under_way_ < max_bytes;
  }

  // The member answered `round`, which began at `began` or later. It promised to elect no other
  // leader for `promise_ns`. True if the round is newer than all that it answered before.
  bool Answered(std::uint64_t round, Instant began, std::int64_t promise_ns);
  // The member has stored this leader's log up to `index`. True if match() has grown.
  bool Matched(Index index);
  void Applied(Index index) { applied_ = index > applied_ ? index : applied_; }
  void OnReport(std::uint64_t transfer, std::uint32_t priority, std::uint64_t candidacy) {
    transfer_ = std::max(transfer_, transfer);
    priority_ = priority;
    candidacy_ = candidacy;
  }

  // The member restarted. Late answers to rounds up to `round` no longer prove what its log holds.
  void Restarted(std::uint64_t round) { log_known_after_ = round; }
  std::uint64_t log_known_after() const { return log_known_after_; }

  // A probe was sent. The next probe with entries waits for an answer.
  void SentProbe() { probe_sent_ = true; }
  void SentAppend(Index last, std::size_t bytes);

  void BecomeReplicate();
  // Sends the snapshot with that index from the beginning. 0: there is none yet.
  void BecomeSnapshot(Index index);
  Index snapshot() const { return snapshot_; }
  std::uint64_t snapshot_offset() const { return snapshot_offset_; }
  // The member needs the chunk at `offset`.
  void WantsChunk(std::uint64_t offset, std::uint64_t round) {
    snapshot_offset_ = offset;
    chunk_round_ = round;
  }
  // The round in which the member asked for this chunk.
  std::uint64_t chunk_round() const { return chunk_round_; }
  // Switches to probing at index `next`, or at match() + 1 if that is greater.
  void BecomeProbe(Index next);

 private:
  static constexpr std::size_t kWindowMax = 1 << 20;
  struct Append {
    Index last;
    std::size_t bytes;
  };

  State state_ = State::kProbe;
  bool probe_sent_ = false;
  Index match_ = 0;
  Index next_ = 1;
  Index applied_ = 0;
  std::uint64_t answered_round_ = 0;
  std::uint64_t log_known_after_ = 0;
  Instant contact_;
  std::int64_t promise_ns_ = 0;
  Index snapshot_ = 0;
  std::uint64_t snapshot_offset_ = 0;
  std::uint64_t chunk_round_ = 0;
  std::uint64_t transfer_ = 0;
  std::uint32_t priority_ = 0;
  std::uint64_t candidacy_ = 0;
  std::deque<Append> under_way_;
  std::size_t bytes_under_way_ = 0;
  // The limit on unanswered appends. It is one after a refusal, and doubles with each success.
  // Without this slow start, a network that reorders messages would cause endless resends.
  std::size_t window_ = kWindowMax;
};

}  // namespace tenure::raft

#endif  // TENURE_RAFT_PROGRESS_H_
