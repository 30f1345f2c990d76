// The leader's rounds of heartbeats, numbered within its term, and when each began. An answer that
// repeats a round's number proves that its sender followed this leader at some moment after the
// round began. Reads, check-quorum and the lease rely on that (Ongaro's dissertation, sections 6.2
// and 6.4).
#ifndef TENURE_RAFT_ROUNDS_H_
#define TENURE_RAFT_ROUNDS_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "tenure/types.h"

namespace tenure::raft {

class Rounds {
 public:
  // Keeps the start times of rounds for `window_ns`. Answers to older rounds are useless.
  explicit Rounds(std::int64_t window_ns) : window_ns_(window_ns) {}

  std::uint64_t current() const { return current_; }

  std::uint64_t Start(Instant now) {
    ++current_;
    while (!begun_.empty() && now.HolderElapsedNs(begun_.front().at) > window_ns_) {
      begun_.pop_front();
    }
    // Rounds within a millisecond share the start time of the first one, so that a busy leader
    // stores few times.
    if (std::exchange(next_is_exact_, false) || begun_.empty() ||
        now.HolderElapsedNs(begun_.back().at) >= kGrainNs) {
      begun_.push_back({current_, now});
    }
    return current_;
  }
  void TimeNextExactly() { next_is_exact_ = true; }
  // When `round` began, or up to a millisecond earlier. Absent if that is too long ago.
  std::optional<Instant> BeganAt(std::uint64_t round) const {
    for (auto it = begun_.rbegin(); it != begun_.rend(); ++it) {
      if (it->round <= round) return it->at;
    }
    return std::nullopt;
  }

 private:
  static constexpr std::int64_t kGrainNs = 1'000'000;
  struct Beginning {
    std::uint64_t round;
    Instant at;
  };
  std::int64_t window_ns_;
  std::uint64_t current_ = 0;
  bool next_is_exact_ = false;
  std::deque<Beginning> begun_;
};

}  // namespace tenure::raft

#endif  // TENURE_RAFT_ROUNDS_H_
