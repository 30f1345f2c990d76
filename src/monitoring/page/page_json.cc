#include "monitoring/page/page_json.h"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <variant>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/escape.h"
#include "base/require.h"
#include "monitoring/page/json_writer.h"

namespace tenure::monitoring::page {
namespace {

Json Of(absl::string_view bytes) { return Escaped(bytes); }
template <std::integral Number>
Json Of(Number number) {
  return number;
}
Json Of(HistorySubject subject) { return HistoryName(subject); }
Json Of(HistoryEvent event) { return HistoryName(event); }
template <typename Element>
Json Of(const std::vector<Element>& elements);

Json Milliseconds(std::int64_t ns) { return ns == kWaitForever ? Json() : Json(ns / 1'000'000); }

// Every field of the record, with "_ms" in place of "_ns". Only for records that have no secret.
template <typename Record>
Json AllFields(const Record& record) {
  Json object;
  ForEachField(record, [&]<typename Field>(absl::string_view name, const Field& field) {
    if constexpr (std::same_as<Field, std::int64_t>) {
      if (absl::ConsumeSuffix(&name, "_ns")) {
        object[absl::StrCat(name, "_ms")] = Milliseconds(field);
        return;
      }
    }
    object[std::string(name)] = Of(field);
  });
  return object;
}

Json Of(const LimitUse& use) {
  return {{"name", Of(use.name)},
          {"limit", use.limit == kNoLimit ? Json() : Of(use.limit)},
          {"used", use.counted ? Of(use.used) : Json()}};
}

Json Of(const HeldName& held) { return AllFields(held); }

Json Of(const MemberStatus& member) {
  return {{"name", Of(member.id.name)},    {"address", Of(member.address)},
          {"role", Of(member.role)},       {"reachable", Of(member.reachable)},
          {"applied", Of(member.applied)}, {"storage", AllFields(member.storage)},
          {"place", Of(member.place)}};
}

std::vector<std::string> WarningsOf(const ClusterStatus& status) {
  std::vector<std::string> warnings;
  if (std::string why = WhyNotReady(status); status.message.empty() && !why.empty())
    warnings.push_back(std::move(why));
  for (const Condition& each : status.conditions) warnings.push_back(each.message);
  return warnings;
}

Json Of(const ClusterStatus& status) {
  return {{"cluster", Of(status.cluster.empty() ? "" : status.cluster.ToString())},
          {"answered_by", Of(status.answered_by.name)},
          {"leader", Of(status.leader.name)},
          {"term", Of(status.term)},
          {"commit", Of(status.commit)},
          {"sessions", Of(status.sessions)},
          {"locks", Of(status.locks)},
          {"may_stop_one", Of(status.may_stop_one)},
          {"message", Of(status.message)},
          {"warnings", Of(WarningsOf(status))},
          {"not_ready", Of(WhyNotReady(status))},
          {"version", Of(status.version)},
          {"data_since_unix_ms", Of(status.data_since_unix_ms)},
          {"restored_unix_ms", Of(status.restored_unix_ms)},
          {"recovered_unix_ms", Of(status.recovered_unix_ms)},
          {"voters_wanted", Of(status.voters_wanted)},
          {"volunteers", Of(status.volunteers)},
          {"limits", Of(status.limits)},
          {"members", Of(status.members)}};
}

Json Of(const SessionDescription& session) { return AllFields(session); }

Json Of(const LockHolder& holder) { return holder.session == 0 ? Json() : AllFields(holder); }

Json Of(const LockWaiter& waiter) {
  return {{"session", Of(waiter.session)}, {"label", Of(waiter.label)},
          {"owner", Of(waiter.owner)},     {"shared", Of(waiter.mode == LockMode::kShared)},
          {"permits", Of(waiter.permits)}, {"waited_ms", Milliseconds(waiter.waited_ns)},
          {"value", Of(waiter.value)}};
}

Json Of(const LockDescription& lock) {
  return {{"name", Of(lock.name)},
          {"holder", Of(lock.holder)},
          {"waiting", Of(lock.waiting)},
          {"waiters", Of(lock.waiters)},
          {"shares", Of(lock.shares)},
          {"sharers", Of(lock.sharers)},
          {"permits", Of(lock.permits)},
          {"total", Of(lock.total)},
          {"held_back_ms", Milliseconds(lock.delay_left_ns)},
          {"reserved", lock.reserved.revision == 0 ? Json() : AllFields(lock.reserved)}};
}

Json Of(const Candidate& candidate) {
  Json object = AllFields(candidate);
  object.erase("campaign");
  return object;
}

// Uses the field names of a lock, so that the page shows both with the same code.
Json Of(const ElectionDescription& election) {
  return {{"name", Of(election.name)},
          {"holder", Of(election.leader)},
          {"waiting", Of(election.waiting)},
          {"waiters", Of(election.candidates)}};
}

Json Of(const OperationDescription& operation) {
  return {{"scope", Of(operation.scope)},
          {"key", Of(operation.key)},
          {"holder", Of(operation.holder)},
          {"attempts", Of(operation.attempts)},
          {"ends_in_ms", Milliseconds(operation.ends_in_ns)},
          {"waiting", Of(operation.waiting)},
          {"lock", Of(operation.lock)}};
}

Json Of(const StoredValue& value) {
  return {{"name", Of(value.name)},
          {"size", Of(value.bytes.size())},
          {"revision", Of(value.revision)},
          {"label", Of(value.label)}};
}

Json Of(const HistoryRecord& record) {
  Json object = AllFields(record);
  object["loss"] = IsLoss(record.event);
  return object;
}

Json Of(const HistoryPage& history) {
  return {{"records", Of(history.records)},
          {"next", Of(history.next)},
          {"dropped", AllFields(history.dropped)},
          {"dropped_ordinary", AllFields(history.dropped_ordinary)},
          {"prefixes", Of(history.settings.prefixes)},
          {"bytes_max", Of(history.settings.bytes_max)}};
}

template <typename Element>
Json Of(const std::vector<Element>& elements) {
  Json list = Json::array();
  for (const Element& element : elements) list.push_back(Of(element));
  return list;
}

template <typename Row>
std::string RowsJson(const std::vector<Row>& rows, bool more) {
  return JsonLine({{"rows", Of(rows)}, {"more", Of(more)}});
}

Json MemberCount(const GroupState& state, const GroupDescription& group) {
  return state.has_members ? Of(group.members.size()) : Json();
}

Json UnownedCount(const GroupState& state, const GroupDescription& group) {
  if (!state.has_owners) return {};
  return Of(std::ranges::count_if(group.owners,
                                  [](const PartitionOwner& owner) { return owner.session == 0; }));
}

// Up to `limit` rows from the position `from` on, and the positions where the neighbouring pages
// begin. Only the positions below `size` for which `wanted` is true have a row.
Json PageOf(std::size_t size, std::uint64_t from, std::uint32_t limit,
            absl::FunctionRef<bool(std::size_t)> wanted, absl::FunctionRef<Json(std::size_t)> row) {
  std::vector<std::size_t> positions;
  for (std::size_t i = 0; i < size; ++i) {
    if (wanted(i)) positions.push_back(i);
  }
  const auto first =
      static_cast<std::size_t>(std::ranges::lower_bound(positions, from) - positions.begin());
  const std::size_t end = std::min(positions.size(), first + limit);
  Json rows = Json::array();
  for (std::size_t i = first; i < end; ++i) rows.push_back(row(positions[i]));
  return {{"rows", std::move(rows)},
          {"previous", first == 0 ? Json() : Of(positions[first > limit ? first - limit : 0])},
          {"next", end == positions.size() ? Json() : Of(positions[end])}};
}

}  // namespace

std::string GroupJson(const GroupState& state, const GroupRows& rows) {
  const GroupDescription group = state.view.Describe();
  absl::flat_hash_set<SessionId> sessions;
  for (const GroupMember& member : group.members) sessions.insert(member.session);
  const auto member_row = [&](std::size_t position) {
    const GroupMember& member = group.members[position];
    return Json{{"session", Of(member.session)},
                {"label", Of(member.label)},
                {"value", Of(member.value)},
                {"weight", Of(member.weight)},
                {"share", state.has_members ? Of(member.share) : Json()},
                {"owned", state.has_owners ? Of(member.owned) : Json()}};
  };
  const auto partition_row = [&](std::size_t number) {
    const PartitionOwner& owner = group.owners[number];
    return Json{{"number", Of(number)},
                {"session", Of(owner.session)},
                {"label", Of(owner.label)},
                {"token", Of(owner.token)},
                {"is_member", Of(sessions.contains(owner.session))}};
  };
  const auto all = [](std::size_t) { return true; };
  const auto wanted = [&](std::size_t number) {
    return state.has_owners && (!rows.only_unowned || group.owners[number].session == 0);
  };
  return JsonLine({{"name", Of(group.name)},
                   {"partitions", Of(group.owners.size())},
                   {"members", MemberCount(state, group)},
                   {"unowned", UnownedCount(state, group)},
                   {"reads", Of(state.reads)},
                   {"member_page",
                    PageOf(group.members.size(), rows.members_from, rows.limit, all, member_row)},
                   {"partition_page",
                    PageOf(group.owners.size(), rows.from, rows.limit, wanted, partition_row)}});
}

std::string GroupsJson(const GroupStates& states) {
  Json rows = Json::array();
  for (const GroupState& state : states.groups) {
    const GroupDescription group = state.view.Describe();
    rows.push_back({{"name", Of(group.name)},
                    {"partitions", Of(state.partitions)},
                    {"members", MemberCount(state, group)},
                    {"unowned", UnownedCount(state, group)}});
  }
  return JsonLine(
      {{"rows", std::move(rows)}, {"more", Of(!states.next.empty())}, {"after", Of(states.next)}});
}

std::string ResultJson(const ReplyResult& result) {
  if (const auto* status = std::get_if<ClusterStatus>(&result)) return JsonLine(Of(*status));
  if (const auto* lock = std::get_if<LockDescription>(&result)) return JsonLine(Of(*lock));
  if (const auto* election = std::get_if<ElectionDescription>(&result))
    return JsonLine(Of(*election));
  if (const auto* list = std::get_if<SessionList>(&result))
    return RowsJson(list->sessions, list->more);
  if (const auto* list = std::get_if<LockList>(&result)) return RowsJson(list->locks, list->more);
  if (const auto* list = std::get_if<ElectionList>(&result))
    return RowsJson(list->elections, list->more);
  if (const auto* list = std::get_if<OperationList>(&result))
    return RowsJson(list->operations, list->more);
  if (const auto* list = std::get_if<ValueList>(&result)) return RowsJson(list->values, list->more);
  const auto* const history = std::get_if<HistoryPage>(&result);
  Require(history != nullptr, "the status page gets only answers to its own reads");
  return JsonLine(Of(*history));
}

std::string ErrorJson(absl::string_view message) { return JsonLine({{"error", Of(message)}}); }

}  // namespace tenure::monitoring::page
