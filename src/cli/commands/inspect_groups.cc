#include "cli/commands/inspect_groups.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "base/escape.h"
#include "cli/commands/history.h"
#include "cli/output/json.h"
#include "cli/output/list_printer.h"
#include "cli/output/table.h"
#include "groups/group_names.h"
#include "tenure/work_group.h"

namespace tenure::cli {
namespace {

using groups_internal::GroupNames;

std::vector<Row> GroupRows(const std::vector<GroupDescription>& groups) {
  std::vector<Row> rows = {{"GROUP", "PARTITIONS", "WITHOUT OWNER", "MEMBERS"}};
  for (const GroupDescription& group : groups) {
    rows.push_back({group.name, absl::StrCat(group.owners.size()),
                    absl::StrCat(std::ranges::count(group.owners, PartitionOwner())),
                    absl::StrCat(group.members.size())});
  }
  return rows;
}

// One row for each member, for each owner that is no member, and for the partitions without an
// owner.
std::string OwnerTable(const GroupDescription& group) {
  absl::flat_hash_map<SessionId, std::string> ranges;  // such as "0-3,7"
  std::vector<const PartitionOwner*> owners;
  for (std::size_t first = 0, last = 0; first < group.owners.size(); first = ++last) {
    const PartitionOwner& owner = group.owners[first];
    while (last + 1 < group.owners.size() && group.owners[last + 1].session == owner.session)
      ++last;
    std::string& text = ranges[owner.session];
    if (text.empty()) owners.push_back(&owner);
    absl::StrAppend(&text, text.empty() ? "" : ",", first,
                    last > first ? absl::StrCat("-", last) : "");
  }
  std::vector<Row> rows = {
      {"MEMBER", "ID", "SESSION", "WEIGHT", "LIMIT", "SHARE", "OWNS", "VALUE", "PARTITIONS"}};
  for (const GroupMember& member : group.members) {
    rows.push_back(
        {member.label + (member.failing ? " (failing)" : ""), member.id.empty() ? "-" : member.id,
         absl::StrCat(member.session), absl::StrCat(member.weight),
         member.partitions_max < kPartitionsMax ? absl::StrCat(member.partitions_max) : "-",
         absl::StrCat(member.share), absl::StrCat(member.owned), member.value,
         ranges[member.session]});
    ranges.erase(member.session);
  }
  for (const PartitionOwner* owner : owners) {
    const auto owned = ranges.find(owner->session);
    if (owned == ranges.end()) continue;
    const bool nobody = owner->session == 0;
    rows.push_back({nobody ? "nobody" : owner->label + " (no member)", "-",
                    nobody ? "-" : absl::StrCat(owner->session), "-", "-", "-", "-", owner->value,
                    owned->second});
  }
  return rows.size() == 1 ? "" : "\n" + Table(rows);
}

absl::StatusOr<std::string> RouteText(const GroupDescription& group, const std::string& key,
                                      bool json) {
  if (group.owners.empty()) {
    return absl::UnavailableError(
        "the group has no member, so its number of partitions is unknown");
  }
  const std::uint32_t partition = PartitionOf(key, static_cast<std::uint32_t>(group.owners.size()));
  const PartitionOwner& owner = group.owners[partition];
  if (json) return RouteJson(key, partition, owner) + "\n";
  const bool owned = owner.session != 0;
  return Table({{"KEY", "PARTITION", "OWNER", "TOKEN", "VALUE"},
                {key, absl::StrCat(partition), owned ? owner.label : "nobody",
                 owned ? absl::StrCat(owner.token) : "-", owner.value}});
}

}  // namespace

absl::StatusOr<int> PrintGroups(Coordinator& coordinator, const InspectFlags& flags) {
  ListPrinter printer("inspect");
  const auto print = [&](const std::vector<GroupDescription>& groups) {
    if (flags.json) return printer.AddJson(GroupsJson(groups));
    printer.AddRows(GroupRows(groups));
  };
  HolderQuery next{.name = kGroupPrefix + flags.prefix, .by_prefix = true, .limit = 1};
  while (printer.open()) {
    const absl::StatusOr<HolderList> first = coordinator.ListHolders(next, flags.timeout);
    if (!first.ok()) return first.status();
    if (first->holders.empty()) break;
    const GroupNames names(GroupNames::GroupOf(first->holders[0].lock));
    next.after_lock = names.group().empty() ? first->holders[0].lock : names.end();
    next.after_token = kNoLimit;
    if (names.group().empty()) continue;
    absl::StatusOr<GroupDescription> group =
        WorkGroup(coordinator, names.group()).Describe(flags.timeout);
    if (!group.ok()) return group.status();
    if (!group->owners.empty()) print({*std::move(group)});
  }
  print({});
  return printer.Finish();
}

absl::StatusOr<std::string> GroupText(Coordinator& coordinator, const InspectFlags& flags) {
  const absl::StatusOr<GroupDescription> group =
      WorkGroup(coordinator, flags.name).Describe(flags.timeout);
  if (!group.ok()) return group.status();
  if (flags.key.has_value()) return RouteText(*group, *flags.key, flags.json);
  if (flags.json) return GroupJson(*group) + "\n";
  return Table(GroupRows({*group})) + OwnerTable(*group) +
         (group->why_unowned.empty()
              ? ""
              : "\nWithout an owner: " + Escaped(group->why_unowned) + "\n") +
         RecentHistory(coordinator, HistorySubject::kLock, GroupNames(flags.name).prefix(),
                       flags.timeout, /*by_prefix=*/true);
}

}  // namespace tenure::cli
