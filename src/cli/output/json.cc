#include "cli/output/json.h"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <type_traits>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "cli/supervisor/kept_output.h"
#include "monitoring/page/json_writer.h"
#include "tenure/shared_value.h"

namespace tenure::cli {
namespace {

using monitoring::ForEachField;
using monitoring::Json;
using monitoring::JsonLine;

using cli::NameOf;

double Seconds(std::int64_t ns) { return static_cast<double>(ns) / 1e9; }

const char* NameOf(LockMode mode) {
  switch (mode) {
    case LockMode::kExclusive:
      return "exclusive";
    case LockMode::kShared:
      return "shared";
    case LockMode::kPermits:
      return "permits";
  }
  return "unknown";
}

const char* NameOf(HistorySubject subject) { return HistoryName(subject); }
const char* NameOf(HistoryEvent event) { return HistoryName(event); }

// A JSON key is normally the field's name, with "_seconds" in place of "_ns". This table lists the
// exceptions. An empty key hides the field.
constexpr std::pair<absl::string_view, absl::string_view> kRenamedKeys[] = {
    {"ago_ns", "seconds_ago"},
    {"answered_by.incarnation", ""},
    {"answered_by.name", "answered_by"},
    {"at_ns", "cluster_time_seconds"},
    {"campaign", ""},
    {"cluster.high", ""},
    {"cluster.low", ""},
    {"delay", "delay_token"},
    {"delay_left_ns", "held_back_seconds"},
    {"ends_in_ns", "attempt_ends_in_seconds"},
    {"gap", ""},
    {"holds", ""},
    {"id.incarnation", "incarnation"},
    {"id.name", "id"},
    {"kind", "event"},
    {"leader.incarnation", ""},
    {"leader.name", "leader"},
    {"point", "recovery_point"},
    {"shared_by", ""}};

void AddField(absl::string_view name, Json value, Json& object) {
  std::string shown(name);
  if (absl::string_view stem = name; absl::ConsumeSuffix(&stem, "_ns")) {
    shown = absl::StrCat(stem, "_seconds");
    value = value == kWaitForever ? Json() : Json(Seconds(value.get<std::int64_t>()));
  }
  for (const auto& [field, other] : kRenamedKeys) {
    if (field == name) shown = std::string(other);
  }
  if (!shown.empty()) object[shown] = std::move(value);
}

Json ToJson(const Condition& condition) {
  Json details = Json::object();
  for (const auto& [name, value] : condition.details) details[name] = value;
  return {{"kind", ConditionName(condition.kind)},
          {"member", condition.member},
          {"details", std::move(details)},
          {"message", condition.message},
          {"runbook", RunbookHeading(condition.kind)}};
}

// Converts a value to JSON. A struct becomes an object with the fields that machine/fields.h lists
// for it.
template <typename T>
Json ToJson(const T& value) {
  if constexpr (std::is_same_v<T, LockHolder>) {
    if (value.session == 0) return nullptr;
  }
  if constexpr (codec::IsRecord<T>) {
    Json object;
    ForEachField(value, [&](absl::string_view name, const auto& field) {
      AddField(name, ToJson(field), object);
    });
    if constexpr (std::is_same_v<T, Change>) {  // only a change under a prefix has these
      for (const char* key : {"lock", "permits", "seat", "owner"}) {
        if (value.lock.empty()) object.erase(key);
      }
    }
    return object;
  } else if constexpr (std::is_same_v<T, codec::IfRecorded<const BreakRecord>> ||
                       std::is_same_v<T, codec::IfRecorded<const ReservationRecord>>) {
    return value.value.revision == 0 ? Json() : ToJson(value.value);
  } else if constexpr (std::is_same_v<T, codec::Fixed<const std::uint64_t>>) {
    return absl::StrFormat("%016x", value.value);
  } else if constexpr (std::is_enum_v<T>) {
    return NameOf(value);
  } else if constexpr (std::is_integral_v<T> || std::is_same_v<T, std::string>) {
    return value;
  } else {
    Json list = Json::array();
    for (const auto& each : value) list.push_back(ToJson(each));
    return list;
  }
}

// Returns the fields of `first`, followed by the record's remaining fields.
template <typename R>
Json Object(Json first, const R& record) {
  first.update(ToJson(record));
  return first;
}
Json Object(const LockDescription& lock) {
  return Object({{"name", lock.name}, {"held", lock.holder.session != 0}}, lock);
}
Json Object(const ElectionDescription& election) {
  return Object({{"name", election.name}, {"led", election.leader.session != 0}}, election);
}
Json Object(const OperationDescription& key) { return ToJson(key); }

// Converts the records to a JSON array, without the JSON keys in `details`. The cluster fills in
// those fields only when asked for a single record.
template <typename R>
Json List(const std::vector<R>& records, std::initializer_list<const char*> details) {
  Json list = Json::array();
  for (const R& record : records) {
    list.push_back(Object(record));
    for (const char* detail : details) list.back().erase(detail);
  }
  return list;
}

Json Summary(const GroupDescription& group) {
  Json members = Json::array();
  for (const GroupMember& member : group.members) {
    members.push_back({{"session", member.session},
                       {"label", member.label},
                       {"id", member.id},
                       {"value", member.value},
                       {"weight", member.weight},
                       {"share", member.share},
                       {"owned", member.owned},
                       {"partitions_max", member.partitions_max},
                       {"failing", member.failing}});
  }
  return {{"name", group.name},
          {"revision", group.revision},
          {"partitions", group.owners.size()},
          {"unowned", std::ranges::count(group.owners, PartitionOwner())},
          {"members", std::move(members)}};
}

Json OwnerObject(const PartitionOwner& owner) {
  if (owner.session == 0) return nullptr;
  return {{"session", owner.session},
          {"token", owner.token},
          {"label", owner.label},
          {"value", owner.value}};
}

}  // namespace

const char* NameOf(ChangeKind kind) {
  switch (kind) {
    case ChangeKind::kGranted:
      return "granted";
    case ChangeKind::kValue:
      return "value";
    case ChangeKind::kReleased:
      return "released";
    case ChangeKind::kHandedOver:
      return "handed_over";
    case ChangeKind::kLost:
      return "lost";
    case ChangeKind::kBroken:
      return "broken";
  }
  return "unknown";
}

const char* NameOf(OperationState state) {
  switch (state) {
    case OperationState::kAbsent:
      return "absent";
    case OperationState::kInProgress:
      return "in progress";
    case OperationState::kClaimable:
      return "claimable";
    case OperationState::kDone:
      return "done";
    case OperationState::kFailed:
      return "failed";
  }
  return "unknown";
}

std::string StatusJson(const ClusterStatus& status) {
  return JsonLine(Object({{"leader", status.leader.name},
                          {"cluster", status.cluster.empty() ? "" : status.cluster.ToString()}},
                         status));
}

std::string LocksJson(const std::vector<LockDescription>& locks) {
  return JsonLine({{"locks", List(locks, {"sharers", "waiters", "broken"})}});
}
std::string LockJson(const LockDescription& lock) { return JsonLine(Object(lock)); }

std::string KeysJson(const std::vector<OperationDescription>& keys) {
  return JsonLine({{"keys", List(keys, {"fingerprint", "recovery_point", "response", "broken"})}});
}
std::string KeyJson(const OperationDescription& key) {
  Json object = Object(key);
  object["response_base64"] = absl::Base64Escape(key.response);
  const auto command = DecodeOutcome(key.response);  // fails unless `tenure once` stored it
  object["exit_status"] = command.ok() ? Json(command->exit_status) : Json(nullptr);
  object["output"] = command.ok() ? Json(command->output) : Json(nullptr);
  object["output_bytes"] = command.ok() ? Json(command->written) : Json(nullptr);
  return JsonLine(object);
}

std::string ElectionsJson(const std::vector<ElectionDescription>& elections) {
  return JsonLine({{"elections", List(elections, {"candidates", "changes", "broken"})}});
}
std::string ElectionJson(const ElectionDescription& election) { return JsonLine(Object(election)); }

std::string HoldersJson(const std::vector<ListedHolder>& holders) {
  return JsonLine({{"holders", ToJson(holders)}});
}

std::string GroupsJson(const std::vector<GroupDescription>& groups) {
  Json list = Json::array();
  for (const GroupDescription& group : groups) list.push_back(Summary(group));
  return JsonLine({{"groups", std::move(list)}});
}

std::string GroupJson(const GroupDescription& group) {
  Json object = Summary(group);
  Json owners = Json::array();
  for (const PartitionOwner& owner : group.owners) owners.push_back(OwnerObject(owner));
  object["owners"] = std::move(owners);
  object["why_unowned"] = group.why_unowned;
  return JsonLine(object);
}

std::string RouteJson(absl::string_view key, std::uint32_t partition, const PartitionOwner& owner) {
  return JsonLine(
      {{"key", std::string(key)}, {"partition", partition}, {"owner", OwnerObject(owner)}});
}

std::string NewsJson(absl::string_view kind, absl::string_view name, const News& news) {
  const auto line = [&](const char* event, const Change& change, Json holder) {
    Json object =
        Object({{"kind", std::string(kind)}, {"name", std::string(name)}, {"event", ""}}, change);
    object["event"] = event;
    object["holder"] = std::move(holder);
    return JsonLine(object) + "\n";
  };
  std::string lines;
  if (news.gap) lines = line("gap", Change(), nullptr);
  Json holder = nullptr;
  if (news.holder.session != 0) {
    holder = {{"session", news.holder.session},
              {"token", news.holder.token},
              {"label", news.holder.label},
              {"value", news.holder.value}};
  }
  // Prints a "state" line instead of a change for the first answer, and after a gap that left no
  // change to report.
  const bool state = news.initial || news.change.token == 0;
  return lines + line(state ? "state" : NameOf(news.change.kind), news.change, std::move(holder));
}

namespace {

Json ValueObject(const StoredValue& value) {
  const auto if_present = [&value](const std::string& text) {
    return value.revision == 0 ? Json() : Json(text);
  };
  return {{"name", value.name},
          {"revision", value.revision},
          {"value", if_present(value.bytes)},
          {"value_base64", if_present(absl::Base64Escape(value.bytes))},
          {"label", if_present(value.label)}};
}

}  // namespace

std::string ValueNewsJson(absl::string_view name, const News& news) {
  Json line = {{"kind", "value"}, {"name", std::string(name)}, {"event", "gap"}};
  const std::string gap = news.gap ? JsonLine(line) + "\n" : "";
  StoredValue value = ValueOf(news);
  value.name = std::string(name);
  line.update(ValueObject(value));
  line["event"] = news.change.kind == ChangeKind::kValue      ? "set"
                  : news.change.kind == ChangeKind::kReleased ? "erased"
                                                              : "state";
  line["revision"] = news.change.revision;
  line["value_revision"] = value.revision;
  return gap + JsonLine(line) + "\n";
}

std::string ValueJson(const StoredValue& value) { return JsonLine(ValueObject(value)); }

std::string ValuesJson(const std::vector<StoredValue>& values) {
  Json list = Json::array();
  for (const StoredValue& value : values) list.push_back(ValueObject(value));
  return JsonLine({{"values", std::move(list)}});
}

std::string QuotasJson(const QuotaList& list) {
  Json quotas = Json::array();
  for (const auto& [quota, used] : list.quotas) {
    quotas.push_back({{"of", quota.of_names ? "names" : "client"},
                      {"name", quota.whose},
                      {"sessions", quota.sessions},
                      {"sessions_used", used.sessions},
                      {"locks", quota.locks},
                      {"locks_used", used.locks},
                      {"bytes", quota.bytes},
                      {"bytes_used", used.bytes},
                      {"commands_per_second", quota.commands_per_second}});
  }
  return JsonLine({{"quotas", std::move(quotas)}});
}

std::string LimitsJson(const LimitList& list) { return JsonLine(ToJson(list)); }

std::string HistoryJsonFields(const HistoryPage& page) {
  Json object = ToJson(page);
  object.erase("records");
  const std::string line = JsonLine(object);
  return line.substr(1, line.size() - 2);
}

std::string RecordsJson(const std::vector<HistoryRecord>& records) {
  Json object = {{"records", ToJson(records)}};
  for (Json& record : object["records"]) {
    const absl::Time time = absl::FromUnixMillis(record["time_unix_ms"].get<std::int64_t>());
    record["time"] = absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", time, absl::UTCTimeZone());
  }
  return JsonLine(object);
}

std::string HistorySettingsJson(const HistorySettings& settings) {
  return JsonLine(ToJson(settings));
}

std::string SessionsJson(const std::vector<SessionDescription>& sessions) {
  return JsonLine({{"sessions", ToJson(sessions)}});
}

std::string BreakJson(absl::string_view name, Revision token, absl::string_view label,
                      const LockDescription* after) {
  const bool known = after != nullptr;
  return JsonLine(
      {{"name", std::string(name)},
       {"token", token},
       {"label", std::string(label)},
       {"held_back_seconds", known ? Json(Seconds(after->delay_left_ns)) : Json(nullptr)},
       {"delay_token", known ? Json(after->delay) : Json(nullptr)}});
}

std::string DroppedLinesJson(absl::Time time, absl::string_view member, std::uint64_t lines) {
  return JsonLine({{"time", absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", time, absl::UTCTimeZone())},
                   {"member", std::string(member)},
                   {"event", "dropped"},
                   {"who", ""},
                   {"from", ""},
                   {"what", ""},
                   {"why", "the file did not take lines in time"},
                   {"lines_dropped", lines}});
}

}  // namespace tenure::cli
