#include "cli/serve/page/page_json.h"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <utility>
#include <variant>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/require.h"
#include "base/text.h"

namespace tenure::cli::page {
namespace {

// Controls, line separators, bidirectional controls (https://www.unicode.org/reports/tr9/, 2), and
// characters without a width. The backslash is handled apart.
constexpr std::pair<char32_t, char32_t> kUnprintable[] = {
    {0x0, 0x1f},      {0x7f, 0x9f},     {0xad, 0xad},     {0x61c, 0x61c},   {0x200b, 0x200f},
    {0x2028, 0x202e}, {0x2060, 0x206f}, {0xfeff, 0xfeff}, {0xfff9, 0xfffb}, {0xe0000, 0xe007f}};

// `character` is one valid character in UTF-8.
bool IsPrintable(absl::string_view character) {
  char32_t code = static_cast<unsigned char>(character[0]);
  if (character.size() > 1) code &= 0x7fU >> character.size();
  for (const char more : character.substr(1))
    code = code << 6 | (static_cast<unsigned char>(more) & 0x3fU);
  return std::none_of(std::begin(kUnprintable), std::end(kUnprintable), [code](const auto& range) {
    return code >= range.first && code <= range.second;
  });
}

std::string Escaped(absl::string_view bytes) {
  std::string text;
  while (!bytes.empty()) {
    const std::size_t size = CharacterBytes(bytes);
    const absl::string_view character = bytes.substr(0, std::max<std::size_t>(size, 1));
    if (character == "\\") {
      text += "\\\\";
    } else if (size != 0 && IsPrintable(character)) {
      text.append(character.data(), size);
    } else {
      for (const char byte : character)
        absl::StrAppendFormat(&text, "\\x%02x", static_cast<unsigned char>(byte));
    }
    bytes.remove_prefix(character.size());
  }
  return text;
}

// The text of a JSON value.
struct Value {
  std::string json = "null";
};

Value Of(absl::string_view bytes) { return {JsonString(Escaped(bytes))}; }
template <std::integral Number>
Value Of(Number number) {
  if constexpr (std::same_as<Number, bool>) {
    return {number ? "true" : "false"};
  } else {
    return {absl::StrCat(number)};
  }
}
Value Milliseconds(std::int64_t ns) { return ns == kWaitForever ? Value() : Of(ns / 1'000'000); }

Value Fields(std::initializer_list<std::pair<const char*, Value>> fields) {
  std::string json = "{";
  for (const auto& [name, value] : fields)
    absl::StrAppend(&json, json.size() > 1 ? "," : "", "\"", name, "\":", value.json);
  return {json + "}"};
}

Value Of(const Value& value) { return value; }
template <typename Element>
Value Of(const std::vector<Element>& elements);

Value Of(const MemberStatus& member) {
  return Fields({{"name", Of(member.id.name)},
                 {"address", Of(member.address)},
                 {"role", Of(member.role)},
                 {"reachable", Of(member.reachable)},
                 {"applied", Of(member.applied)}});
}

Value Of(const ClusterStatus& status) {
  return Fields({{"cluster", Of(status.cluster.empty() ? "" : status.cluster.ToString())},
                 {"answered_by", Of(status.answered_by.name)},
                 {"leader", Of(status.leader.name)},
                 {"term", Of(status.term)},
                 {"commit", Of(status.commit)},
                 {"sessions", Of(status.sessions)},
                 {"locks", Of(status.locks)},
                 {"may_stop_one", Of(status.may_stop_one)},
                 {"message", Of(status.message)},
                 {"not_ready", Of(WhyNotReady(status))},
                 {"version", Of(status.version)},
                 {"members", Of(status.members)}});
}

Value Of(const SessionDescription& session) {
  return Fields({{"session", Of(session.session)},
                 {"label", Of(session.label)},
                 {"ttl_ms", Milliseconds(session.ttl_ns)},
                 {"expires_in_ms", Milliseconds(session.expires_in_ns)},
                 {"locks", Of(session.locks)},
                 {"waits", Of(session.waits)}});
}

Value Of(const LockHolder& holder) {
  if (holder.session == 0) return {};
  return Fields({{"session", Of(holder.session)},
                 {"label", Of(holder.label)},
                 {"owner", Of(holder.owner)},
                 {"token", Of(holder.token)},
                 {"value", Of(holder.value)},
                 {"permits", Of(holder.permits)},
                 {"held_ms", Milliseconds(holder.held_ns)}});
}

Value Of(const LockWaiter& waiter) {
  return Fields({{"session", Of(waiter.session)},
                 {"label", Of(waiter.label)},
                 {"owner", Of(waiter.owner)},
                 {"shared", Of(waiter.mode == LockMode::kShared)},
                 {"permits", Of(waiter.permits)},
                 {"waited_ms", Milliseconds(waiter.waited_ns)}});
}

Value Of(const LockDescription& lock) {
  return Fields({{"name", Of(lock.name)},
                 {"holder", Of(lock.holder)},
                 {"waiting", Of(lock.waiting)},
                 {"waiters", Of(lock.waiters)},
                 {"shares", Of(lock.shares)},
                 {"sharers", Of(lock.sharers)},
                 {"permits", Of(lock.permits)},
                 {"total", Of(lock.total)},
                 {"held_back_ms", Milliseconds(lock.delay_left_ns)}});
}

Value Of(const Candidate& candidate) {
  return Fields({{"session", Of(candidate.session)},
                 {"label", Of(candidate.label)},
                 {"value", Of(candidate.value)},
                 {"priority", Of(candidate.priority)},
                 {"waited_ms", Milliseconds(candidate.waited_ns)}});
}

// Uses the field names of a lock, so that the page shows both with the same code.
Value Of(const ElectionDescription& election) {
  return Fields({{"name", Of(election.name)},
                 {"holder", Of(election.leader)},
                 {"waiting", Of(election.waiting)},
                 {"waiters", Of(election.candidates)}});
}

Value Of(const OperationDescription& operation) {
  return Fields({{"scope", Of(operation.scope)},
                 {"key", Of(operation.key)},
                 {"holder", Of(operation.holder)},
                 {"attempts", Of(operation.attempts)},
                 {"ends_in_ms", Milliseconds(operation.ends_in_ns)},
                 {"waiting", Of(operation.waiting)},
                 {"lock", Of(operation.lock)}});
}

Value Of(const HistoryRecord& record) {
  return Fields({{"number", Of(record.number)},
                 {"time_unix_ms", Of(record.time_unix_ms)},
                 {"subject", Of(HistoryName(record.subject))},
                 {"event", Of(HistoryName(record.event))},
                 {"loss", Of(IsLoss(record.event))},
                 {"name", Of(record.name)},
                 {"session", Of(record.session)},
                 {"label", Of(record.label)},
                 {"token", Of(record.token)},
                 {"held_ms", Milliseconds(record.held_ns)},
                 {"reason", Of(record.reason)}});
}

Value Of(const DroppedHistory& dropped) {
  return Fields(
      {{"records", Of(dropped.records)}, {"through_unix_ms", Of(dropped.through_unix_ms)}});
}

Value Of(const HistoryPage& history) {
  return Fields({{"records", Of(history.records)},
                 {"next", Of(history.next)},
                 {"dropped", Of(history.dropped)},
                 {"dropped_ordinary", Of(history.dropped_ordinary)},
                 {"prefixes", Of(history.settings.prefixes)},
                 {"bytes_max", Of(history.settings.bytes_max)}});
}

template <typename Element>
Value Of(const std::vector<Element>& elements) {
  std::string json = "[";
  for (const Element& element : elements)
    absl::StrAppend(&json, json.size() > 1 ? "," : "", Of(element).json);
  return {json + "]"};
}

template <typename Row>
std::string RowsJson(const std::vector<Row>& rows, bool more) {
  return Fields({{"rows", Of(rows)}, {"more", Of(more)}}).json;
}

Value MemberCount(const GroupState& state, const GroupDescription& group) {
  return state.has_members ? Of(group.members.size()) : Value();
}

Value UnownedCount(const GroupState& state, const GroupDescription& group) {
  if (!state.has_owners) return {};
  return Of(std::count_if(group.owners.begin(), group.owners.end(),
                          [](const PartitionOwner& owner) { return owner.session == 0; }));
}

// Up to `limit` rows from the position `from` on, and the positions where the neighbouring pages
// begin. Only the positions below `size` for which `wanted` is true have a row.
Value PageOf(std::size_t size, std::uint64_t from, std::uint32_t limit,
             absl::FunctionRef<bool(std::size_t)> wanted,
             absl::FunctionRef<Value(std::size_t)> row) {
  std::vector<std::size_t> positions;
  for (std::size_t i = 0; i < size; ++i) {
    if (wanted(i)) positions.push_back(i);
  }
  const auto first = static_cast<std::size_t>(
      std::lower_bound(positions.begin(), positions.end(), from) - positions.begin());
  const std::size_t end = std::min(positions.size(), first + limit);
  std::vector<Value> rows;
  for (std::size_t i = first; i < end; ++i) rows.push_back(row(positions[i]));
  return Fields(
      {{"rows", Of(rows)},
       {"previous", first == 0 ? Value() : Of(positions[first > limit ? first - limit : 0])},
       {"next", end == positions.size() ? Value() : Of(positions[end])}});
}

}  // namespace

std::string GroupJson(const GroupState& state, const GroupRows& rows) {
  const GroupDescription group = state.view.Describe();
  absl::flat_hash_set<SessionId> sessions;
  for (const GroupMember& member : group.members) sessions.insert(member.session);
  const auto member_row = [&](std::size_t position) {
    const GroupMember& member = group.members[position];
    return Fields({{"session", Of(member.session)},
                   {"label", Of(member.label)},
                   {"value", Of(member.value)},
                   {"weight", Of(member.weight)},
                   {"share", state.has_members ? Of(member.share) : Value()},
                   {"owned", state.has_owners ? Of(member.owned) : Value()}});
  };
  const auto partition_row = [&](std::size_t number) {
    const PartitionOwner& owner = group.owners[number];
    return Fields({{"number", Of(number)},
                   {"session", Of(owner.session)},
                   {"label", Of(owner.label)},
                   {"token", Of(owner.token)},
                   {"is_member", Of(sessions.contains(owner.session))}});
  };
  const auto all = [](std::size_t) { return true; };
  const auto wanted = [&](std::size_t number) {
    return state.has_owners && (!rows.only_unowned || group.owners[number].session == 0);
  };
  return Fields({{"name", Of(group.name)},
                 {"partitions", Of(group.owners.size())},
                 {"members", MemberCount(state, group)},
                 {"unowned", UnownedCount(state, group)},
                 {"reads", Of(state.reads)},
                 {"member_page",
                  PageOf(group.members.size(), rows.members_from, rows.limit, all, member_row)},
                 {"partition_page",
                  PageOf(group.owners.size(), rows.from, rows.limit, wanted, partition_row)}})
      .json;
}

std::string GroupsJson(const GroupStates& states) {
  std::vector<Value> rows;
  for (const GroupState& state : states.groups) {
    const GroupDescription group = state.view.Describe();
    rows.push_back(Fields({{"name", Of(group.name)},
                           {"partitions", Of(state.partitions)},
                           {"members", MemberCount(state, group)},
                           {"unowned", UnownedCount(state, group)}}));
  }
  return Fields(
             {{"rows", Of(rows)}, {"more", Of(!states.next.empty())}, {"after", Of(states.next)}})
      .json;
}

std::string ResultJson(const ReplyResult& result) {
  if (const auto* status = std::get_if<ClusterStatus>(&result)) return Of(*status).json;
  if (const auto* lock = std::get_if<LockDescription>(&result)) return Of(*lock).json;
  if (const auto* election = std::get_if<ElectionDescription>(&result)) return Of(*election).json;
  if (const auto* list = std::get_if<SessionList>(&result))
    return RowsJson(list->sessions, list->more);
  if (const auto* list = std::get_if<LockList>(&result)) return RowsJson(list->locks, list->more);
  if (const auto* list = std::get_if<ElectionList>(&result))
    return RowsJson(list->elections, list->more);
  if (const auto* list = std::get_if<OperationList>(&result))
    return RowsJson(list->operations, list->more);
  const auto* const history = std::get_if<HistoryPage>(&result);
  Require(history != nullptr, "the status page gets only answers to its own reads");
  return Of(*history).json;
}

std::string ErrorJson(absl::string_view message) { return Fields({{"error", Of(message)}}).json; }

}  // namespace tenure::cli::page
