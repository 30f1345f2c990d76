// The locks of a work group. Their names and values are a format: members of different releases
// share them (src/groups/README.md, Locks and shares).
#ifndef TENURE_GROUPS_GROUP_NAMES_H_
#define TENURE_GROUPS_GROUP_NAMES_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "tenure/types.h"

namespace tenure::groups_internal {

// The total of the semaphore `members`.
inline constexpr std::uint64_t kWeightsTotal = 1'000'000;
// The total of the semaphore `size` is this plus the number of partitions. While it is in use,
// it refuses another total, so the cluster itself refuses a member that disagrees.
inline constexpr std::uint64_t kSizeBase = 100'000;

class GroupNames {
 public:
  explicit GroupNames(absl::string_view group)
      : group_(group), prefix_(absl::StrCat(kGroupPrefix, group, ":")) {}

  // The group that `lock` belongs to. Empty if there is none.
  static absl::string_view GroupOf(absl::string_view lock);

  const std::string& group() const { return group_; }
  // kInvalidArgument if the group's name is not allowed.
  absl::Status Check() const;

  const std::string& prefix() const { return prefix_; }
  // Sorts after all locks of this group, and before those of the next.
  std::string end() const { return absl::StrCat(kGroupPrefix, group_, ";"); }
  // Each member holds as many permits as its weight. It releases them first when it leaves.
  std::string members() const { return prefix_ + "members"; }
  // Each member holds one permit, whose value is a MemberNote. The name is no longer than
  // members(), so it fits wherever that does.
  std::string notes() const { return prefix_ + "memos"; }
  // The prefix of members() and notes(). One observer sees both in their order.
  std::string members_and_notes() const { return prefix_ + "mem"; }
  // Each process holds one permit for as long as it may own a partition. Its value is the number of
  // partitions.
  std::string size() const { return prefix_ + "size"; }
  std::string partition(std::uint32_t number) const { return absl::StrCat(prefix_, number); }
  // The inverse of partition().
  std::optional<std::uint32_t> NumberOf(absl::string_view lock) const;

 private:
  std::string group_;
  std::string prefix_;
};

}  // namespace tenure::groups_internal

#endif  // TENURE_GROUPS_GROUP_NAMES_H_
