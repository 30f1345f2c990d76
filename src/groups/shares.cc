#include "groups/shares.h"

#include <cstddef>
#include <numeric>
#include <queue>

namespace tenure::groups_internal {

std::vector<std::uint32_t> Shares(std::uint32_t partitions,
                                  absl::Span<const std::uint32_t> weights) {
  std::vector<std::uint32_t> shares(weights.size());
  const std::uint64_t total = std::accumulate(weights.begin(), weights.end(), std::uint64_t{0});
  if (total == 0) return shares;
  // The next partition goes to the member with the highest weight / (share + 1).
  const auto later = [&](std::size_t a, std::size_t b) {
    const std::uint64_t claim_a = std::uint64_t{weights[a]} * (shares[b] + 1);
    const std::uint64_t claim_b = std::uint64_t{weights[b]} * (shares[a] + 1);
    return claim_a != claim_b ? claim_a < claim_b : a > b;
  };
  std::priority_queue<std::size_t, std::vector<std::size_t>, decltype(later)> next(later);
  std::uint32_t left = partitions;
  // The method gives each member at least its exact part, rounded down. So it can start there.
  for (std::size_t i = 0; i < weights.size(); ++i) {
    shares[i] = static_cast<std::uint32_t>(std::uint64_t{partitions} * weights[i] / total);
    left -= shares[i];
    next.push(i);
  }
  for (; left > 0; --left) {
    const std::size_t first = next.top();
    next.pop();
    ++shares[first];
    next.push(first);
  }
  return shares;
}

}  // namespace tenure::groups_internal
