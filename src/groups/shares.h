// How many partitions each member of a group should own.
#ifndef TENURE_GROUPS_SHARES_H_
#define TENURE_GROUPS_SHARES_H_

#include <cstdint>
#include <vector>

#include "absl/types/span.h"
#include "groups/member_note.h"

namespace tenure::groups_internal {

// Divides `partitions` in proportion to `weights`, which are from 1 to kWeightMax. Ties go to the
// earlier member. Takes O(n log n) for n members.
//
// This is the D'Hondt method. With it, a join raises no other member's share, and a leave lowers
// none. So no partition has to move between two members that stay. Members of different releases
// must get the same result.
//
// `notes` is empty, or has one note for each weight. No share then exceeds its `limit`, so the sum
// can be less than `partitions`. A share exceeds its `wish` only when all shares have reached
// theirs. Each partition that a member passes on in that way takes another O(log n).
std::vector<std::uint32_t> Shares(std::uint32_t partitions, absl::Span<const std::uint32_t> weights,
                                  absl::Span<const MemberNote> notes = {});

}  // namespace tenure::groups_internal

#endif  // TENURE_GROUPS_SHARES_H_
