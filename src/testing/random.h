// Random values from a seeded generator, the same on every platform.
#ifndef TENURE_TESTING_RANDOM_H_
#define TENURE_TESTING_RANDOM_H_

#include <cstdint>

#include "absl/time/time.h"
#include "raft/prng.h"
#include "tenure/testing/namespace.h"

namespace tenure::for_testing {

inline bool DrawChance(raft::Prng& random, double probability) {
  // Draws no number if the result is certain.
  if (probability <= 0) return false;
  if (probability >= 1) return true;
  constexpr double kTwo53 = 9007199254740992.0;
  return static_cast<double>(random.Next() >> 11) < probability * kTwo53;
}

// A random duration from `min` to `max` inclusive, in nanoseconds.
inline std::int64_t DrawNs(raft::Prng& random, absl::Duration min, absl::Duration max) {
  const std::int64_t from = absl::ToInt64Nanoseconds(min);
  const std::int64_t to = absl::ToInt64Nanoseconds(max);
  if (to <= from) return from;
  // Unsigned, because the range can be wider than 2^63.
  const auto first = static_cast<std::uint64_t>(from);
  return static_cast<std::int64_t>(first +
                                   random.Below(static_cast<std::uint64_t>(to) - first + 1));
}

}  // namespace tenure::for_testing

#endif  // TENURE_TESTING_RANDOM_H_
