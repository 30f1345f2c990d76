// Counts votes and acknowledgements, as pure functions. A joint configuration needs a quorum of
// each of its halves, C_old and C_new (Ongaro's dissertation, section 4.3).
#ifndef TENURE_RAFT_QUORUM_H_
#define TENURE_RAFT_QUORUM_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>

#include "absl/types/span.h"

namespace tenure::raft {

// The smallest majority of `n`.
constexpr std::size_t QuorumSize(std::size_t n) { return n / 2 + 1; }

// The greatest x for which a majority of `values` (one for each voter) is at least x. With no
// voters, the lowest value of T.
template <typename T>
T QuorumValue(absl::Span<T> values) {
  // For a handful of voters, counting is quicker than sorting.
  T greatest = std::numeric_limits<T>::lowest();
  for (const T value : values) {
    if (value <= greatest) continue;
    const auto reached = std::ranges::count_if(values, [value](T other) { return other >= value; });
    if (static_cast<std::size_t>(reached) >= QuorumSize(values.size())) greatest = value;
  }
  return greatest;
}

// True if `left` remaining voters of `n`, the others being lost, may act as a quorum although they
// are no majority. They may if every majority of the `n` contains one of them, and they must then
// all agree. This holds if exactly half are left: one of two, two of four, three of six.
constexpr bool RestIsQuorum(std::size_t n, std::size_t left) {
  return left > 0 && left < QuorumSize(n) && left >= n - QuorumSize(n) + 1;
}

// QuorumValue for one set of voters (C_old or C_new), allowing for lost voters. `all` has the
// values of all voters. `left` has the values of the remaining voters. If RestIsQuorum applies, the
// result is at least the lowest value in `left`.
template <typename T>
T HalfValue(absl::Span<T> all, absl::Span<T> left) {
  const T ordinary = QuorumValue(all);
  if (!RestIsQuorum(all.size(), left.size())) return ordinary;
  return std::max(ordinary, *std::ranges::min_element(left));
}

enum class Ballot : std::uint8_t { kNone, kYes, kNo };
enum class VoteResult : std::uint8_t { kPending, kWon, kLost };

// The result of a vote in one set of voters (C_old or C_new). `ballots` has the ballots of all its
// voters. `left` has the ballots of the remaining voters.
VoteResult CountVotes(absl::Span<const Ballot> ballots, absl::Span<const Ballot> left);
// The result of a joint configuration: the vote must be won in both C_old and C_new.
VoteResult Both(VoteResult a, VoteResult b);

}  // namespace tenure::raft

#endif  // TENURE_RAFT_QUORUM_H_
