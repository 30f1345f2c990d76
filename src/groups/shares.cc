#include "groups/shares.h"

#include <algorithm>
#include <cstddef>
#include <numeric>
#include <queue>

namespace tenure::groups_internal {

std::vector<std::uint32_t> Shares(std::uint32_t partitions, absl::Span<const std::uint32_t> weights,
                                  absl::Span<const MemberNote> notes) {
  std::vector<std::uint32_t> shares(weights.size());
  const std::uint64_t total = std::accumulate(weights.begin(), weights.end(), std::uint64_t{0});
  if (total == 0) return shares;
  // The next partition goes to the member with the highest weight / (share + 1).
  const auto later = [&](std::size_t a, std::size_t b) {
    const std::uint64_t claim_a = std::uint64_t{weights[a]} * (shares[b] + 1);
    const std::uint64_t claim_b = std::uint64_t{weights[b]} * (shares[a] + 1);
    return claim_a != claim_b ? claim_a < claim_b : a > b;
  };
  const auto most = [&](std::size_t i, bool by_wish) {
    if (notes.empty()) return partitions;
    return by_wish ? std::min(notes[i].wish, notes[i].limit) : notes[i].limit;
  };
  std::uint32_t left = partitions;
  // The method gives each member at least its exact part, rounded down. So it can start there.
  for (std::size_t i = 0; i < weights.size(); ++i) {
    const auto part = static_cast<std::uint32_t>(std::uint64_t{partitions} * weights[i] / total);
    shares[i] = std::min(part, most(i, /*by_wish=*/true));
    left -= shares[i];
  }
  for (const bool by_wish : {true, false}) {
    std::priority_queue<std::size_t, std::vector<std::size_t>, decltype(later)> next(later);
    for (std::size_t i = 0; i < weights.size() && left > 0; ++i) {
      if (shares[i] < most(i, by_wish)) next.push(i);
    }
    for (; left > 0 && !next.empty(); --left) {
      const std::size_t first = next.top();
      next.pop();
      if (++shares[first] < most(first, by_wish)) next.push(first);
    }
  }
  return shares;
}

}  // namespace tenure::groups_internal
