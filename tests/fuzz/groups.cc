// Fuzzes what a work group reads from the cluster. Anybody with the role `use` can take a lock of a
// group by hand, with any name and value.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "groups/group_names.h"
#include "groups/group_view.h"
#include "tests/fuzz/target.h"

namespace tenure::fuzz {
namespace {

using groups_internal::GroupNames;
using groups_internal::GroupUpdate;
using groups_internal::GroupView;

std::vector<std::string> GroupNameSeeds() {
  return {"groups/g:0",  "groups/g:65535",     "groups/g:65536", "groups/g:07",
          "groups/g:+7", "groups/a/b:members", "groups/:1",      "groups/g:1:2"};
}

void ReadGroupName(absl::string_view lock) {
  const absl::string_view group = GroupNames::GroupOf(lock);
  const GroupNames names(group.empty() ? "g" : group);
  Require(names.Check().ok(), "a lock's group has a valid name");
  Require(absl::StartsWith(lock, names.prefix()) != group.empty(),
          "a lock has the prefix of its group only");
  Require(group.empty() || lock < names.end(), "a lock sorts before the end of its group");
  const std::optional<std::uint32_t> number = names.NumberOf(lock);
  Require(!number.has_value() || (*number < kPartitionsMax && names.partition(*number) == lock),
          "a partition has one name");
}

// Each line is one change: six bytes for its numbers, the end of the lock's name, and optionally
// "=" and a value. The numbers are small, so that changes often refer to each other.
constexpr std::size_t kChangeNumbers = 6;

std::vector<std::string> GroupChangeSeeds() {
  // The bytes are: flags, kind, token, session, permits and seat. A letter stands for its position.
  return {
      "@@AAA@size=4\n@@BAA@members=x\nA@CA@@0=x\n@@DBCAmembers\nA@EB@@3\nABCA@@0\nADBAA@members",
      "A@AAA@size=65536\nA@BAA@members\nA@CA@@65535\nC@DBA@size=1\nAEDBA@size",
      "A@AAA@size=9\nA@BAA@memos=limit=4 wish=2 "
      "steady=1\nA@CAA@members\nA@DBA@memos=x\n"
      "A@EBAAmembers",
      "A@AAA@size=x\nA@BA@@members\nA@C@@@1\nE@DBAAmembers\nA@EA@@07"};
}

void CheckGroupView(const GroupView& view) {
  const GroupDescription group = view.Describe();
  Require(group.owners.size() <= kPartitionsMax, "the number of partitions is in range");
  std::size_t shared_out = 0;
  bool has_room = false;
  for (const GroupMember& member : group.members) {
    Require(member.weight >= 1 && member.weight <= kWeightMax, "a weight is in range");
    Require(view.StandingOf(member.session).missing_before <= group.owners.size(),
            "members lack no more partitions than there are");
    Require(member.share <= member.partitions_max, "a share is within its limit");
    shared_out += member.share;
    has_room |= member.share < member.partitions_max;
    std::uint32_t owned = 0;
    for (const PartitionOwner& owner : group.owners)
      owned += owner.session != 0 && owner.session == member.session ? 1 : 0;
    // A member can also hold locks whose numbers are beyond the group's size.
    Require(owned <= member.owned, "a member's count includes each of its partitions");
  }
  Require(has_room ? shared_out == group.owners.size() : shared_out <= group.owners.size(),
          "the shares add up to the number of partitions, as far as the limits allow");
  for (std::uint32_t number = 0; number < group.owners.size(); ++number) {
    Require(view.IsFree(number) == (group.owners[number].session == 0),
            "a partition is free if it has no owner");
  }
}

void ReadGroupChanges(absl::string_view input) {
  const GroupNames names("g");
  GroupView view(names);
  GroupUpdate update;
  for (const absl::string_view line : absl::StrSplit(input, '\n')) {
    if (line.size() < kChangeNumbers) continue;
    const auto number = [line](std::size_t i) {
      return std::uint64_t{static_cast<unsigned char>(line[i])} % 64;
    };
    const bool ends_update = (number(0) & 1) != 0, scaled = (number(0) & 4) != 0;
    const std::pair<std::string, std::string> text =
        absl::StrSplit(line.substr(kChangeNumbers), absl::MaxSplits('=', 1));
    update.whole |= (number(0) & 2) != 0;
    update.changes.push_back({.kind = static_cast<ChangeKind>(number(1) % 6),
                              .token = number(2),
                              .session = number(3),
                              .value = text.second,
                              .lock = names.prefix() + text.first,
                              .permits = scaled ? std::uint64_t{1} << number(4) : number(4),
                              .seat = number(5)});
    if (ends_update) view.Apply(std::exchange(update, {}));
  }
  view.Apply(std::move(update));
  CheckGroupView(view);
}

}  // namespace

const Target kGroupLocks = {"group_locks", GroupNameSeeds, ReadGroupName};
const Target kGroupChanges = {"group_changes", GroupChangeSeeds, ReadGroupChanges};

}  // namespace tenure::fuzz
